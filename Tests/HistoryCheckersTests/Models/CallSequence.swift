// Builds small histories for the tests of checkers.

import HistoryCheckers
import JSON
import Testing

extension Call {
    /// Returns a call for `inSequence`, which gives it its place in the history.
    static func step(
        _ function: String, _ input: JSONValue = .null, _ output: JSONValue = .null, index: UInt64? = nil,
        atMilliseconds time: Int64 = 0
    ) -> Call {
        Call(
            process: 0, function: function, key: "k", input: input, output: output, outcome: .ok, invoked: 0,
            completed: 0, invokedNanoseconds: time * 1_000_000, endedNanoseconds: time * 1_000_000 + 1, index: index)
    }

    /// The same for a call with another key, or none.
    static func ok(_ function: String, key: String? = nil, _ input: JSONValue, _ output: JSONValue = .null) -> Call {
        var call = step(function, input, output)
        call.key = key
        return call
    }

    /// This call with a 409 response.
    var refused: Call { ending(.fail, "mismatch") }
    /// This call without a response.
    var unanswered: Call { ending(.unknown, "timed out") }

    /// This call with an error response.
    func failing(_ error: String) -> Call { ending(.fail, error) }

    private func ending(_ outcome: Outcome, _ error: String) -> Call {
        var call = self
        (call.outcome, call.error, call.output, call.index) = (outcome, error, .null, nil)
        return call
    }
}

extension [Call] {
    /// These calls as a history in which each ends before the next begins.
    var inSequence: [Call] {
        enumerated().map { number, call in
            var call = call
            (call.invoked, call.completed) = (2 * number, call.outcome == .unknown ? .max : 2 * number + 1)
            return call
        }
    }
}

/// Expects that a checker's first violation contains the phrase.
func expectViolation(_ phrase: String, in result: CheckResult, sourceLocation: SourceLocation = #_sourceLocation) {
    let sentence = result.violations.first?.text.prefix { $0 != "\n" } ?? ""
    #expect(sentence.contains(phrase), "\(result.json.text)", sourceLocation: sourceLocation)
}
