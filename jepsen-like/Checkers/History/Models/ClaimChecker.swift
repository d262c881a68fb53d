import JSON

/// Checks mutual exclusion of task claims: two owners must never hold the same task at the same time.
///
/// `cas` with `[free, owner]` claims the task `key`, and `cas` with `[owner, "free"]` releases it. An owner holds a
/// task from the acknowledgement of its claim until it invokes the release. A task also cannot be stolen, so a release
/// must not find another owner. An unacknowledged claim does not count.
public enum ClaimChecker {
    private struct Hold {
        var claim: Call
        /// The history position at which the release was invoked.
        var until: Int
    }

    /// Checks calls, given in invocation order, for overlapping and stolen claims.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("claims")
        var holds: [String: [Hold]] = [:]
        for call in calls where call.function == "cas" {
            guard let key = call.key, let pair = call.input.arrayValue, pair.count == 2 else { continue }
            if pair[1] == "free" {
                // The owner stops relying on the claim here, whatever the outcome of the release.
                guard let index = holds[key]?.lastIndex(where: { $0.claim.input.arrayValue?[1] == pair[0] }) else {
                    continue
                }
                holds[key]?[index].until = call.invoked
                if call.outcome == .fail, call.error == "mismatch" {
                    result.addViolation("task \(key) was taken from its owner", by: [call])
                }
            } else if call.outcome == .ok {
                holds[key, default: []].append(Hold(claim: call, until: .max))
            }
        }
        for key in holds.keys.sorted() { checkOverlaps(key, holds[key] ?? [], &result) }
        let count = holds.values.reduce(0) { $0 + $1.count }
        result.requireAny(count, "acknowledged claim")
        result.addStatistic("tasks", holds.count)
        result.addStatistic("claims", count)
        return result
    }

    private static func checkOverlaps(_ key: String, _ holds: [Hold], _ result: inout CheckResult) {
        let ordered = holds.sorted { $0.claim.completed < $1.claim.completed }
        var latest: Hold?
        for hold in ordered {
            if let latest, hold.claim.completed < latest.until, hold.until > hold.claim.completed {
                result.addViolation("task \(key) had two owners at once", by: [latest.claim, hold.claim])
            }
            if hold.until > latest?.until ?? -1 { latest = hold }
        }
    }
}
