/// A stop condition that ends a run after a number of proven faults instead of after a fixed time.
///
/// The run ends even if no fault can be proven, but it does not pass with fewer proven faults than the goal.
public struct FaultGoal: Hashable, Sendable {
    /// The number of attempts allowed per proven fault. A fault can happen to have no effect, but if half of them have
    /// none, something is wrong.
    private static let attemptsPerFault = 2

    /// The required number of faults with evidence that they took effect.
    public var proven: Int

    public init(proven: Int) { self.proven = proven }

    func shouldContinue(after results: [String: FaultSchedule.Tally]) -> Bool {
        let all = Self.sum(results)
        // Divide instead of multiplying, which could overflow.
        return all.proven < proven && all.injected / Self.attemptsPerFault < proven
    }

    /// Describes the shortfall, or returns nil if the goal was reached.
    func shortfall(after results: [String: FaultSchedule.Tally]) -> String? {
        let all = Self.sum(results)
        guard all.proven < proven else { return nil }
        return
            """
            \(proven) faults with evidence were required, but only \(all.proven) of the \(all.injected) injected have \
            evidence
            """
    }

    private static func sum(_ results: [String: FaultSchedule.Tally]) -> FaultSchedule.Tally {
        results.values.reduce(into: FaultSchedule.Tally()) { sum, tally in
            sum.injected += tally.injected
            sum.proven += tally.proven
        }
    }
}
