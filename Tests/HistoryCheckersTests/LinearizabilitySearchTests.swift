// The searches themselves: any sequential object, many operations without a known end, and honest limits.

import JSON
import Testing

@testable import HistoryCheckers

/// First in, first out.
private struct QueueModel: SequentialModel {
    enum Operation: Hashable {
        case enqueue(Int)
        /// nil: it was empty.
        case dequeue(Int?)
        /// Nobody knows what came out.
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

    @Test("a queue is judged as well as a register")
    func queue() {
        let two = [Timed(.enqueue(1), invoked: 0, completed: 3), Timed(.enqueue(2), invoked: 1, completed: 2)]
        #expect(isLinearizable(two + [Timed(.dequeue(2), invoked: 4, completed: 5)]))
        let inOrder = [Timed(.enqueue(1), invoked: 0, completed: 1), Timed(.enqueue(2), invoked: 2, completed: 3)]
        #expect(!isLinearizable(inOrder + [Timed(.dequeue(2), invoked: 4, completed: 5)]))
        // Somebody may have taken the first.
        let taken = Timed(.dequeueSomething, invoked: 2, completed: .max)
        #expect(isLinearizable(inOrder + [taken, Timed(.dequeue(2), invoked: 4, completed: 5)]))
        let late = Timed(.dequeueSomething, invoked: 6, completed: .max)
        #expect(!isLinearizable(inOrder + [late, Timed(.dequeue(2), invoked: 4, completed: 5)]))
        #expect(isLinearizable(inOrder + [taken, late, Timed(.dequeue(nil), invoked: 7, completed: 8)]))
        #expect(!isLinearizable(inOrder + [taken, Timed(.dequeue(nil), invoked: 7, completed: 8)]))
        #expect(isLinearizable([]))
    }

    @Test("a way that has spent more is kept when what it has left is needed later")
    func spending() {
        func write(_ value: Int32, _ invoked: Int, _ completed: Int) -> TimedOperation<RegisterOperation> {
            TimedOperation(RegisterOperation(kind: .write, value: value), invoked: invoked, completed: completed)
        }
        func read(_ value: Int32, _ invoked: Int, _ completed: Int) -> TimedOperation<RegisterOperation> {
            TimedOperation(RegisterOperation(kind: .read, value: value), invoked: invoked, completed: completed)
        }
        // The swap can take its 7 from the known write. Only if it takes it from the open one does it come after the 3,
        // and the open 1 is left for the last read.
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

    @Test("search and sweep agree where a third of all operations has no known end")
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
            let steps = RegisterJudge.relevant(RegisterHistory(calls, initialValue: .null).keys.first?.steps ?? [])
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

    @Test("what is over the limits is a doubt, never a pass")
    func limits() throws {
        var run = RegisterRun(seed: 5, operationCount: 200)
        run.keyCount = 3
        let calls = try Call.pair(run.events())
        #expect(RegisterJudge.judge(calls).result == .valid)
        for limits in [
            LinearizabilityLimits(stepsPerKeyMax: 10), LinearizabilityLimits(stepsPerKeyMax: 1_000, stepsMax: 20),
            LinearizabilityLimits(stepsPerKeyMax: 1_000, cacheBytesMax: 100),
        ] {
            let judgement = RegisterJudge.judge(calls, limits: limits)
            #expect(judgement.result == .unknown)
            #expect(judgement.doubts.contains { $0.text.contains("the run is inconclusive") })
        }
        let writes = calls.filter { $0.function == "write" }
        #expect(RegisterJudge.judge(writes).result == .unknown, "nothing was read")
        let idle = calls.filter { $0.function == "read" && $0.output.isNull }
        #expect(!idle.isEmpty && RegisterJudge.judge(idle).result == .unknown, "nothing was written")
        var odd = calls
        odd[0].function = "increment"
        #expect(RegisterJudge.judge(odd).result != .valid)
    }
}
