import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import TestSupport
import Testing

@testable import Import

/// Runs the commands of docs/guide/migrating.md on a mesh whose nodes differ.
@Suite(.serialized) struct MigrationFederationTests {
    private static let time = "2026-05-20T10:00:00.250+00:00"
    private static let end = "2026-06-01T00:00:00+00:00"
    private static let policy: JSONValue = ["agent_id": "ann", "governance": ["write": "owner"]]

    /// Runs the commands of a section that address the new cluster.
    private func follow(
        _ heading: String, _ real: RealCluster, in directory: String, then checks: String = ""
    ) async throws {
        let path = URL(fileURLWithPath: #filePath + "/../../../../docs/guide/migrating.md").standardized
        let sections = try String(contentsOf: path, encoding: .utf8).components(separatedBy: "\n## ")
        let section = try #require(sections.first { $0.hasPrefix(heading + "\n") })
        let commands = section.split(separator: "\n").filter { $0.contains("--endpoints") && !$0.contains("`") }
        try #require(!commands.isEmpty)
        let script = commands.map { $0 + " 2>&1 | tee -a report" }.joined(separator: "\n").replacing(
            "10.0.0.4:9077", with: "\(real.cluster.endpoints[0])")
        try await ShellScript.run(
            """
            mkdir -p bin; ln -sf '\(MnemeProcess.executable)' bin/ai-memory; PATH=$PWD/bin:$PATH
            \(script)
            \(checks)
            """, in: directory)
    }

    /// Writes a node's backup. Only `b` still has the memory `forgotten`, and has ended the link and added an alias.
    @discardableResult
    private func backUp(_ node: String, in directory: String) throws -> SQLiteFile {
        try FileManager.default.createDirectory(atPath: "\(directory)/\(node)", withIntermediateDirectories: true)
        let backup = try LegacyDatabaseFile(path: "\(directory)/\(node)/ai-memory-2026-07-01T000000Z.db")
        for id in ["rules", "plan"] + (node == "b" ? ["forgotten"] : []) {
            try backup.insert(id, "title of \(id)", "text", at: Self.time, agent: "ann")
        }
        let file = try SQLiteFile(backup.path, .write)
        try file.execute(
            """
            UPDATE memories SET metadata = '\(Self.policy.text)' WHERE id = 'rules';
            INSERT INTO namespace_meta VALUES ('global', 'rules', '\(Self.time)', NULL);
            INSERT INTO memory_links (source_id, target_id, created_at) VALUES ('plan', 'rules', '\(Self.time)');
            """)
        guard node == "b" else { return file }
        try file.execute(
            """
            UPDATE memory_links SET valid_until = '\(Self.end)';
            INSERT INTO entity_aliases VALUES ('plan', 'roadmap', '\(Self.time)');
            """)
        return file
    }

    @Test func `the short way gives exactly one node's memories, and the way back returns them`() async throws {
        try await ProcessFixture.run { fixture in
            try backUp("a", in: fixture.path).execute(
                """
                INSERT INTO memories (id, tier, namespace, title, content, source, created_at, updated_at)
                SELECT column1, 'long', column2, column3, column4, 'mine-claude', '\(Self.time)', '\(Self.time)' FROM (VALUES
                    ('spaced', 'global', 'title of plan ', 'other'),
                    ('colours', 'my chats', 'Log', char(27) || '[31mred' || char(13) || 'done'))
                """)
            let expected = [
                "colours my-chats/Log: red\ndone", "plan global/title of plan: text",
                "rules global/title of rules: text",
                "spaced global/title of plan : other",
            ]
            try await RealCluster.run(nodes: 1) { real in
                try await follow(
                    "Switch to Mneme", real, in: fixture.path, then: "grep \"cleaned 'Log'.*my-chats\" report")
                #expect(try await real.client.allMemories().values.map(\.description).sorted() == expected)
                try await follow("Go back to ai-memory", real, in: fixture.path, then: "cp from-mneme/*.db back.db")
            }
            let returned = try SQLiteFile(fixture.path + "/back.db", .read).rows(
                "SELECT id || ' ' || namespace || '/' || title || ': ' || content FROM memories ORDER BY id"
            ) { $0.text(0) }
            #expect(returned == expected)
        }
    }

    @Test func `the live way gives the union of all nodes, and misses no deletion while a member is down`() async throws
    {
        var rules = try #require(MeshRow.pushed("rules").objectValue)
        rules["metadata"] = Self.policy
        var options = Mesh.Options(nodes: 3, quorum: 1, catchUpSeconds: 1)
        options.initialPushes = [["sender_agent_id": "host:a", "memories": [.object(rules), MeshRow.pushed("plan")]]]
        try await ProcessFixture.run { fixture in
            for node in ["a", "b", "c"] { try backUp(node, in: fixture.path) }
            try await Mesh.run(options) { mesh in
                try await waitUntil("the pull") { try await mesh.client.allMemories().count == 2 }
                try await follow("Replace a mesh without downtime", mesh.real, in: fixture.path)
                let events = try await mesh.client.callAPI("GET", "/kg/timeline?source_id=plan").json["events"]
                #expect(events?.arrayValue?.map { $0["valid_until"]?.stringValue } == [Self.end])
                let aliases = try await mesh.client.callAPI("GET", "/export").json["aliases"]
                #expect(aliases?.arrayValue?.map { $0["alias"]?.stringValue } == ["roadmap"])
                let old = mesh.peers[0]
                try await waitUntil("the union") { old.memory("forgotten") != nil }

                try old.setPeers(mesh.urls + [mesh.peers[1].url])
                let id = try await old.remember("temporary", "text", JSONObject([("namespace", "notes")]))
                try await waitUntil("the store") { try await mesh.client.allMemories()[id] != nil }
                try await mesh.real.cluster.stop(0, within: .seconds(30))
                try await mesh.real.untilServing([1, 2])
                #expect(try await old.call("DELETE", "/api/v1/memories/\(id)").status == 200)
                try await waitUntil("the deletion") {
                    try await mesh.client.callAPI("GET", "/memories/\(id)", through: 1).status == 404
                }
            }
        }
    }
}
