import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// A cluster of real `mneme` processes. They are stopped and their files removed even if the test fails.
struct RealCluster {
    let cluster: LocalCluster
    let client: MemoryClient
    private let directory: TemporaryDirectory

    static func run(
        nodes: Int, joiners: Int = 0, serveArguments: [String] = [], prepare: (ClusterLayout) throws -> Void = { _ in },
        _ body: (RealCluster) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-end-to-end")
        var layout = try ClusterLayout(
            nodes: nodes, joiners: joiners, directory: directory.path, clusterID: "end-to-end", basePort: nil)
        // A node fills three log segments with zeros when it starts, which takes half a second at the default size.
        let smallLog = serveArguments.contains("--segment-bytes") ? [] : RestoreFixture.segmentArguments
        layout.serveArguments = smallLog + serveArguments
        let real = RealCluster(
            cluster: LocalCluster(layout: layout, executable: MnemeProcess.executable),
            client: MemoryClient(endpoints: layout.endpoints), directory: directory)
        do {
            try prepare(layout)
            try real.cluster.startAll()
            try await real.untilServing(Array(layout.initialMembers.indices))
            try await body(real)
        } catch {
            await real.end()
            throw error
        }
        await real.end()
    }

    private func end() async {
        _ = await cluster.stopAll()
        do { try directory.remove() } catch { Issue.record("cannot remove \(directory.path): \(error)") }
    }

    /// Waits until each of these nodes knows a leader and has its feature level, for at most 30 s each.
    func untilServing(_ places: [Int]) async throws {
        let read = ClientRequest(
            method: "GET", target: "/cluster/v1/registers/serving", headers: [.init("X-Consistency", "stale")])
        for index in places {
            try await waitUntil("node \(index + 1) serves") {
                do {
                    guard try await client.status(of: index).leaderID != nil else { return false }
                    return try await client.sendOnce(read, to: index).response.status != 503
                } catch {
                    return false
                }
            }
        }
    }

    func leader() async throws -> Int {
        var found: Int?
        try await waitUntil("a leader is elected") {
            for index in cluster.layout.members.indices {
                let report: NodeReport
                do { report = try await client.status(of: index) } catch { continue }
                if report.role == "leader" { found = index }
            }
            return found != nil
        }
        return try #require(found)
    }

    func store(_ title: String, through index: Int) async throws -> AcknowledgedMemory {
        let request = StoreRequest(
            title: title, content: "content of \(title)", namespace: "end-to-end",
            idempotencyKey: "key \(title)".replacingOccurrences(of: " ", with: "-"))
        guard case .stored(let receipt) = try await client.store(request, first: index) else {
            Issue.record("\(title) was queued for approval")
            throw CancellationError()
        }
        return AcknowledgedMemory(receipt: receipt, request: request)
    }
}
