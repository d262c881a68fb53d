import HistoryCheckers
/// A small run for the tests of the report, with a text in every place that a run can put one.
///
/// Nothing in it is random.
import JSON
import Report

enum SampleRun {
    /// Ends a script, opens an element that runs code, and leaves an attribute.
    static let hostileText = #"</script><img src=x onerror="reportError('injected')">'&"#

    /// Three processes on two keys, a partition, and a leader of which the second node hears.
    /// - Parameter text: stands wherever the run has a text of its own.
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

    static func judgements(_ text: String = "plain") -> [Judgement] {
        var registers = Judgement("registers")
        registers.violated("a read missed a write\n\(text)", events: [1, 4])
        registers.fact("keys", 12345)
        var other = Judgement(text)
        other.doubt("nobody looked\n\(text)", events: [2])
        other.facts.append((text, [text: [text: .string(text)]]))
        return [Judgement("counter"), other, registers]
    }

    static func report(_ text: String = "plain") -> RunReport {
        RunReport(
            history: history(text), judgements: judgements(text), command: "run \(text)",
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
