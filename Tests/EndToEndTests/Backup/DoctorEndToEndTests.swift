import ClusterTools
import Foundation
import JSON
import Testing

/// `mneme doctor` with a running node, a stopped node and no node.
@Suite(.serialized) struct DoctorEndToEndTests {
    /// Returns the names of the checks that found a problem. Warnings are ignored because they depend on the machine.
    private func problems(_ fixture: ProcessFixture, _ words: String, before: String = "exec") async throws -> [String]
    {
        let process = try fixture.mneme(
            "doctor --json \(words)", before: "\(ProcessFixture.isolatedEnvironment) \(before)")
        let exit = await process.ended()
        let findings = try #require(try JSONValue.parse(process.text)["findings"]?.arrayValue)
        let found = findings.filter { $0["level"] == "problem" }
        #expect(exit == .code(found.isEmpty ? 0 : 1) && found.allSatisfy { $0["advice"]?.stringValue != nil })
        return found.compactMap { $0["check"]?.stringValue }
    }

    @Test func `without a node, doctor reports whether one could start and creates no files`() async throws {
        try await ProcessFixture.run { fixture in
            let port = "--port \(fixture.port(1))"
            try await fixture.expect(0, "doctor \(port)", says: "the port is free", "does not exist yet")
            #expect(try fixture.names() == [])
            #expect(try await problems(fixture, port, before: "ulimit -n 200; exec") == ["files"])
            try await fixture.expect(1, "doctor --strict \(port)", before: "ulimit -n 1000; exec", says: "LimitNOFILE")
            #expect(try await problems(fixture, "--endpoints \(fixture.http(1))") == ["node"])

            try await fixture.expect(0, "certs create --nodes 127.0.0.1 --days 3")
            try await fixture.expect(0, "doctor \(port) --certs mneme-certs/node-1", says: "mneme certs renew")
            let mixed = "cp mneme-certs/client-admin/tls.key mneme-certs/node-1 &&"
            #expect(try await problems(fixture, "\(port) --certs mneme-certs/node-1", before: mixed) == ["certificate"])
        }
    }

    @Test func `doctor diagnoses a running, a stopped and a damaged node`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try await fixture.startNode(1, "--raft-port \(fixture.raftPort(1))")
            try await fixture.store(through: 1)
            let own = "--data-dir n1 --port \(fixture.port(1))"
            try await fixture.expect(
                0, "doctor \(own)", says: "node 1 of cluster mneme, running", "leader at", "all nodes that responded")
            try await fixture.expect(
                0, "keys create --agent ada --may admin --endpoints \(fixture.http(1)) > admin.key")
            try await fixture.expect(1, "doctor \(own)", says: "export MNEME_API_KEY")
            try await fixture.expect(0, "doctor \(own) --api-key $(cat admin.key)", says: "every caller needs a key")

            node.child.send(SIGTERM)
            #expect(await node.ended() == .code(0))
            try await fixture.expect(
                0, "doctor \(own)", says: "stopped", "intact up to index", "the Raft address \(fixture.raft(1)) is free"
            )
            try await fixture.startNode(2, "--raft-port \(fixture.raftPort(1))")
            #expect(try await problems(fixture, own) == ["port"])
            try await fixture.expect(
                1, "doctor \(own)", before: "echo junk | dd of=n1/log/meta conv=notrunc status=none;",
                says: "mneme recover")
        }
    }
}
