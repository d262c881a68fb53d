import JSON

/// Checks that the policy of every namespace is linearizable, both as it is shown and as it is enforced.
///
/// | function | input | output |
/// |---|---|---|
/// | `set-policy` | The policy, with all of its fields | |
/// | `clear-policy` | | `cleared`: whether there was one |
/// | `get-policy` | | The policy, or null |
/// | `try-policy` | A memory, from an agent that does not own the policy | Its `id`, or the id of its `pending` request |
/// | `try-policy` | The `id` of such a memory, the `level` `promote` or `delete`, and `is_author` | The same |
/// | `list-held` | | As for `final` in `ApprovalChecker`: the stores that were held for approval |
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
        ApprovalChecker.histories(calls.compactMap(proposalCall), &result).check(limits: limits, &result)
        return result
    }

    private static func operation(_ call: Call) -> PolicyModel.Operation? {
        let attempt = { (decision: PolicyModel.Decision) in
            PolicyModel.Operation.attempt(
                level: call.input["level"]?.stringValue ?? "write", isAuthor: call.input["is_author"] == true, decision)
        }
        return switch (call.function, call.outcome) {
        case ("try-policy", .fail): call.status == 403 ? attempt(.denied) : nil
        case ("try-policy", .ok): attempt(call.output["id"] == nil ? .held : .allowed)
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
        call.key = nil
        if call.outcome == .ok, call.output["pending"] != nil { call.outcome = .fail }
        switch (call.function, call.input["level"]) {
        case ("list-tried", _): call.function = "list"
        case ("try-policy", nil): call.function = "store"
        case ("try-policy", "delete"): call.function = "delete"
        case ("try-policy", _):
            call.function = "update"
            call.input = ["id": call.input["id"] ?? .null, "tier": "long", "expires_at": .null]
        default: return nil
        }
        return call
    }

    /// Converts a call for `ApprovalChecker`, which then verifies that exactly the held stores are waiting.
    private static func proposalCall(_ call: Call) -> Call? {
        var call = call
        call.key = nil
        if call.outcome == .ok, call.output["id"] != nil { call.outcome = .fail }
        switch (call.function, call.input["level"]) {
        case ("list-held", _): call.function = "final"
        case ("try-policy", nil): call.function = "propose"
        default: return nil
        }
        return call
    }
}

/// The specification of one namespace's policy. The state is null while it has none.
struct PolicyModel: ObjectModel {
    /// What happens to a write.
    enum Decision: String {
        case allowed, denied
        case held = "held for approval"
    }
    enum Operation: Hashable {
        case set(JSONValue)
        /// `existed` is nil without a response.
        case clear(existed: Bool?)
        case read(JSONValue)
        /// `level` is the field of the policy that decides.
        case attempt(level: String, isAuthor: Bool, Decision)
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
        case .attempt(let level, let isAuthor, let decision):
            let required: Decision =
                state[level] == "approve" ? .held : state[level] == "owner" && !isAuthor ? .denied : .allowed
            guard decision != required else { return nil }
            return "was not enforced: a \(level) was \(decision.rawValue) instead of \(required.rawValue)"
        }
    }
}
