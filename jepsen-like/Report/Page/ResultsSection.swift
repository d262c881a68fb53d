import HistoryCheckers
import JSON

/// The results, in one table for each subject: what each checker verifies, its statistics and its findings.
///
/// A colour is always accompanied by the word that it stands for.
struct ResultsSection {
    let findings: FindingList

    /// What a run on an external cluster could not check.
    let unchecked: [JSONValue]

    var markup: Markup {
        """
        <section id="promises">
        \(CheckResult.Subject.allCases.map(table))
        \(findings.checkers.isEmpty ? "<p>No checker ran on this history.</p>" : "" as Markup)
        \(unchecked.isEmpty ? "" : "<h2>Not checked from outside</h2>" as Markup)
        \(unchecked.map { "<p>\(Format.value($0))</p>" as Markup })
        </section>
        """
    }

    private func table(_ subject: CheckResult.Subject) -> Markup {
        let checkers = findings.checkers.filter { $0.judgement.subject == subject }
        guard !checkers.isEmpty else { return "" }
        return """
            <h2>\(subject.title)</h2>
            <table class="verdicts">
            <thead><tr><th>Result</th><th>Check</th><th>Figures</th></tr></thead>
            <tbody>
            \(checkers.map(rows))
            </tbody>
            </table>

            """
    }

    private func rows(_ checker: FindingList.CheckerFindings) -> Markup {
        let judgement = checker.judgement
        let tables = judgement.statistics.compactMap { fact in ResultsSection.table(fact.name, fact.value) }
        let details: [Markup] = [violations(checker), doubts(checker), "\(tables)"]
        let hasDetails = details.contains { !$0.html.isEmpty }
        return """
            <tr class="judge"><td>\(judgement.subject == .measurement ? "measured" : Badge.markup(judgement.validity))</td>
            <th scope="row">\(judgement.name)<p>\(CheckerDescription.guarantee(judgement.name) ?? "")</p></th>
            <td>\(facts(judgement))</td></tr>
            \(hasDetails ? "<tr class=\"details\"><td colspan=\"3\">\(details)</td></tr>" : "" as Markup)

            """
    }

    private func facts(_ judgement: CheckResult) -> Markup {
        let plain = judgement.statistics.filter { !Format.isTable($0.value) }
        let items = plain.map { fact -> Markup in
            let text = fact.value.integerValue.map { Format.count($0) } ?? Format.value(fact.value)
            return "<div><dt>\(Format.words(fact.name))</dt><dd>\(text)</dd></div>"
        }
        return items.isEmpty ? "" : "<dl class=\"facts\">\(items)</dl>"
    }

    private func violations(_ checker: FindingList.CheckerFindings) -> Markup {
        let count = checker.judgement.violationCount
        guard count > 0 else { return "" }
        let shown = checker.violations.count
        let note = shown < count ? ", the first \(shown) are listed" : ""
        return """
            <h3>\(Format.count(count, "contradiction"))\(note)</h3>
            <ul class="findings">\(checker.violations.map(item))</ul>
            """
    }

    private func doubts(_ checker: FindingList.CheckerFindings) -> Markup {
        guard !checker.doubts.isEmpty else { return "" }
        return """
            <h3>Not decided: \(Glossary.button(.unknownVerdict))</h3>
            <ul class="findings">\(checker.doubts.map(item))</ul>
            """
    }

    private func item(_ entry: FindingList.Entry) -> Markup {
        var links: [Markup] = []
        if let anchor = entry.anchor { links.append("<a href=\"#\(anchor)\">Nearby operations</a> ") }
        if let link = entry.timelineLink { links.append("<a href=\"\(link)\">Show in the timeline</a>") }
        let faults: Markup = entry.faultSentence.map { "<p class=\"hint\">\($0)</p>" } ?? ""
        let actions: Markup = links.isEmpty ? "" : "\(faults)<p class=\"links\">\(links)</p>"
        guard !entry.evidence.isEmpty else { return "<li>\(entry.sentence)\(actions)</li>" }
        return """
            <li><details><summary>\(entry.sentence)</summary><pre>\(entry.evidence)</pre></details>\(actions)</li>
            """
    }

    /// Renders a statistic as a separate table if it is an object of objects. Returns nil otherwise.
    private static func table(_ name: String, _ value: JSONValue) -> Markup? {
        guard Format.isTable(value), let rows = value.objectValue?.members, !rows.isEmpty else { return nil }
        var columns: [String] = []
        for row in rows {
            for cell in row.value.objectValue?.members ?? [] where !columns.contains(cell.key) {
                columns.append(cell.key)
            }
        }
        let heads = columns.map { "<th>\(Format.words($0))</th>" as Markup }
        let lines = rows.map { row -> Markup in
            let cells = columns.map { "<td>\(row.value[$0].map(Format.value) ?? "")</td>" as Markup }
            return "<tr><th scope=\"row\">\(row.key)</th>\(cells)</tr>"
        }
        return """
            <details class="wide"><summary>\(Format.words(name))</summary><div class="scroll"><table>
            <thead><tr><td></td>\(heads)</tr></thead><tbody>\(lines)</tbody></table></div></details>
            """
    }
}
