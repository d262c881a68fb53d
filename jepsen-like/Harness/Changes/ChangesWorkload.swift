import HistoryCheckers

/// Mixes the four kinds of change that the log replicates: memories, links, policies and approvals.
///
/// It writes only below `ClientAccess.namespace`, and needs no flags on the nodes, so it can run on any cluster.
public struct ChangesWorkload: Workload {
    public let name = "changes"
    public let summary = "memories, links, policies and approvals change through all nodes, and are all read at the end"
    public let operationsPerStep = 2.5
    private let memories = MemoryWorkload()
    private let governance = GovernanceWorkload()

    public init() {}
    public func unsupportedReason(with database: any Database) -> String? { needsMneme(database) }
    public func prepare(_ bed: TestBed) async throws(HarnessError) { try await governance.prepare(bed) }

    public func step(_ worker: inout Worker) async {
        switch Int.random(in: 0..<10, using: &worker.rng) {
        case 0..<6: await memories.step(&worker)
        case 6..<8: await PolicyChanges.step(&worker)
        default: await governance.step(&worker)
        }
    }

    public func finish(_ worker: inout Worker) async {
        await memories.finish(&worker)
        await PolicyChanges.finish(&worker)
        await governance.finish(&worker)
    }

    public func check(_ calls: [Call], limits: LinearizabilityLimits) -> [CheckResult] {
        memories.check(calls, limits: limits) + [PolicyChecker.check(calls, limits: limits)]
            + governance.check(calls, limits: limits)
    }
}
