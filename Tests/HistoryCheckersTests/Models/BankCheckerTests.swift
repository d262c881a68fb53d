import HistoryCheckers
import JSON
import Randomness
import Testing

/// Tests that the bank checker accepts correct transfers and detects wrong balances.
struct BankCheckerTests {
    private static let initial = Dictionary(uniqueKeysWithValues: (0..<8).map { ("a\($0)", 10) })

    private static func json(_ balances: [String: Int]) -> JSONValue {
        .object(JSONObject(balances.map { ($0.key, .integer(Int64($0.value))) }))
    }

    private static func transfer(_ random: inout SplitMix64) -> JSONValue {
        let from = random.below(8)
        return [
            "from": .string("a\(from)"), "to": .string("a\((from + 1 + random.below(7)) % 8)"),
            "amount": .integer(Int64(1 + random.below(5))),
        ]
    }

    private static func move(_ transfer: JSONValue, _ balances: inout [String: Int], times: Int = 1) {
        let amount = times * (transfer["amount"]?.integerValue ?? 0)
        balances[transfer["from"]?.stringValue ?? "", default: 0] -= amount
        balances[transfer["to"]?.stringValue ?? "", default: 0] += amount
    }

    private func history(seed: Int, operations: Int = 100, unknownPercent: Int = 10) throws -> [Call] {
        var clients = RandomClients(seed: seed)
        clients.operations = operations
        clients.unknownPercent = unknownPercent
        var balances = Self.initial
        return try clients.calls(last: [.init(function: "read"), .init(function: "read")]) { random, _ in
            random.happens(percent: 30)
                ? .init(function: "read") : .init(function: "transfer", value: Self.transfer(&random))
        } apply: { request, _ in
            if request.function == "read" { return .init(value: Self.json(balances)) }
            var after = balances
            Self.move(request.value, &after)
            if after.values.contains(where: { $0 < 0 }) { return nil }
            balances = after
            return .init()
        }
    }

    @Test(arguments: 0..<20)
    func `histories of a correct bank are valid`(seed: Int) throws {
        let result = BankChecker.check(try history(seed: seed), initial: Self.initial)
        #expect(result.validity == .valid, "\(result.json.text)")
    }

    /// Returns the history with `transfer` applied `times` more times to the balances of the last read.
    private func repeated(_ calls: [Call], _ transfer: JSONValue, times: Int) -> [Call] {
        var calls = calls
        var balances = Self.initial
        for name in Self.initial.keys { balances[name] = calls[calls.count - 1].output[name]?.integerValue }
        Self.move(transfer, &balances, times: times)
        calls[calls.count - 1].output = Self.json(balances)
        return calls
    }

    @Test(arguments: 0..<8)
    func `a duplicated or lost transfer is detected`(seed: Int) throws {
        let calls = try history(seed: seed, unknownPercent: 0)
        let transfer = try #require(calls.last { $0.function == "transfer" && $0.outcome == .ok }).input
        for times in [-1, 1] {
            let result = BankChecker.check(
                repeated(calls, transfer, times: times), initial: Self.initial, allowsNegativeBalances: true)
            #expect(result.hasViolation("each acknowledged transfer once"), "\(times): \(result.json.text)")
        }
    }

    @Test func `wrong totals, negative balances and wrong accounts are detected`() throws {
        var calls = try history(seed: 1)
        let read = try #require(calls.indices.last)
        func check(_ balances: [String: Int]) -> CheckResult {
            calls[read].output = Self.json(balances)
            return BankChecker.check(calls, initial: Self.initial)
        }
        var balances = Self.initial
        balances["a0"] = 11
        #expect(check(balances).hasViolation("the balances sum to 81, not 80"))
        balances["a0"] = -1
        balances["a1"] = 21
        #expect(check(balances).hasViolation("account a0 has -1"))
        balances["a1"] = nil
        #expect(check(balances).hasViolation("no valid balance for account a1"))
        balances = Self.initial
        balances["b"] = 0
        #expect(check(balances).hasViolation("accounts that do not exist"))
    }

    @Test func `a history without a read after the last transfer is unknown`() throws {
        #expect(BankChecker.check([], initial: Self.initial).validity == .unknown)
        var calls = try history(seed: 2)
        let lastEnd = try #require(
            calls.filter { $0.function == "transfer" && $0.outcome == .ok }.map(\.completed).max())
        calls.removeAll { $0.function == "read" && $0.invoked > lastEnd }
        let result = BankChecker.check(calls, initial: Self.initial)
        #expect(result.validity == .unknown, "nobody looked at the end")
    }

    private func unknownTransfers(_ count: Int, _ random: inout SplitMix64) -> [Call] {
        (0..<count).map { number in
            Call(
                process: number, function: "transfer", input: Self.transfer(&random), outcome: .unknown,
                invoked: number,
                completed: .max)
        }
    }

    private func check(_ unknown: [Call], _ balances: [String: Int]) -> CheckResult {
        let nothing: JSONValue = ["from": "a0", "to": "a0", "amount": 1]
        return BankChecker.check(
            unknown + [
                Call(process: 500, function: "transfer", input: nothing, outcome: .ok, invoked: 500, completed: 501),
                Call(
                    process: 501, function: "read", output: Self.json(balances), outcome: .ok, invoked: 502,
                    completed: 503),
            ], initial: Self.initial, allowsNegativeBalances: true)
    }

    @Test func `the subset search agrees with trying every subset of indeterminate transfers`() {
        var random = SplitMix64(seed: 5)
        var counts = (right: 0, wrong: 0)
        for _ in 0..<300 {
            let unknown = unknownTransfers(1 + random.below(7), &random)
            var balances = Self.initial
            for call in unknown where random.happens(percent: 50) { Self.move(call.input, &balances) }
            if random.happens(percent: 60) { Self.move(unknown[0].input, &balances, times: random.below(3) - 1) }
            let isPossible = (0..<(1 << unknown.count)).contains { subset in
                var expected = Self.initial
                for (number, call) in unknown.enumerated() where subset >> number & 1 == 1 {
                    Self.move(call.input, &expected)
                }
                return expected == balances
            }
            #expect(check(unknown, balances).validity == (isPossible ? .valid : .invalid))
            if isPossible { counts.right += 1 } else { counts.wrong += 1 }
        }
        #expect(counts.right > 50 && counts.wrong > 50, "\(counts)")
    }

    /// Even amounts never sum to an odd difference, but the search cannot establish that within its step limit.
    @Test func `a subset search that reaches its step limit makes the result unknown`() {
        let unknown = (0..<60).map { number in
            Call(
                process: number, function: "transfer",
                input: ["from": "a0", "to": "a1", "amount": .integer(Int64(1_000 + 34 * number * number))],
                outcome: .unknown, invoked: number, completed: .max)
        }
        var balances = Self.initial
        balances["a0", default: 0] -= 100_001
        balances["a1", default: 0] += 100_001
        let result = check(unknown, balances)
        #expect(result.validity == .unknown)
        #expect(result.unknownReasons.contains { $0.text.contains("could not decide") })
    }

    @Test(arguments: [12, 24, 36, 48, 96, 400])
    func `histories with many indeterminate transfers are decided`(count: Int) {
        var random = SplitMix64(seed: UInt64(count))
        for _ in 0..<4 {
            let unknown = unknownTransfers(count, &random)
            var balances = Self.initial
            for call in unknown where random.happens(percent: 50) { Self.move(call.input, &balances) }
            let result = check(unknown, balances)
            #expect(result.violationCount == 0)
            #expect(result.validity == .valid, "not left open")
            balances["a0", default: 0] += 5 * count
            balances["a1", default: 0] -= 5 * count
            #expect(check(unknown, balances).validity == .invalid, "more than all of them together")
        }
    }
}
