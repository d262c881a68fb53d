import HistoryCheckers
import JSON
import SimulationCheckers
import Testing

/// The simulator and the harness each have a linearizability checker. They share no code, so each checks the other.
@Suite struct CheckerAgreementTests {
    @Test func `both linearizability checkers agree on random register histories`() throws {
        var counts = [true: 0, false: 0]
        for seed: UInt64 in 0..<400 {
            var run = RegisterRun(seed: seed)
            run.valueCount = 3
            var events = run.events()
            // A changed read may or may not be explained by another order.
            var random = HistoryRandom(seed: seed)
            let reads = try Call.pair(events).filter { $0.function == "read" && $0.outcome == .ok }
            if let read = reads.randomElement(using: &random) {
                events[read.completed].value = .integer(Int64(random.below(3)))
            }
            let calls = try Call.pair(events)
            let simulator = RegisterChecker.check(Self.simulatorHistory(calls, eventCount: events.count))
            let isLinearizable = RegisterHistoryChecker.check(calls).validity != .invalid
            #expect(simulator.undecided.isEmpty && simulator.violations.isEmpty == isLinearizable, "seed \(seed)")
            counts[isLinearizable, default: 0] += 1
        }
        #expect(counts.values.allSatisfy { $0 >= 50 }, "\(counts)")
    }

    private static func simulatorHistory(_ calls: [Call], eventCount: Int) -> SimulationCheckers.History {
        var history = SimulationCheckers.History()
        var numbers: [Int: Int] = [:]
        for time in 0..<eventCount {
            for call in calls where call.invoked == time {
                numbers[time] = history.invoke(operation(call), atNanoseconds: UInt64(time))
            }
            for call in calls where call.completed == time {
                guard let number = numbers[call.invoked] else { continue }
                switch call.outcome {
                case .ok: history.succeed(number, atNanoseconds: UInt64(time), result: value(call.output))
                case .fail: history.fail(number, atNanoseconds: UInt64(time))
                case .unknown: break
                }
            }
        }
        return history
    }

    private static func operation(_ call: Call) -> SimulationCheckers.Operation {
        let client = UInt32(call.process)
        guard let pair = call.input.arrayValue else {
            return .init(
                client: client, action: call.function == "read" ? .read : .write, key: 0, value: value(call.input))
        }
        return .init(client: client, action: .compareAndSet, key: 0, value: value(pair[1]), expected: value(pair[0]))
    }

    /// The simulator's initial value is 0, and the harness's is null.
    private static func value(_ json: JSONValue) -> UInt32 { json.integerValue.map { UInt32($0) + 1 } ?? 0 }
}
