import Client
import ClusterTools
import Foundation
import Posix
import Testing

/// Real clusters under the default name that meet by mistake, and addresses that are not where a node listens.
@Suite(.serialized) struct NeighbourTests {
    /// The identity comes with the first rise of the feature level, which a member that never answers would hold up.
    private func identified(_ yard: Yard) async throws {
        for node in 0...1 {
            try await yard.until("the feature level has risen") {
                try await yard.client(node).members().document["feature_level"]?.integerValue != 0
            }
        }
    }

    @Test func `adding a node of another cluster ends nobody, also after a restart`() async throws {
        try await Yard.run { yard in
            var ours = try yard.serve(0, "--peer 1=\(yard.raft(0))")
            // To this one, node 1 was removed.
            let theirs = try yard.serve(1, "--node-id 2 --peer 2=\(yard.raft(1))")
            for node in 0...1 { try await yard.store(through: node) }
            try await identified(yard)
            _ = try await yard.client(0).addMember(NewMember(address: yard.raft(1)), waitMilliseconds: 0)
            let identity = try await yard.client(0).members().identity
            for _ in 0..<2 {
                try await yard.until("a refusal") { ours.text.contains("refused") }
                try #require(ours.text.contains("of another cluster"), "\(ours.text)")
                try await yard.store(through: 0)
                ours.child.send(SIGTERM)
                #expect(await ours.ended() == .code(0))
                ours = try yard.serve(0)
            }
            #expect(try await yard.client(0).members().identity == identity)
            #expect(try await yard.client(1).members().identity != identity)
            #expect(identity != nil && theirs.child.exit == nil)
        }
    }

    @Test func `a node that joins on a port that another cluster dials goes to the one it asked`() async throws {
        try await Yard.run { yard in
            let other = try yard.serve(0, "--peer 1=\(yard.raft(0))")
            try yard.serve(1, "--peer 1=\(yard.raft(1))")
            for node in 0...1 { try await yard.store(through: node) }
            try await identified(yard)
            _ = try await yard.client(0).addMember(NewMember(address: yard.raft(2)), waitMilliseconds: 0)
            try yard.serve(2, "--join \(yard.http(1)) --raft-port \(yard.raftPort(2))")
            try await yard.until("the other is refused") { other.text.contains("refused: ") }
            try await yard.store(through: 2)
            let identity = try #require(try await yard.client(1).members().identity)
            #expect(try await yard.client(2).members().identity == identity)
            #expect(try await yard.client(0).members().member(2)?.incarnation == nil)

            other.child.send(SIGTERM)
            #expect(await other.ended() == .code(0))
            let recovery = try yard.mneme("recover --data-dir n0 --from-peers \(yard.http(1))")
            #expect(await recovery.ended() == .code(1))
            #expect(recovery.text.contains("may be another cluster"))
        }
    }

    @Test func `a cluster that waits for a founder says that it needs all of them`() async throws {
        try await Yard.run { yard in
            let node = try yard.serve(0, (0..<3).map { "--peer \($0 + 1)=\(yard.raft($0))" }.joined(separator: " "))
            try await yard.until("it is ready") { node.text.contains("ready") }
            let body = Array(#"{"title":"t","content":"c"}"#.utf8)
            let request = ClientRequest(method: "POST", target: "/api/v1/memories", body: body)
            let text = try await yard.client(0).sendOnce(request, to: 0).response.bodyText
            #expect(text.contains("all its founders") && text.contains(yard.raft(2)), "\(text)")
        }
    }

    /// The node is alone, so nobody dials what it advertises.
    @Test func `where a node listens is not what it advertises`() async throws {
        try await Yard.run { yard in
            let lines: [String] = [
                "", "--advertise 127.0.0.2:\(yard.raftPort(1))", "--advertise 192.0.2.1:\(yard.raftPort(0))",
                "--raft-host 127.0.0.1",
            ]
            for words in lines {
                let node = try yard.serve(0, "--raft-port \(yard.raftPort(0)) \(words)")
                try await yard.until("it is ready") { node.text.contains("ready") || node.child.exit != nil }
                #expect(node.text.contains("(raft \(yard.raft(0)))"), "\(words): \(node.text)")
                node.child.send(SIGTERM)
                #expect(await node.ended() == .code(0))
            }
        }
    }

    private static var hasIPv6: Bool {
        CommandCapture.output(of: "grep", ["-q", " lo$", "/proc/net/if_inet6"], bytesMax: 1) != nil
    }

    @Test(.enabled(if: hasIPv6, "needs IPv6"))
    func `an IPv6 address is printed as clients take it`() async throws {
        try await Yard.run { yard in
            let node = try yard.serve(0, "--host ::1 --raft-port \(yard.raftPort(0))")
            try await yard.until("it is ready") { node.text.contains("ready") }
            let url = "http://[::1]:\(yard.port(0))"
            #expect(node.text.contains("ready: \(url) (raft [::1]:\(yard.raftPort(0)))"))
            #expect(try await yard.mneme("list --endpoints '\(url)'").ended() == .code(0))
        }
    }

    @Test func `a founder is not recovered into a neighbour that has no node of its id`() async throws {
        try await Yard.run { yard in
            let peers = "--peer 1=\(yard.raft(0)) --peer 2=\(yard.raft(1))"
            let ours = try (0...1).map { try yard.serve($0, "--node-id \($0 + 1) \(peers)") }
            try yard.serve(2, "--peer 1=\(yard.raft(2))")
            for node in 1...2 { try await yard.store(through: node) }
            ours[1].child.send(SIGTERM)
            #expect(await ours[1].ended() == .code(0))
            let recovery = try yard.mneme("recover --data-dir n1 --from-peers \(yard.http(2))")
            #expect(await recovery.ended() == .code(1))
            #expect(recovery.text.contains("no member that this directory has met"), "\(recovery.text)")
            #expect(try await yard.client(2).members().members.count == 1)
        }
    }

    @Test func `a founder that a neighbour names by mistake waits for its own`() async throws {
        try await Yard.run { yard in
            let second = "--peer 2=\(yard.raft(1))"
            let named = try yard.serve(1, "--node-id 2 --peer 1=\(yard.raft(0)) \(second)")
            try yard.serve(2, "--peer 1=\(yard.raft(2)) \(second)")
            try await yard.until("the neighbour has called") { named.text.contains("peer connected") }
            // A read waits longer than an election takes.
            let read = ClientRequest(method: "GET", target: "/api/v1/memories")
            try await yard.until("it is ready") { named.text.contains("ready") }
            #expect(try await yard.client(1).sendOnce(read, to: 0).response.status == 503)
            try yard.serve(0, "--peer 1=\(yard.raft(0)) \(second)")
            try await yard.store(through: 0)
        }
    }
}
