import HistoryCheckers
import JSON
import Testing

/// Tests that the promise checker compares responses with the expectations in their calls.
struct KeptPromiseCheckerTests {
    private static let promise: JSONValue = [
        "promise": "end", "expects": ["there": true], "least": ["end": 100],
    ]

    private func look(
        _ output: JSONValue, _ outcome: Call.Outcome = .ok, input: JSONValue = promise
    ) -> Call {
        Call(process: 1, function: "look", input: input, output: output, outcome: outcome, invoked: 0, completed: 1)
    }
    private func check(_ calls: [Call]) -> CheckResult { KeptPromiseChecker.check(calls, promises: ["end"]) }

    @Test func `an unchanged or removed expiry and a failed call do not break a promise`() {
        let calls = [look(["there": true, "end": 100]), look(["there": true, "end": .null]), look(.null, .fail)]
        #expect(check(calls).validity == .valid)
    }

    @Test func `a missing memory or an earlier expiry is detected`() {
        #expect(check([look(["there": false])]).hasViolation("there is false, not true"))
        #expect(check([look(["there": true, "end": 99])]).hasViolation("end is 99, expected at least 100"))
        let endless: JSONValue = ["promise": "end", "least": ["end": .null]]
        #expect(check([look(["end": 5], input: endless)]).hasViolation("expected null"))
    }

    @Test func `a history with only setup steps is unknown`() {
        #expect(check([look(["there": true], input: .null)]).validity == .unknown)
    }
}
