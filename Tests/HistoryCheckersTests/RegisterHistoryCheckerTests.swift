import JSON
import Testing

@testable import HistoryCheckers

/// Tests the linearizability checker for registers against histories with known results.
@Suite struct RegisterHistoryCheckerTests {
    @Test("histories of a correct register are valid despite failed and indeterminate operations")
    func validHistories() throws {
        for seed in 0..<150 as Range<UInt64> {
            var run = RegisterRun(seed: seed, operationCount: 60)
            run.keyCount = 1 + Int(seed % 3)
            run.valueCount = [0, 3, 5][Int(seed / 3 % 3)]
            run.run.workerCount = 2 + Int(seed % 6)
            run.run.unknownPerThousand = [0, 60, 200][Int(seed % 3)]
            run.run.failPerThousand = [0, 100][Int(seed % 2)]
            let result = RegisterHistoryChecker.check(try Call.pair(run.events()))
            #expect(result.validity == .valid, "seed \(seed): \(result.json.text)")
        }
    }

    @Test("each injected anomaly is detected in every history that admits it", arguments: RegisterAnomaly.allCases)
    func anomalies(anomaly: RegisterAnomaly) throws {
        var injectedCount = 0
        for seed in 0..<60 as Range<UInt64> {
            var run = RegisterRun(seed: seed, operationCount: 50)
            run.run.workerCount = 3
            run.run.unknownPerThousand = [0, 60][Int(seed % 2)]
            run.run.failPerThousand = 150
            let events = run.events()
            #expect(RegisterHistoryChecker.check(try Call.pair(events)).validity == .valid, "seed \(seed)")
            guard let corrupted = try anomaly.applied(to: events, &run.run.random) else { continue }
            injectedCount += 1
            let result = RegisterHistoryChecker.check(try Call.pair(corrupted))
            #expect(result.validity == .invalid, "seed \(seed) \(anomaly): \(result.json.text)")
            #expect(result.violations.first?.text.contains("cannot be linearized") == true)
            #expect(result.violations.first?.events.isEmpty == false)
        }
        #expect(injectedCount >= 40, "\(anomaly) was told \(injectedCount) times")
    }

    @Test("the search agrees with brute force on ten thousand small histories")
    func bruteForce() throws {
        var counts = (right: 0, wrong: 0, withUnknown: 0)
        for seed in 0..<10_000 as Range<UInt64> {
            let calls = try RegisterHistoryCheckerTests.smallHistory(seed: seed)
            let order = RegisterBruteForce.order(of: calls)
            let steps = RegisterHistory(calls, initialValue: .null).keys.first?.steps ?? []
            let isLinearizable = RegisterHistoryCheckerTests.checkedSearch(steps, calls)
            #expect(isLinearizable == (order != nil), "seed \(seed): \(calls)")
            if order == nil { counts.wrong += 1 } else { counts.right += 1 }
            if calls.contains(where: { $0.outcome == .unknown }) { counts.withUnknown += 1 }
        }
        #expect(counts.right > 2_000 && counts.wrong > 2_000 && counts.withUnknown > 3_000, "\(counts)")
    }

    /// Generates up to eight operations on one register with few values, and corrupts some of them.
    static func smallHistory(seed: UInt64) throws -> [Call] {
        var run = RegisterRun(seed: seed, operationCount: 3 + Int(seed % 6))
        run.valueCount = 3
        run.run.workerCount = 2 + Int(seed % 3)
        run.run.unknownPerThousand = [0, 300, 600][Int(seed % 3)]
        run.run.failPerThousand = 100
        var calls = try Call.pair(run.events())
        for number in calls.indices where calls[number].outcome == .ok && run.run.random.happens(perThousand: 200) {
            let value = JSONValue.integer(Int64(run.run.random.below(3)))
            if calls[number].function == "read" { calls[number].output = value }
            if calls[number].function == "cas" { calls[number].input = [value, 1] }
        }
        return calls
    }

    /// Runs the search and the sweep, and verifies the linearization that the search returns.
    private static func checkedSearch(_ steps: [RegisterHistory.Step], _ calls: [Call]) -> Bool {
        let relevant = RegisterHistoryChecker.relevant(steps)
        let timed = relevant.map { step in
            TimedOperation(step.operation, invoked: calls[step.call].invoked, completed: calls[step.call].completed)
        }
        var search = LinearizabilitySearch(RegisterModel(), timed)
        var sweep = LinearizabilitySweep(RegisterModel(), timed)
        let swept = sweep.run(stepsMax: 1_000_000, cacheBytesMax: 1 << 24)
        guard case .linearizable(let order?) = search.run(stepsMax: 1_000_000, cacheBytesMax: 1 << 24) else {
            if case .stuck = swept {} else { Issue.record("the sweep disagrees: \(swept)") }
            return false
        }
        if case .linearizable = swept {} else { Issue.record("the sweep disagrees: \(swept)") }
        var value = JSONValue.null
        var earliestNext = -1
        for number in order {
            let call = calls[relevant[number].call]
            guard let next = RegisterBruteForce.next(value, call), call.completed > earliestNext else {
                Issue.record("the order \(order) does not fit at \(call)")
                return false
            }
            value = next
            earliestNext = max(earliestNext, call.invoked)
        }
        let placed = Set(order)
        for (number, step) in relevant.enumerated() where !step.isUnknown && !placed.contains(number) {
            Issue.record("the order \(order) leaves out \(calls[step.call])")
        }
        return true
    }
}
