import HistoryCheckers
import JSON
import Testing

@testable import Report

/// Tests the HTML of the index page, which lists several runs.
///
/// The tests cover order, escaping and links, and need no browser.
@Suite struct IndexPageTests {
    static func row(_ started: String, path: String = "run.html", recovery: Double? = 1_500) -> IndexPage.Row {
        IndexPage.Row(
            started: started, database: "mneme", workload: "set", faults: ["kill"], operationCount: 12345,
            result: .valid,
            recoveryP99Milliseconds: recovery, unknownShare: 0.005, path: path)
    }

    @Test func `the latest run is listed first`() throws {
        let page = IndexPage(rows: ["2026-01", "2026-03", "2026-02"].map { Self.row($0) }, title: "Runs").html()
        let positions = try ["2026-03", "2026-02", "2026-01"].map { try #require(page.firstRange(of: $0)).lowerBound }
        #expect(positions == positions.sorted())
        #expect(page.contains("12,345"))
        #expect(page.contains("1,500 ms"))
        #expect(page.contains("0.50 %"))
    }

    @Test func `text is escaped and paths stay relative links`() {
        let page = IndexPage(
            rows: [Self.row(SampleRun.hostileText, path: "javascript:alert(1)")], title: SampleRun.hostileText
        ).html()
        #expect(!page.contains("<img"))
        #expect(page.contains("href=\"./javascript%3Aalert%281%29\""))
        #expect(IndexPage.link("a b/run#1?.html") == "./a%20b/run%231%3F.html")
    }

    @Test func `a row takes its figures from the run`() {
        let row = IndexPage.Row(
            history: SampleRun.history("pause"), judgements: SampleRun.results(), recoveryP99Milliseconds: nil,
            path: "run.html")
        #expect(row.operationCount == 3)
        #expect(row.unknownShare == 1.0 / 3)
        #expect(row.result == .invalid)
        #expect(row.faults == ["pause"])
    }
}
