// For each mutant: how to search for it, the time budget, and the violations that count as detecting it.
//
// A failure counts only if it names a property that the mutant breaks.

#if MUTANTS
import ModelChecker
import RaftCore
import Simulator

struct MutantCase {
    enum Budget: UInt64 {
        /// The raw values are simulated minutes, summed over all seeds.
        case a = 10
        case b = 120
        case c = 1_200
        var nanoseconds: UInt64 { rawValue * 60_000_000_000 }
    }
    enum Strategy {
        /// Runs random seeds, cycling through these recipes.
        case random([MutantRecipe], Budget)
        /// Runs a scripted scenario, which must fail on the first seed.
        case scenario(String)
        /// Runs a scenario that draws its steps from the seed, with further seeds until the budget is spent.
        case seeded(String, Budget)
        /// Runs the model checker, which does not depend on the seed.
        case explored
    }

    var number: Int
    var strategy: Strategy
    /// The strategy to use when the core's assertions are off, if it differs.
    var strategyWithoutAssertions: Strategy?
    /// The properties whose violation counts as detecting the mutant, as returned by `MutantProperty.name`.
    var properties: [String]

    var mutant: Mutant? { Mutant.all.first { $0.number == number } }

    func strategy(assertionsAreOn: Bool) -> Strategy {
        assertionsAreOn ? strategy : strategyWithoutAssertions ?? strategy
    }

    init(_ number: Int, _ strategy: Strategy, withoutAssertions: Strategy? = nil, _ properties: [String]) {
        self.number = number
        self.strategy = strategy
        strategyWithoutAssertions = withoutAssertions
        self.properties = properties
    }
}

/// Classifies a finding by the property that it violates.
enum MutantProperty {
    static func name(_ finding: String) -> String {
        if let number = finding.firstMatch(of: /invariant (\d+)/) { return "invariant \(number.1)" }
        for phrase in known where finding.contains(phrase) { return phrase }
        return "other"
    }

    /// The phrases to look for in a finding. The first match wins.
    private static let known = [
        "the vote of term", "linearizability", "acknowledged write lost", "exactly once", "answer differs from the log",
        "one proposal, two entries", "refused, yet in the log", "failed, yet decided", "real time", "replay",
        "monotonic reads", "read your writes", "monotonic writes", "writes follow reads", "refuses to start",
        "stopped itself", "is no outcome", "no leader in the core", "does not become equal", "became equal and then",
        "is not idle", "still waiting", "terms went", "still leads", "leads on", "messages for", "takes no writes",
        "takes part with an older copy", "go on in silence", "list ", "elections", "writes succeed",
        "as stalled", "accepts the removal", "is not refused", "counts as working", "contacts another cluster",
        "do not find each other", "does not become level", "a write waits", "cuts off a voter",
    ]

    static let commit = ["invariant 7", "invariant 15", "invariant 16", "invariant 17", "invariant 18"]
    static let vote = ["invariant 1", "invariant 2", "invariant 3", "invariant 9", "the vote of term"]
    static let stale = ["linearizability", "real time", "read your writes", "monotonic reads", "list ", "invariant 10"]
    static let lost = [
        "acknowledged write lost", "invariant 17", "invariant 18", "invariant 16", "invariant 7", "invariant 5",
    ]
    static let once = ["exactly once", "one proposal, two entries", "replay", "list ", "answer differs from the log"]
}
#endif
