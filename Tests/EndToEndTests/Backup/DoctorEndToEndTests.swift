import ClusterTools
import Foundation
import JSON
import Testing

/// `mneme doctor` beside real nodes, stopped ones and none.
@Suite(.serialized) struct DoctorEndToEndTests {
    /// The checks that found a problem. Warnings depend on the machine.
    private func problems(_ yard: Yard, _ words: String, before: String = "exec") async throws -> [String] {
        let process = try yard.mneme("doctor --json \(words)", before: "\(Yard.enclosed) \(before)")
        let exit = await process.ended()
        let findings = try #require(try JSONValue.parse(process.text)["findings"]?.arrayValue)
        let found = findings.filter { $0["level"] == "problem" }
        #expect(exit == .code(found.isEmpty ? 0 : 1) && found.allSatisfy { $0["advice"]?.stringValue != nil })
        return found.compactMap { $0["check"]?.stringValue }
    }

    @Test func `without a node it says whether one could start, and makes nothing`() async throws {
        try await Yard.run { yard in
            let port = "--port \(yard.port(1))"
            try await yard.expect(0, "doctor \(port)", says: "the port is free", "does not exist yet")
            #expect(try yard.names() == [])
            #expect(try await problems(yard, port, before: "ulimit -n 200; exec") == ["files"])
            try await yard.expect(1, "doctor --strict \(port)", before: "ulimit -n 1000; exec", says: "LimitNOFILE")
            #expect(try await problems(yard, "--endpoints \(yard.http(1))") == ["node"])

            try await yard.expect(0, "certs create --nodes 127.0.0.1 --days 3")
            try await yard.expect(0, "doctor \(port) --certs mneme-certs/node-1", says: "mneme certs renew")
            let mixed = "cp mneme-certs/client-admin/tls.key mneme-certs/node-1 &&"
            #expect(try await problems(yard, "\(port) --certs mneme-certs/node-1", before: mixed) == ["certificate"])
        }
    }

    @Test func `it follows a node from running to stopped to damaged`() async throws {
        try await Yard.run { yard in
            let node = try await yard.started(1, "--raft-port \(yard.raftPort(1))")
            try await yard.store(through: 1)
            let own = "--data-dir n1 --port \(yard.port(1))"
            try await yard.expect(
                0, "doctor \(own)", says: "node 1 of cluster mneme, running", "leader at", "all that answered")
            try await yard.expect(0, "keys create --agent ada --may admin --endpoints \(yard.http(1)) > admin.key")
            try await yard.expect(1, "doctor \(own)", says: "export MNEME_API_KEY")
            try await yard.expect(0, "doctor \(own) --api-key $(cat admin.key)", says: "every caller needs a key")

            node.child.send(SIGTERM)
            #expect(await node.ended() == .code(0))
            try await yard.expect(0, "doctor \(own)", says: "stopped", "sound up to index", "free for the other nodes")
            try await yard.started(2, "--raft-port \(yard.raftPort(1))")
            #expect(try await problems(yard, own) == ["port"])
            try await yard.expect(
                1, "doctor \(own)", before: "echo junk | dd of=n1/log/meta conv=notrunc status=none;",
                says: "mneme recover")
        }
    }
}
