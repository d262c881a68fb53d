import HistoryCheckers
import JSON
import Testing

/// Tests that the repeat checker accepts idempotent retries and detects mishandled idempotency keys.
struct RepeatCheckerTests {
    private func again(_ output: JSONValue, _ outcome: Call.Outcome = .ok, error: String? = nil) -> Call {
        Call(
            process: 1, function: "again", input: 7, output: output, outcome: outcome, invoked: 0, completed: 1,
            error: error)
    }

    @Test func `a retry may return the first response, be unavailable or time out`() {
        let busy = again(.null, .fail, error: "503 no leader")
        let silent = again(.null, .unknown, error: "timed out")
        #expect(RepeatChecker.check([again(7), busy, silent]).validity == .valid)
    }

    @Test func `a retry that is treated as a new write is detected`() {
        #expect(RepeatChecker.check([again(8)]).hasViolation("got a different response"))
        #expect(
            RepeatChecker.check([again(.null, .fail, error: "mismatch")]).hasViolation("refused when it was retried"))
        #expect(
            RepeatChecker.check([again(.null, .fail, error: "404 not found")]).hasViolation(
                "refused when it was retried"))
    }

    @Test func `a false report of a reused idempotency key is detected`() {
        let refused = Call(
            process: 1, function: "transfer", outcome: .fail, invoked: 0, completed: 1,
            error: "422 {\"error\":\"Idempotency-Key was used before for a different request\"}")
        #expect(RepeatChecker.check([refused, again(7)]).hasViolation("confused the idempotency keys"))
    }

    @Test func `an empty history is unknown`() {
        #expect(RepeatChecker.check([]).validity == .unknown)
    }
}
