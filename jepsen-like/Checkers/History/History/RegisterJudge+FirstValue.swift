import JSON

/// Checks registers whose initial value is not specified.
///
/// Tests start from nil or zero, so both are considered. Allowing any other initial value would hide a phantom read.
extension RegisterJudge {
    private static let otherFirstValue: JSONValue = 0

    /// Checks registers assuming an initial value of nil. A register that is linearizable only from an initial value of
    /// zero makes the result unknown instead of invalid.
    public static func judgeFromUnknownValue(
        _ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()
    ) -> Judgement {
        var writes: [Call] = []
        var reasons: [String] = []
        let registers = Dictionary(grouping: calls, by: \.key)
        for key in registers.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let own = registers[key] ?? []
            guard judge(own, limits: limits).violationCount > 0,
                judge(own, limits: limits, initialValue: otherFirstValue).violationCount == 0
            else { continue }
            // Model the initial value as a write that precedes all other operations.
            writes.append(
                Call(
                    process: Event.nemesis, function: "write", key: key, input: otherFirstValue,
                    output: otherFirstValue, outcome: .ok, invoked: -1, completed: -1))
            reasons.append(
                """
                \(key.map { "key \($0)" } ?? "the register") is linearizable with the initial value 0, but not with \
                nil: if it started at 0, pass --initial 0
                """)
        }
        var result = judge(writes + calls, limits: limits)
        for reason in reasons { result.doubt(reason) }
        return result
    }
}
