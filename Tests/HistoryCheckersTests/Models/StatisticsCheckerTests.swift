import HistoryCheckers
import JSON
import Testing

/// Tests that the statistics checker identifies histories that are too weak to be meaningful.
struct StatisticsCheckerTests {
    private func history(seed: Int) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        return try clients.calls { random, _ in
            .init(function: random.happens(percent: 50) ? "read" : "write", key: "k\(random.below(4))", value: 1)
        } apply: { _, _ in
            .init()
        }
    }

    private func isUnknown(_ calls: [Call], _ words: String) -> Bool {
        let result = StatisticsChecker.check(calls)
        return result.validity == .unknown && result.unknownReasons.contains { $0.text.contains(words) }
    }

    @Test(arguments: 0..<10)
    func `a history with varied successful operations is valid`(seed: Int) throws {
        let result = StatisticsChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    @Test func `a history without reads, without writes or with one key is unknown`() throws {
        let calls = try history(seed: 1)
        #expect(isUnknown([], "no successful read"))
        #expect(isUnknown(calls.filter { $0.function == "read" }, "no successful change"))
        #expect(isUnknown(calls.filter { $0.function == "write" }, "no successful read"))
        let refused = calls.map { call in
            var call = call
            if call.function == "write" { call.outcome = .fail }
            return call
        }
        #expect(isUnknown(refused, "calls of write succeeded"))
        #expect(isUnknown(calls.filter { $0.key == "k1" }, "use the same key"))
    }

    @Test func `transactions count as reads or writes by their micro-operations`() {
        func transaction(_ steps: JSONValue) -> [Call] {
            [Call(process: 1, function: "txn", input: steps, outcome: .ok, invoked: 0, completed: 1)]
        }
        #expect(StatisticsChecker.check(transaction([["append", 1, 2], ["r", 1, .null]])).validity == .valid)
        #expect(isUnknown(transaction([["r", 1, .null]]), "no successful change"))
        #expect(isUnknown(transaction([["append", 1, 2]]), "no successful read"))
    }

    @Test func `a process with concurrent operations makes the result unknown`() throws {
        var calls = try history(seed: 2)
        let unknown = try #require(calls.firstIndex { $0.outcome == .unknown })
        let process = calls[unknown].process
        for number in calls.indices[(unknown + 1)...].prefix(1) { calls[number].process = process }
        #expect(isUnknown(calls, "process \(process) continued after an operation of unknown outcome"))

        calls = [(0, 5), (3, 8)].map {
            Call(process: 1, function: "write", outcome: .ok, invoked: $0.0, completed: $0.1)
        }
        #expect(isUnknown(calls, "had two operations at the same time"))
    }

    @Test func `a completion before its invocation is detected`() throws {
        var calls = try history(seed: 3)
        let number = try #require(calls.firstIndex { $0.outcome == .ok })
        calls[number].endedNanoseconds = calls[number].invokedNanoseconds - 1
        #expect(StatisticsChecker.check(calls).hasViolation("completed before it was invoked"))
        calls = try history(seed: 3)
        calls[number].completed = calls[number].invoked
        #expect(StatisticsChecker.check(calls).hasViolation("completed before it was invoked"))
    }
}
