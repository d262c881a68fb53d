import JSON

/// Judges what single clients were promised: a call says itself what has to be found, because its client is the only
/// one that changes the thing, or because nothing that anybody does may take it away.
///
/// Input: `promise` names it; `expects` has what the answer has to have; `least` has numbers that it may not fall
/// below, where null in the answer stands for "no end". Calls without `promise` are steps on the way, and not judged. A
/// call that got no answer is not judged either.
public enum KeptPromiseJudge {
    /// - Parameters:
    ///   - calls: ascending by invocation.
    ///   - promises: each has to have been put to the test.
    public static func judge(_ calls: [Call], promises: [String]) -> Judgement {
        var judgement = Judgement("promises")
        var kept = Dictionary(uniqueKeysWithValues: promises.map { ($0, 0) })
        for call in calls where call.outcome == .ok {
            guard let promise = call.input["promise"]?.stringValue else { continue }
            if let problem = problem(call) {
                judgement.violated("promise '\(promise)' was broken: \(problem)", by: [call])
            } else {
                kept[promise, default: 0] += 1
            }
        }
        for promise in kept.keys.sorted() {
            let count = kept[promise] ?? 0
            if judgement.violationCount == 0 { judgement.need(count, "test of the promise '\(promise)'") }
            judgement.fact("kept_\(promise)", count)
        }
        return judgement
    }

    private static func problem(_ call: Call) -> String? {
        for member in call.input["expects"]?.objectValue?.members ?? [] {
            let found = call.output[member.key] ?? .null
            if found != member.value { return "\(member.key) is \(found.text), not \(member.value.text)" }
        }
        for member in call.input["least"]?.objectValue?.members ?? [] {
            // Whoever expects an end has seen one, or was told one; a memory may have got rid of it since.
            guard let found = call.output[member.key]?.integerValue else { continue }
            if let least = member.value.integerValue, found < least {
                return "\(member.key) is \(found), and was to be \(least) at least"
            }
            if member.value.isNull { return "\(member.key) is \(found), and there was to be none" }
        }
        return nil
    }
}
