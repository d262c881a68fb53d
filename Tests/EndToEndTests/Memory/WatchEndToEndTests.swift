import Client
import ClusterTools
import Posix
import TestSupport
import Testing

/// A watch on real nodes, across the loss of its node and a restore.
@Suite(.timeLimit(.minutes(2))) struct WatchEndToEndTests {
    @Test func `a watch resumes on another node, and a restored cluster refuses its position`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: RestoreFixture.segmentArguments) { real in
            try await waitUntil("the cluster issues positions") { try await real.client.list().position != nil }
            let listed = try await real.client.list().position
            _ = try await real.store("first", through: 1)
            let watch = try await MemoryClient(endpoints: real.client.endpoints).watch(after: listed)
            #expect(try await watch.next()?.title == "first")
            try await real.cluster.kill(0)
            for title in ["second", "third"] { _ = try await real.store(title, through: 2) }
            #expect(try await watch.next()?.title == "second")
            #expect(try await watch.next()?.title == "third")

            let (source, target) = (
                real.cluster.layout.members[0].dataDirectory, real.cluster.layout.directory + "/new"
            )
            let arguments = RestoreFixture.segmentArguments
            let restore = try await RestoreFixture.mneme(
                ["restore", "--from", source, "--data-dir", target] + arguments)
            try #require(restore.exit == .code(0), "\(restore.text)")
            let node = try await SingleNode.start(data: target, output: target + ".log", arguments)
            let refused = try await RestoreFixture.mneme(
                ["watch", "--endpoints", "\(node.client.endpoints[0])", "--after", listed ?? ""])
            await node.stop()
            #expect(refused.exit == .code(1) && refused.text.contains("before this cluster was restored"))
        }
    }
}
