import JSON

/// Checks TTLs: a memory stored with a TTL of n seconds exists for n seconds and no longer.
///
/// `store` takes `{"seconds": n}` and returns an id. `look` takes an id and returns whether the memory exists. Both
/// bounds allow for the duration of the request, plus a tolerance for clock skew between nodes and for timestamps in
/// whole seconds. Within that tolerance either response is correct.
public enum ExpiryChecker {
    private struct Lifetime {
        var store: Call
        /// The memory must exist before this range and be expired after it, in nanoseconds of the run.
        var expiry: ClosedRange<Int64>
    }

    /// Checks every lookup that falls clearly before or after the expiry of its memory.
    /// - Parameters:
    ///   - calls: the calls in invocation order.
    ///   - toleranceNanoseconds: the margin around each expiry. The default is 1.5 s, because expiry times have whole
    ///     seconds.
    public static func check(_ calls: [Call], toleranceNanoseconds: Int64 = 1_500_000_000) -> CheckResult {
        var result = CheckResult("expiry")
        var lives: [JSONValue: Lifetime] = [:]
        for call in calls where call.function == "store" && call.outcome == .ok {
            guard let seconds = call.input["seconds"]?.integerValue, let ended = call.endedNanoseconds else { continue }
            let life = Int64(seconds) * 1_000_000_000
            let first = call.invokedNanoseconds + life - toleranceNanoseconds
            lives[call.output] = Lifetime(store: call, expiry: first...max(first, ended + life + toleranceNanoseconds))
        }
        var (seenAlive, seenGone) = (0, 0)
        for call in calls where call.function == "look" && call.outcome == .ok {
            guard let life = lives[call.input], let ended = call.endedNanoseconds, call.invoked > life.store.completed
            else {
                continue
            }
            if ended < life.expiry.lowerBound {
                seenAlive += 1
                if call.output != true {
                    result.addViolation("a memory disappeared before it expired", by: [life.store, call])
                }
            } else if call.invokedNanoseconds > life.expiry.upperBound {
                seenGone += 1
                if call.output != false {
                    result.addViolation("a memory was still visible after it expired", by: [life.store, call])
                }
            }
        }
        result.requireAny(seenAlive, "read of a memory before its expiry")
        result.requireAny(seenGone, "read of a memory after its expiry")
        result.addStatistic("memories", lives.count)
        result.addStatistic("looks_within", seenAlive)
        result.addStatistic("looks_after", seenGone)
        return result
    }
}
