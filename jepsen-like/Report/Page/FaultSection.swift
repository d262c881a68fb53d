import JSON

/// The section that lists the injected faults with their evidence, including faults that were skipped or have none.
struct FaultSection {
    let run: RunAnalysis
    /// The skipped faults, as objects with the fields `nemesis` and `reason`.
    let skipped: [JSONValue]
    private static let openCountMax = 12

    var markup: Markup {
        """
        <section id="faults">
        <h2>Faults</h2>
        \(run.faults.isEmpty ? "<p>No fault was recorded.</p>" : table)
        \(skippedTable)
        </section>
        """
    }

    private var table: Markup {
        let kinds = run.faultKinds
        let explanations = kinds.enumerated().map { index, kind -> Markup in
            let words = FaultDescription.of(kind)?.explanation ?? ""
            return "<div><dt>\(FaultSection.swatch(index)) \(kind)</dt><dd>\(words)</dd></div>"
        }
        let isOpen = run.faults.count <= FaultSection.openCountMax
        return """
            <dl class="kinds">\(explanations)</dl>
            <details\(isOpen ? " open" : "")><summary>\(Format.count(run.faults.count, "fault")) with their
            evidence</summary><div class="scroll"><table>
            <thead><tr><th>Began</th><th>Fault</th><th>Lasted</th><th>Nodes</th><th>How</th>
            <th>\(Glossary.button(.evidence, "Evidence"))</th></tr></thead>
            <tbody>\(run.faults.map { row($0, kinds) })</tbody>
            </table></div></details>
            """
    }

    private func row(_ fault: FaultSpan, _ kinds: [String]) -> Markup {
        let lasted =
            switch fault.endedNanoseconds {
            case nil: "until the end"
            case fault.beganNanoseconds?: "–"
            case let ended?: Format.duration(nanoseconds: ended - fault.beganNanoseconds)
            }
        let evidence: Markup =
            fault.evidence.isEmpty
            ? "<span class=\"missing\">none: it may not have taken effect</span>"
            : "\(fault.evidence.map { "<div>\($0)</div>" as Markup })"
        return """
            <tr><td><a href="#time-\(Int(fault.beganNanoseconds / 1_000))"
            title="Show in the timeline">\(Format.moment(nanoseconds: fault.beganNanoseconds))</a></td>
            <td>\(FaultSection.swatch(kinds.firstIndex(of: fault.kind) ?? 0)) \(fault.kind)</td><td>\(lasted)</td>
            <td>\(fault.nodes.joined(separator: ", "))</td><td>\(fault.detail)</td>
            <td class="evidence">\(evidence)</td></tr>

            """
    }

    private var skippedTable: Markup {
        guard !skipped.isEmpty else { return "" }
        let rows = skipped.map { entry -> Markup in
            let name = entry["nemesis"].map(Format.value) ?? Format.value(entry)
            return "<tr><td>\(name)</td><td>\(entry["reason"].map(Format.value) ?? "no reason given")</td></tr>"
        }
        return """
            <h3>Skipped</h3>
            <p>These faults were requested, but could not be injected here. The run says nothing about them.</p>
            <div class="scroll"><table class="skipped"><thead><tr><th>Fault</th><th>Reason</th></tr></thead>
            <tbody>\(rows)</tbody></table></div>
            """
    }

    /// Returns the colour swatch that the charts use for the fault kind with this index.
    static func swatch(_ index: Int) -> Markup {
        "<span class=\"swatch\" style=\"background: var(--fault-\(index % Style.faultColourCount))\"></span>"
    }
}
