import APICodec
import Client
import ClusterTools
import Import
import JSON
import MCP
import PersonalNode
import Posix

/// A client for a store's public API. The store is a cluster, or a local node that is restarted if it has exited.
package struct StoreClient: Sendable {
    /// The maximum number of rows in one response.
    package static let pageRowsMax = 1_000
    /// The startup timeout, which allows for replaying a long log.
    package static let startTimeout = Duration.seconds(120)

    package let endpoints: [Endpoint]
    package let options: ClientOptions
    package let node: PersonalNode?
    package let client: MemoryClient

    package init(endpoints: [Endpoint], options: ClientOptions, node: PersonalNode? = nil) {
        var options = options
        // An export is a single large response. With only one node, a slow request cannot be retried elsewhere.
        options.limits.responseBytesMax = 1 << 30
        if endpoints.count == 1 { options.attemptTimeoutMilliseconds = options.callTimeoutMilliseconds }
        self.endpoints = endpoints
        self.options = options
        self.node = node
        client = MemoryClient(endpoints: endpoints, options: options)
    }

    package init(starting node: PersonalNode, options: ClientOptions) async throws(ToolError) {
        try await node.ensureRunning(until: .now + Self.startTimeout)
        self.init(endpoints: [node.directory.endpoint], options: options, node: node)
    }

    package var agentID: String { options.agentID ?? "" }

    /// Returns the agent to whom the key belongs, or `agentID` if the store has no keys.
    package func agentOfKey() async throws -> String {
        do {
            let key = try await get("/api/v2/whoami")
            return key.string("id").isEmpty ? agentID : key["agent_id"]?.stringValue ?? agentID
        } catch let refused as ClientError where refused.status == 404 {
            return agentID
        }
    }

    /// Runs `body` on each shard of a fleet that owns a part of a namespace's subtree, or else once on this store.
    package func onEachShard<Value>(
        within namespace: String? = nil, _ body: (StoreClient) async throws -> Value
    ) async throws -> [Value] {
        guard node == nil else { return [try await body(self)] }
        return try await client.onEachShard(within: namespace) { shard in
            try await body(shard === client ? self : StoreClient(endpoints: endpoints, options: shard.options))
        }
    }

    package func undecided() async throws -> [JSONValue] {
        try await rows("/api/v1/pending", "pending", [("status", "pending")], limit: .max)
    }

    /// Returns the most recently archived memories.
    package func archived(namespace: String? = nil, limit: Int, offset: Int = 0) async throws -> [JSONValue] {
        let path = "/api/v1/archive"
        let query = [("namespace", namespace)]
        if namespace != nil { return try await rows(path, "archived", query, limit: limit, offset: offset) }
        var skipped = 0
        let parts = try await onEachShard { store in
            skipped = store.options.shard == nil ? 0 : offset
            return try await store.rows(
                path, "archived", limit: min(limit, .max - skipped) + skipped, offset: offset - skipped)
        }
        let merged =
            parts.count == 1 ? parts[0] : parts.joined().sorted { $0.string("archived_at") > $1.string("archived_at") }
        return Array(merged.dropFirst(skipped).prefix(limit))
    }

    /// Returns an export without the records.
    package func export() async throws -> JSONValue {
        Self.joined(exports: try await onEachShard { try await $0.get("/api/v1/export?records=false") })
    }

    /// Joins the exports of a fleet's shards. Every shard has all signers, and nothing else in common with another.
    private static func joined(exports: [JSONValue]) -> JSONValue {
        guard exports.count > 1, var whole = exports.first else { return exports.first ?? [:] }
        let members = exports.flatMap { $0.objectValue?.members ?? [] }
        for key in Set(members.filter { $0.value.arrayValue != nil }.map(\.key)) {
            var seen = Set<JSONValue>()
            whole = whole.adding(
                key, .array(exports.flatMap { $0.rows(key) }.filter { key != "signers" || seen.insert($0).inserted }))
        }
        return whole.adding("count", .count(whole.rows("memories").count))
            .adding("format_version", exports.map { $0.integer("format_version") }.max().map(JSONValue.count))
    }

    package static func path(_ parent: String, _ id: String) -> String {
        "/api/v1/\(parent)/" + QueryString.percentEncoded(id)
    }

    package func get(_ path: String, _ query: [(String, String?)] = []) async throws -> JSONValue {
        var text = QueryString()
        for (name, value) in query { text.add(name, value) }
        return try await jsonResponse(to: ClientRequest(method: "GET", target: path + text.text))
    }

    /// Sends a write with an idempotency key, so that it takes effect once even if it is retried.
    @discardableResult
    package func send(_ method: String, _ path: String, _ body: JSONValue? = nil) async throws -> JSONValue {
        let result = try await jsonResponse(
            to: ClientRequest(
                method: method, target: path, body: body?.encoded(), idempotencyKey: IdempotencyKey.random()))
        if method != "GET" { MemoryOutput.warn(result["warning"]?.stringValue) }
        return result
    }

    /// Updates a memory for a command that cannot go on while the change waits for approval, and returns the memory.
    @discardableResult
    package func update(_ id: String, _ fields: JSONValue) async throws -> JSONValue {
        let result = try await send("PUT", Self.path("memories", id), fields)
        guard let pendingID = result["pending_id"]?.stringValue else { return result }
        throw ToolError("the update of \(id) waits for approval as request \(pendingID), and has not been made yet")
    }

    /// Returns `memory` and `links` for an id or id prefix, or nil if nothing matches.
    package func find(_ id: String) async throws -> JSONValue? {
        guard !id.isEmpty else { throw ToolError("id cannot be empty") }
        do { return try await get(Self.path("memories", id)).keeping("links", "memory") } catch let refused
            as ClientError
            where refused.status == 404
        {
            return nil
        }
    }

    /// - Parameter requiresFullID: whether to require the full id and reject a prefix.
    package func memory(_ id: String, requiresFullID: Bool = false) async throws -> JSONValue {
        guard let memory = try await find(id)?["memory"], !requiresFullID || memory.string("id") == id else {
            throw CommandFailure("not found: \(id)")
        }
        return memory
    }

    /// Fetches up to `limit` rows of a list, across as many pages as necessary.
    package func rows(
        _ path: String, _ key: String, _ query: [(String, String?)] = [], limit: Int, offset: Int = 0
    ) async throws -> [JSONValue] {
        var rows = [JSONValue]()
        var cursor = ""
        while rows.count < limit {
            let wanted = min(limit - rows.count, Self.pageRowsMax)
            // Cursor paging must start at the first row, so a request with an offset pages by offset.
            let position: (String, String?) = offset > 0 ? ("offset", "\(offset + rows.count)") : ("cursor", cursor)
            let page = try await get(path, query + [("limit", "\(wanted)"), position])
            rows += page.rows(key)
            cursor = page.string("next")
            if page.rows(key).count < wanted || (offset == 0 && cursor.isEmpty) { break }
        }
        return rows
    }

    /// Passes on every row of a list, and holds only one page at a time.
    package func forEachRow(
        _ path: String, _ key: String, _ query: [(String, String?)], _ body: (JSONValue) -> Void
    ) async throws {
        try await forEachPage(path, query) { $0.rows(key).forEach(body) }
    }

    package func forEachPage(_ path: String, _ query: [(String, String?)], _ body: (JSONValue) -> Void) async throws {
        var cursor = ""
        repeat {
            let page = try await get(path, query + [("limit", "500"), ("cursor", cursor)])
            body(page)
            cursor = page.string("next")
        } while !cursor.isEmpty
    }

    package func memories(namespace: String?, tier: String? = nil, limit: Int) async throws -> [JSONValue] {
        try await rows("/api/v1/memories", "memories", [("namespace", namespace), ("tier", tier)], limit: limit)
    }

    /// Imports complete rows with their ids, timestamps and sources. A memory with the same title is replaced and
    /// archived.
    package func importRows(_ export: JSONValue) async throws -> Importer.Report {
        try await node?.ensureRunning(until: .now + Self.startTimeout)
        return try await Importer(endpoints, onConflict: "replace", options: options).run(export: export)
    }

    /// Prints an export. Its records come first, one per line, and are never all in memory.
    package func printExport(within namespace: String? = nil) async throws {
        var query = QueryString()
        query.add("namespace", namespace)
        let target = namespace == nil ? "/api/v1/export" : "/api/v2/export" + query.text
        var hasRecords = false
        let exports = try await onEachShard(within: namespace) { store -> JSONValue in
            // This read starts the local node or finds one that responds, which the download then uses.
            _ = try await store.get("/api/v1/memories?limit=0")
            var splitter = ExportSplitter()
            try await store.client.download(target) { bytes in
                var text: [UInt8] = []
                for record in splitter.consume(bytes) {
                    text += (hasRecords ? ",\n    " : "{\n  \"records\": [\n    ").utf8 + record
                    hasRecords = true
                }
                Console.write(String(decoding: text, as: UTF8.self))
                return Console.outputFailure == nil
            }
            return Console.outputFailure == nil ? try JSONValue.parse(splitter.rest) : [:]
        }
        guard Console.outputFailure == nil else { return }
        var rest = Self.joined(exports: exports).objectValue ?? JSONObject()
        rest["records"] = nil
        if let namespace, !hasRecords, rest["memories"] == [], rest["archived"] == [] {
            MemoryOutput.warn("\(namespace) has no memory and no record; check its spelling")
        }
        let text = JSONValue.object(rest).pretty
        Console.write((hasRecords ? "\n  ]," + text.dropFirst() : text) + "\n")
        if let namespace { await warnOfPlaces(similarTo: namespace) }
    }

    /// Calls an MCP tool, for operations that have no HTTP route.
    package func tool(_ name: String, _ arguments: JSONValue) async throws -> JSONValue {
        let parameters: JSONValue = ["arguments": arguments, "name": .string("memory_" + name)]
        let reply = try await send(
            "POST", "/mcp", ["id": 1, "jsonrpc": "2.0", "method": "tools/call", "params": parameters])
        let text = reply["result"]?.rows("content").first?.string("text") ?? reply.text
        guard let result = reply["result"], result["isError"] != true else {
            throw Self.failure(400, text, at: endpoints[0])
        }
        return try JSONValue.parse(text)
    }

    private func jsonResponse(to request: ClientRequest) async throws -> JSONValue {
        let answer = try await answer(to: request)
        let response = answer.response
        let body: JSONValue?
        // A body that is not JSON is reported below, with its status.
        do { body = try JSONValue.parse(response.bodyBytes) } catch { body = nil }
        if (200..<300).contains(response.status), let body {
            MemoryOutput.warnOfMissingShards(in: body)
            return body
        }
        let text = body?["error"]?.stringValue ?? "HTTP status \(response.status) \(response.bodyText.prefix(300))"
        throw Self.failure(response.status, text, at: answer.endpoint)
    }

    /// - Parameter first: The index of the endpoint to try first, or nil for the one that has last responded.
    package func answer(to request: ClientRequest, first: Int? = nil) async throws -> MemoryClient.Answer {
        do { return try await client.send(request, first: first) } catch {
            guard let node, !Task.isCancelled, !error.isFullDisk else { throw error }
            try await node.ensureRunning(until: .now + Self.startTimeout)
            return try await client.send(request)
        }
    }

    /// Converts an error response. Policy denials are printed without the `Error:` prefix, as scripts expect.
    private static func failure(_ status: Int, _ text: String, at endpoint: Endpoint) -> any Error {
        let beginnings = ["store", "delete", "promote"].map { "\($0) denied by " } + ["approve rejected"]
        return beginnings.contains(where: text.hasPrefix)
            ? CommandFailure(text.escapedLine) : ClientError.refused(endpoint: endpoint, status: status, message: text)
    }
}
