import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// Membership changes in running clusters of real processes.
@Suite(.serialized) struct MembershipEndToEndTests {
    private static let serveArguments = ["--segment-bytes", "16777216"]

    /// Starts a prepared node and waits until it is a voter and serves clients. A node takes part in Raft before it
    /// accepts clients.
    private func join(_ index: Int, _ real: RealCluster, through other: Int, replacing: UInt64? = nil) async throws {
        try real.cluster.join(
            index, through: [real.cluster.endpoints[other]], replacing: replacing)
        let id = real.cluster.layout.members[index].id
        try await waitUntil("node \(id) votes, and the change is over") {
            let members = try await real.client.members(first: other)
            return members.member(id)?.role == "voter" && !members.isJoint
        }
        try await real.untilServing([index])
    }

    @Test func `adding a node and removing the leader loses and duplicates no write`() async throws {
        try await RealCluster.run(nodes: 3, joiners: 1, serveArguments: Self.serveArguments) { real in
            var acknowledged: [AcknowledgedMemory] = []
            for number in 0..<20 {
                acknowledged.append(try await real.store("before \(number)", through: number % 3))
            }
            try await join(3, real, through: 1)
            try await waitUntil("node 4 knows that it votes") {
                try await real.client.status(of: 3).membership == "voter"
            }
            for number in 0..<20 {
                acknowledged.append(try await real.store("with four \(number)", through: number % 4))
            }
            // The joined node needs only its data directory to restart.
            try await real.cluster.kill(3)
            _ = try real.cluster.start(3)
            try await real.untilServing([3])

            let leader = try await real.leader()
            let id = real.cluster.layout.members[leader].id
            let reply = try await real.client.removeMember(id, waitMilliseconds: 30_000, first: leader)
            #expect(reply.isFinished, "\(reply.pending)")
            try await real.cluster.awaitRemovedMember(leader, within: .seconds(20))
            let left = (0..<4).filter { $0 != leader }
            for number in 0..<20 {
                acknowledged.append(try await real.store("after \(number)", through: left[number % 3]))
            }
            let endpoints = left.map { real.cluster.endpoints[$0] }
            let report = await ClusterVerifier(endpoints).verify(acknowledged: acknowledged)
            #expect(report.passed, "\(report.list())")
            #expect(report.digestsAgree)
            #expect(report.nodes.map(\.rows) == [60, 60, 60])
            for index in left {
                let members = try await real.client.members(first: index)
                #expect(members.members.map(\.id) == left.map { UInt64($0 + 1) })
                #expect(members.members.allSatisfy { $0.role == "voter" && $0.incarnation != nil })
            }

            // Restarting the removed node fails with an explanation.
            _ = try real.cluster.start(leader)
            #expect(await real.cluster.exited(leader, within: .seconds(20)) == .code(78))
            let log = try String(contentsOfFile: real.cluster.layout.members[leader].logPath, encoding: .utf8)
            #expect(log.contains("this node was removed from the cluster"))
        }
    }

    @Test func `two nodes that change their addresses at the same time rejoin and find each other`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            var acknowledged = [try await real.store("before", through: 0)]
            for index in 1...2 { try await real.cluster.stop(index, within: .seconds(20)) }
            let ports = try LoopbackPorts.free(2)
            var moved: [ChildProcess] = []
            defer { for child in moved { child.send(9) } }
            func start(_ index: Int, _ words: [String]) throws -> ChildProcess {
                let member = real.cluster.layout.members[index]
                return try ChildProcess(
                    executable: MnemeProcess.executable,
                    arguments: [
                        "serve", "--exit-with-parent", "--data-dir", member.dataDirectory, "--port",
                        "\(member.httpPort)",
                    ] + Self.serveArguments + words,
                    outputPath: member.logPath + ".moved")
            }
            for index in 1...2 {
                moved.append(try start(index, ["--advertise", "127.0.0.1:\(ports[index - 1])"]))
            }
            try await real.untilServing([0, 1, 2])
            for index in 0...2 { acknowledged.append(try await real.store("after \(index)", through: index)) }
            for index in 1...2 {
                try await waitUntil("node \(index + 1) knows where both are") {
                    let members = try await real.client.members(first: index).members
                    return members.dropFirst().map(\.address) == ports.map { "127.0.0.1:\($0)" }
                }
            }
            // The two nodes can have learned each other's address only from the log. A restart no longer needs
            // `--advertise`.
            try await real.cluster.kill(0)
            moved[0].send(15)
            #expect(await moved[0].exited(within: .seconds(20)) == .code(0))
            moved[0] = try start(1, [])
            try await waitUntil("one of the two moved nodes is the leader") {
                do {
                    return [2, 3].contains(try await real.client.status(of: 1).leaderID)
                } catch {
                    return false
                }
            }
            acknowledged.append(try await real.store("without the first", through: 1))
            let report = await ClusterVerifier(Array(real.cluster.endpoints[1...2])).verify(acknowledged: acknowledged)
            #expect(report.passed, "\(report.list())")
            for child in moved {
                child.send(15)
                #expect(await child.exited(within: .seconds(20)) == .code(0))
            }
        }
    }

    @Test func `bug 9: a wiped directory under an old id is rejected, and a new node replaces it`() async throws {
        try await RealCluster.run(nodes: 3, joiners: 1, serveArguments: Self.serveArguments) { real in
            let acknowledged = [try await real.store("kept", through: 0)]
            let leader = try await real.leader()
            let wiped = (leader + 1) % 3
            let member = real.cluster.layout.members[wiped]
            try await waitUntil("the leader has bound every directory") {
                try await real.client.members(first: leader).members.allSatisfy { $0.incarnation != nil }
            }
            try await real.cluster.kill(wiped)
            try FileManager.default.removeItem(atPath: member.dataDirectory)
            _ = try real.cluster.start(wiped)
            #expect(await real.cluster.exited(wiped, within: .seconds(20)) == .code(78))
            let log = try String(contentsOfFile: member.logPath, encoding: .utf8)
            #expect(log.contains("knows this node id with another data directory"))

            try await join(3, real, through: leader, replacing: member.id)
            let members = try await real.client.members(first: leader)
            #expect(members.member(member.id) == nil)
            #expect(members.members.count == 3)
            let left = (0..<4).filter { $0 != wiped }.map { real.cluster.endpoints[$0] }
            let report = await ClusterVerifier(left).verify(acknowledged: acknowledged)
            #expect(report.passed, "\(report.list())")
        }
    }

    @Test func `a node with a corrupt log is rebuilt from peers under a new id and keeps its old files`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            var acknowledged = [try await real.store("first", through: 0)]
            let leader = try await real.leader()
            let damaged = (leader + 1) % 3
            let member = real.cluster.layout.members[damaged]
            acknowledged.append(try await real.store("second", through: damaged))
            try await real.cluster.kill(damaged)
            let log = member.dataDirectory + "/log/"
            let name = try #require(
                FileManager.default.contentsOfDirectory(atPath: log).first { $0.hasSuffix(".log") })
            var bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: log + name)))
            // The first record starts right after the 4 KiB header page.
            bytes[4_096 + 50] ^= 0x10
            try Data(bytes).write(to: URL(fileURLWithPath: log + name))
            _ = try real.cluster.start(damaged)
            #expect(await real.cluster.exited(damaged, within: .seconds(20)) == .code(1))

            let words = [
                "recover", "--from-peers", "http://\(real.cluster.endpoints[leader])", "--data-dir",
                member.dataDirectory, "--segment-bytes", "16777216",
            ]
            // Runs twice, because repeating an interrupted rebuild must give the same result.
            for _ in 0..<2 {
                let recover = try ChildProcess(
                    executable: MnemeProcess.executable, arguments: words, outputPath: member.logPath)
                #expect(await recover.exited(within: .seconds(30)) == .code(0))
            }
            #expect(FileManager.default.fileExists(atPath: member.dataDirectory + ".damaged-1/log/" + name))
            let node = try ChildProcess(
                executable: MnemeProcess.executable,
                arguments: [
                    "serve", "--exit-with-parent", "--data-dir", member.dataDirectory, "--port", "\(member.httpPort)",
                ] + Self.serveArguments, outputPath: member.logPath)
            do {
                try await waitUntil("the rebuilt node votes in place of the old one") {
                    let members = try await real.client.members(first: leader)
                    return members.member(4)?.role == "voter" && members.member(member.id) == nil
                }
                try await real.untilServing([damaged])
                let report = await ClusterVerifier(real.cluster.endpoints).verify(acknowledged: acknowledged)
                #expect(report.passed, "\(report.list())")
            } catch {
                node.send(SIGKILL)
                throw error
            }
            node.send(SIGTERM)
            #expect(await node.exited(within: .seconds(20)) == .code(0))
        }
    }

    @Test func `leadership moves to the given node, and invalid changes are rejected with a reason`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            let leader = try await real.leader()
            let target = UInt64((leader + 1) % 3 + 1)
            // Sends the request through the node that is neither the leader nor the target.
            let moved = try await real.client.transferLeadership(
                to: target, waitMilliseconds: 10_000, first: (leader + 2) % 3)
            #expect(moved.leaderID == target)
            try await waitUntil("the named node leads") { try await real.leader() == Int(target) - 1 }

            for index in 0..<3 {
                let unknown = await #expect(throws: ClientError.self) {
                    try await real.client.removeMember(9, waitMilliseconds: 1_000, first: index)
                }
                #expect(unknown?.description == "node 9 is not a member")
                let voter = await #expect(throws: ClientError.self) {
                    try await real.client.promoteMember(1, waitMilliseconds: 1_000, first: index)
                }
                #expect(voter?.description == "node 1 is not a learner")
                let all = await #expect(throws: ClientError.self) {
                    try await real.client.changeMembers(remove: [1, 2, 3], waitMilliseconds: 1_000, first: index)
                }
                #expect(all?.description == "the change would leave no voter")
            }
            // No node runs at this address, so the member stays a learner and the response reports that promptly.
            let begun = ContinuousClock.now
            let dead = try await real.client.addMember(
                NewMember(address: "127.0.0.1:1"), waitMilliseconds: 500, first: 0)
            #expect(!dead.isFinished)
            #expect(dead.pending == "node 4 is a learner and becomes a voter as soon as it has caught up")
            #expect(ContinuousClock.now - begun < .seconds(5))
            let removed = try await real.client.removeMember(4, waitMilliseconds: 10_000, first: 1)
            #expect(removed.isFinished)
            #expect(removed.cluster.members.map(\.id) == [1, 2, 3])
        }
    }

    @Test func `every node serves lease reads and bounded-staleness reads`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments + ["--lease-reads"]) { real in
            let memory = try await real.store("leased", through: 0)
            for index in 0..<3 {
                for headers in [
                    [ClientRequest.Header("X-Consistency", "lease")],
                    [.init("X-Consistency", "stale"), .init("X-Max-Staleness-Ms", "5000")],
                ] {
                    let reply = try await real.client.sendOnce(
                        ClientRequest(method: "GET", target: "/api/v1/memories/\(memory.id)", headers: headers),
                        to: index,
                        timeoutMilliseconds: 10_000)
                    #expect(reply.response.status == 200, "\(reply.response.bodyText)")
                    #expect(reply.response.header("X-Mneme-Applied-Index") != nil)
                    let age = reply.response.header("X-Mneme-Age-Ms").flatMap { Int($0) }
                    #expect((age != nil) == (headers.count == 2))
                }
            }
            // Without a majority, the node can no longer guarantee a low staleness. It rejects the read and reports the
            // age.
            let leader = try await real.leader()
            for index in 0..<3 where index != leader { try await real.cluster.kill(index) }
            try await waitUntil("the staleness exceeds the bound") {
                let reply = try await real.client.sendOnce(
                    ClientRequest(
                        method: "GET", target: "/api/v1/memories/\(memory.id)",
                        headers: [.init("X-Consistency", "stale"), .init("X-Max-Staleness-Ms", "100")]), to: leader,
                    timeoutMilliseconds: 10_000)
                guard reply.response.status == 503 else { return false }
                #expect(reply.response.bodyText.contains("X-Max-Staleness-Ms allows at most 100 ms"))
                #expect((reply.response.header("X-Mneme-Age-Ms").flatMap { Int($0) } ?? 0) > 100)
                return true
            }
        }
    }
}
