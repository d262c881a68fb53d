// Generates register histories with known results: valid ones, and ones with an injected anomaly.
//
// An injected anomaly is a wrong response that no linearization can explain. Written values are unique where the
// anomaly depends on that.

import HistoryCheckers
import JSON

struct RegisterRun {
    var run: SyntheticRun
    var keyCount = 1
    /// The number of distinct values; 0 makes every written value unique.
    var valueCount = 0

    init(seed: UInt64, operationCount: Int = 40) {
        run = SyntheticRun(random: HistoryRandom(seed: seed))
        run.operationCount = operationCount
    }

    mutating func events() -> [Event] {
        var registers: [String: JSONValue] = [:]
        var written: Int64 = 0
        let (keyCount, valueCount) = (keyCount, valueCount)
        func fresh(_ random: inout HistoryRandom) -> JSONValue {
            written += 1
            return .integer(valueCount == 0 ? written : Int64(random.below(valueCount)))
        }
        return run.events { random in
            let key = "k\(random.below(keyCount))"
            switch random.below(4) {
            case 0, 1: return SyntheticRun.Request(function: "read", key: key, value: .null)
            case 2: return SyntheticRun.Request(function: "write", key: key, value: fresh(&random))
            default:
                // Expect the current value, which often still holds when the request takes effect.
                let old = valueCount == 0 ? registers[key] ?? .null : .integer(Int64(random.below(valueCount)))
                return SyntheticRun.Request(function: "cas", key: key, value: [old, fresh(&random)])
            }
        } apply: { request in
            let key = request.key ?? ""
            let there = registers[key] ?? .null
            switch request.function {
            case "read": return SyntheticRun.Response(value: there, isChange: false)
            case "write": registers[key] = request.value
            default:
                guard let pair = request.value.arrayValue, pair[0] == there else {
                    return SyntheticRun.Response(value: nil, isChange: true)
                }
                registers[key] = pair[1]
            }
            return SyntheticRun.Response(value: request.value, isChange: true)
        }
    }
}

/// Anomalies to inject into a valid history whose written values are unique. Each is injected where it is certain to be
/// a violation, and `applied` returns nil if the history has no such point.
enum RegisterAnomaly: CaseIterable {
    case phantomValue, staleRead, lostWrite, reorderedReads, splitBrain, failedWriteSeen

    func applied(to events: [Event], _ random: inout HistoryRandom) throws -> [Event]? {
        let calls = try Call.pair(events)
        let reads = calls.filter { $0.function == "read" && $0.outcome == .ok }
        let writes = calls.filter { $0.function == "write" && $0.outcome == .ok }
        var events = events
        switch self {
        case .phantomValue:
            guard let read = reads.randomElement(using: &random) else { return nil }
            events[read.completed].value = 9_999
        case .staleRead:
            // Return a value that a strictly later write had overwritten before the read was invoked.
            for read in reads.shuffled(using: &random) {
                let before = writes.filter { $0.key == read.key && $0.completed < read.invoked }
                for old in before where before.contains(where: { $0.invoked > old.completed }) {
                    events[read.completed].value = old.input
                    return events
                }
            }
            return nil
        case .lostWrite:
            // Insert an acknowledged write between the write of a value and a read of that value.
            for read in reads.shuffled(using: &random) {
                guard
                    let source = writes.first(where: {
                        $0.key == read.key && $0.input == read.output && $0.completed < read.invoked
                    })
                else { continue }
                return inserting(into: events, at: source.completed + 1, key: read.key, "write", 7_777)
            }
            return nil
        case .reorderedReads:
            for second in reads.shuffled(using: &random) {
                for first in reads where first.key == second.key && first.completed < second.invoked {
                    guard let old = writes.first(where: { $0.input == first.output && $0.key == first.key }),
                        let new = writes.first(where: { $0.input == second.output && $0.key == first.key }),
                        old.completed < new.invoked
                    else { continue }
                    events[first.completed].value = second.output
                    events[second.completed].value = first.output
                    return events
                }
            }
            return nil
        case .splitBrain:
            // Make two compare-and-sets succeed on the same value, which was written only once.
            guard let swap = calls.filter({ $0.function == "cas" && $0.outcome == .ok }).randomElement(using: &random),
                let pair = swap.input.arrayValue
            else { return nil }
            return inserting(into: events, at: swap.completed + 1, key: swap.key, "cas", [pair[0], 7_777])
        case .failedWriteSeen:
            guard let read = reads.last,
                let write = calls.last(where: { $0.function == "write" && $0.outcome == .fail && $0.key == read.key })
            else { return nil }
            events[read.completed].value = write.input
        }
        return events
    }

    private func inserting(
        into events: [Event], at position: Int, key: String?, _ function: String, _ value: JSONValue
    ) -> [Event] {
        let time = events[position - 1].nanoseconds
        let added = [Event.Kind.invoke, .ok].map {
            Event(process: 1_000, nanoseconds: time, kind: $0, function: function, key: key, value: value)
        }
        return Array(events[..<position]) + added + Array(events[position...])
    }
}
