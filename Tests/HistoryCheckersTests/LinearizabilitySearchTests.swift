import JSON
import Testing

@testable import HistoryCheckers

/// The sequential specification of a FIFO queue.
private struct QueueModel: SequentialModel {
    enum Operation: Hashable {
        case enqueue(Int)
        /// The element is nil if the queue was empty.
        case dequeue(Int?)
        /// A dequeue with an unknown result.
        case dequeueSomething
    }
    var initialState: [Int] { [] }

    func next(_ state: [Int], _ operation: Operation) -> [Int]? {
        switch operation {
        case .enqueue(let element): state + [element]
        case .dequeue(let element): state.first == element ? Array(state.dropFirst()) : nil
        case .dequeueSomething: Array(state.dropFirst())
        }
    }
    func isRead(_ operation: Operation) -> Bool { operation == .dequeue(nil) }
}

/// Tests the linearizability search and sweep directly: other models, many indeterminate operations, and cost limits.
@Suite struct LinearizabilitySearchTests {
    private typealias Timed = TimedOperation<QueueModel.Operation>

    private func isLinearizable(_ history: [Timed]) -> Bool {
        var search = LinearizabilitySearch(QueueModel(), history)
        var sweep = LinearizabilitySweep(QueueModel(), history)
        let swept = sweep.run(stepsMax: 10_000, cacheBytesMax: 1 << 20)
        switch (search.run(stepsMax: 10_000, cacheBytesMax: 1 << 20), swept) {
        case (.linearizable, .linearizable): return true
        case (.stuck, .stuck): return false
        case let (search, sweep):
            Issue.record("\(search), but \(sweep)")
            return false
        }
    }

    @Test("the search and the sweep also check a queue")
    func queue() {
        let two = [Timed(.enqueue(1), invoked: 0, completed: 3), Timed(.enqueue(2), invoked: 1, completed: 2)]
        #expect(isLinearizable(two + [Timed(.dequeue(2), invoked: 4, completed: 5)]))
        let inOrder = [Timed(.enqueue(1), invoked: 0, completed: 1), Timed(.enqueue(2), invoked: 2, completed: 3)]
        #expect(!isLinearizable(inOrder + [Timed(.dequeue(2), invoked: 4, completed: 5)]))
        // An indeterminate dequeue may have removed the first element.
        let taken = Timed(.dequeueSomething, invoked: 2, completed: .max)
        #expect(isLinearizable(inOrder + [taken, Timed(.dequeue(2), invoked: 4, completed: 5)]))
        let late = Timed(.dequeueSomething, invoked: 6, completed: .max)
        #expect(!isLinearizable(inOrder + [late, Timed(.dequeue(2), invoked: 4, completed: 5)]))
        #expect(isLinearizable(inOrder + [taken, late, Timed(.dequeue(nil), invoked: 7, completed: 8)]))
        #expect(!isLinearizable(inOrder + [taken, Timed(.dequeue(nil), invoked: 7, completed: 8)]))
        #expect(isLinearizable([]))
    }

    @Test("a configuration that spent more is kept if its remaining operations are needed later")
    func spending() {
        func write(_ value: Int32, _ invoked: Int, _ completed: Int) -> TimedOperation<RegisterOperation> {
            TimedOperation(RegisterOperation(kind: .write, value: value), invoked: invoked, completed: completed)
        }
        func read(_ value: Int32, _ invoked: Int, _ completed: Int) -> TimedOperation<RegisterOperation> {
            TimedOperation(RegisterOperation(kind: .read, value: value), invoked: invoked, completed: completed)
        }
        // The swap can get its 7 from the completed write. But it can follow the write of 3 only if it uses the
        // indeterminate write of 7, and only then is the indeterminate write of 1 left for the last read.
        let swap = TimedOperation(RegisterOperation(kind: .swap, value: 1, expected: 7), invoked: 4, completed: 7)
        let history = [
            write(7, 0, .max), write(1, 1, .max), write(7, 2, 3), swap, write(3, 5, 6), read(1, 8, 9), write(5, 10, 11),
            read(1, 12, 13),
        ]
        for (left, isPossible) in [(history, true), (Array(history.dropFirst()), false)] {
            var search = LinearizabilitySearch(RegisterModel(), left)
            var sweep = LinearizabilitySweep(RegisterModel(), left)
            let swept = sweep.run(stepsMax: 10_000, cacheBytesMax: 1 << 20)
            switch (search.run(stepsMax: 10_000, cacheBytesMax: 1 << 20), swept) {
            case (.linearizable, .linearizable): #expect(isPossible)
            case (.stuck, .stuck): #expect(!isPossible)
            case let (search, sweep): Issue.record("\(search), but \(sweep)")
            }
        }
    }

    @Test("the search and the sweep agree when a third of the operations are indeterminate")
    func agreement() throws {
        var counts = (right: 0, wrong: 0)
        for seed in 0..<120 as Range<UInt64> {
            var run = RegisterRun(seed: seed, operationCount: 45)
            run.valueCount = 4
            run.run.workerCount = 3 + Int(seed % 4)
            run.run.unknownPerThousand = 300
            var calls = try Call.pair(run.events())
            let reads = calls.indices.filter { calls[$0].function == "read" && calls[$0].outcome == .ok }
            for read in reads.suffix(3) { calls[read].output = .integer(Int64(run.run.random.below(4))) }
            let steps = RegisterHistoryChecker.relevant(
                RegisterHistory(calls, initialValue: .null).keys.first?.steps ?? [])
            let timed = steps.map { step in
                TimedOperation(step.operation, invoked: calls[step.call].invoked, completed: calls[step.call].completed)
            }
            var search = LinearizabilitySearch(RegisterModel(), timed)
            var sweep = LinearizabilitySweep(RegisterModel(), timed)
            let swept = sweep.run(stepsMax: 50_000, cacheBytesMax: 1 << 26)
            switch (search.run(stepsMax: 50_000, cacheBytesMax: 1 << 26), swept) {
            case (.linearizable, .linearizable): counts.right += 1
            case (.stuck(let failure), .stuck(let blocked, _)):
                #expect(failure.blocked == blocked, "seed \(seed)")
                counts.wrong += 1
            case (.tooHard, _), (_, .tooHard): break
            case let (search, sweep): Issue.record("seed \(seed): \(search), but \(sweep)")
            }
        }
        #expect(counts.right > 30 && counts.wrong > 10, "\(counts)")
    }

    @Test("exceeding a limit makes the result unknown, never valid")
    func limits() throws {
        var run = RegisterRun(seed: 5, operationCount: 200)
        run.keyCount = 3
        let calls = try Call.pair(run.events())
        #expect(RegisterHistoryChecker.check(calls).validity == .valid)
        for limits in [
            LinearizabilityLimits(stepsPerKeyMax: 10), LinearizabilityLimits(stepsPerKeyMax: 1_000, stepsMax: 20),
            LinearizabilityLimits(stepsPerKeyMax: 1_000, cacheBytesMax: 100),
        ] {
            let result = RegisterHistoryChecker.check(calls, limits: limits)
            #expect(result.validity == .unknown)
            #expect(result.unknownReasons.contains { $0.text.contains("the run is inconclusive") })
        }
        let writes = calls.filter { $0.function == "write" }
        #expect(RegisterHistoryChecker.check(writes).validity == .unknown, "nothing was read")
        let idle = calls.filter { $0.function == "read" && $0.output.isNull }
        #expect(!idle.isEmpty && RegisterHistoryChecker.check(idle).validity == .unknown, "nothing was written")
        var odd = calls
        odd[0].function = "increment"
        #expect(RegisterHistoryChecker.check(odd).validity != .valid)
    }
}
