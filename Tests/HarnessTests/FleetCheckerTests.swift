import HistoryCheckers
import JSON
import Testing

@testable import Harness

/// Tests the checkers of the fleet workload on short histories, each with one fault that a move could cause.
@Suite struct FleetCheckerTests {
    private func read(_ content: String, version: Int64, after seen: Int64 = 0) -> Call {
        let promise: JSONValue = ["promise": "versions rise", "least": ["version": .integer(seen)]]
        return call("read", promise, ["content": .string(content), "version": .integer(version)])
    }

    private func call(_ function: String, _ input: JSONValue, _ output: JSONValue = .null, error: String? = nil) -> Call
    {
        Call(
            process: 0, function: function, key: function == "move" ? nil : "id", input: input, output: output,
            outcome: error == nil ? .ok : .fail, invoked: 0, completed: 0, error: error)
    }

    /// Returns the checkers that object when these calls follow two writes and a move.
    private func objections(to calls: Call...) -> [String] {
        let history = [call("write", "one"), call("write", "two"), call("move", .null, "done")] + calls
        let ordered = history.enumerated().map { position, call in
            var call = call
            (call.invoked, call.completed) = (2 * position, 2 * position + 1)
            return call
        }
        return FleetWorkload().check(ordered, limits: LinearizabilityLimits()).filter { $0.validity == .invalid }
            .map(\.name)
    }

    @Test func `a lost write, a falling version and a refusal are each found by their checker`() {
        #expect(
            objections(to: read("two", version: 9, after: 9), call("cas", ["one", "three"], error: "mismatch")) == [])
        #expect(objections(to: read("one", version: 9)) == ["registers"])
        #expect(objections(to: call("cas", ["one", "three"])) == ["registers"])
        #expect(objections(to: read("two", version: 3, after: 9)) == ["promises"])
        #expect(objections(to: call("write", "three", error: "404 not found")) == ["routing"])
        #expect(objections(to: call("write", "three", error: "503 the subtree is moving")) == [])
    }
}
