import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// `mneme restore` with real nodes. The new cluster has all the data and cannot be mistaken for the old one, and the
/// source is unchanged.
@Suite(.serialized) struct RestoreTests {
    private static let segmentArguments = ["--segment-bytes", "16777216"]

    private func mneme(_ arguments: [String]) async throws -> MnemeProcess.Result {
        try await RestoreFixture.mneme(arguments)
    }

    @Test func `one of three data directories restores to a new cluster that other nodes can join`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.segmentArguments) { real in
            var acknowledged: [AcknowledgedMemory] = []
            for number in 0..<30 { acknowledged.append(try await real.store("memory \(number)", through: number % 3)) }
            let running = real.cluster.layout.members[1].dataDirectory
            let target = real.cluster.layout.directory + "/restored"
            let busy = try await mneme(["restore", "--from", running, "--data-dir", target] + Self.segmentArguments)
            #expect(busy.exit == .code(1) && busy.text.contains("a node is running on"), "\(busy.text)")
            #expect(!FileManager.default.fileExists(atPath: target))

            try await real.cluster.stop(1, within: .seconds(20))
            let before = try RestoreFixture.fingerprint(running)
            let ports = try LoopbackPorts.free(2)
            let done = try await mneme(
                ["restore", "--from", running, "--data-dir", target, "--advertise", "127.0.0.1:\(ports[0])"]
                    + Self.segmentArguments)
            #expect(done.exit == .code(0) && done.text.contains("30 memories"), "\(done.text)")
            #expect(try RestoreFixture.fingerprint(running) == before, "the source is not changed")
            let again = try await mneme(["restore", "--from", running, "--data-dir", target] + Self.segmentArguments)
            #expect(again.exit == .code(1) && again.text.contains("not empty"), "\(again.text)")

            // The restored node runs while the rest of the old cluster is still up.
            let node = try await SingleNode.start(data: target, output: target + ".log", Self.segmentArguments)
            await node.verify(acknowledged)
            let status = try await node.client.status(of: 0)
            #expect(status.nodeID == 2, "the survivor keeps its id")
            acknowledged.append(try await node.store("in the new cluster"))
            let joined = try await SingleNode.start(
                data: target + "-2", output: target + "-2.log",
                Self.segmentArguments + ["--join", "http://\(node.client.endpoints[0])", "--raft-port", "\(ports[1])"])
            try await waitUntil("the new node has everything") {
                try await joined.client.status(of: 0).appliedIndex >= status.appliedIndex
            }
            let endpoints = node.client.endpoints + joined.client.endpoints
            let report = await ClusterVerifier(endpoints).verify(acknowledged: acknowledged, unacknowledgedTitles: [])
            #expect(report.passed, "\(report.list())")

            // The source node restarts in the old cluster, which still accepts writes.
            try real.cluster.start(1)
            try await real.untilServing([0, 1, 2])
            _ = try await real.store("in the old cluster", through: 1)
            await joined.stop()
            await node.stop()
        }
    }

    @Test func `an unusable source or target is rejected with the reason and leaves no files`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-restore")
        let data = directory.path + "/data"
        let target = directory.path + "/new"
        let node = try await SingleNode.start(data: data, output: directory.path + "/node.log", Self.segmentArguments)
        let kept = try await node.store("kept")
        await node.stop()
        let missing = try await mneme(["restore", "--from", directory.path + "/nothing", "--data-dir", target])
        #expect(missing.exit == .code(1) && missing.text.contains("log/ is missing"), "\(missing.text)")
        let same = try await mneme(["restore", "--from", data, "--data-dir", data])
        #expect(same.exit == .code(1) && same.text.contains("not empty"), "\(same.text)")

        let half = directory.path + "/half"
        let files = FileManager.default
        try files.copyItem(atPath: data, toPath: half)
        let segment = try #require(
            try files.contentsOfDirectory(atPath: half + "/log").first { $0.hasSuffix(".log") })
        let handle = try #require(FileHandle(forWritingAtPath: "\(half)/log/\(segment)"))
        try handle.seek(toOffset: 4_096 + 60)
        try handle.write(contentsOf: Data([0xAA, 0x55, 0xAA]))
        try handle.close()
        let damaged = try await mneme(["restore", "--from", half, "--data-dir", target])
        #expect(damaged.exit == .code(1) && damaged.text.contains("cannot restore from \(half)"), "\(damaged.text)")
        #expect(damaged.text.contains("is corrupt"), "\(damaged.text)")
        #expect(!files.fileExists(atPath: target) && !files.fileExists(atPath: target + ".restoring"))

        // A single-node cluster can be restored without an advertised address.
        let done = try await mneme(["restore", "--from", data, "--data-dir", target] + Self.segmentArguments)
        #expect(done.exit == .code(0), "\(done.text)")
        let restored = try await SingleNode.start(
            data: target, output: directory.path + "/new.log", Self.segmentArguments)
        await restored.verify([kept])
        await restored.stop()
        try directory.remove()
    }
}
