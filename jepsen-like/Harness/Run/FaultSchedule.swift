import HistoryCheckers
/// When which fault comes, and what became of it.
///
/// Faults alternate with quiet periods. Every start and end is recorded in the history with its evidence. A fault that
/// was begun is always ended, even if the run is cut short.
import JSON
import Synchronization

public final class FaultSchedule: Sendable {
    /// What one kind of fault came to.
    public struct Tally: Hashable, Sendable {
        public var strikes = 0
        /// With evidence that they happened.
        public var proven = 0
    }

    private let bed: TestBed
    private let nemeses: [any Nemesis]
    private let quietMilliseconds: Double
    private let goal: StrikeGoal?
    private let tallies = Mutex<[String: Tally]>([:])
    /// Kinds that cannot be done here, and why.
    public let skipped: [(name: String, reason: String)]

    /// - Parameter goal: how much is enough, instead of a time.
    public init(
        bed: TestBed, names: [String], quietMilliseconds: Double, goal: StrikeGoal? = nil
    ) async throws(HarnessError) {
        self.bed = bed
        self.quietMilliseconds = quietMilliseconds
        self.goal = goal
        var (usable, skipped): ([any Nemesis], [(name: String, reason: String)]) = ([], [])
        for name in names {
            let nemesis = try Nemeses.named(name)
            if let problem = await nemesis.problem(in: bed) {
                skipped.append((name, problem))
            } else {
                usable.append(nemesis)
            }
        }
        nemeses = usable
        self.skipped = skipped
    }

    public var results: [String: Tally] { tallies.withLock { $0 } }

    /// What a kind that will not happen gets at least: some need seconds of preparation, and a snapshot after another one
    /// over a minute.
    private static let patience = Duration.seconds(100)

    /// Strikes until the time is over and each kind has happened, or until the goal is reached; undoes the last one.
    /// Kinds that will not happen get twice the time more, at least `patience` in all, and are then for the judge.
    public func run(for time: Duration) async throws(HarnessError) {
        guard !nemeses.isEmpty else {
            await pause(time)
            return
        }
        let begun = ContinuousClock.now
        let deadline = begun + (goal == nil ? time : .seconds(86_400))
        var dice = Dice(seed: bed.seed, stream: "faults")
        // Each kind gets its turn, in another order each time round, so that short runs see all of them.
        var order: [any Nemesis] = []
        while goal?.isOpen(after: results) ?? true {
            let missing = nemeses.filter { results[$0.name]?.proven ?? 0 == 0 }
            if ContinuousClock.now >= deadline {
                if goal != nil || missing.isEmpty || ContinuousClock.now >= begun + max(time * 3, Self.patience) {
                    return
                }
                order = missing
            }
            guard await pause(dice.wait(meanMilliseconds: quietMilliseconds)) else { return }
            if order.isEmpty { order = nemeses.shuffled(using: &dice) }
            let nemesis = order.removeLast()
            let hold = Duration.milliseconds(Int.random(in: nemesis.holdMilliseconds, using: &dice))
            guard let strike = try await nemesis.strike(bed, &dice) else { continue }
            note(nemesis.name, "start", strike, evidence: nil)
            await pause(hold)
            // Not cancelled with the rest: a node that stands still has to go on again before anybody can clean up.
            let evidence = try await strike.undo()
            note(nemesis.name, "stop", strike, evidence: evidence)
            tallies.withLock { tallies in
                tallies[nemesis.name, default: Tally()].strikes += 1
                if evidence != nil { tallies[nemesis.name, default: Tally()].proven += 1 }
            }
        }
    }

    private func note(_ kind: String, _ phase: String, _ strike: Strike, evidence: JSONValue?) {
        bed.recorder.nemesis(
            phase == "start" ? kind : "end-\(kind)",
            [
                "kind": .string(kind), "phase": .string(phase),
                "nodes": .array(strike.nodes.map { .string(bed.database.name(of: $0)) }), "detail": strike.detail,
                "evidence": evidence ?? .null,
            ])
    }

    /// Faults that were asked for and never proven make a run worth nothing.
    public func judge(skippedCountsAsDone: Bool = false) -> Judgement {
        var judgement = Judgement("faults")
        for (name, reason) in skipped where !skippedCountsAsDone { judgement.doubt("\(name) was skipped: \(reason)") }
        let found = results
        for nemesis in nemeses {
            let tally = found[nemesis.name] ?? Tally()
            judgement.facts.append(
                (nemesis.name, ["strikes": .integer(Int64(tally.strikes)), "proven": .integer(Int64(tally.proven))]))
            if tally.strikes == 0 {
                judgement.doubt("\(nemesis.name) never came to its turn")
            } else if tally.proven == 0 {
                judgement.doubt("\(nemesis.name) struck \(tally.strikes) times, and nothing shows that it happened")
            }
        }
        if let doubt = goal?.doubt(after: found) { judgement.doubt(doubt) }
        return judgement
    }
}
