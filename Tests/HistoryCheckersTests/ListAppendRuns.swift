// Generates list-append histories with known results: valid ones, and ones with an injected anomaly.
//
// An injected anomaly is a wrong response that no order of the transactions can explain.

import HistoryCheckers
import JSON

struct ListAppendRun {
    var run: SyntheticRun
    var keyCount = 3
    var microOperationsMax = 4

    init(seed: UInt64, operationCount: Int = 40) {
        run = SyntheticRun(random: HistoryRandom(seed: seed))
        run.operationCount = operationCount
    }

    mutating func events() -> [Event] {
        var lists: [Int: [JSONValue]] = [:]
        var appended: Int64 = 0
        let (keyCount, microOperationsMax) = (keyCount, microOperationsMax)
        return run.events { random in
            let operations = (0...random.below(microOperationsMax)).map { _ -> JSONValue in
                let key = JSONValue.integer(Int64(random.below(keyCount)))
                if random.below(2) == 0 { return ["r", key, .null] }
                appended += 1
                return ["append", key, .integer(appended)]
            }
            return SyntheticRun.Request(function: "txn", key: nil, value: .array(operations))
        } apply: { request in
            var isChange = false
            let output = (request.value.arrayValue ?? []).map { operation -> JSONValue in
                guard let parts = operation.arrayValue, let key = parts[1].integerValue else { return .null }
                if parts[0] == "r" { return ["r", parts[1], .array(lists[key] ?? [])] }
                isChange = true
                lists[key, default: []].append(parts[2])
                return operation
            }
            return SyntheticRun.Response(value: .array(output), isChange: isChange)
        }
    }
}

/// Anomalies to inject into a valid list-append history. Each is injected where it is certain to be a violation, and
/// `applied` returns nil if the history has no such point.
enum ListAppendAnomaly: CaseIterable {
    case phantomValue, staleRead, lostAppend, reorderedElements, duplicateElement, splitBrain, abortedRead, writeSkew

    /// The names that the checker may report for this anomaly.
    var names: [String] {
        switch self {
        case .phantomValue: ["phantom"]
        case .staleRead: ["G-single-process", "G-single-realtime", "internal"]
        case .lostAppend: ["lost append"]
        case .reorderedElements: ["incompatible order"]
        case .duplicateElement: ["duplicate"]
        case .splitBrain: ["incompatible order"]
        case .abortedRead: ["G1a"]
        case .writeSkew: ["G2"]
        }
    }

    func applied(to events: [Event], _ random: inout HistoryRandom) throws -> [Event]? {
        let calls = try Call.pair(events)
        // Use transactions that consist of a single read, which are simple to modify.
        let reads = calls.filter { call in
            call.outcome == .ok && call.output.arrayValue?.count == 1 && call.input.arrayValue?[0].arrayValue?[0] == "r"
        }
        func list(_ call: Call) -> [JSONValue] { call.output.arrayValue?[0].arrayValue?[2].arrayValue ?? [] }
        func key(_ call: Call) -> JSONValue { call.input.arrayValue?[0].arrayValue?[1] ?? .null }
        let end = events.last?.nanoseconds ?? 0
        func adding(_ transactions: [(input: JSONValue, output: JSONValue)]) -> [Event] {
            // All added transactions are invoked before any of them completes.
            let begun = transactions.enumerated().map { number, transaction in
                Event(
                    process: 1_000 + number, nanoseconds: end, kind: .invoke, function: "txn", value: transaction.input)
            }
            let ended = transactions.enumerated().map { number, transaction in
                Event(
                    process: 1_000 + number, nanoseconds: end, kind: .ok, function: "txn", value: transaction.output)
            }
            return events + begun + ended
        }
        var events = events
        guard let read = reads.filter({ list($0).count >= 2 }).randomElement(using: &random) else { return nil }
        var corrupted = list(read)
        switch self {
        case .phantomValue: corrupted.append(9_999)
        case .reorderedElements: corrupted.swapAt(corrupted.count - 1, corrupted.count - 2)
        case .duplicateElement: corrupted.append(corrupted[0])
        case .staleRead:
            // Return an empty list although an earlier, completed read returned elements.
            guard
                let late = reads.first(where: { late in
                    reads.contains { key($0) == key(late) && $0.completed < late.invoked && !list($0).isEmpty }
                })
            else { return nil }
            events[late.completed].value = [["r", key(late), []]]
            return events
        case .lostAppend:
            let append: JSONValue = [["append", key(read), 7_777]]
            let last = reads.last { key($0) == key(read) } ?? read
            let (input, output): (JSONValue, JSONValue) = ([["r", key(read), .null]], last.output)
            return adding([(append, append)])
                + [(Event.Kind.invoke, input), (.ok, output)].map { kind, value in
                    Event(process: 2_000, nanoseconds: end, kind: kind, function: "txn", value: value)
                }
        case .splitBrain:
            // The other side of a partition continued with a different list.
            let append: JSONValue = ["append", key(read), 7_777]
            let other = Array(corrupted.dropLast()) + [7_777]
            return adding([([append, ["r", key(read), .null]], [append, ["r", key(read), .array(other)]])])
        case .abortedRead:
            let refused = calls.filter { $0.outcome == .fail }.flatMap { $0.input.arrayValue ?? [] }
            guard let append = refused.first(where: { $0.arrayValue?[0] == "append" })?.arrayValue,
                let read = reads.last(where: { key($0) == append[1] })
            else { return nil }
            events[read.completed].value = [["r", append[1], .array(list(read) + [append[2]])]]
            return events
        case .writeSkew:
            // Neither transaction observes the other's append.
            let (left, right): (JSONValue, JSONValue) = (["append", 101, 1], ["append", 102, 1])
            return adding([
                ([left, ["r", 102, .null]], [left, ["r", 102, []]]),
                ([right, ["r", 101, .null]], [right, ["r", 101, []]]),
            ])
        }
        events[read.completed].value = [["r", key(read), .array(corrupted)]]
        return events
    }
}
