import JSON

/// Judges claims: at no moment may two owners both be sure of the same task.
///
/// Functions: `cas` with `[free, owner]` takes the task `key`, `cas` with `[owner, "free"]` gives it back. An owner
/// is sure from the moment when its claim was acknowledged until it begins to give the task back. Nobody can take a
/// task away either: giving back what one holds cannot find another owner. An unacknowledged claim does not count.
public enum ClaimJudge {
    private struct Hold {
        var claim: Call
        /// Place in the history at which it began to be given back.
        var until: Int
    }

    /// - Parameter calls: ascending by invocation.
    public static func judge(_ calls: [Call]) -> Judgement {
        var judgement = Judgement("claims")
        var holds: [String: [Hold]] = [:]
        for call in calls where call.function == "cas" {
            guard let key = call.key, let pair = call.input.arrayValue, pair.count == 2 else { continue }
            if pair[1] == "free" {
                // Whatever became of it: from now on the owner relies on nothing.
                guard let place = holds[key]?.lastIndex(where: { $0.claim.input.arrayValue?[1] == pair[0] }) else {
                    continue
                }
                holds[key]?[place].until = call.invoked
                if call.outcome == .fail, call.error == "mismatch" {
                    judgement.violated("task \(key) was taken from its owner", by: [call])
                }
            } else if call.outcome == .ok {
                holds[key, default: []].append(Hold(claim: call, until: .max))
            }
        }
        for key in holds.keys.sorted() { judge(key, holds[key] ?? [], &judgement) }
        let count = holds.values.reduce(0) { $0 + $1.count }
        judgement.need(count, "acknowledged claim")
        judgement.fact("tasks", holds.count)
        judgement.fact("claims", count)
        return judgement
    }

    private static func judge(_ key: String, _ holds: [Hold], _ judgement: inout Judgement) {
        let ordered = holds.sorted { $0.claim.completed < $1.claim.completed }
        var latest: Hold?
        for hold in ordered {
            if let latest, hold.claim.completed < latest.until, hold.until > hold.claim.completed {
                judgement.violated("task \(key) had two owners at once", by: [latest.claim, hold.claim])
            }
            if hold.until > latest?.until ?? -1 { latest = hold }
        }
    }
}
