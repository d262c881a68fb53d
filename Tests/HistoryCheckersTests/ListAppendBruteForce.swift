import HistoryCheckers
import JSON

/// Decides strict serializability by brute force: some order of the transactions must respect real time and give every
/// read the list that it returned.
///
/// The search is as simple as possible and must share no logic with the checker that it tests.
struct ListAppendBruteForce {
    static func isStrictlySerializable(_ calls: [Call]) -> Bool {
        var search = ListAppendBruteForce(
            calls: calls, candidates: calls.indices.filter { calls[$0].outcome != .fail })
        return search.place([:])
    }

    private let calls: [Call]
    private var candidates: [Int]

    private mutating func place(_ lists: [JSONValue: [JSONValue]]) -> Bool {
        if candidates.allSatisfy({ calls[$0].outcome == .unknown }) { return true }
        let deadline = candidates.map { calls[$0].completed }.min() ?? .max
        for (index, number) in candidates.enumerated() where calls[number].invoked < deadline {
            var next = lists
            guard ListAppendBruteForce.apply(calls[number], to: &next) else { continue }
            candidates.remove(at: index)
            if self.place(next) { return true }
            candidates.insert(number, at: index)
        }
        return false
    }

    /// Executes a transaction on `lists`. Returns false if one of its reads returned a different list.
    private static func apply(_ call: Call, to lists: inout [JSONValue: [JSONValue]]) -> Bool {
        for (index, operation) in (call.input.arrayValue ?? []).enumerated() {
            guard let parts = operation.arrayValue else { return false }
            if parts[0] == "append" {
                lists[parts[1], default: []].append(parts[2])
            } else if call.outcome == .ok {
                guard call.output.arrayValue?[index].arrayValue?[2] == .array(lists[parts[1]] ?? []) else {
                    return false
                }
            }
        }
        return true
    }
}
