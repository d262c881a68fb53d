/// Both ways to decide about a history, in turn.
///
/// The search is quick to find an order where there is one, but follows every explanation to its end; the sweep weighs
/// all explanations of a moment against each other, but always goes through all of time. Histories in which little is
/// unknown are decided at once by the first, the others mostly by the second.
///
/// The two share a budget of steps, and neither may overrule the other.
enum LinearizabilityCheck {
    /// Steps after which the search lets the sweep try.
    private static let patience = 200_000

    /// - Returns: the verdict, and what it cost.
    static func run<Model: SequentialModel>(
        _ model: Model, _ history: [TimedOperation<Model.Operation>], stepsMax: Int, cacheBytesMax: Int
    ) -> (result: LinearizabilityResult<Model.State>, steps: Int) {
        var search = LinearizabilitySearch(model, history)
        let first = search.run(stepsMax: min(patience, stepsMax), cacheBytesMax: cacheBytesMax)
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
