import Foundation
import Testing

@testable import RaftCore

/// Injects random faults into whole clusters, checks safety after every event and checks convergence at the end.
///
/// Set `RAFT_CHAOS_SEEDS=100000-102000` in the environment to run that range of seeds instead of the default ones.
@Suite struct ChaosTests {
    private static func seeds(_ defaultCount: Int) -> [UInt64] {
        let requested = ProcessInfo.processInfo.environment["RAFT_CHAOS_SEEDS"]?.split(separator: "-") ?? []
        let numbers = requested.compactMap { UInt64($0) }
        guard numbers.count == 2, numbers[0] <= numbers[1] else { return (1...defaultCount).map { UInt64($0) } }
        return Array(numbers[0]...numbers[1])
    }

    private func run(_ kind: ChaosRun.Kind, nodes: Int, seeds: Int, events: Int) -> Coverage {
        var coverage = Coverage()
        for seed in Self.seeds(seeds) {
            var run = ChaosRun(seed: seed * 1000 + UInt64(nodes), nodes: nodes, kind: kind)
            run.run(events: events)
            run.cluster.expectNoProblems("\(kind), seed \(seed), \(nodes) nodes")
            coverage = coverage + run.cluster.coverage
        }
        return coverage
    }

    @Test("Random drops, delays, duplicates, partitions and crashes break no invariant", arguments: [1, 2, 3, 5])
    func chaos(nodes: Int) {
        let coverage = run(.plain, nodes: nodes, seeds: nodes == 3 ? 30 : 8, events: 2500)
        #expect(nodes < 3 || coverage.minimumCount > 0, "a rare code path was never reached: \(coverage)")
    }

    @Test(
        "Membership changes, leadership transfers and full disks under faults break no invariant", arguments: [1, 3, 4])
    func membership(nodes: Int) {
        // Tier: push
        let coverage = run(.membership, nodes: nodes, seeds: nodes == 3 ? 12 : 4, events: 3500)
        #expect(nodes != 3 || coverage.minimumMembershipCount > 0, "a rare code path was never reached: \(coverage)")
    }

    @Test("Leader lease reads are never stale despite clock drift, late ticks and pauses", arguments: [1, 3, 5])
    func leases(nodes: Int) {
        // Tier: push
        let coverage = run(.leases, nodes: nodes, seeds: nodes == 3 ? 12 : 4, events: 3500)
        #expect(coverage.leaseReads > 50, "too few leader lease reads: \(coverage)")
    }

    @Test func `the same seed gives the same run`() {
        for kind in [ChaosRun.Kind.plain, .leases] {
            var first = ChaosRun(seed: 77, nodes: 3, kind: kind)
            var second = ChaosRun(seed: 77, nodes: 3, kind: kind)
            first.run(events: 1500)
            second.run(events: 1500)
            #expect(first.cluster.nodes.map(\.digests) == second.cluster.nodes.map(\.digests))
            #expect(first.cluster.messagesDelivered == second.cluster.messagesDelivered)
            #expect(first.cluster.messagesDelivered > 100)
        }
    }
}
