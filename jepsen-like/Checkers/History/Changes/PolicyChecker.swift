import JSON

/// Checks that the policy of every namespace is linearizable, both as it is shown and as it is enforced.
///
/// | function | input | output |
/// |---|---|---|
/// | `set-policy` | The policy, with all of its fields | |
/// | `clear-policy` | | `cleared`: whether there was one |
/// | `get-policy` | | The policy, or null |
/// | `try-policy` | A memory, from an agent that does not own the policy | Its `id`, or the id of its `pending` request |
/// | `list-tried` | As for `list` in `MemoryChecker` | The memories that `try-policy` stored |
///
/// The key of a call is its namespace.
public enum PolicyChecker {
    /// Checks the calls, given in invocation order.
    public static func check(_ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()) -> CheckResult {
        var result = CheckResult(ChangeKind.policies.rawValue)
        var histories = ObjectHistories(PolicyModel())
        for call in calls {
            guard let namespace = call.key, let operation = operation(call) else { continue }
            histories.add(operation, by: call, to: "the policy of \(namespace)")
        }
        histories.check(.policies, calls, limits: limits, &result)
        MemoryChecker.histories(calls.compactMap(memoryCall), &result).check(limits: limits, &result)
        return result
    }

    private static func operation(_ call: Call) -> PolicyModel.Operation? {
        switch (call.function, call.outcome) {
        case ("try-policy", .fail): call.status == 403 ? .write(.denied) : nil
        case ("try-policy", .ok): .write(call.output["id"] == nil ? .held : .stored)
        case ("get-policy", .ok): .read(call.output)
        case (_, .fail): nil
        case ("set-policy", _): .set(call.input)
        case ("clear-policy", _): .clear(existed: call.output["cleared"]?.boolValue)
        default: nil
        }
    }

    /// Converts a call for `MemoryChecker`, which then verifies that exactly the permitted writes took effect.
    private static func memoryCall(_ call: Call) -> Call? {
        var call = call
        switch call.function {
        case "list-tried": call.function = "list"
        case "try-policy":
            call.function = "store"
            call.key = nil
            if call.outcome == .ok, call.output["id"] == nil { call.outcome = .fail }
        default: return nil
        }
        return call
    }
}

/// The specification of one namespace's policy. The state is null while it has none.
struct PolicyModel: ObjectModel {
    /// What happens to a write.
    enum Decision: String {
        case stored, denied
        case held = "held for approval"
    }
    enum Operation: Hashable {
        case set(JSONValue)
        /// `existed` is nil without a response.
        case clear(existed: Bool?)
        case read(JSONValue)
        case write(Decision)
    }

    var initialState: JSONValue { .null }

    func apply(_ operation: Operation, to state: inout JSONValue) -> String? {
        let missing = "is missing, although it was set and not cleared"
        let unexpected = "exists, although it was cleared or never set"
        switch operation {
        case .set(let policy):
            state = policy
            return nil
        case .clear(let existed):
            defer { state = .null }
            return existed != state.isNull ? nil : state.isNull ? unexpected : missing
        case .read(let policy):
            if policy == state { return nil }
            return policy.isNull ? missing : state.isNull ? unexpected : "is \(policy.words) instead of \(state.words)"
        case .write(let decision):
            let level = state["write"]
            let required: Decision = level == "approve" ? .held : level == "owner" ? .denied : .stored
            guard decision != required else { return nil }
            return "was not enforced: a write was \(decision.rawValue) instead of \(required.rawValue)"
        }
    }
}
