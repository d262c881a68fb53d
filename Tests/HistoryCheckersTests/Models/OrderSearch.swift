import HistoryCheckers

/// Decides linearizability by trying every order that real time allows. It is practical only for a few operations.
enum OrderSearch {
    /// - Parameter step: returns the state after an operation, or nil if its response is impossible in the given state.
    static func exists<State>(_ calls: [Call], from state: State, step: (State, Call) -> State?) -> Bool {
        let possible = calls.filter { $0.outcome != .fail }
        return extend(possible, state, step)
    }

    private static func extend<State>(_ left: [Call], _ state: State, _ step: (State, Call) -> State?) -> Bool {
        // Indeterminate operations need not have taken effect.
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

extension CheckResult {
    /// Whether the text of any violation contains `words`.
    func hasViolation(_ words: String) -> Bool { violations.contains { $0.text.contains(words) } }
}
