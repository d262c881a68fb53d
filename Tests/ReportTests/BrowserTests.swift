import HistoryCheckers
import Testing

@testable import Report

/// Tests that open the pages in a browser.
///
/// They check that scripts run to completion and react to a link. They must not pass if no browser ran.
@Suite(.enabled(if: Browser.executable != nil, Browser.reason))
struct BrowserTests {
    private enum Sample: Int, CaseIterable {
        case plain, hostile, linked, empty, broken, index

        var page: Browser.Page {
            switch self {
            case .plain: Browser.Page(html: SampleRun.report().html())
            case .hostile: Browser.Page(html: SampleRun.report(SampleRun.hostileText).html())
            case .linked: Browser.Page(html: SampleRun.report().html(), link: "#calls-0,2")
            case .empty: Browser.Page(html: RunReport(history: RunHistory(), judgements: [], command: "run").html())
            case .broken:
                Browser.Page(
                    html: SampleRun.report().html()
                        .replacing("function drawEverything() {", with: "function drawEverything() { gone();"))
            case .index:
                Browser.Page(
                    html: IndexPage(
                        rows: [
                            IndexPageTests.row("2026-01"), IndexPageTests.row("2026-02", recovery: nil),
                            IndexPageTests.row("2026-03"),
                        ], title: "Runs"
                    ).html())
            }
        }

        /// All tests share one browser launch.
        private static let documents = Task { try await Browser.documents(of: allCases.map(\.page)) }

        var document: String {
            get async throws { try await Sample.documents.value[rawValue] }
        }
    }

    /// Returns the document's opening tag, on which the scripts set their status attributes.
    private func root(_ document: String) -> Substring { document.prefix { $0 != ">" } }

    @Test func `a report draws all charts without a script error`() async throws {
        for sample in [Sample.plain, .hostile] {
            let document = try await sample.document
            #expect(!root(document).contains("data-errors"), "\(root(document))")
            // The four charts are faults, durations, rates and leaders.
            #expect(root(document).contains("data-drawn=\"4\""))
            #expect(!document.contains("<img"))
            #expect(document.contains("3 operations"))
        }
    }

    @Test func `a violation's link shows its calls in the timeline`() async throws {
        let document = try await Sample.linked.document
        #expect(!root(document).contains("data-errors"), "\(root(document))")
        let details = try #require(document.firstRange(of: "id=\"call-details\"")).upperBound
        #expect(document[details...].prefix(400).contains("<dd>write plain</dd>"))
    }

    @Test func `a report without operations renders without a script error`() async throws {
        let document = try await Sample.empty.document
        #expect(document.contains("There were no operations to draw."))
        #expect(!root(document).contains("data-errors"), "\(root(document))")
    }

    @Test func `a script error is recorded in the document`() async throws {
        let document = try await Sample.broken.document
        #expect(root(document).contains("gone is not defined"))
        #expect(!root(document).contains("data-drawn"))
    }

    @Test func `the index page draws its trend charts`() async throws {
        let document = try await Sample.index.document
        #expect(!root(document).contains("data-errors"), "\(root(document))")
        #expect(root(document).contains("data-drawn=\"3\""))
        // Two runs have a recovery time and three have a share of unknown outcomes. Each chart mark and each row is a
        // link.
        let linkCount = document.split(separator: "href=\"./run.html\"").count - 1
        #expect(linkCount == 8)
    }
}
