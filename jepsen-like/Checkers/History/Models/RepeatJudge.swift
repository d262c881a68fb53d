import JSON

/// Judges writes that were sent again under the key of the first, though that had been acknowledged: what a client does
/// that never saw the answer.
///
/// Function: `again` with what the first was answered → what this one was answered.
///
/// The second answer must equal the first, and no key may be refused as used for something else, since no client here
/// does that. A node may say that it cannot answer. The judge of the workload checks whether anything was done twice.
public enum RepeatJudge {
    /// What a node says of a key that it knows from another request.
    private static let confusion = "Idempotency-Key was used before"

    public static func judge(_ calls: [Call]) -> Judgement {
        var judgement = Judgement("repeats")
        var answered = 0
        for call in calls {
            if call.error?.contains(confusion) == true {
                judgement.violated("a node confused the key of a write with that of another", by: [call])
                continue
            }
            guard call.function == "again" else { continue }
            switch call.outcome {
            case .ok:
                answered += 1
                if call.output != call.input {
                    judgement.violated("a write that was sent again under its key got another answer", by: [call])
                }
            // By its condition, or because there is no such thing any more: it was taken for a new write.
            case .fail where call.error == "mismatch" || call.error?.hasPrefix("4") == true:
                judgement.violated("an acknowledged write was refused when it was sent again under its key", by: [call])
            case .fail, .unknown: break
            }
        }
        judgement.need(answered, "answer to a write that was sent again")
        judgement.fact("repeated_writes", answered)
        return judgement
    }
}
