import JSON
import StateMachine
import Testing

@testable import TestSupport

/// An import of removed data, after the audit log has lost the removal.
@Suite struct UnverifiableImportTests {
    enum Loss: CaseIterable {
        case move
        case retention
        case moveAndRetention
    }

    private static let skipping = "POST import?skip_removed=true"
    private let node: MoveFixture

    init() async throws { node = try await MoveFixture() }

    private func lose(_ loss: Loss) async throws {
        node.fleet.advance(seconds: 1)
        if loss != .retention { try await node.fleet.move("org/eu", to: "s2") }
        if loss != .move {
            node.fleet.advance(seconds: 40 * 86_400)
            // A single entry cannot move the agreed time that far.
            for _ in 0..<3 {
                try await node.store("later")
                try await node.fleet.apply(.trimHistory(TrimHistoryCommand()), on: loss == .retention ? "s1" : "s2")
            }
        }
        try await node.store("first since")
        node.fleet.advance(seconds: 1)
    }

    /// Returns the body of an import with one list of the present export.
    private func exported(_ list: String) async throws -> String {
        let file = try await node.expect(200, "GET export", nil, [("X-Mneme-Shard", "s1")])
        let rows = try #require(file[list]?.arrayValue).filter { $0["namespace"] != "_agents" }
        let empty: JSONValue = ["memories": []]
        return empty.adding(list, .array(rows)).text
    }

    private func expectRefusalAndThenWarning(_ body: String, counting query: String) async throws {
        func count() throws -> Int { try ["s1", "s2"].flatMap { try node.column(query, on: $0) }.count }
        let errors = try await node.expect(200, Self.skipping, body)["errors"]
        #expect(errors?.text.contains("may have been purged or erased") == true)
        #expect(try count() == 0)
        let warnings = try await node.expect(200, "POST import", body)["warnings"]
        #expect(warnings?.text.contains("older than the audit log") == true)
        #expect(try count() == 1)
        expectSame(try await node.expect(200, Self.skipping, body)["errors"], [])
        expectSame(try await node.expect(200, "POST import", body)["warnings"], nil)
    }

    @Test(arguments: Loss.allCases)
    func `a purged memory does not return silently`(loss: Loss) async throws {
        let id = try await node.store("secret", in: "org/eu", ",'tier':'long'")
        let body = try await exported("memories")
        try await node.expect(200, "POST archive", "{'ids':['\(id)']}")
        try await node.expect(200, "DELETE archive", nil, [("X-Mneme-Shard", "s1")])
        try await lose(loss)
        try await expectRefusalAndThenWarning(body, counting: "SELECT id FROM memories WHERE title = 'secret'")
    }

    @Test(arguments: Loss.allCases)
    func `an erased record does not return silently`(loss: Loss) async throws {
        try await node.expect(
            200, "POST /api/v2/write", "{'steps':[{'op':'put','space':['org','eu'],'key':'k','value':1}]}")
        let body = try await exported("records")
        try await node.expect(202, "POST /api/v2/erase", "{'space':['org','eu'],'key':'k','wait_ms':0}")
        try await lose(loss)
        func count() throws -> Int {
            try ["s1", "s2"].flatMap { try node.column("SELECT version FROM records", on: $0) }.count
        }
        let errors = try await node.expect(200, "POST import", body)["errors"]
        #expect(errors?.text.contains("may have been erased") == true)
        #expect(try count() == 0)
        expectSame(try await node.expect(200, "POST import?all_records=true", body)["errors"], [])
        #expect(try count() == 1)
    }

    @Test(arguments: Loss.allCases)
    func `a new row is accepted by its date, and cannot be verified without one`(loss: Loss) async throws {
        try await node.expect(200, "POST archive", "{'ids':['\(try await node.store("earlier"))']}")
        try await node.expect(200, "DELETE archive", nil, [("X-Mneme-Shard", "s1")])
        try await lose(loss)
        let id = try await node.store("model")
        let row = try await #require(node.expect(200, "GET memories/\(id)")["memory"])
        let new = row.adding("id", "new").adding("title", "new")
        let undated = row.adding("id", "undated").adding("title", "undated").adding("has_generated_date", true)
        let body = "{'memories':[\(new.text),\(undated.text)]}"
        let skipping = try await node.expect(200, "POST /cluster/v1/import?skip_removed=true", body)
        expectSame(skipping["created"], 1)
        #expect(skipping["errors"]?.text.contains("undated: left out") == true)
        let plain = try await node.expect(200, "POST /cluster/v1/import", body)
        expectSame(plain["created"], 1)
        #expect(plain["warnings"]?.text.contains("older than the audit log") == true)
    }

    @Test func `old rows need no warning while the audit log is complete`() async throws {
        let body = "{'memories':[\(KeyedNode.row("old", in: "org/eu"))]}"
        try await node.fleet.move("org/us", to: "s2")
        let result = try await node.expect(200, "POST import", body)
        expectSame([result["imported"], result["warnings"]], [1, nil])
    }
}
