import HistoryCheckers
import JSON
import Testing

@testable import Report

/// Tests the data that the report derives from a history.
///
/// The tests cover fault and role spans, per-second statistics, and the selection of calls.
@Suite struct RunAnalysisTests {
    private func nemesis(_ second: Int64, _ function: String, _ value: JSONValue, node: String? = nil) -> Event {
        Event(
            process: Event.nemesis, nanoseconds: second * 1_000_000_000, kind: .info, function: function, value: value,
            node: node)
    }

    private func fault(_ second: Int64, _ kind: String, _ phase: String, _ nodes: JSONValue) -> Event {
        let evidence = JSONValue.string("\(phase) seen")
        return nemesis(
            second, "any", ["kind": .string(kind), "phase": .string(phase), "nodes": nodes, "evidence": evidence])
    }

    @Test func `a fault ends with the stop event for the same nodes`() {
        let spans = FaultSpan.spans(of: [
            fault(1, "kill", "start", ["n1"]), fault(2, "kill", "start", ["n2"]), fault(3, "pause", "start", ["n2"]),
            fault(4, "kill", "stop", ["n2"]), fault(5, "corrupt", "done", ["n3"]), fault(6, "kill", "stop", []),
            fault(7, "kill", "stop", ["n1"]),
        ])
        #expect(spans.map(\.kind) == ["kill", "kill", "pause", "corrupt"])
        #expect(spans.map { $0.endedNanoseconds.map { $0 / 1_000_000_000 } } == [6, 4, nil, 5])
        #expect(spans[1].evidence == ["start seen", "stop seen"])
    }

    @Test func `a partition's nodes include both sides`() {
        let spans = FaultSpan.spans(of: [fault(1, "partition", "start", [["n1", "n2"], ["n3"]])])
        #expect(spans.map(\.nodes) == [["n1", "n2", "n3"]])
    }

    @Test func `status observations are not faults`() {
        let events = [
            nemesis(1, "leader", ["node": "n1", "term": 1]), nemesis(2, "status", ["node": "n1", "role": "leader"]),
            nemesis(3, "final", [:]),
        ]
        #expect(FaultSpan.spans(of: events).isEmpty)
    }

    @Test func `a leader of an earlier term is shown as a former leader`() {
        let spans = RoleSpan.spans(
            of: [
                nemesis(1, "leader", ["node": "n1", "term": 4]),
                nemesis(3, "status", ["node": "n2", "role": "leader", "term": 5]),
                // n1 is partitioned and does not know that it was replaced.
                nemesis(4, "status", ["node": "n1", "role": "leader", "term": 4]),
                nemesis(6, "status", ["node": "n1", "role": "follower", "term": 5]),
            ], endingAt: 9_000_000_000)
        #expect(spans.map(\.node) == ["n1", "n1", "n1", "n2"])
        #expect(spans.map(\.role) == ["leader", RoleSpan.formerLeader, "follower", "leader"])
        #expect(spans.map { $0.beganNanoseconds / 1_000_000_000 } == [1, 3, 6, 3])
        #expect(spans.map { $0.endedNanoseconds / 1_000_000_000 } == [3, 6, 9, 9])
    }

    @Test func `per-second series count all outcomes and take latency only from successes`() {
        let call = { (function: String, outcome: Call.Outcome, milliseconds: Int64, duration: Int64) in
            Call(
                process: 0, function: function, outcome: outcome, invoked: 0, completed: 1,
                invokedNanoseconds: milliseconds * 1_000_000, endedNanoseconds: (milliseconds + duration) * 1_000_000)
        }
        var calls = (1...100).map { call("read", .ok, 5_000 + $0, $0) }
        calls += [call("write", .unknown, 5_500, 9_000), call("write", .fail, 7_999, 1), call("read", .ok, 8_000, 4)]
        let seconds = SecondSeries(calls, beganNanoseconds: 5_000_000_000, endedNanoseconds: 8_004_000_000)
        #expect(seconds.firstSecond == 5)
        #expect(seconds.functions == ["read", "write"])
        #expect(
            seconds.counts == [
                [[100, 0, 0, 1], [0, 0, 0, 0], [0, 0, 0, 0]], [[0, 0, 0, 0], [0, 0, 1, 0], [1, 0, 0, 0]],
            ])
        #expect(seconds.p50Nanoseconds == [50_000_000, nil, nil, 4_000_000])
        #expect(seconds.p99Nanoseconds == [99_000_000, nil, nil, 4_000_000])
    }

    @Test func `the context of a call has its neighbours on the same key and pending calls`() {
        let calls = (0..<100).map { number in
            Call(
                process: number, function: "write", key: number % 2 == 0 ? "even" : "odd",
                outcome: [4, 5].contains(number) ? .unknown : .ok, invoked: number, completed: number)
        }
        #expect(RelatedCalls.calls(around: [60], in: calls, before: 2, after: 1) == [4, 56, 58, 60, 62])
        #expect(RelatedCalls.calls(around: [], in: calls).isEmpty)
    }

    @Test func `a sampled long run keeps the calls that findings refer to`() {
        let embedded = EmbeddedCalls(count: 1_000, needed: [501, 503], countMax: 100)
        #expect(embedded.interval == 10)
        #expect(embedded.numbers.count == 102)
        #expect([500, 501, 503, 510].map(embedded.pageIndex) == [50, 51, 52, 53])
        let whole = EmbeddedCalls(count: 100, needed: [], countMax: 100)
        #expect(whole.numbers == Array(0..<100))
    }

    @Test func `formatting never rounds a share to zero or to the whole`() {
        #expect(Format.share(1, of: 1_000_000) == "< 0.1 %")
        #expect(Format.share(999_999, of: 1_000_000) == "> 99.9 %")
        #expect(Format.share(1, of: 8) == "12.5 %")
        #expect(Format.count(-1234567) == "-1,234,567")
        #expect(Format.duration(nanoseconds: 3_249_000) == "3.2 ms")
        #expect(Format.duration(nanoseconds: 61_000_000_000) == "61.0 s")
        #expect(Format.shortened("abcdefghij", charactersMax: 6) == "abcd … (4 more) … ij")
    }
}
