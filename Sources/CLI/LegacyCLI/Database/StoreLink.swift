import APICodec
/// Requests to a store by its public API: to a cluster, or to a node that is started again when it has gone.
import Client
import ClusterTools
import Import
import JSON
import PersonalNode
import Posix

/// A node has answered, and has said no.
struct Refused: Error, CustomStringConvertible {
    var status: Int
    var description: String
}

struct StoreLink: Sendable {
    /// The most rows that a node gives in one answer.
    static let pageRowsMax = 1_000
    /// A node that starts may have a long log to replay.
    static let startTime = Duration.seconds(120)

    let endpoints: [Endpoint]
    let options: ClientOptions
    let node: PersonalNode?
    private let client: MemoryClient

    init(endpoints: [Endpoint], options: ClientOptions, node: PersonalNode? = nil) {
        var options = options
        // An export is one answer, and a lone node has no other to which a slow request could go.
        options.limits.responseBytesMax = 1 << 30
        if endpoints.count == 1 { options.attemptTimeoutMilliseconds = options.callTimeoutMilliseconds }
        self.endpoints = endpoints
        self.options = options
        self.node = node
        client = MemoryClient(endpoints: endpoints, options: options)
    }

    init(starting node: PersonalNode, options: ClientOptions) async throws(ToolError) {
        try await node.reach(until: .now + Self.startTime)
        self.init(endpoints: [node.directory.endpoint], options: options, node: node)
    }

    var agentID: String { options.agentID ?? "" }

    static func path(_ parent: String, _ id: String) -> String { "/api/v1/\(parent)/" + QueryString.percentEncoded(id) }

    func get(_ path: String, _ query: [(String, String?)] = []) async throws -> JSONValue {
        var text = QueryString()
        for (name, value) in query { text.add(name, value) }
        return try await answer(to: ClientRequest(method: "GET", target: path + text.text))
    }

    /// A write takes effect once, however often it has to be sent.
    @discardableResult
    func send(_ method: String, _ path: String, _ body: JSONValue? = nil) async throws -> JSONValue {
        try await answer(
            to: ClientRequest(
                method: method, target: path, body: body?.encoded(), idempotencyKey: IdempotencyKey.random()))
    }

    /// The memory under `memory` and its `links`; nil when no id begins so.
    func find(_ id: String) async throws -> JSONValue? {
        guard !id.isEmpty else { throw ToolError("id cannot be empty") }
        do { return try await get(Self.path("memories", id)).keeping("links", "memory") } catch let refused as Refused
            where refused.status == 404
        {
            return nil
        }
    }

    /// - Parameter isWhole: the beginning of an id does not do.
    func memory(_ id: String, isWhole: Bool = false) async throws -> JSONValue {
        guard let memory = try await find(id)?["memory"], !isWhole || memory.string("id") == id else {
            throw CommandFailure("not found: \(id)")
        }
        return memory
    }

    /// Up to `limit` rows of a list, from as many pages as that takes.
    func rows(
        _ path: String, _ key: String, _ query: [(String, String?)] = [], limit: Int, offset: Int = 0
    ) async throws -> [JSONValue] {
        var rows = [JSONValue]()
        var cursor = ""
        while rows.count < limit {
            let wanted = min(limit - rows.count, Self.pageRowsMax)
            // Only the first page can begin with a cursor.
            let place: (String, String?) = offset > 0 ? ("offset", "\(offset + rows.count)") : ("cursor", cursor)
            let page = try await get(path, query + [("limit", "\(wanted)"), place])
            rows += page.rows(key)
            cursor = page.string("next")
            if page.rows(key).count < wanted || (offset == 0 && cursor.isEmpty) { break }
        }
        return rows
    }

    func memories(namespace: String?, tier: String? = nil, limit: Int) async throws -> [JSONValue] {
        try await rows("/api/v1/memories", "memories", [("namespace", namespace), ("tier", tier)], limit: limit)
    }

    /// Takes in whole rows, with their own ids, times and sources. A memory of the same title is replaced, and archived.
    func take(_ export: JSONValue) async throws -> Importer.Report {
        try await node?.reach(until: .now + Self.startTime)
        return try await Importer(endpoints, onConflict: "replace", options: options).run(export: export)
    }

    /// Calls a tool of MCP, for what has no route.
    func tool(_ name: String, _ arguments: JSONValue) async throws -> JSONValue {
        let parameters: JSONValue = ["arguments": arguments, "name": .string("memory_" + name)]
        let reply = try await send(
            "POST", "/mcp", ["id": 1, "jsonrpc": "2.0", "method": "tools/call", "params": parameters])
        let text = reply["result"]?.rows("content").first?.string("text") ?? reply.text
        guard let result = reply["result"], result["isError"] != true else { throw Self.failure(400, text) }
        return try JSONValue.parse(text)
    }

    private func answer(to request: ClientRequest) async throws -> JSONValue {
        let response = try await response(to: request)
        let body: JSONValue?
        do { body = try JSONValue.parse(response.bodyBytes) } catch { body = nil }
        if (200..<300).contains(response.status), let body { return body }
        var text = body?["error"]?.stringValue ?? "HTTP status \(response.status) \(response.bodyText.prefix(300))"
        if response.status == 401 { text += "; give the key with \(ClientOptions.keyVariable)" }
        throw Self.failure(response.status, text)
    }

    private func response(to request: ClientRequest) async throws -> HTTPResponse {
        do { return try await client.send(request).response } catch {
            guard let node, !Task.isCancelled else { throw error }
            try await node.reach(until: .now + Self.startTime)
            return try await client.send(request).response
        }
    }

    /// Scripts know the verdicts of policies without `Error:` in front.
    private static func failure(_ status: Int, _ text: String) -> any Error {
        let beginnings = ["store", "delete", "promote"].map { "\($0) denied by " } + ["approve rejected"]
        return beginnings.contains(where: text.hasPrefix)
            ? CommandFailure(text.escapedLine) : Refused(status: status, description: text.escapedLine)
    }
}
