import HistoryCheckers
import JSON

/// The section that shows, for each violation, the conflicting calls together with the calls around them.
///
/// A surrounding call must never look like one of the calls that the checker reported.
struct CounterExampleSection {
    let findings: FindingList
    let run: RunAnalysis
    private static let valueLengthMax = 400

    var markup: Markup {
        let shown = findings.checkers.flatMap { checker in
            checker.violations.compactMap { entry in entry.anchor.map { (checker.judgement.name, entry, $0) } }
        }
        guard !shown.isEmpty else { return "" }
        let examples = shown.enumerated().map { index, example in
            markup(checker: example.0, example.1, anchor: example.2, isOpen: index == 0)
        }
        return """
            <section id="examples">
            <h2>Contradictions</h2>
            <p>The conflicting operations are marked with ➤, and shown with nearby operations on the same key.</p>
            \(examples)
            </section>
            """
    }

    private func markup(checker: String, _ entry: FindingList.Entry, anchor: String, isOpen: Bool) -> Markup {
        let named = Set(entry.named)
        let rows = entry.surrounding.map { row($0, isNamed: named.contains($0)) }
        let link = entry.timelineLink ?? "#timeline"
        return """
            <details class="example" id="\(anchor)"\(isOpen ? " open" : "")>
            <summary><strong>\(checker)</strong> \(entry.sentence)</summary>
            <p>\(entry.faultSentence ?? "")</p>
            <div class="plot"><canvas class="lanes" data-calls="\(findings.pageIndices(entry.surrounding))"
            data-marked="\(findings.pageIndices(entry.named))" role="img"
            aria-label="When these calls began and ended; the table below has the same."></canvas></div>
            <div class="scroll"><table class="calls">
            <thead><tr><td></td><th>Began</th><th>Took</th><th>Process</th><th>Node</th><th>Operation</th><th>Key</th>
            <th>Request</th><th>Response</th><th>Index</th></tr></thead>
            <tbody>\(rows)</tbody>
            </table></div>
            <p class="links"><a href="\(link)">Show in the timeline</a></p>
            </details>

            """
    }

    private func row(_ number: Int, isNamed: Bool) -> Markup {
        let call = run.calls[number]
        let took = call.endedNanoseconds.map { Format.duration(nanoseconds: $0 - call.invokedNanoseconds) } ?? "no end"
        let mark: Markup = isNamed ? "<span title=\"reported by the checker\">➤</span>" : ""
        return """
            <tr\(isNamed ? " class=\"named\"" : "" as Markup)><td>\(mark)</td>
            <td>\(Format.moment(nanoseconds: call.invokedNanoseconds))</td><td>\(took)</td><td>\(call.process)</td>
            <td>\(call.node ?? "")</td><td>\(call.function)</td><td>\(call.key ?? "")</td>
            <td><code>\(call.input.isNull ? "" : text(call.input))</code></td><td>\(resultMarkup(call))</td>
            <td>\(call.index.map { String($0) } ?? "")</td></tr>

            """
    }

    private func resultMarkup(_ call: Call) -> Markup {
        let error = call.error.map { Format.shortened($0, charactersMax: CounterExampleSection.valueLengthMax) } ?? ""
        return switch call.outcome {
        case .ok: call.returnedValue.map { "<code>\(text($0))</code>" } ?? "ok"
        case .fail, .unknown: "<span class=\"\(call.outcome.word)\">\(call.outcome.word)</span> \(error)"
        }
    }

    private func text(_ value: JSONValue) -> String {
        Format.shortened(value.text, charactersMax: CounterExampleSection.valueLengthMax)
    }
}
