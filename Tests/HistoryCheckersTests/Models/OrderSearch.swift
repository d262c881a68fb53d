import HistoryCheckers

/// Linearizability by its definition: tries every order that real time allows. For a handful of operations.
enum OrderSearch {
    /// - Parameter step: the state after an operation; nil when its answer cannot have been given in this state.
    static func exists<State>(_ calls: [Call], from state: State, step: (State, Call) -> State?) -> Bool {
        let possible = calls.filter { $0.outcome != .fail }
        return extend(possible, state, step)
    }

    private static func extend<State>(_ left: [Call], _ state: State, _ step: (State, Call) -> State?) -> Bool {
        // What nobody saw the end of need not have happened.
        if left.allSatisfy({ $0.outcome == .unknown }) { return true }
        for (number, call) in left.enumerated() {
            if left.contains(where: { $0.completed < call.invoked }) { continue }
            guard let next = step(state, call) else { continue }
            var rest = left
            rest.remove(at: number)
            if extend(rest, next, step) { return true }
        }
        return false
    }
}

extension Judgement {
    /// Whether a contradiction says this.
    func says(_ words: String) -> Bool { violations.contains { $0.text.contains(words) } }
}
