import Client
import ClusterTools
import JSON
import Posix

/// Checks every node against the acknowledged writes, using only the public API.
///
/// The demo and the drills use it to show that nothing was lost, changed or applied twice, and that all nodes have the
/// same state. It never writes, and it uses stale reads so that each node responds from its own state.
public struct ClusterVerifier: Sendable {
    /// The page size for listings, which is the largest that the API allows.
    private static let pageRows = 1000
    /// A page can have many megabytes, for which the timeout of a status poll is too short.
    private static let pageMilliseconds: Int64 = 30_000

    private let poller: ClusterPoller
    private let settleLimit: Duration

    /// - Parameters:
    ///   - endpoints: Every node of the cluster.
    ///   - settleLimit: How long the nodes may take to reach the same applied index.
    public init(_ endpoints: [Endpoint], settleLimit: Duration = .seconds(60)) {
        poller = ClusterPoller(endpoints: endpoints)
        self.settleLimit = settleLimit
    }

    private var client: MemoryClient { poller.client }

    /// Waits for the nodes to converge, then checks each node's rows and compares the nodes' digests (hashes of
    /// everything that they have applied).
    /// - Parameters:
    ///   - acknowledged: Every acknowledged write. Each title must have been written by only one request.
    ///   - unacknowledgedTitles: The titles of writes whose outcome is unknown. Each may be present at most once.
    public func verify(
        acknowledged: [AcknowledgedMemory], unacknowledgedTitles: Set<String> = []
    ) async -> VerificationReport {
        var report = VerificationReport(acknowledged: acknowledged.count)
        report.violations += ClusterVerifier.sharedIDs(acknowledged)
        do throws(ToolError) {
            report.nodes = try await settle()
        } catch {
            report.violations.append(.notSettled(reason: error.description))
        }
        let checks = await withTaskGroup(of: (Int, NodeCheck).self) { group in
            for index in client.endpoints.indices {
                group.addTask {
                    (index, await self.check(index, acknowledged: acknowledged, maybe: unacknowledgedTitles))
                }
            }
            var checks: [(Int, NodeCheck)] = []
            for await check in group { checks.append(check) }
            return checks.sorted { $0.0 < $1.0 }
        }
        for (index, check) in checks {
            report.violations += check.violations
            if report.nodes.indices.contains(index) { report.nodes[index].rows = check.rows }
        }
        if let first = report.nodes.first, report.nodes.contains(where: { $0.digest != first.digest }) {
            let digests = report.nodes.map { "node \($0.nodeID) \($0.digest)" }
            report.violations.append(.digests(appliedIndex: first.appliedIndex, digests: digests))
        }
        return report
    }

    /// Waits until all nodes have applied all committed entries and are at the same index.
    /// - Returns: One finding per node, without row counts. The caller must check whether the digests match.
    public func settle() async throws(ToolError) -> [VerificationReport.NodeFinding] {
        let results = try await poller.wait(for: "all nodes at one applied index", within: settleLimit) { results in
            let reports = results.compactMap(\.report)
            guard reports.count == results.count, ClusterPoller.leader(results) != nil, let first = reports.first
            else { return false }
            // Digests are comparable only at the same index, so wait until no node has entries left to apply.
            return reports.allSatisfy {
                $0.appliedIndex == first.appliedIndex && $0.commitIndex == first.appliedIndex
                    && $0.lastIndex == first.appliedIndex
            }
        }
        return zip(client.endpoints, results).compactMap { endpoint, result in
            guard let report = result.report else { return nil }
            return VerificationReport.NodeFinding(
                endpoint: endpoint, nodeID: report.nodeID, appliedIndex: report.appliedIndex, digest: report.digest,
                rows: 0)
        }
    }

    private struct NodeCheck: Sendable {
        var rows = 0
        var violations: [VerificationReport.Violation] = []
    }

    private func check(
        _ index: Int, acknowledged: [AcknowledgedMemory], maybe: Set<String>
    ) async -> NodeCheck {
        var check = NodeCheck()
        let endpoint = client.endpoints[index]
        do throws(ClientError) {
            for memory in acknowledged {
                let found = try await read(memory.id, index)
                check.violations += ClusterVerifier.compare(memory, found, endpoint: endpoint)
            }
            let titlesByNamespace = Dictionary(grouping: acknowledged, by: \.namespace)
            for (namespace, memories) in titlesByNamespace.sorted(by: { $0.key < $1.key }) {
                let rows = try await rows(of: namespace, index)
                check.rows += rows.count
                check.violations += ClusterVerifier.compare(
                    rows: rows, acknowledged: memories, maybe: maybe, endpoint: endpoint)
            }
        } catch {
            check.violations.append(.unreadable(endpoint: endpoint, reason: error.description))
        }
        return check
    }

    private func read(_ id: String, _ index: Int) async throws(ClientError) -> MemoryWithLinks? {
        let request = ClientRequest(
            method: "GET", target: "/api/v1/memories/" + QueryString.percentEncoded(id),
            headers: [ClientRequest.Header("X-Consistency", ReadLevel.stale.rawValue)])
        return try client.memory(from: try await client.sendOnce(request, to: index))
    }

    private func rows(of namespace: String, _ index: Int) async throws(ClientError) -> [MemoryRecord] {
        var rows: [MemoryRecord] = []
        while true {
            var query = QueryString()
            query.add("namespace", namespace)
            query.add("limit", ClusterVerifier.pageRows)
            query.add("offset", rows.count)
            let request = ClientRequest(
                method: "GET", target: "/api/v1/memories" + query.text,
                headers: [ClientRequest.Header("X-Consistency", ReadLevel.stale.rawValue)])
            let result = try await client.sendOnce(request, to: index, timeoutMilliseconds: Self.pageMilliseconds)
            let page = try client.page(from: result, member: "memories")
            rows += page.memories
            if page.memories.count < ClusterVerifier.pageRows { return rows }
        }
    }
}
