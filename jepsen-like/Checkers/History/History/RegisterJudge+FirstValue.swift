import JSON

/// Registers of which nobody says what they held at first.
///
/// Tests begin with nil or zero, so either is accepted. Any other first value would excuse an answer that came from
/// nowhere.
extension RegisterJudge {
    private static let otherFirstValue: JSONValue = 0

    /// Judges registers that held nil at first. Where it would all fit if they had held zero, that is a doubt and no
    /// violation.
    public static func judgeFromUnknownValue(
        _ calls: [Call], limits: LinearizabilityLimits = LinearizabilityLimits()
    ) -> Judgement {
        var writes: [Call] = []
        var doubts: [String] = []
        let registers = Dictionary(grouping: calls, by: \.key)
        for key in registers.keys.sorted(by: { ($0 ?? "") < ($1 ?? "") }) {
            let own = registers[key] ?? []
            guard judge(own, limits: limits).violationCount > 0,
                judge(own, limits: limits, initialValue: otherFirstValue).violationCount == 0
            else { continue }
            // As if somebody had written it before everything else.
            writes.append(
                Call(
                    process: Event.nemesis, function: "write", key: key, input: otherFirstValue,
                    output: otherFirstValue, outcome: .ok, invoked: -1, completed: -1))
            doubts.append(
                "\(key.map { "key \($0)" } ?? "the register") fits if it held 0 at first, and not if it held nothing: if "
                    + "it did, say so with --initial 0")
        }
        var judgement = judge(writes + calls, limits: limits)
        for doubt in doubts { judgement.doubt(doubt) }
        return judgement
    }
}
