import HistoryCheckers
import JSON

/// Builds short histories by hand.
extension Call {
    /// Returns a call without a position. `inSequence` gives it one.
    static func ok(
        _ function: String, key: String? = nil, _ input: JSONValue = .null, _ output: JSONValue = .null
    ) -> Call {
        Call(
            process: 0, function: function, key: key, input: input, output: output, outcome: .ok, invoked: 0,
            completed: 0)
    }

    /// The same call without a response.
    var unanswered: Call {
        var call = self
        call.outcome = .unknown
        call.output = .null
        return call
    }

    func failing(_ error: String) -> Call {
        var call = unanswered
        call.outcome = .fail
        call.error = error
        return call
    }
}

extension [Call] {
    /// The calls one after another, without overlap.
    var inSequence: [Call] {
        enumerated().map { number, call in
            var call = call
            call.invoked = 2 * number
            call.completed = call.outcome == .unknown ? .max : 2 * number + 1
            return call
        }
    }
}
