/// The titles, legends and controls of the charts and the timeline, and the areas that the script draws into.
struct ChartSection {
    let run: RunAnalysis
    let embedded: EmbeddedCalls

    var markup: Markup {
        guard !run.calls.isEmpty else {
            return "<section id=\"charts\"><h2>Charts</h2><p>There were no operations to draw.</p></section>"
        }
        return """
            <noscript><p class="problem">The charts need JavaScript. The tables do not.</p></noscript>
            <section id="charts">
            <h2>What happened when</h2>
            <p class="hint">All charts share the same time axis. Point at one for its numbers, or move
            through it with the arrow keys; a click, or the Enter key, shows that moment in the
            <a href="#timeline">timeline</a>.</p>
            \(legend)
            \(run.faults.isEmpty ? "" : chart("fault-chart", "Faults", "The faults and their duration."))
            \(chart("latency-chart", "How long operations took", latencyHint))
            \(chart("rate-chart", "How many operations began each second", "By operation and outcome."))
            \(roles)
            </section>
            \(timeline)
            """
    }

    private var latencyHint: Markup {
        let sample: Markup =
            embedded.interval == 1
            ? "" : " One of \(embedded.interval) operations is shown; the lines count all."
        return """
            Each mark is one operation. The lines are \(Glossary.button(.quantiles)) of each second: <span
            class="line-sample">━</span> p50, <span class="line-sample">╍</span> p99.\(sample)
            """
    }

    private var roles: Markup {
        if run.roles.isEmpty { return "<p class=\"hint\">Leadership was not recorded.</p>" }
        let hint: Markup = """
            One row for each node. The \(Glossary.button(.leader)) is solid, with the number of its
            \(Glossary.button(.term)). Hatched is a leader of an earlier term, which may not know yet that there is a
            new one. The thin marks below are faults of this node.
            """
        return chart("role-chart", "Leadership", hint)
    }

    /// The legend: the colour and shape of each outcome, and the colour of each kind of fault.
    private var legend: Markup {
        let outcomes: Markup = """
            <li><svg class="ok" viewBox="0 0 10 10" aria-hidden="true"><circle cx="5" cy="5" r="2.6"/></svg> ok</li>
            <li><svg class="failed" viewBox="0 0 10 10" aria-hidden="true"><path d="M5 1 9.5 9H.5z"/></svg>
            failed: it did not happen</li>
            <li><svg class="unknown" viewBox="0 0 10 10" aria-hidden="true"><path d="M1 1 9 9M9 1 1 9"/></svg>
            \(Glossary.button(.unknownOutcome)): it may have happened</li>
            """
        let kinds = run.faultKinds.enumerated().map { index, kind -> Markup in
            "<li>\(FaultSection.swatch(index)) \(kind)</li>"
        }
        return "<ul class=\"legend\">\(outcomes)\(kinds)</ul>"
    }

    private func chart(_ identifier: String, _ title: String, _ hint: Markup) -> Markup {
        """
        <figure>
        <figcaption><h3>\(title)</h3><p>\(hint)</p></figcaption>
        <div class="plot"><canvas id="\(identifier)" tabindex="0" role="slider" aria-label="\(title)"></canvas></div>
        </figure>

        """
    }

    private var timeline: Markup {
        """
        <section id="timeline">
        <h2>Timeline</h2>
        <p class="hint">One row for each \(Glossary.button(.process)), one box for each operation, as wide as it took.
        Point at a box or click it for its details. With the keyboard: ← and → to the operation before and after, ↑ and
        ↓ to another process.</p>
        <div class="controls">
        <label>Position <input type="range" id="window-position" min="0" max="1000" value="0"></label>
        <span class="buttons">
        <button type="button" data-move="-0.5">◀ Earlier</button>
        <button type="button" data-move="0.5">Later ▶</button>
        <button type="button" data-zoom="0.5">+ Closer</button>
        <button type="button" data-zoom="2">− Wider</button>
        </span>
        <output id="window-text"></output>
        </div>
        <div class="plot tall"><canvas id="timeline-chart" tabindex="0" role="application"
        aria-label="Timeline of operations"></canvas></div>
        <div id="call-details" aria-live="polite"></div>
        </section>
        """
    }
}
