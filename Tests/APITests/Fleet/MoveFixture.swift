import HTTPServer
import JSON
import Synchronization
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A fleet of three shards for tests of moves. Requests go to `s3`, and JSON is written with single quotes.
struct MoveFixture {
    let fleet: TestFleet

    init() async throws { fleet = try await TestFleet(shards: 3) }
    init(_ fleet: TestFleet) { self.fleet = fleet }

    func call(_ line: String, _ json: String? = nil, _ headers: [(String, String)] = []) async -> APIResponse {
        let (method, path) = line.splitOnce(" ") ?? ("", "")
        let target = path.hasPrefix("/") ? path : "/api/v1/" + path
        let headers = headers + [("X-Agent-Id", "ann")]
        guard let json else { return await fleet["s3"].send(method, target, headers: headers) }
        return await fleet["s3"].send(method, target, headers: headers, json: json.replacing("'", with: "\""))
    }

    @discardableResult
    func expect(
        _ status: Int, _ line: String, _ json: String? = nil, _ headers: [(String, String)] = [],
        at location: SourceLocation = #_sourceLocation
    ) async throws -> JSONValue {
        let response = await call(line, json, headers)
        try #require(response.status == status, "\(line): \(response.text)", sourceLocation: location)
        final class Rest: Sendable { let bytes = Mutex<[UInt8]>([]) }
        let rest = Rest()
        try await response.stream?(BodyWriter { piece in rest.bytes.withLock { $0 += piece } })
        return try JSONValue.parse(response.body + rest.bytes.withLock { $0 })
    }

    @discardableResult
    func store(_ title: String, in namespace: String = "org/eu", _ more: String = "") async throws -> String {
        let json = "{'title':'\(title)','content':'lantern \(title)','namespace':'\(namespace)'\(more)}"
        return try #require(await expect(201, "POST memories", json)["id"]?.stringValue)
    }

    func link(_ source: String, _ target: String) -> String {
        "{'source_id':'\(source)','target_id':'\(target)','relation':'related_to'}"
    }

    /// Returns the first column of a query on a shard's database, as texts.
    func column(_ sql: String, on shard: String) throws -> [String] {
        try fleet[shard].service.store.read { reader throws(StoreError) in
            try reader.database.rows(sql, []) { $0.text(0) }
        }
    }

    /// Puts a row of every kind that moves into `org/eu`.
    /// - Returns: The ids of the memories that have a history.
    func fill() async throws -> [String] {
        let (first, second) = (try await store("first"), try await store("cafe\u{301}", in: "org/eu/paris"))
        let archived = try await store("archived", in: "org/eu", ",'expires_at':'2030-01-01T00:00:00Z'")
        let (deleted, immigrant) = (try await store("deleted"), try await store("immigrant", in: "elsewhere"))
        try await store("expiring", in: "org/eu", ",'expires_at':'2030-01-01T00:00:00Z'")
        try await expect(200, "PUT memories/\(immigrant)", "{'namespace':'org/eu/rome'}")
        for text in ["one", "two"] { try await expect(200, "PUT memories/\(first)", "{'content':'lantern \(text)'}") }
        for target in [second, archived] { try await expect(201, "POST links", link(first, target)) }
        try await expect(200, "POST kg/invalidate", link(first, second))
        for shard in ["s1", "s2", "s3"] { fleet[shard].clock.advance(seconds: 1) }
        #expect(await call("POST links", link(first, second)).status < 300)
        try await expect(200, "POST archive", "{'ids':['\(archived)']}")
        try await expect(200, "DELETE memories/\(deleted)")
        try await expect(201, "POST entities", "{'canonical_name':'Acme','namespace':'org/eu','aliases':['ACME Inc']}")
        try await expect(201, "POST namespaces", "{'namespace':'org/eu/law','governance':{'write':'approve'}}")
        try await expect(202, "POST memories", "{'title':'draft','content':'lantern','namespace':'org/eu/law'}")
        try await expect(
            201, "POST subscriptions", "{'url':'https://example.com/hook','namespace_filter':'org/eu/new'}")
        try await expect(200, "POST /api/v2/leases/org%2Feu%2Fjob", "{'ttl_secs':600}")
        let put = "{'op':'put','space':['org','eu'],'key':'k','value':1,'text':'lantern','vector':[3,4],'ttl_secs':900}"
        try await expect(
            200, "POST /api/v2/write", "{'steps':[{'op':'append','space':['org','eu','log'],'value':2},\(put)]}")
        try await embed(first, title: "first", content: "lantern two")
        return [first, second, archived, deleted, immigrant]
    }

    private func embed(_ id: String, title: String, content: String) async throws {
        let item = SetPassagesCommand.Item(
            id: id, text: TextDigest(title: title, content: content), vectors: [[0.6, 0.8]])
        let command = Command.setPassages(SetPassagesCommand(model: "test", items: [item]))
        let envelope = CommandEnvelope(timeNanoseconds: TestClock.start, command: command)
        #expect(try await fleet["s1"].service.submit(envelope, timeoutMilliseconds: 1_000).outcome == .counted(1))
    }

    /// Returns the lines of a shard's export, in an order that does not depend on row numbers.
    func export(of shard: String) async throws -> [String] {
        let file = try await expect(200, "GET export", nil, [("X-Mneme-Shard", shard)])
        func lines(_ name: String, _ value: JSONValue) -> [String] {
            if let members = value.objectValue?.members { return members.flatMap { lines($0.key, $0.value) } }
            return value.arrayValue?.map { "\(name) \($0.text)" } ?? []
        }
        // Records get new versions, but must keep their order, which is that of the export.
        let all = lines("", file).filter { !$0.contains("_agents") }
        return all.filter { !$0.hasPrefix("records ") }.sorted()
            + all.filter { $0.hasPrefix("records ") }.map { $0.replacing(/"version":\d+/, with: "") }
    }

    /// Returns all that clients can see of the subtree that `fill` has made.
    func view(of ids: [String], on shard: String) async throws -> [String] {
        var lines = try await export(of: shard)
        for id in ids { lines.append(try await expect(200, "GET /api/v2/memories/\(id)/history").text) }
        lines.append(try await expect(200, "GET /api/v2/leases/org%2Feu%2Fjob").text)
        lines += try await expect(200, "GET search?q=lantern").column("id", of: "results").sorted()
        return lines + (try column("SELECT hex(vectors) FROM passages", on: shard))
    }

    /// Checks that a shard has no row of the subtree, and no copy of its texts.
    func expectEmpty(_ shard: String, at location: SourceLocation = #_sourceLocation) throws {
        let carried = RowSelection.tables.map(\.name).filter { $0 != "changes" && $0 != "sessions" }
        let others = ["records", "record_values", "record_texts", "record_vectors", "record_codes", "record_spaces"]
        let sources =
            carried + others + [
                "staged_items", "name_keys", "cursors", "memories WHERE namespace <> '_agents'",
                "sessions WHERE namespace LIKE 'org/eu%'", "record_totals WHERE records <> 0 OR bytes <> 0",
                "changes WHERE length(before) > 0 OR (title IS NOT NULL AND namespace <> '_agents') OR other LIKE '%\"k\"]'",
            ]
        for source in sources {
            #expect(try column("SELECT 1 FROM \(source)", on: shard).isEmpty, "\(source)", sourceLocation: location)
        }
    }
}
