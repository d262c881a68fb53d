import HistoryCheckers
import JSON

/// Strict serializability by its definition: some order of the transactions gives every read what it saw, and agrees
/// with real time.
///
/// The search is as plain as possible and must share no logic with the judge that it checks.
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
        for (place, number) in candidates.enumerated() where calls[number].invoked < deadline {
            var next = lists
            guard ListAppendBruteForce.apply(calls[number], to: &next) else { continue }
            candidates.remove(at: place)
            if self.place(next) { return true }
            candidates.insert(number, at: place)
        }
        return false
    }

    /// False when a read saw something else.
    private static func apply(_ call: Call, to lists: inout [JSONValue: [JSONValue]]) -> Bool {
        for (place, operation) in (call.input.arrayValue ?? []).enumerated() {
            guard let parts = operation.arrayValue else { return false }
            if parts[0] == "append" {
                lists[parts[1], default: []].append(parts[2])
            } else if call.outcome == .ok {
                guard call.output.arrayValue?[place].arrayValue?[2] == .array(lists[parts[1]] ?? []) else {
                    return false
                }
            }
        }
        return true
    }
}
