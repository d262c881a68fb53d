import HistoryCheckers
import JSON
import Testing

@testable import Report

/// Tests what the page and the terminal say about the four kinds of change.
@Suite struct ChangesReportTests {
    /// Two memories are stored, the second during a kill, and the first is then missing. A partition has no evidence.
    private static let history: RunHistory = {
        let fault = { (milliseconds: Int64, kind: JSONValue, phase: JSONValue, evidence: JSONValue) in
            Event(
                process: Event.nemesis, nanoseconds: milliseconds * 1_000_000, kind: .info, function: "fault",
                value: ["kind": kind, "phase": phase, "nodes": ["n2"], "evidence": evidence])
        }
        return RunHistory(events: [
            SampleRun.client(0, 100, .invoke, "store", key: "first", ["content": "a", "tags": ["x"]]),
            SampleRun.client(0, 110, .ok, "store", key: "first", ["id": "m"]),
            fault(200, "kill", "start", .null),
            SampleRun.client(0, 300, .invoke, "store", key: "second", ["content": "b"]),
            SampleRun.client(0, 310, .ok, "store", key: "second", ["id": "n"]),
            fault(400, "kill", "stop", ["killed": 7]),
            SampleRun.client(0, 500, .invoke, "update", key: "first", ["id": "m"]),
            SampleRun.client(0, 510, .fail, "update", key: "first", error: #"404 {"error":"not found"}"#),
            fault(600, "partition", "start", .null),
            fault(700, "partition", "stop", .null),
        ])
    }()

    private func results() throws -> [CheckResult] {
        [
            CheckResult("harness", subject: .harness), AvailabilityChecker.check(Self.history.events).result,
            CheckResult("wire"), MemoryChecker.check(try Self.history.calls()),
        ]
    }

    @Test func `the terminal leads with the kinds, names the faults and prints no JSON`() throws {
        let lines = TerminalReport(history: Self.history, judgements: try results()).lines
        #expect(lines[1] == "  memories         invalid  2 changes checked; 1 during kill")
        #expect(
            lines.contains {
                $0.hasSuffix("Faults between these operations: nodes were killed (kill, n2, at 0.200 s).")
            })
        #expect(lines.contains { $0.hasSuffix("404 not found") })
        #expect(lines.filter { !$0.hasPrefix(" ") } == ["Guarantees", "Measurements", "Checks of the harness"])
        #expect(!lines.contains { $0.contains("{") })
    }

    @Test func `the page has the same order, and counts only guarantees`() throws {
        let page = RunReport(history: Self.history, judgements: try results(), command: "run").html()
        let parts = ["1 of 2 guarantees was violated.", "1 during kill", ">wire<", ">availability<", ">harness<"]
        let positions = try parts.map { try #require(page.firstRange(of: $0)).lowerBound }
        #expect(positions == positions.sorted())
        #expect(page.contains("Faults between these operations: nodes were killed"))
        #expect(page.contains("<td>measured</td>"))
    }

    @Test func `a run whose harness failed does not say that its guarantees held`() {
        var harness = CheckResult("faults", subject: .harness)
        harness.markUnknown("nothing was injected")
        let summary = RunSummary(
            header: JSONObject(), run: RunAnalysis(Self.history), judgements: [CheckResult("wire"), harness])
        #expect(summary.result == "No violation was found, but the run is inconclusive.")
    }
}
