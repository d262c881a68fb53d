import JSON

/// Checks idempotent retries: acknowledged writes that are sent again with the same idempotency key, as by a client
/// that lost the response.
///
/// The function is `again`. Its input is the first response, and its output is the second.
///
/// The second response must equal the first. No key may be rejected as belonging to a different request, because these
/// clients never reuse a key that way. A node may report that it is unavailable. The workload's own checker verifies
/// that no write was applied twice.
public enum RepeatChecker {
    /// The error text for an idempotency key that the node has seen with a different request.
    private static let keyReuseMessage = "Idempotency-Key was used before"

    /// Compares the response to each retry with the original response.
    public static func check(_ calls: [Call]) -> CheckResult {
        var result = CheckResult("repeats")
        var succeeded = 0
        for call in calls {
            if call.error?.contains(keyReuseMessage) == true {
                result.addViolation("a node confused the idempotency keys of two writes", by: [call])
                continue
            }
            guard call.function == "again" else { continue }
            switch call.outcome {
            case .ok:
                succeeded += 1
                if call.output != call.input {
                    result.addViolation(
                        "a write that was retried with the same idempotency key got a different response", by: [call])
                }
            // A failed precondition or a 4xx status means that the node treated the retry as a new write.
            case .fail where call.error == "mismatch" || call.isClientError:
                result.addViolation(
                    "an acknowledged write was refused when it was retried with the same idempotency key", by: [call])
            case .fail, .unknown: break
            }
        }
        result.requireAny(succeeded, "response to a retried write")
        result.addStatistic("repeated_writes", succeeded)
        return result
    }
}
