/// Decides linearizability by running `LinearizabilitySearch` and `LinearizabilitySweep` in turn.
///
/// The depth-first search quickly finds a linearization if one exists, but must exhaust every branch otherwise. The
/// sweep compares all configurations at each point in time, but always traverses the whole history. The search decides
/// histories with few indeterminate operations immediately, and the sweep decides most of the others.
///
/// The two share one step budget, and neither may overrule the other.
enum LinearizabilityCheck {
    /// The number of search steps after which the sweep is tried.
    private static let initialSearchSteps = 200_000

    /// - Returns: the result, and the number of steps used.
    static func run<Model: SequentialModel>(
        _ model: Model, _ history: [TimedOperation<Model.Operation>], stepsMax: Int, cacheBytesMax: Int
    ) -> (result: LinearizabilityResult<Model.State>, steps: Int) {
        var search = LinearizabilitySearch(model, history)
        let first = search.run(stepsMax: min(initialSearchSteps, stepsMax), cacheBytesMax: cacheBytesMax)
        guard case .tooHard = first, search.steps < stepsMax else { return (first, search.steps) }
        var sweep = LinearizabilitySweep(model, history)
        switch sweep.run(stepsMax: (stepsMax - search.steps) / 2, cacheBytesMax: cacheBytesMax / 2) {
        case .linearizable: return (.linearizable(order: nil), search.steps + sweep.steps)
        case .stuck(let blocked, let states):
            let failure = LinearizabilityFailure(
                longestPrefix: search.failure.longestPrefix, blocked: blocked, states: states)
            return (.stuck(failure), search.steps + sweep.steps)
        case .tooHard:
            let last = search.run(stepsMax: stepsMax - sweep.steps, cacheBytesMax: cacheBytesMax / 2)
            return (last, search.steps + sweep.steps)
        }
    }
}
