import JSON

/// Checks registers whose initial value is not specified.
///
/// Tests start from nil or zero, so both are considered. Allowing any other initial value would hide a phantom read.
extension RegisterHistoryChecker {
    private static let alternativeInitialValue: JSONValue = 0

    /// Checks registers assuming an initial value of nil. A register that is linearizable only from an initial value of
    /// zero makes the result unknown instead of invalid.
    public static func checkWithUnknownInitialValue(
        _ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()
    ) -> CheckResult {
        var writes: [Call] = []
        var reasons: [String] = []
        let registers = Dictionary(grouping: calls, by: \.key)
        for key in registers.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let own = registers[key] ?? []
            guard check(own, limits: limits).violationCount > 0,
                check(own, limits: limits, initialValue: alternativeInitialValue).violationCount == 0
            else { continue }
            // Model the initial value as a write that precedes all other operations.
            writes.append(
                Call(
                    process: Event.nemesis, function: "write", key: key, input: alternativeInitialValue,
                    output: alternativeInitialValue, outcome: .ok, invoked: -1, completed: -1))
            reasons.append(
                """
                \(key.map { "key \($0)" } ?? "the register") is linearizable with the initial value 0, but not with \
                nil: if it started at 0, pass --initial 0
                """)
        }
        var result = check(writes + calls, limits: limits)
        for reason in reasons { result.markUnknown(reason) }
        return result
    }
}
