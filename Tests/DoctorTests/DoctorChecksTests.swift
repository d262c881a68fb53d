import JSON
import Testing

@testable import Client
@testable import Doctor

/// The doctor's checks for states that are hard to produce with real nodes.
struct DoctorChecksTests {
    private func report(_ id: Int64 = 1, _ changes: JSONValue = [:]) throws -> NodeReport {
        let defaults: JSONValue = [
            "node_id": .integer(id), "cluster_id": "prod", "role": id == 1 ? "leader" : "follower", "term": 1,
            "leader_id": 1, "commit_index": 5, "applied_index": 5, "last_index": 5, "first_index": 1, "digest": "aa",
            "log_bytes": 1, "uptime_ms": 1, "version": "1.0",
        ]
        var document = try #require(defaults.objectValue)
        for member in changes.objectValue?.members ?? [] { document[member.key] = member.value }
        return try #require(NodeReport.read(.object(document)).report)
    }

    @Test func `a node without an embedding model gets a warning that names the command`() throws {
        #expect(try complaints(node: ["model": ["hint": "run `mneme model fetch`"]]) == ["warning model"])
        #expect(try complaints(node: ["model": ["hint": .null]]) == [])
    }

    private func complaints(_ findings: [Finding]) -> [String] {
        #expect(findings.allSatisfy { ($0.level == .ok) == ($0.advice == nil) })
        return findings.filter { $0.level != .ok }.map { "\($0.level) \($0.check)" }
    }

    private func complaints(node changes: JSONValue, leadSeconds: Int = 0) throws -> [String] {
        let visit = NodeProbe(
            endpoint: .default, status: .success(try report(1, changes)), clockLeadSeconds: leadSeconds)
        return complaints(NodeChecks.findings(visit, isExpected: true))
    }

    private func complaints(cluster reports: NodeReport...) -> [String] {
        complaints(MemberChecks.findings(reports, ownVersion: "1.0"))
    }

    @Test func `each node problem is detected on its own`() throws {
        #expect(try complaints(node: [:]) == [])
        #expect(try complaints(node: ["leader_id": .null]) == ["problem node"])
        #expect(try complaints(node: [:], leadSeconds: -11) == ["warning clock"])
        #expect(try complaints(node: ["clock": ["error_ms": 60_000]]) == ["warning clock"])
        #expect(try complaints(node: ["keys": ["mode": "open", "warning": "w"]]) == ["problem keys"])
        #expect(try complaints(node: ["keys": ["mode": "optional"]]) == ["warning keys"])
        #expect(try complaints(node: ["tls": ["certificates": [["days_left": 29]]]]) == ["warning certificate"])
        #expect(try complaints(node: ["tls": ["certificates": [["days_left": -1]]]]) == ["problem certificate"])
        let beyond: JSONValue = ["tls": ["nodes": "off"], "peers": [["id": 1, "address": "192.0.2.1:9177"]]]
        #expect(try complaints(node: beyond) == ["warning encryption"])
        let parts: JSONValue = ["database": ["bytes": 500]]
        for (free, expected) in [(99, ["problem disk"]), (649, ["warning disk"]), (650, [])] {
            let storage: JSONValue = ["free_bytes": .integer(Int64(free)), "wanted_bytes": 100, "parts": parts]
            #expect(try complaints(node: ["storage": storage]) == expected)
        }
    }

    @Test func `nodes are compared with each other`() throws {
        #expect(try complaints(cluster: report(), report(2)) == [])
        #expect(try complaints(cluster: report(), report(2, ["cluster_id": "test"])) == ["problem cluster"])
        #expect(try complaints(cluster: report(), report(2, ["digest": "bb"])) == ["problem cluster"])
        #expect(try complaints(cluster: report(), report(2, ["digest": "bb", "applied_index": 4])) == [])
        #expect(try complaints(cluster: report(), report(2, ["version": .null])) == ["warning version"])
        #expect(
            try complaints(cluster: report(1, ["peers": [["id": 2, "last_contact_ms": 9_000]]])) == ["warning cluster"])
    }

    @Test func `a path belongs to the innermost and most recent mount`() {
        let mounts = "a / ext4 rw\nb /mnt/my\\040data nfs4 rw\nc /var xfs rw\nd /var tmpfs rw\n"
        for (path, system) in [("/mnt/my data/n1", "nfs4"), ("/var", "tmpfs"), ("/variant", "ext4")] {
            #expect(DirectoryChecks.fileSystem(of: path, mounts: mounts) == system)
        }
    }

    @Test func `an HTTP date is parsed, and other text is rejected`() {
        #expect(HTTPDate.seconds("Sun, 06 Nov 1994 08:49:37 GMT") == 784_111_777)
        for text in ["", "Sun, 06 Non 1994 08:49:37 GMT", "Sun, 06 Nov 1994 08:49:37 GMT+1", "1 2 3 4 5"] {
            #expect(HTTPDate.seconds(text) == nil)
        }
    }

    @Test func `text from a server cannot forge an output line`() {
        var diagnosis = Diagnosis()
        diagnosis.add("cluster a\nb", [.problem(.node, "x\u{1b}[2Jy", "do\rit")])
        let lines = diagnosis.text(usesColor: false).split(separator: "\n").map {
            $0.split(separator: " ").joined(separator: " ")
        }
        #expect(lines == ["cluster a b", #"problem node x\u001b[2Jy"#, #"-> do\rit"#, "1 problem"])
    }
}
