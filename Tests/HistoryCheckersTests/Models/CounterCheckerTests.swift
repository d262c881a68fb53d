import HistoryCheckers
import JSON
import Randomness
import Testing

/// Tests that the counter checker accepts correct counters and detects reads outside their bounds.
struct CounterCheckerTests {
    private func history(seed: Int, operations: Int = 80, unknownPercent: Int = 8) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = operations
        clients.unknownPercent = unknownPercent
        var sum: Int64 = 0
        return try clients.calls(last: [.init(function: "read"), .init(function: "read")]) { random, _ in
            random.happens(percent: 50)
                ? .init(function: "read") : .init(function: "add", value: .integer(Int64(1 + random.below(5))))
        } apply: { request, _ in
            if request.function == "read" { return .init(value: .integer(sum)) }
            sum += Int64(request.value.integerValue ?? 0)
            return .init()
        }
    }

    @Test(arguments: 0..<20)
    func `histories of a correct counter are valid`(seed: Int) throws {
        let result = CounterChecker.check(try history(seed: seed))
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    private func change(_ call: inout Call, by difference: Int) {
        call.output = .integer(Int64((call.output.integerValue ?? 0) + difference))
    }

    @Test(arguments: 0..<5)
    func `lost and duplicated adds are detected`(seed: Int) throws {
        let calls = try history(seed: seed, unknownPercent: 0)
        let last = try #require(calls.indices.last)
        var lost = calls
        change(&lost[last], by: -1)
        #expect(CounterChecker.check(lost).hasViolation("had been acknowledged before it"))
        var doubled = calls
        change(&doubled[last], by: 1)
        #expect(CounterChecker.check(doubled).hasViolation("at most"))
    }

    /// Indeterminate adds widen the range between the bounds, and an earlier read narrows it again.
    @Test func `a read below the bound set by an earlier read is detected`() {
        func call(_ function: String, _ value: JSONValue, _ position: Int, _ outcome: Call.Outcome = .ok) -> Call {
            let isRead = function == "read"
            return Call(
                process: position, function: function, input: isRead ? .null : value, output: isRead ? value : .null,
                outcome: outcome, invoked: position, completed: position + 1)
        }
        let begin = [call("add", 2, 0), call("add", 9, 2, .unknown), call("read", 11, 4)]
        #expect(CounterChecker.check(begin + [call("read", 11, 6)]).validity == .valid)
        #expect(CounterChecker.check(begin + [call("read", 10, 6)]).hasViolation("went back from 11 to 10"))
        let later = begin + [call("add", 3, 6)]
        #expect(CounterChecker.check(later + [call("read", 14, 8)]).validity == .valid)
        #expect(
            CounterChecker.check(later + [call("read", 13, 8)]).hasViolation(
                "acknowledged since then it must be at least 14"))
    }

    @Test func `a history without reads or valid adds is unknown`() throws {
        let calls = try history(seed: 1)
        #expect(CounterChecker.check([]).validity == .unknown)
        #expect(CounterChecker.check(calls.filter { $0.function == "add" }).validity == .unknown)
        let negative = Call(process: 1, function: "add", input: -1, outcome: .ok, invoked: 0, completed: 1)
        #expect(CounterChecker.check([negative]).validity == .unknown)
    }

    @Test func `a linearizable history is never reported as invalid`() throws {
        var counts = (right: 0, found: 0, missed: 0)
        for seed in 0..<2_000 {
            var calls = try history(seed: seed, operations: 4 + seed % 4, unknownPercent: 20)
            var random = SplitMix64(seed: UInt64(seed))
            for number in calls.indices where calls[number].function == "read" && calls[number].outcome == .ok {
                if random.happens(percent: 30) { change(&calls[number], by: random.below(5) - 2) }
            }
            let isRight = OrderSearch.exists(calls, from: 0) { sum, call in
                if call.function == "add" { return sum + (call.input.integerValue ?? 0) }
                return call.outcome == .unknown || call.output.integerValue == sum ? sum : nil
            }
            let isAccepted = CounterChecker.check(calls).violationCount == 0
            #expect(isAccepted || !isRight, "seed \(seed): \(calls)")
            if isRight { counts.right += 1 } else if isAccepted { counts.missed += 1 } else { counts.found += 1 }
        }
        #expect(counts.right > 200 && counts.found > 4 * counts.missed, "\(counts)")
    }
}
