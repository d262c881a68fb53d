import HistoryCheckers
import Randomness
import Synchronization

/// Injects faults one at a time, separated by quiet periods, and counts their outcomes.
///
/// The start and end of every fault are recorded in the history with its evidence. An injected fault is always healed,
/// even if the run is interrupted.
public final class FaultSchedule: Sendable {
    /// The counts for one kind of fault.
    public struct Tally: Hashable, Sendable {
        public var injected = 0
        /// The number of injected faults with evidence that they took effect.
        public var proven = 0
    }

    private let bed: TestBed
    private let nemeses: [any Nemesis]
    private let quietMilliseconds: Double
    private let goal: FaultGoal?
    private let tallies = Mutex<[String: Tally]>([:])
    /// The faults that this run cannot inject, with the reasons.
    public let skipped: [(name: String, reason: String)]

    /// - Parameter goal: If set, the schedule runs until this many faults are proven instead of for a fixed time.
    public init(
        bed: TestBed, names: [String], quietMilliseconds: Double, goal: FaultGoal? = nil
    ) async throws(HarnessError) {
        self.bed = bed
        self.quietMilliseconds = quietMilliseconds
        self.goal = goal
        var (usable, skipped): ([any Nemesis], [(name: String, reason: String)]) = ([], [])
        for name in names {
            let nemesis = try Nemeses.named(name)
            if let problem = await nemesis.skipReason(in: bed) {
                skipped.append((name, problem))
            } else {
                usable.append(nemesis)
            }
        }
        nemeses = usable
        self.skipped = skipped
    }

    public var results: [String: Tally] { tallies.withLock { $0 } }

    /// Injects faults until the time is up and every kind is proven, or until the goal is reached, and heals the last
    /// one.
    ///
    /// Unproven kinds are retried until three times `time` has passed, but at least for `proofTime`. After that, `check`
    /// reports them.
    public func run(for time: Duration, proofTime: Duration) async throws(HarnessError) {
        guard !nemeses.isEmpty else {
            await pause(time)
            return
        }
        let begun = ContinuousClock.now
        let deadline = begun + (goal == nil ? time : .seconds(86_400))
        var rng = SplitMix64(seed: bed.seed, stream: "faults")
        // Cycle through the kinds, reshuffled each round, so that even a short run covers all of them.
        var order: [any Nemesis] = []
        while goal?.shouldContinue(after: results) ?? true {
            let missing = nemeses.filter { results[$0.name]?.proven ?? 0 < $0.provenMin }
            if ContinuousClock.now >= deadline {
                if goal != nil || missing.isEmpty || ContinuousClock.now >= begun + max(time * 3, proofTime) {
                    return
                }
                order = missing
            }
            guard await pause(rng.exponentialDelay(meanMilliseconds: quietMilliseconds)) else { return }
            if order.isEmpty { order = nemeses.shuffled(using: &rng) }
            let nemesis = order.removeLast()
            let hold = Duration.milliseconds(Int.random(in: nemesis.holdMilliseconds, using: &rng))
            let began = bed.recorder.nanoseconds
            guard let fault = try await nemesis.inject(bed, &rng) else { continue }
            let nodes = fault.nodes.map(bed.database.name(of:))
            bed.recorder.startFault(nemesis.name, nodes: nodes, began: began, detail: fault.detail, evidence: nil)
            await pause(hold)
            // Heal even after cancellation, because a paused node must be resumed before the run can clean up.
            let evidence = try await fault.undo()
            bed.recorder.endFault(nemesis.name, nodes: nodes, detail: fault.detail, evidence: evidence)
            tallies.withLock { tallies in
                tallies[nemesis.name, default: Tally()].injected += 1
                if evidence != nil { tallies[nemesis.name, default: Tally()].proven += 1 }
            }
        }
    }

    /// Reports the run as inconclusive if a requested fault was skipped or never proven.
    public func check(skippedCountsAsDone: Bool = false) -> CheckResult {
        var judgement = CheckResult("faults", subject: .harness)
        for (name, reason) in skipped where !skippedCountsAsDone {
            judgement.markUnknown("\(name) was skipped: \(reason)")
        }
        let found = results
        for nemesis in nemeses {
            let tally = found[nemesis.name] ?? Tally()
            judgement.statistics.append(
                (nemesis.name, ["strikes": .integer(Int64(tally.injected)), "proven": .integer(Int64(tally.proven))]))
            if tally.injected == 0 {
                judgement.markUnknown("\(nemesis.name) was never scheduled")
            } else if tally.proven < nemesis.provenMin {
                judgement.markUnknown(
                    "\(nemesis.name) was injected \(tally.injected) times, and took effect \(tally.proven) times")
            }
        }
        if let doubt = goal?.shortfall(after: found) { judgement.markUnknown(doubt) }
        return judgement
    }
}
