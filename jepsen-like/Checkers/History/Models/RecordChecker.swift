import JSON

/// Checks that writes and reads of several records are strictly serializable.
///
/// Each call is a transaction on one group of records, named by the call's key. Groups share no record, so the history
/// is strictly serializable if every group is linearizable with whole transactions as its operations.
///
/// Every stored value has a unique number, which stands for its version too. A call's input is a list of steps, and its
/// output is the list of their results, or "conflict":
///
///     {"op": "put", "key": K, "id": N}        true
///     {"op": "delete", "key": K}              the number of records deleted
///     {"op": "delete_prefix", "key": PREFIX}  the same, for keys with this prefix
///     {"op": "clear"}                         the same, for the whole group with its list
///     {"op": "append", "id": N}               true
///     {"op": "pop"}                           N or null
///     {"op": "check", "key": K}               true
///     {"op": "get", "key": K}                 N or null
///     {"op": "scan"}                          [[K, N], …] in key order
///     {"op": "list"}                          [N, …]
///
/// A step with "if" requires that number, or absence for null. With "or_skip", its result is "skipped" otherwise.
public enum RecordChecker {
    private static let evidenceMax = 6

    public static func check(_ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()) -> CheckResult {
        var result = CheckResult("records")
        let model = RecordModel()
        var groups: [String: [(call: Call, transaction: RecordModel.Transaction)]] = [:]
        var (reads, writes, conflicts) = (0, 0, 0)
        for call in calls where call.outcome != .fail {
            let transaction = RecordModel.Transaction(
                steps: call.input.arrayValue ?? [], results: call.outcome == .ok ? call.output : nil)
            if call.outcome == .unknown, model.isRead(transaction) { continue }
            groups[call.key ?? "", default: []].append((call, transaction))
            guard call.outcome == .ok, transaction.steps.count > 1 else { continue }
            if call.output == "conflict" {
                conflicts += 1
            } else if model.isRead(transaction) {
                reads += 1
            } else {
                writes += 1
            }
        }
        var stepsLeft = limits.stepsMax
        for (name, group) in groups.sorted(by: { $0.key < $1.key }) {
            let history = group.map {
                TimedOperation($0.transaction, invoked: $0.call.invoked, completed: $0.call.completed)
            }
            let (outcome, steps) = LinearizabilityCheck.run(
                model, history, stepsMax: min(limits.stepsPerKeyMax, stepsLeft), cacheBytesMax: limits.cacheBytesMax)
            stepsLeft -= steps
            switch outcome {
            case .linearizable: break
            case .tooHard: result.markUnknown("group \(name): \(group.count) transactions were too many to search")
            case .stuck(let failure):
                result.addViolation(
                    """
                    group \(name) is not strictly serializable: no order explains the first call below, and the longest \
                    order that explains earlier calls ends with the others
                    """, by: ([failure.blocked] + failure.longestPrefix.suffix(evidenceMax)).map { group[$0].call })
            }
        }
        result.requireAny(reads, "successful read of several records")
        result.requireAny(writes, "acknowledged write of several steps")
        result.requireAny(conflicts, "write of several steps that a condition refused")
        for (name, count) in [("groups", groups.count), ("reads", reads), ("writes", writes), ("conflicts", conflicts)]
        {
            result.addStatistic(name, count)
        }
        return result
    }
}

/// The sequential specification of one group of records.
private struct RecordModel: SequentialModel {
    struct State: Hashable {
        var keyed: [String: JSONValue] = [:]
        var list: [JSONValue] = []
    }
    struct Transaction: Hashable {
        var steps: [JSONValue]
        /// Nil if the outcome is unknown.
        var results: JSONValue?
    }

    let initialState = State()

    func isRead(_ transaction: Transaction) -> Bool {
        transaction.results == .string("conflict")
            || transaction.steps.allSatisfy { ["get", "scan", "list"].contains($0["op"]?.stringValue ?? "") }
    }

    func next(_ state: State, _ transaction: Transaction) -> State? {
        var after = state
        var results: [JSONValue] = []
        for step in transaction.steps {
            let current = step["op"] == "pop" ? after.list.last : after.keyed[step["key"]?.stringValue ?? ""]
            if let expected = step["if"], expected != current ?? .null {
                guard step["or_skip"] == true else { return transaction.results == .string("conflict") ? state : nil }
                results.append("skipped")
            } else {
                results.append(Self.run(step, on: &after))
            }
        }
        guard let observed = transaction.results else { return after }
        return observed == .array(results) ? after : nil
    }

    private static func run(_ step: JSONValue, on state: inout State) -> JSONValue {
        let (key, id) = (step["key"]?.stringValue ?? "", step["id"] ?? .null)
        let before = state.keyed.count + state.list.count
        switch step["op"]?.stringValue {
        case "get": return state.keyed[key] ?? .null
        case "scan": return .array(state.keyed.sorted { $0.key < $1.key }.map { [.string($0.key), $0.value] })
        case "list": return .array(state.list)
        case "pop": return state.list.popLast() ?? .null
        case "check": return true
        case "put":
            state.keyed[key] = id
            return true
        case "append":
            state.list.append(id)
            return true
        case "delete": state.keyed[key] = nil
        case "delete_prefix": state.keyed = state.keyed.filter { !$0.key.hasPrefix(key) }
        case "clear": state = State()
        default: return "no such step"
        }
        return .count(before - state.keyed.count - state.list.count)
    }
}
