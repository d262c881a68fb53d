import HistoryCheckers
import JSON

/// An HTML page that lists several runs, with trends of their recovery time and their share of unknown outcomes.
///
/// It shows only figures that the caller supplies.
public struct IndexPage: Sendable {
    /// The summary of one run.
    public struct Row: Sendable {
        /// The start of the run, in a format that sorts chronologically.
        public var started: String
        public var database: String
        public var workload: String
        public var faults: [String]
        public var operationCount: Int
        public var result: CheckResult.Validity
        /// The p99 time from a fault until clients got responses again, or nil if it was not measured.
        public var recoveryP99Milliseconds: Double?
        /// The fraction of operations with an unknown outcome, from 0 to 1, or nil for a run without operations.
        public var unknownShare: Double?
        /// The run's report, as a path relative to this page.
        public var path: String

        public init(
            started: String, database: String, workload: String, faults: [String], operationCount: Int,
            result: CheckResult.Validity, recoveryP99Milliseconds: Double?, unknownShare: Double?, path: String
        ) {
            self.started = started
            self.database = database
            self.workload = workload
            self.faults = faults
            self.operationCount = operationCount
            self.result = result
            self.recoveryP99Milliseconds = recoveryP99Milliseconds
            self.unknownShare = unknownShare
            self.path = path
        }

        /// Creates a row from the header and operations of a history.
        public init(
            history: RunHistory, judgements: [CheckResult], recoveryP99Milliseconds: Double?, path: String
        ) {
            let run = RunAnalysis(history)
            let text = { (name: String) in history.header[name].map(Format.value) ?? "" }
            self.init(
                started: text("started"), database: text("database"), workload: text("workload"),
                faults: history.header["nemesis"]?.arrayValue?.map(Format.value) ?? run.faultKinds,
                operationCount: run.calls.count, result: judgements.overallValidity,
                recoveryP99Milliseconds: recoveryP99Milliseconds,
                unknownShare: run.calls.isEmpty ? nil : Double(run.count(.unknown)) / Double(run.calls.count),
                path: path)
        }
    }

    private let rows: [Row]
    private let title: String

    /// - Parameter rows: The runs in any order. The page shows the latest first.
    public init(rows: [Row], title: String) {
        self.rows = rows.sorted { $0.started > $1.started }
        self.title = title
    }

    /// Renders the complete, self-contained page.
    public func html() -> String {
        let body: Markup = """
            <header><h1>\(title)</h1><p>\(summary)</p></header>
            <main>
            <p class="filter"><label for="filter">Show only</label>
            <input type="search" id="filter" placeholder="words, such as: partition invalid">
            <output id="filter-count" for="filter"></output></p>
            <section class="trends" aria-label="Trends">
            \(trend("recovery", "Recovery after faults, p99", "ms"))
            \(trend("unknown", "Operations of unknown outcome", "%"))
            </section>
            <div class="scroll"><table class="runs">
            <thead><tr><th>Verdict</th><th>Started</th><th>Database</th><th>Workload</th><th>Faults</th>
            <th class="number">Operations</th><th class="number">Recovery p99</th><th class="number">Unknown</th></tr>
            </thead>
            <tbody>
            \(rows.map(row))
            </tbody>
            </table></div>
            </main>
            """
        return PageFrame.html(title: title, style: Style.index, body: body, script: Script.index)
    }

    private var summary: String {
        let counts = [CheckResult.Validity.valid, .unknown, .invalid].map { result in
            "\(Format.count(rows.count { $0.result == result })) \(result.rawValue)"
        }
        return "\(Format.count(rows.count, "run")): \(counts.joined(separator: ", "))."
    }

    private func trend(_ name: String, _ title: String, _ unit: String) -> Markup {
        """
        <figure><figcaption><h2>\(title)</h2></figcaption><div data-trend="\(name)" data-unit="\(unit)"></div></figure>

        """
    }

    private func row(_ row: Row) -> Markup {
        let recovery = row.recoveryP99Milliseconds
        let percent = row.unknownShare.map { $0 * 100 }
        let date = row.started.isEmpty ? "report" : row.started
        return """
            <tr data-result="\(row.result.rawValue)" data-recovery="\(recovery.map { String($0) } ?? "")"
            data-unknown="\(percent.map { String($0) } ?? "")"><td>\(Badge.markup(row.result))</td>
            <td><a href="\(IndexPage.link(row.path))">\(date)</a></td><td>\(row.database)</td><td>\(row.workload)</td>
            <td>\(row.faults.joined(separator: ", "))</td><td class="number">\(Format.count(row.operationCount))</td>
            <td class="number">\(recovery.map { Format.decimal($0, places: 0) + " ms" } ?? "–")</td>
            <td class="number">\(percent.map { Format.decimal($0, places: 2) + " %" } ?? "–")</td></tr>

            """
    }

    /// Converts a path to a relative URL. Reserved characters are percent-encoded, and the `./` prefix keeps the path
    /// from being read as a scheme.
    static func link(_ path: String) -> String {
        let plain = Set("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~/".utf8)
        let digits = Array("0123456789ABCDEF")
        let encoded = path.utf8.map { byte in
            plain.contains(byte)
                ? String(UnicodeScalar(byte)) : "%\(digits[Int(byte >> 4)])\(digits[Int(byte & 0x0f)])"
        }
        return "./" + encoded.joined()
    }
}
