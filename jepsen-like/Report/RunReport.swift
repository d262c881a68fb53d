import HistoryCheckers
import JSON

/// The report of one run: a single HTML page that needs no network and no other file.
///
/// It does no I/O and no checking, and only presents the checkers' results.
public struct RunReport: Sendable {
    /// Additional text to include in the report, such as the end of a node's log.
    public struct Extra: Sendable {
        public var title: String
        /// The text, which is shown verbatim in a fixed-width font.
        public var text: String
        public init(title: String, text: String) {
            self.title = title
            self.text = text
        }
    }

    let history: RunHistory
    let judgements: [CheckResult]
    let command: String
    let extras: [Extra]

    /// - Parameters:
    ///   - judgements: The checkers' results. `FindingList` decides their order.
    ///   - command: The command line that repeats the run.
    public init(history: RunHistory, judgements: [CheckResult], command: String, extras: [Extra] = []) {
        self.history = history
        self.judgements = judgements
        self.command = command
        self.extras = extras
    }

    /// Renders the complete page.
    public func html() -> String {
        let run = RunAnalysis(history)
        let findings = FindingList(judgements, run)
        let data = RunData(run: run, embedded: findings.embedded)
        let summary = RunSummary(header: history.header, run: run, judgements: judgements)
        let body: Markup = """
            \(top(summary))
            <main>
            \(problem(run))
            \(ResultsSection(findings: findings, unchecked: history.header["unchecked"]?.arrayValue ?? []).markup)
            \(CounterExampleSection(findings: findings, run: run).markup)
            \(ChartSection(run: run, embedded: findings.embedded).markup)
            \(HealthSection(service: ServiceHistory(history.events)).markup)
            \(FaultSection(run: run, skipped: history.header["skipped"]?.arrayValue ?? []).markup)
            \(RunSection(header: history.header, command: command, extras: extras).markup)
            </main>
            \(Glossary.explanations)
            """
        return PageFrame.html(
            title: "\(judgements.overallValidity.rawValue): \(title)", style: Style.report, body: body,
            data: data.json(),
            script: Script.report)
    }

    /// The page title, made of the database, the workload and the faults.
    private var title: String {
        let header = history.header
        let faults = header["nemesis"].flatMap { $0.arrayValue?.isEmpty == true ? nil : $0 }
        return [header["database"], header["workload"], faults].compactMap { $0.map(Format.value) }
            .joined(separator: " · ")
    }

    private func top(_ summary: RunSummary) -> Markup {
        let started = history.header["started"]?.stringValue ?? ""
        return """
            <header class="top \(judgements.overallValidity.rawValue)">
            <p class="title">\(title) <span class="quiet">\(started)</span></p>
            <h1>\(Badge.markup(judgements.overallValidity)) \(summary.result)</h1>
            <p class="story">\(summary.events)</p>
            \(changes(summary.run))
            \(overview(summary.run))
            <nav aria-label="Parts of this page">
            <a href="#promises">Guarantees</a> <a href="#charts">Charts</a>
            \(summary.run.calls.isEmpty ? "" : "<a href=\"#timeline\">Timeline</a>" as Markup)
            <a href="#faults">Faults</a> <a href="#again">Run it again</a>
            </nav>
            </header>
            """
    }

    private func changes(_ run: RunAnalysis) -> Markup {
        let rows = CheckedChanges.all(run, judgements).map { changes -> Markup in
            """
            <tr><td>\(Badge.markup(changes.validity))</td><th scope="row">\(changes.kind.rawValue)</th>
            <td><strong>\(Format.count(changes.count))</strong></td><td>\(changes.underFaults)</td></tr>

            """
        }
        guard !rows.isEmpty else { return "" }
        return """
            <div class="scroll"><table class="changes">
            <thead><tr><th>Result</th><th>Kind</th><th>Changes checked</th><th>Of these, under faults</th></tr></thead>
            <tbody>\(rows)</tbody>
            </table></div>
            """
    }

    private func overview(_ run: RunAnalysis) -> Markup {
        // As in the checker of availability, the final reads do not count.
        let end = history.events.firstIndex { $0.process == Event.nemesis && $0.function == "final" } ?? .max
        let durations = DurationQuantiles(
            run.calls.filter { $0.outcome == .ok && $0.completed < end && $0.function != "event" }.compactMap { call in
                call.endedNanoseconds.map { $0 - call.invokedNanoseconds }
            })
        let refused = run.calls.count(where: \.isExpectedRefusal)
        let refusals: Markup = """
            <li><strong>\(Format.share(refused, of: run.calls.count))</strong> refused, as the workload expects</li>
            """
        let shares = Call.Outcome.allInOrder.map { outcome -> Markup in
            let share = Format.share(run.count(outcome) - (outcome == .fail ? refused : 0), of: run.calls.count)
            let word: Markup = outcome == .unknown ? Glossary.button(.unknownOutcome) : "\(outcome.word)"
            return "<li><strong>\(share)</strong> \(word)</li>"
        }
        let quantiles = [("p50", durations.p50), ("p99", durations.p99)].map { name, value -> Markup in
            "<li><strong>\(value.map(Format.duration) ?? "–")</strong> \(Glossary.button(.quantiles, name))</li>"
        }
        return """
            <ul class="figures">
            <li><strong>\(Format.count(run.calls.count))</strong> operations</li>
            \(shares)
            \(refused > 0 ? refusals : "")
            \(quantiles)
            <li><strong>\(Format.count(run.faults.count))</strong> \(run.faults.count == 1 ? "fault" : "faults")</li>
            </ul>
            """
    }

    private func problem(_ run: RunAnalysis) -> Markup {
        guard let problem = run.problem else { return "" }
        return """
            <p class="problem">The events of this history cannot be paired into operations, so none is shown: \
            \(problem)</p>
            """
    }
}

/// Shows a checker's result as a word, a symbol and a colour.
enum Badge {
    static func markup(_ result: CheckResult.Validity) -> Markup {
        let sign =
            switch result {
            case .valid: "✓"
            case .unknown: "?"
            case .invalid: "✗"
            }
        return """
            <span class="badge \(result.rawValue)"><span aria-hidden="true">\(sign)</span> \(result.rawValue)</span>
            """
    }
}
