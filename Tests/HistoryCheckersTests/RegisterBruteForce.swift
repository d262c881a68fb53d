import HistoryCheckers
import JSON

/// Linearizability by its definition: some order of the operations fits the register and real time.
///
/// The search is as plain as possible and must share no logic with the judge that it checks.
struct RegisterBruteForce {
    /// An order that fits, as places in `calls`; nil when there is none.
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
        for (place, number) in candidates.enumerated() where calls[number].invoked < deadline {
            guard let next = RegisterBruteForce.next(value, calls[number]) else { continue }
            candidates.remove(at: place)
            order.append(number)
            if self.place(next) { return true }
            order.removeLast()
            candidates.insert(number, at: place)
        }
        return false
    }

    /// The value afterwards, or nil when the answer is impossible.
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
