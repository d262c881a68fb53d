import Raft
import SimulationCheckers
import Simulator
import Testing

/// Tests the simulated clients and their checkers, on a correct cluster and on clusters with one injected bug each.
@Suite struct WorkloadTests {
    private struct Run {
        var isFinished: Bool
        var verdict: CheckerReport
        var statistics: Workload.Statistics
        var history: History
        var injectedCount: Int
    }

    private func run(
        _ seed: UInt64, _ bug: FakeCluster.Bug, _ adjust: (inout WorkloadOptions) -> Void = { _ in }
    )
        throws -> Run
    {
        var options = WorkloadOptions.drawn(seed: seed)
        adjust(&options)
        let cluster = FakeCluster(seed: seed, limits: options.limits, bug: bug)
        let workload = Workload(seed: seed, options: options, cluster: cluster)
        let isFinished = try cluster.run(workload)
        return Run(
            isFinished: isFinished, verdict: workload.check(cluster.canonical), statistics: workload.statistics,
            history: workload.history, injectedCount: cluster.injectedCount)
    }

    @Test("a correct cluster has no violations, and the workload finishes")
    func honest() throws {
        var total = Workload.Statistics()
        for seed in 0..<100 as Range<UInt64> {
            let run = try run(seed, .none) { $0.stalenessSlackNanoseconds = 60_000_000_000 }
            let (isFinished, verdict) = (run.isFinished, run.verdict)
            #expect(isFinished, "seed \(seed)")
            #expect(verdict.isValid, "seed \(seed): \(verdict)")
            total.answered += run.statistics.answered
            total.expired += run.statistics.expired
            total.leftOpen += run.statistics.leftOpen
            total.repeatedAnswered += run.statistics.repeatedAnswered
            total.unknown += run.statistics.unknown
            total.late += run.statistics.late
        }
        // The runs must have exercised all cases that are hard to check.
        #expect(total.answered > 15_000 && total.expired > 200 && total.leftOpen > 20, "\(total)")
        #expect(total.repeatedAnswered > 500 && total.unknown > 1_000 && total.late > 10, "\(total)")
    }

    @Test("the same seed produces the same history")
    func determinism() throws {
        for seed in 0..<5 as Range<UInt64> {
            let (first, second) = (try run(seed, .none), try run(seed, .none))
            #expect(first.history.jsonLines() == second.history.jsonLines())
            #expect(first.statistics == second.statistics)
        }
    }

    @Test(
        "each injected bug is detected by the matching check",
        arguments: [
            (FakeCluster.Bug.losesAcknowledged, "acknowledged write lost"),
            (.readsWithoutWaiting, "real time"), (.appliesRefused, "refused, yet in the log"),
            (.appendsTwice, "one proposal, two entries"), (.reordersOnOneNode, "invariant 17"),
            (.answersAnother, "answer differs from the log"), (.forgetsOnRestart, "invariant 17"),
        ])
    func injectedBugs(bug: FakeCluster.Bug, property: String) throws {
        var (injected, caught, named) = (0, 0, 0)
        for seed in 0..<20 as Range<UInt64> {
            let run = try run(seed, bug) {
                $0.requests = 200
                $0.clients = 4
                $0.readsPerThousand = 400
                $0.staleReadsPerThousand = 0
                $0.limits.sessionsMax = 64
            }
            guard run.injectedCount > 0 else { continue }
            injected += 1
            if !run.verdict.violations.isEmpty { caught += 1 }
            if run.verdict.violations.contains(where: { $0.contains(property) }) { named += 1 }
        }
        #expect(injected >= 10, "\(bug) was told in \(injected) runs")
        // A read that did not wait may still have returned the latest value.
        let least = bug == .readsWithoutWaiting ? injected * 7 / 10 : injected
        #expect(
            caught >= least && named >= caught * 9 / 10, "\(bug): told \(injected), caught \(caught), named \(named)")
    }

    @Test("the register and list checkers each detect stale linearizable reads without using indexes")
    func staleWithoutIndexes() throws {
        var (registers, lists) = (0, 0)
        for seed in 0..<20 as Range<UInt64> {
            let run = try run(seed, .readsWithoutWaiting) {
                $0.staleReadsPerThousand = 0
                $0.readsPerThousand = 400
                $0.swapsPerThousand = 0
                $0.appendsPerThousand = 300
                $0.limits.slots = 1
                $0.clients = 4
                $0.limits.sessionsMax = 64
            }
            if !RegisterChecker.check(run.history).isValid { registers += 1 }
            if !ListChecker.check(run.history).isValid { lists += 1 }
        }
        #expect(registers >= 10 && lists >= 10, "\(registers) by registers, \(lists) by lists")
    }
}
