import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Testing

@testable import Import

/// `mneme sync` between a real node and a database file with the schema of v0.6.3.
@Suite(.serialized) struct FileSyncTests {
    private static let times = (1...3).map { "2026-0\($0)-01T00:00:00+00:00" }

    private func run(_ body: (RealCluster, LegacyDatabaseFile) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        let file = try LegacyDatabaseFile(path: directory.path + "/former.db")
        try await RealCluster.run(nodes: 1) { real in try await body(real, file) }
        try directory.remove()
    }

    private func push(
        _ rows: [(id: String, title: String, content: String, time: String)], _ real: RealCluster
    )
        async throws
    {
        let memories = rows.map { row -> JSONValue in
            [
                "id": .string(row.id), "title": .string(row.title), "content": .string(row.content), "tier": "long",
                "namespace": "global", "tags": ["word"], "priority": 7, "confidence": 1.0, "source": "api",
                "access_count": 0, "created_at": .string(row.time), "updated_at": .string(row.time),
                "metadata": ["agent_id": "bob"],
            ]
        }
        let body: JSONValue = ["sender_agent_id": "test", "memories": .array(memories)]
        let reply = try await real.client.send(
            ClientRequest(method: "POST", target: "/api/v1/sync/push", body: body.encoded(), idempotencyKey: "rows"))
        #expect(reply.response.status == 200, "\(reply.response.bodyText)")
    }

    private func contents(_ real: RealCluster) async throws -> [String] {
        let reply = try await real.client.send(ClientRequest(method: "GET", target: "/api/v1/export")).response
        let rows = try JSONValue.parse(reply.bodyBytes)["memories"]?.arrayValue ?? []
        return rows.map { row in
            ["id", "title", "content"].map { row[$0]?.stringValue ?? "" }.joined(separator: "|")
        }.sorted()
    }

    private func sync(_ real: RealCluster, agentID: String? = "caller") -> FileSync {
        FileSync(endpoints: real.client.endpoints, options: ClientOptions(agentID: "caller"), agentID: agentID)
    }

    @Test func `a merge keeps the newer row on both sides, whatever its id, and the file stays valid`() async throws {
        try await run { real, file in
            let times = Self.times
            try file.insert("f1", "file is newer", "new in file", at: times[2])
            try file.insert("f2", "cluster is newer", "old in file", at: times[0])
            try file.insert("f3", "file only", "of the file", at: times[1])
            try file.insert("f4", "expired", "gone", at: times[1], expires: times[1])
            try file.insert("same", "old name", "renamed", at: times[0])
            try await push(
                [
                    ("c1", "file is newer", "old in cluster", times[1]),
                    ("c2", "cluster is newer", "new in cluster", times[1]),
                    ("c3", "cluster only", "of the cluster", times[1]), ("same", "new name", "renamed", times[1]),
                ], real)
            let link: JSONValue = ["source_id": "c2", "target_id": "c3", "relation": "supersedes"]
            _ = try await real.client.send(
                ClientRequest(method: "POST", target: "/api/v1/links", body: link.encoded(), idempotencyKey: "link"))

            let before = try (file.rows("SELECT content FROM memories ORDER BY id"), await contents(real))
            let plan = try await sync(real).run(path: file.path, .merge, isDryRun: true)
            #expect(
                plan.json.text
                    == #"{"direction":"merge","dry_run":true,"pull":{"links":0,"new":3,"noop":1,"update":0},"#
                    + #""push":{"links":1,"new":3,"noop":0,"update":1}}"#)
            #expect(try file.rows("SELECT content FROM memories ORDER BY id") == before.0)
            #expect(try await contents(real) == before.1)

            let report = try await sync(real).run(path: file.path, .merge, isDryRun: false)
            #expect(report.text == "merged: pulled 4, pushed 4")
            let merged = [
                "c1|file is newer|new in file", "c2|cluster is newer|new in cluster", "c3|cluster only|of the cluster",
                "f3|file only|of the file", "same|new name|renamed",
            ]
            #expect(try await contents(real) == merged)
            let row = "SELECT id || '|' || title || '|' || content FROM memories WHERE id <> 'f4' ORDER BY id"
            #expect(
                try file.rows(row) == [
                    "c3|cluster only|of the cluster", "f1|file is newer|new in file",
                    "f2|cluster is newer|new in cluster", "f3|file only|of the file", "same|new name|renamed",
                ])
            #expect(try file.rows("SELECT source_id || target_id || relation FROM memory_links") == ["f2c3supersedes"])
            // The author is kept, the priority can only rise, and the embedding of the old text is dropped.
            let kept = "SELECT agent_id_idx || priority || (embedding IS NULL) FROM memories WHERE id = 'f2'"
            #expect(try file.rows(kept) == ["ada71"])
            #expect(try file.rows("SELECT title FROM memories_fts WHERE memories_fts MATCH 'cluster'").count == 2)
            try file.check()
            _ = try await sync(real).run(path: file.path, .merge, isDryRun: false)
            #expect(try await contents(real) == merged)
            try file.check()
        }
    }

    @Test func `pull and push overwrite existing rows, and a pulled row is attributed to the caller`() async throws {
        try await run { real, file in
            let times = Self.times
            try file.insert("f1", "title", "of the file", at: times[0])
            try file.insert("f2", "other", "of the file", at: times[0])
            try await push([("c1", "title", "of the cluster", times[1])], real)
            #expect(
                try await sync(real).run(path: file.path, .push, isDryRun: false).text == "pushed 1 memories to remote")
            #expect(try file.rows("SELECT content FROM memories ORDER BY id") == ["of the cluster", "of the file"])
            try file.insert("f3", "third", "of the file", at: times[0])
            let pulled = try await sync(real).run(path: file.path, .pull, isDryRun: false)
            #expect(pulled.json.text == #"{"direction":"pull","imported":3}"#)
            let third = try #require(try await real.client.memory(id: "f3")).memory.fields["metadata"]
            #expect(third?["agent_id"] == "caller" && third?["imported_from_agent_id"] == "ada")
            try file.insert("f4", "fourth", "of the file", at: times[0])
            _ = try await sync(real, agentID: nil).run(path: file.path, .pull, isDryRun: false)
            #expect(try await real.client.memory(id: "f4")?.memory.fields["metadata"]?["agent_id"] == "ada")
            try file.check()
        }
    }

    @Test func `a file that lacks a required trigger or index can be read but not written`() async throws {
        try await run { real, file in
            try file.insert("f1", "title", "of the file", at: Self.times[0])
            try SQLiteFile(file.path, .write).execute("DROP TRIGGER memories_au; DROP INDEX idx_memories_title_ns")
            for direction in [FileSync.Direction.push, .merge] {
                let error = await #expect(throws: ToolError.self) {
                    try await sync(real).run(path: file.path, direction, isDryRun: false)
                }
                #expect(
                    error?.description.contains(
                        "it lacks the trigger memories_au, the unique index on title and namespace") == true)
            }
            #expect(try await contents(real).isEmpty)
            #expect(try await sync(real).run(path: file.path, .pull, isDryRun: false).text.hasPrefix("pulled 1 "))
        }
    }

    @Test func `a failed write leaves the file unchanged, and an open reader is not affected`() async throws {
        try await run { real, file in
            try file.insert("f1", "title", "of the file", at: Self.times[0])
            try await push(
                [("c1", "title", "of the cluster", Self.times[1]), ("c2", "new", "forbidden", Self.times[1])], real)
            let other = try SQLiteFile(file.path, .write)
            try other.execute(
                """
                CREATE TRIGGER no BEFORE INSERT ON memories WHEN new.content = 'forbidden'
                BEGIN SELECT RAISE(ABORT, 'not this one'); END;
                BEGIN;
                """)
            #expect(try other.number("SELECT count(*) FROM memories") == 1)
            let error = await #expect(throws: ToolError.self) {
                try await sync(real).run(path: file.path, .push, isDryRun: false)
            }
            #expect(error?.description.contains("not this one") == true)
            #expect(try file.rows("SELECT content FROM memories") == ["of the file"])
            try other.execute("COMMIT; DROP TRIGGER no; BEGIN")
            #expect(try other.number("SELECT count(*) FROM memories") == 1)
            _ = try await sync(real).run(path: file.path, .push, isDryRun: false)
            #expect(try other.number("SELECT count(*) FROM memories") == 1)
            #expect(try file.rows("SELECT content FROM memories ORDER BY id") == ["forbidden", "of the cluster"])
        }
    }
}
