import JSON
import Testing

@testable import HistoryCheckers

/// Tests the list-append checker against histories with known results.
@Suite struct ListAppendCheckerTests {
    @Test("histories of a correct store are valid despite failed and indeterminate operations")
    func validHistories() throws {
        for seed in 0..<150 as Range<UInt64> {
            var run = ListAppendRun(seed: seed, operationCount: 60)
            run.keyCount = 1 + Int(seed % 4)
            run.run.workerCount = 2 + Int(seed % 5)
            run.run.unknownPerThousand = [0, 60, 200][Int(seed % 3)]
            run.run.failPerThousand = [0, 100][Int(seed % 2)]
            let result = ListAppendChecker.check(try Call.pair(run.events()))
            #expect(result.validity == .valid, "seed \(seed): \(result.json.text)")
        }
    }

    @Test("each injected anomaly is detected and named", arguments: ListAppendAnomaly.allCases)
    func anomalies(anomaly: ListAppendAnomaly) throws {
        var injectedCount = 0
        for seed in 0..<40 as Range<UInt64> {
            var run = ListAppendRun(seed: seed, operationCount: 50)
            run.run.workerCount = 3
            run.run.unknownPerThousand = [0, 60][Int(seed % 2)]
            run.run.failPerThousand = 100
            let events = run.events()
            guard let corrupted = try anomaly.applied(to: events, &run.run.random) else { continue }
            injectedCount += 1
            let result = ListAppendChecker.check(try Call.pair(corrupted))
            let isNamed = result.violations.contains { violation in
                anomaly.names.contains { violation.text.hasPrefix($0) }
            }
            #expect(result.validity == .invalid && isNamed, "seed \(seed) \(anomaly): \(result.json.text)")
            #expect(result.violations.allSatisfy { !$0.events.isEmpty })
        }
        #expect(injectedCount >= 25, "\(anomaly) was told \(injectedCount) times")
    }

    @Test("the checker agrees with brute force on ten thousand small histories")
    func bruteForce() throws {
        var counts = (right: 0, wrong: 0, withUnknown: 0)
        for seed in 0..<10_000 as Range<UInt64> {
            let calls = try ListAppendCheckerTests.smallHistory(seed: seed)
            let expected = ListAppendBruteForce.isStrictlySerializable(calls)
            let result = ListAppendChecker.check(calls)
            #expect((result.violationCount == 0) == expected, "seed \(seed): \(result.json.text)\n\(calls)")
            if expected { counts.right += 1 } else { counts.wrong += 1 }
            if calls.contains(where: { $0.outcome == .unknown }) { counts.withUnknown += 1 }
        }
        #expect(counts.right > 2_000 && counts.wrong > 2_000 && counts.withUnknown > 3_000, "\(counts)")
    }

    /// Generates up to seven transactions of one or two micro-operations, with some reads truncated or reversed.
    private static func smallHistory(seed: UInt64) throws -> [Call] {
        var run = ListAppendRun(seed: seed, operationCount: 3 + Int(seed % 5))
        run.keyCount = 2
        run.microOperationsMax = 2
        run.run.workerCount = 2 + Int(seed % 3)
        run.run.unknownPerThousand = [0, 200, 500][Int(seed % 3)]
        run.run.failPerThousand = 50
        var calls = try Call.pair(run.events())
        for number in calls.indices where calls[number].outcome == .ok {
            guard var operations = calls[number].output.arrayValue else { continue }
            for (index, operation) in operations.enumerated() where run.run.random.below(3) == 0 {
                guard let parts = operation.arrayValue, parts[0] == "r", var list = parts[2].arrayValue else {
                    continue
                }
                if run.run.random.below(4) == 0 { list.reverse() } else { _ = list.popLast() }
                operations[index] = ["r", parts[1], .array(list)]
            }
            calls[number].output = .array(operations)
        }
        return calls
    }

    @Test("duplicate appends make the result unknown")
    func repeatedAppends() {
        let append: JSONValue = [["append", 1, 5]]
        let calls = [0, 1].map { number in
            Call(
                process: number, function: "txn", input: append, output: append, outcome: .ok, invoked: number * 2,
                completed: number * 2 + 1)
        }
        #expect(ListAppendChecker.check(calls).validity == .unknown)
    }

    @Test("a history with only reads or only appends is unknown")
    func oneSided() throws {
        var run = ListAppendRun(seed: 2)
        run.microOperationsMax = 1
        let calls = try Call.pair(run.events())
        let isRead = { (call: Call) in call.input.arrayValue?[0].arrayValue?[0] == "r" }
        #expect(ListAppendChecker.check(calls).validity == .valid)
        #expect(ListAppendChecker.check(calls.filter { !isRead($0) }).validity == .unknown)
        let empty: JSONValue = [["r", 1, []]]
        let idle = calls.filter(isRead).map { call in
            var call = call
            call.input = [["r", 1, .null]]
            call.output = empty
            return call
        }
        #expect(ListAppendChecker.check(idle).validity == .unknown)
        #expect(ListAppendChecker.check([]).validity == .unknown)
    }
}
