import HistoryCheckers
import JSON

/// Decides linearizability by brute force: some order of the operations must be legal for a register and respect real
/// time.
///
/// The search is as simple as possible and must share no logic with the checker that it tests.
struct RegisterBruteForce {
    /// Returns a linearization as indexes into `calls`, or nil if there is none.
    static func order(of calls: [Call]) -> [Int]? {
        var search = RegisterBruteForce(
            calls: calls, candidates: calls.indices.filter { calls[$0].outcome != .fail })
        return search.place(.null) ? search.order : nil
    }

    private let calls: [Call]
    private var candidates: [Int]
    private var order: [Int] = []

    private init(calls: [Call], candidates: [Int]) {
        self.calls = calls
        self.candidates = candidates
    }

    private mutating func place(_ value: JSONValue) -> Bool {
        if candidates.allSatisfy({ calls[$0].outcome == .unknown }) { return true }
        let deadline = candidates.map { calls[$0].completed }.min() ?? .max
        for (index, number) in candidates.enumerated() where calls[number].invoked < deadline {
            guard let next = RegisterBruteForce.next(value, calls[number]) else { continue }
            candidates.remove(at: index)
            order.append(number)
            if self.place(next) { return true }
            order.removeLast()
            candidates.insert(number, at: index)
        }
        return false
    }

    /// Returns the register's value after the call, or nil if its response is impossible.
    static func next(_ value: JSONValue, _ call: Call) -> JSONValue? {
        switch call.function {
        case "write": return call.input
        case "cas":
            guard let pair = call.input.arrayValue, pair[0] == value else { return nil }
            return pair[1]
        default: return call.outcome == .unknown || call.output == value ? value : nil
        }
    }
}
