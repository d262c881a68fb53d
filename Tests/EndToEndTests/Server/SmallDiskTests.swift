import Client
import ClusterTools
import Foundation
import TestSupport
import Testing

/// Real nodes on small file systems stay within their storage budget. Work that does not fit is reported and done
/// later.
@Suite(.serialized, .enabled(if: SmallDisk.isPossible, SmallDisk.reason)) struct SmallDiskTests {
    @Test func `a snapshot waits for space on either side, is reported, and does not block writes`() async throws {
        try await SmallDisk.withCluster(mebibytes: 150) { real, disks in
            let leader = try await real.leader()
            let away = (leader + 1) % 3
            let (client, members) = (real.client, real.cluster.layout.members)
            try await client.writeLarge(0..<1, to: away)
            try await real.cluster.kill(away)
            // Until then, the leader would keep sending it a snapshot, and retain the log for that transfer.
            try await waitUntil("the node has been silent for six election timeouts", within: .seconds(60)) {
                let members = try await client.members(first: leader).members
                return members.first { $0.id == away + 1 }?.lastContactMilliseconds ?? 0 >= 3_000
            }
            try await client.writeLarge(1..<400, to: leader)
            // The data takes 24 MiB, and the log with its spare segments takes 12 to 16 MiB.
            try await waitUntil("checkpoints have released the rest", within: .seconds(60)) {
                try await client.writeLarge(0..<5, to: leader)
                return try disks.allSatisfy { try $0.usedMebibytes() <= 50 }
            }
            for index in 0..<3 { try disks[index].resize(mebibytes: index == away ? 40 : 60) }
            _ = try real.cluster.start(away)
            func untilShown(_ words: String, _ kind: String, on index: Int) async throws {
                try await waitUntil(words, within: .seconds(60)) {
                    try Storage.text(members[index].logPath).contains(words)
                }
                let metrics = try await client.fetched("/metrics", from: index).bodyText
                #expect(metrics.contains("mneme_storage_problem{node=\"\(index + 1)\",kind=\"\(kind)\"} 1"))
                let status = try await MnemeProcess.run(
                    ["cluster", "status", "--endpoints", "http://\(members[index].endpoint)"])
                #expect(status.text.contains("WARNING: node \(index + 1): \(words)"), "\(status.text)")
                try await client.writeLarge(0..<10, to: leader)
            }
            try await real.untilServing([away])
            try await untilShown(
                "the snapshot for node \(away + 1) is delayed", "snapshot_out", on: try await real.leader())
            for index in 0..<3 where index != away { try disks[index].resize(mebibytes: 90) }
            try await untilShown("a snapshot was rejected", "snapshot_in", on: away)
            try disks[away].resize(mebibytes: 90)
            try await waitUntil("it is installed", within: .seconds(60)) {
                try await client.status(of: away).appliedIndex > 420
            }
            try await waitUntil("the node has caught up with the later writes", within: .seconds(60)) {
                try await client.fetched("/cluster/v1/registers/r390", from: away).status == 200
            }
            try await client.expectLarge(390..<400, from: away)
            // A node checks its free space once a second.
            for index in 0..<3 {
                try await waitUntil("node \(index + 1) has no problem left", within: .seconds(60)) {
                    try await client.storage(of: index)["problems"]?.arrayValue == []
                }
            }
            #expect(real.cluster.unexpectedExits() == [])
        }
    }

    @Test func `rewriting a few large values never fails, and all storage stays within its budget`() async throws {
        try await SmallDisk.with(mebibytes: 80) { disk, outputs in
            let node = try await SingleNode.start(
                data: disk.path, output: outputs + "/node.log", ["--segment-bytes", "9437184"])
            for round in 0..<15 {
                try await node.client.writeLarge(100 * round..<100 * round + 100, keyCount: 30)
                let parts = try await node.client.storage()["parts"]
                for name in ["log", "spares", "write_ahead"] {
                    let (bytes, budget) = (
                        parts?[name]?["bytes"]?.integerValue, parts?[name]?["budget_bytes"]?.integerValue
                    )
                    #expect(bytes ?? .max <= budget ?? 0, "\(name)")
                }
            }
            await node.stop()
            #expect(node.process.text.contains("storage budget for 79 MiB of disk space: database 0 of"))
        }
    }

    @Test func `on a suddenly full disk a node serves reads, restarts, is elected and writes later`() async throws {
        try await SmallDisk.with(mebibytes: 100) { disk, outputs in
            let words = ["--segment-bytes", "9437184"]
            var node = try await SingleNode.start(data: disk.path, output: outputs + "/first.log", words)
            try await node.client.writeLarge(0..<20)
            try disk.fill()
            var count = 20
            while try await node.client.putLarge(count).status == 200 { count += 1 }
            try await node.client.expectLarge(0..<count)
            #expect(try await node.client.storage()["problems"]?.text.contains("nearly full") == true)
            node.child.send(SIGKILL)
            #expect(await node.process.result().exit == .signal(SIGKILL))
            try disk.fill()
            node = try await SingleNode.start(data: disk.path, output: outputs + "/second.log", words)
            try await node.client.expectLarge(0..<count)
            try FileManager.default.removeItem(atPath: disk.path + "/ballast")
            try await waitUntil("a write is accepted", within: .seconds(60)) {
                try await node.client.putLarge(count).status == 200
            }
            await node.stop()
        }
    }

    @Test func `a cluster whose disks are all suddenly full elects a new leader and serves reads`() async throws {
        try await SmallDisk.withCluster(mebibytes: 100) { real, disks in
            try await real.client.writeLarge(0..<3)
            for (index, disk) in disks.enumerated() {
                try await real.client.expectLarge(0..<3, from: index)
                try disk.fill()
            }
            let leader = try await real.leader()
            try await real.cluster.kill(leader)
            for index in 0..<3 where index != leader {
                try await waitUntil("a read is answered", within: .seconds(60)) {
                    try await real.client.fetched("/cluster/v1/registers/r2", from: index).status == 200
                }
            }
        }
    }

    @Test func `recover changes nothing while the node runs, and works in a symlinked volume`() async throws {
        try await SmallDisk.withCluster(mebibytes: 100) { real, disks in
            let leader = try await real.leader()
            let index = (leader + 1) % 3
            let member = real.cluster.layout.members[index]
            try await real.client.writeLarge(0..<3, to: index)
            func recover(from endpoint: Endpoint) async throws -> MnemeProcess.Result {
                try await MnemeProcess.run(
                    ["recover", "--from-peers", "http://\(endpoint)", "--data-dir", member.dataDirectory])
            }
            #expect(try await recover(from: real.cluster.endpoints[leader]).text.contains("a node is running on"))
            #expect(try await real.client.members(first: leader).members.count == 3)
            try await real.cluster.kill(index)
            let other = try await SingleNode.start(
                data: member.directory + "/other", output: member.directory + "/other.log", Storage.shortLog)
            #expect(
                try await recover(from: other.client.endpoints[0]).text.contains("but these nodes belong to cluster"))
            await other.stop()
            let done = try await recover(from: real.cluster.endpoints[leader])
            try #require(done.exit == .code(0), "\(done.text)")
            #expect(
                try FileManager.default.contentsOfDirectory(atPath: disks[index].path).sorted() == [
                    ".gitignore", "damaged-1", "log",
                ])
            let node = try await SingleNode.start(data: member.dataDirectory, output: member.directory + "/new.log")
            try await waitUntil("the new node votes") {
                try await real.client.members(first: leader).member(4)?.role == "voter"
            }
            try await node.client.expectLarge(0..<3)
            await node.stop()
        }
    }
}
