import HistoryCheckers
import JSON
import Testing

/// Tests that the repeat checker accepts idempotent retries and detects mishandled idempotency keys.
struct RepeatJudgeTests {
    private func again(_ output: JSONValue, _ outcome: Call.Outcome = .ok, error: String? = nil) -> Call {
        Call(
            process: 1, function: "again", input: 7, output: output, outcome: outcome, invoked: 0, completed: 1,
            error: error)
    }

    @Test func `a retry may return the first response, be unavailable or time out`() {
        let busy = again(.null, .fail, error: "503 no leader")
        let silent = again(.null, .unknown, error: "timed out")
        #expect(RepeatJudge.judge([again(7), busy, silent]).result == .valid)
    }

    @Test func `a retry that is treated as a new write is detected`() {
        #expect(RepeatJudge.judge([again(8)]).says("got a different response"))
        #expect(RepeatJudge.judge([again(.null, .fail, error: "mismatch")]).says("refused when it was retried"))
        #expect(RepeatJudge.judge([again(.null, .fail, error: "404 not found")]).says("refused when it was retried"))
    }

    @Test func `a false report of a reused idempotency key is detected`() {
        let refused = Call(
            process: 1, function: "transfer", outcome: .fail, invoked: 0, completed: 1,
            error: "422 {\"error\":\"Idempotency-Key was used before for a different request\"}")
        #expect(RepeatJudge.judge([refused, again(7)]).says("confused the idempotency keys"))
    }

    @Test func `an empty history is unknown`() {
        #expect(RepeatJudge.judge([]).result == .unknown)
    }
}
