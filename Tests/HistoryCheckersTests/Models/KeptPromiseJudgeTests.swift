import HistoryCheckers
import JSON
import Testing

/// Tests that the promise checker compares responses with the expectations in their calls.
struct KeptPromiseJudgeTests {
    private static let promise: JSONValue = [
        "promise": "end", "expects": ["there": true], "least": ["end": 100],
    ]

    private func look(
        _ output: JSONValue, _ outcome: Call.Outcome = .ok, input: JSONValue = promise
    ) -> Call {
        Call(process: 1, function: "look", input: input, output: output, outcome: outcome, invoked: 0, completed: 1)
    }
    private func judge(_ calls: [Call]) -> Judgement { KeptPromiseJudge.judge(calls, promises: ["end"]) }

    @Test func `an unchanged or removed expiry and a failed call do not break a promise`() {
        let calls = [look(["there": true, "end": 100]), look(["there": true, "end": .null]), look(.null, .fail)]
        #expect(judge(calls).result == .valid)
    }

    @Test func `a missing memory or an earlier expiry is detected`() {
        #expect(judge([look(["there": false])]).says("there is false, not true"))
        #expect(judge([look(["there": true, "end": 99])]).says("end is 99, expected at least 100"))
        let endless: JSONValue = ["promise": "end", "least": ["end": .null]]
        #expect(judge([look(["end": 5], input: endless)]).says("expected null"))
    }

    @Test func `a history with only setup steps is unknown`() {
        #expect(judge([look(["there": true], input: .null)]).result == .unknown)
    }
}
