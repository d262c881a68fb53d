import JSON

/// Checks expectations that calls carry in their own input. A client can state the expected result because it is the
/// only writer of the object, or because no other operation may remove the object.
///
/// In the input, `promise` names the guarantee, `expects` holds the fields that the response must have, and `least`
/// holds lower bounds for numeric fields, where null in the response means "no expiry". Calls without `promise` are
/// setup steps and are not checked. Neither are calls that did not succeed.
public enum KeptPromiseChecker {
    /// Compares each response with the expectations in its call's input.
    /// - Parameters:
    ///   - calls: the calls in invocation order.
    ///   - promises: the guarantees that must each be tested at least once.
    public static func check(_ calls: [Call], promises: [String]) -> CheckResult {
        var result = CheckResult("promises")
        var kept = Dictionary(uniqueKeysWithValues: promises.map { ($0, 0) })
        for call in calls where call.outcome == .ok {
            guard let promise = call.input["promise"]?.stringValue else { continue }
            if let problem = problem(call) {
                result.addViolation("promise '\(promise)' was broken: \(problem)", by: [call])
            } else {
                kept[promise, default: 0] += 1
            }
        }
        for promise in kept.keys.sorted() {
            let count = kept[promise] ?? 0
            if result.violationCount == 0 { result.requireAny(count, "test of the guarantee '\(promise)'") }
            result.addStatistic("kept_\(promise)", count)
        }
        return result
    }

    private static func problem(_ call: Call) -> String? {
        for member in call.input["expects"]?.objectValue?.members ?? [] {
            let found = call.output[member.key] ?? .null
            if found != member.value { return "\(member.key) is \(found.words), not \(member.value.words)" }
        }
        for member in call.input["least"]?.objectValue?.members ?? [] {
            // The client observed an expiry earlier, but the memory may have lost its expiry since, which is allowed.
            guard let found = call.output[member.key]?.integerValue else { continue }
            if let least = member.value.integerValue, found < least {
                return "\(member.key) is \(found), expected at least \(least)"
            }
            if member.value.isNull { return "\(member.key) is \(found), expected null" }
        }
        return nil
    }
}
