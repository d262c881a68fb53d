import JSON

/// Judges lifetimes: what was stored for n seconds is there for n seconds and not for longer.
///
/// Functions: `store` with `{"seconds": n}` → id; `look` with an id → whether it is there. Both bounds allow for the
/// time that a request was under way, plus a tolerance for the clocks of several nodes and for time stamps of whole
/// seconds. Within that tolerance either answer is right.
public enum ExpiryJudge {
    private struct Life {
        var store: Call
        /// Certainly there before, certainly gone after, in nanoseconds of the run.
        var end: ClosedRange<Int64>
    }

    /// - Parameters:
    ///   - calls: ascending by invocation.
    ///   - toleranceNanoseconds: 1.5 s unless given: lifetimes have whole seconds.
    public static func judge(_ calls: [Call], toleranceNanoseconds: Int64 = 1_500_000_000) -> Judgement {
        var judgement = Judgement("expiry")
        var lives: [JSONValue: Life] = [:]
        for call in calls where call.function == "store" && call.outcome == .ok {
            guard let seconds = call.input["seconds"]?.integerValue, let ended = call.endedNanoseconds else { continue }
            let life = Int64(seconds) * 1_000_000_000
            let first = call.invokedNanoseconds + life - toleranceNanoseconds
            lives[call.output] = Life(store: call, end: first...max(first, ended + life + toleranceNanoseconds))
        }
        var (seenAlive, seenGone) = (0, 0)
        for call in calls where call.function == "look" && call.outcome == .ok {
            guard let life = lives[call.input], let ended = call.endedNanoseconds, call.invoked > life.store.completed
            else {
                continue
            }
            if ended < life.end.lowerBound {
                seenAlive += 1
                if call.output != true {
                    judgement.violated("a memory was gone before its time", by: [life.store, call])
                }
            } else if call.invokedNanoseconds > life.end.upperBound {
                seenGone += 1
                if call.output != false {
                    judgement.violated("a memory was there after its time", by: [life.store, call])
                }
            }
        }
        judgement.need(seenAlive, "look at a memory within its time")
        judgement.need(seenGone, "look at a memory after its time")
        judgement.fact("memories", lives.count)
        judgement.fact("looks_within", seenAlive)
        judgement.fact("looks_after", seenGone)
        return judgement
    }
}
