import Client
import ClusterTools
import Foundation
import Posix
import TestSupport
import Testing

/// Real clusters that share the default name and contact each other by mistake, and advertised addresses that differ
/// from the listen address.
@Suite(.serialized) struct ClusterIsolationTests {
    /// Waits until both clusters have an identity. It is assigned when the feature level first rises, which an
    /// unresponsive member would block.
    private func waitForIdentities(_ fixture: ProcessFixture) async throws {
        for node in 0...1 {
            try await waitUntil("the feature level has risen") {
                try await fixture.client(node).members().document["feature_level"]?.integerValue != 0
            }
        }
    }

    @Test func `adding a node of another cluster stops neither node, even after a restart`() async throws {
        try await ProcessFixture.run { fixture in
            var ours = try fixture.serve(0, "--peer 1=\(fixture.raft(0))")
            // From this node's point of view, node 1 was removed.
            let theirs = try fixture.serve(1, "--node-id 2 --peer 2=\(fixture.raft(1))")
            for node in 0...1 { try await fixture.store(through: node) }
            try await waitForIdentities(fixture)
            _ = try await fixture.client(0).addMember(NewMember(address: fixture.raft(1)), waitMilliseconds: 0)
            let identity = try await fixture.client(0).members().identity
            for _ in 0..<2 {
                try await waitUntil("a refusal") { ours.text.contains("refused") }
                try #require(ours.text.contains("of another cluster"), "\(ours.text)")
                try await fixture.store(through: 0)
                ours.child.send(SIGTERM)
                #expect(await ours.ended() == .code(0))
                ours = try fixture.serve(0)
            }
            #expect(try await fixture.client(0).members().identity == identity)
            #expect(try await fixture.client(1).members().identity != identity)
            #expect(identity != nil && theirs.child.exit == nil)
        }
    }

    @Test func `a node joins the cluster it asked for, even if another cluster dials its port`() async throws {
        try await ProcessFixture.run { fixture in
            let other = try fixture.serve(0, "--peer 1=\(fixture.raft(0))")
            try fixture.serve(1, "--peer 1=\(fixture.raft(1))")
            for node in 0...1 { try await fixture.store(through: node) }
            try await waitForIdentities(fixture)
            _ = try await fixture.client(0).addMember(NewMember(address: fixture.raft(2)), waitMilliseconds: 0)
            try fixture.serve(2, "--join \(fixture.http(1)) --raft-port \(fixture.raftPort(2))")
            try await waitUntil("the other cluster is rejected") { other.text.contains("refused: ") }
            try await fixture.store(through: 2)
            let identity = try #require(try await fixture.client(1).members().identity)
            #expect(try await fixture.client(2).members().identity == identity)
            #expect(try await fixture.client(0).members().member(2)?.incarnation == nil)

            other.child.send(SIGTERM)
            #expect(await other.ended() == .code(0))
            let recovery = try fixture.mneme("recover --data-dir n0 --from-peers \(fixture.http(1))")
            #expect(await recovery.ended() == .code(1))
            #expect(recovery.text.contains("may be a different cluster"))
        }
    }

    @Test func `a cluster that waits for an initial member explains that it needs all of them`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(
                0, (0..<3).map { "--peer \($0 + 1)=\(fixture.raft($0))" }.joined(separator: " "))
            try await waitUntil("it is ready") { node.text.contains("ready") }
            let body = Array(#"{"title":"t","content":"c"}"#.utf8)
            let request = ClientRequest(method: "POST", target: "/api/v1/memories", body: body)
            let text = try await fixture.client(0).sendOnce(request, to: 0).response.bodyText
            #expect(text.contains("all its initial members") && text.contains(fixture.raft(2)), "\(text)")
        }
    }

    /// The cluster has one node, so no peer dials the advertised address.
    @Test func `the advertised address does not change the listen address`() async throws {
        try await ProcessFixture.run { fixture in
            let lines: [String] = [
                "", "--advertise 127.0.0.2:\(fixture.raftPort(1))",
                "--advertise 192.0.2.1:\(fixture.raftPort(0)) --allow-plain nodes",
                "--raft-host 127.0.0.1",
            ]
            for words in lines {
                let node = try fixture.serve(0, "--raft-port \(fixture.raftPort(0)) \(words)")
                try await waitUntil("it is ready") { node.text.contains("ready") || node.child.exit != nil }
                #expect(node.text.contains("(raft \(fixture.raft(0)))"), "\(words): \(node.text)")
                node.child.send(SIGTERM)
                #expect(await node.ended() == .code(0))
            }
        }
    }

    private static var hasIPv6: Bool {
        CommandCapture.output(of: "grep", ["-q", " lo$", "/proc/net/if_inet6"], bytesMax: 1) != nil
    }

    @Test(.enabled(if: hasIPv6, "needs IPv6"))
    func `an IPv6 address is printed in a form that clients accept`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(0, "--host ::1 --raft-port \(fixture.raftPort(0))")
            try await waitUntil("it is ready") { node.text.contains("ready") }
            let url = "http://[::1]:\(fixture.port(0))"
            #expect(node.text.contains("ready: \(url) (raft [::1]:\(fixture.raftPort(0)))"))
            #expect(try await fixture.mneme("list --endpoints '\(url)'").ended() == .code(0))
        }
    }

    @Test func `an initial member is not recovered into another cluster that lacks its node id`() async throws {
        try await ProcessFixture.run { fixture in
            let peers = "--peer 1=\(fixture.raft(0)) --peer 2=\(fixture.raft(1))"
            let ours = try (0...1).map { try fixture.serve($0, "--node-id \($0 + 1) \(peers)") }
            try fixture.serve(2, "--peer 1=\(fixture.raft(2))")
            for node in 1...2 { try await fixture.store(through: node) }
            ours[1].child.send(SIGTERM)
            #expect(await ours[1].ended() == .code(0))
            let recovery = try fixture.mneme("recover --data-dir n1 --from-peers \(fixture.http(2))")
            #expect(await recovery.ended() == .code(1))
            #expect(recovery.text.contains("no member that is recorded in this directory"), "\(recovery.text)")
            #expect(try await fixture.client(2).members().members.count == 1)
        }
    }

    @Test func `an initial member that another cluster lists by mistake waits for its own cluster`() async throws {
        try await ProcessFixture.run { fixture in
            let second = "--peer 2=\(fixture.raft(1))"
            let named = try fixture.serve(1, "--node-id 2 --peer 1=\(fixture.raft(0)) \(second)")
            try fixture.serve(2, "--peer 1=\(fixture.raft(2)) \(second)")
            try await waitUntil("the other cluster has connected") { named.text.contains("peer connected") }
            // A read waits for a leader for longer than an election takes.
            let read = ClientRequest(method: "GET", target: "/api/v1/memories")
            try await waitUntil("it is ready") { named.text.contains("ready") }
            #expect(try await fixture.client(1).sendOnce(read, to: 0).response.status == 503)
            try fixture.serve(0, "--peer 1=\(fixture.raft(0)) \(second)")
            try await fixture.store(through: 0)
        }
    }
}
