/// A run that goes on until so many faults are proven, and not for a time.
///
/// The run must end even if nothing can be proven, but it does not pass with fewer faults than its goal.
public struct StrikeGoal: Hashable, Sendable {
    /// A fault may come at a moment at which it does no harm. Where every second one does none, something is wrong.
    private static let strikesForEach = 2

    /// Faults with evidence that they happened.
    public var proven: Int

    public init(proven: Int) { self.proven = proven }

    func isOpen(after results: [String: FaultSchedule.Tally]) -> Bool {
        let all = Self.sum(results)
        // Divided, because a product may be too large for a number.
        return all.proven < proven && all.strikes / Self.strikesForEach < proven
    }

    /// What is missing; nil when nothing is.
    func doubt(after results: [String: FaultSchedule.Tally]) -> String? {
        let all = Self.sum(results)
        guard all.proven < proven else { return nil }
        return "\(proven) proven faults were asked for; of \(all.strikes) that were tried \(all.proven) are proven"
    }

    private static func sum(_ results: [String: FaultSchedule.Tally]) -> FaultSchedule.Tally {
        results.values.reduce(into: FaultSchedule.Tally()) { sum, tally in
            sum.strikes += tally.strikes
            sum.proven += tally.proven
        }
    }
}
