import HistoryCheckers
import JSON
import Report

/// A small, deterministic run for the report tests, with configurable text in every field where a run can supply text.
enum SampleRun {
    /// Text that tries to close a script, open an element that runs code, and escape from an attribute.
    static let hostileText = #"</script><img src=x onerror="reportError('injected')">'&"#

    /// Returns a history with three client processes, one fault, and a leader observed by the second node.
    /// - Parameter text: the value of every text field that the run controls.
    static func history(_ text: String = "plain") -> RunHistory {
        let header: JSONObject = JSONObject([
            ("database", .string(text)), ("workload", .string(text)), ("nemesis", [.string(text)]), ("seed", 8812739),
            ("nodes", ["n1", .string(text)]), ("commit", .string(text)), ("started", .string(text)), ("seconds", 3),
            ("capabilities", [text: .string(text)]),
            ("skipped", [["nemesis": .string(text), "reason": .string(text)]]),
        ])
        let fault: JSONValue = [
            "kind": .string(text), "phase": "start", "nodes": [.string(text)], "evidence": .string(text),
        ]
        var events = [
            client(0, 100, .invoke, "write", key: text, 1),
            client(0, 103, .ok, "write", key: text, .null),
            Event(process: Event.nemesis, nanoseconds: 200_000_000, kind: .info, function: "cut", value: fault),
            client(1, 900, .invoke, text, key: text, .string(text)),
            client(2, 1_100, .invoke, "read", key: text, .null),
            client(2, 1_108, .ok, "read", key: text, .null),
            client(1, 2_900, .info, text, key: text, .null, error: text),
        ]
        events.append(
            Event(
                process: Event.nemesis, nanoseconds: 2_950_000_000, kind: .info, function: "leader",
                value: ["node": .string(text), "term": 2], node: "n2"))
        return RunHistory(header: header, events: events)
    }

    static func results(_ text: String = "plain") -> [CheckResult] {
        var registers = CheckResult("registers")
        registers.addViolation("a read missed a write\n\(text)", events: [1, 4])
        registers.addStatistic("keys", 12345)
        var other = CheckResult(text)
        other.markUnknown("nobody looked\n\(text)", events: [2])
        other.statistics.append((text, [text: [text: .string(text)]]))
        return [CheckResult("counter"), other, registers]
    }

    static func report(_ text: String = "plain") -> RunReport {
        RunReport(
            history: history(text), judgements: results(text), command: "run \(text)",
            extras: [RunReport.Extra(title: text, text: text)])
    }

    static func client(
        _ process: Int, _ milliseconds: Int64, _ kind: Event.Kind, _ function: String, key: String? = nil,
        _ value: JSONValue = .null, error: String? = nil
    ) -> Event {
        Event(
            process: process, nanoseconds: milliseconds * 1_000_000, kind: kind, function: function, key: key,
            value: value,
            node: "n1", error: error, index: 7)
    }
}
