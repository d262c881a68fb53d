import HistoryCheckers
import JSON
import Testing

@testable import Report

/// Tests the HTML of a run's report page.
///
/// The tests check that the page has the required parts and that a run cannot inject markup. They never compare whole
/// pages.
@Suite struct RunReportTests {
    private func count(_ part: String, in text: String) -> Int {
        text.split(separator: part, omittingEmptySubsequences: false).count - 1
    }

    @Test func `text from a run is always escaped`() {
        let page = SampleRun.report(SampleRun.hostileText).html()
        #expect(!page.contains("<img"))
        #expect(!page.contains(#"onerror=""#))
        // Only the page's own script elements may appear: the data and two scripts.
        #expect(count("</script>", in: page) == count("</script>", in: SampleRun.report().html()))
        #expect(page.contains("&lt;img src=x onerror=&quot;"))
    }

    /// Markup that was accidentally passed as a `String` would be escaped and displayed as text.
    @Test func `the page's own markup is not escaped`() {
        let page = SampleRun.report().html()
        #expect(!page.contains("&lt;"))
        #expect(!page.contains("&amp;"))
    }

    @Test(arguments: ["plain", SampleRun.hostileText, "\u{2028} \u{0} \u{202e} \\u003c \"quoted\" 😀"])
    func `the embedded data decodes to the original calls`(text: String) throws {
        let page = SampleRun.report(text).html()
        let start = try #require(page.firstRange(of: #"id="run-data">"#)?.upperBound)
        let end = try #require(page[start...].firstRange(of: "</script>")?.lowerBound)
        let data = try JSONValue.parse(String(page[start..<end]))
        let calls = try SampleRun.history(text).calls()
        let texts = try #require(data["texts"]?.arrayValue)
        let column = { (name: String) in (data["calls"]?[name]?.arrayValue ?? []).compactMap(\.integerValue) }
        #expect(column("process") == calls.map(\.process))
        #expect(column("start") == calls.map { Int($0.invokedNanoseconds / 1_000) })
        #expect(column("duration") == [3_000, 2_000_000, 8_000])
        #expect(column("outcome") == [0, 2, 0])
        #expect(column("key").map { texts[$0] } == calls.map { .string($0.key ?? "") })
        #expect(
            column("input").map { $0 < 0 ? nil : texts[$0] } == [
                .string("1"), .string(JSONValue.string(text).text), nil,
            ])
        // A read that found nothing has the output null, whereas a write has no output.
        #expect(column("output").map { $0 < 0 ? nil : texts[$0] } == [nil, nil, .string("null")])
        #expect(column("error").map { $0 < 0 ? nil : texts[$0] } == [nil, .string(text), nil])
        let functions = try #require(data["functions"]?.arrayValue)
        #expect(column("function").map { functions[$0] } == calls.map { .string($0.function) })
    }

    @Test func `every checker result is shown with its validity and findings`() throws {
        let page = SampleRun.report().html()
        let table = try #require(page.firstRange(of: "id=\"promises\"")).upperBound
        let body = page[table...]
        // The worst result is listed first.
        let positions = try ["registers", "plain", "counter"].map { name in
            try #require(body.firstRange(of: "<th scope=\"row\">\(name)")).lowerBound
        }
        #expect(positions == positions.sorted())
        for word in ["✗</span> invalid", "?</span> unknown", "✓</span> valid"] { #expect(body.contains(word)) }
        #expect(body.contains("a read missed a write"))
        #expect(body.contains("nobody looked"))
        #expect(body.contains("12,345"))
    }

    @Test func `a violation links to its calls`() {
        let page = SampleRun.report().html()
        #expect(page.contains("href=\"#violation-1\""))
        #expect(page.contains("id=\"violation-1\""))
        // The links select the write and the read that missed it. The nemesis event links to a point in time.
        #expect(page.contains("href=\"#calls-0,2\""))
        #expect(page.contains("href=\"#time-200000\""))
        #expect(page.contains("data-marked=\"0,2\""))
    }

    @Test func `the summary sentence says whether the checks passed`() {
        let run = RunAnalysis(SampleRun.history("kill"))
        let summary = { (results: [CheckResult]) in RunSummary(header: JSONObject(), run: run, judgements: results) }
        var inconclusive = CheckResult("set")
        inconclusive.markUnknown("nothing was read")
        var broken = CheckResult("bank")
        broken.addViolation("money is gone")
        #expect(summary([CheckResult("a"), CheckResult("b")]).result == "All 2 guarantees held.")
        #expect(summary([CheckResult("a"), inconclusive]).result.hasPrefix("No violation was found, but 1 of 2"))
        #expect(summary([CheckResult("a"), inconclusive, broken]).result == "1 of 3 guarantees was violated.")
        #expect(summary([broken]).events.hasSuffix("3 operations to a cluster, while nodes were killed once."))
        #expect([CheckResult("a"), inconclusive].overallValidity == .unknown)
        #expect([inconclusive, broken].overallValidity == .invalid)
        #expect([CheckResult]().overallValidity == .unknown)
    }

    @Test func `a history that cannot be paired is reported with its error`() {
        let history = RunHistory(events: [SampleRun.client(3, 1, .ok, "read")])
        let page = RunReport(history: history, judgements: [], command: "run").html()
        #expect(page.contains("process 3 completes an operation that it never invoked"))
        #expect(page.contains("There were no operations to draw."))
    }

    @Test func `skipped faults and faults without evidence are reported`() {
        var history = SampleRun.history()
        history.events[2].value = ["kind": "kill", "phase": "start"]
        let page = RunReport(history: history, judgements: [], command: "run").html()
        #expect(page.contains("none: it may not have taken effect"))
        #expect(page.contains("could not be injected here"))
        #expect(page.contains("until the end"))
    }
}
