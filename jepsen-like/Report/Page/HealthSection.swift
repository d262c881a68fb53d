import HistoryCheckers

/// The section that shows what each node reported about its health, beside what a patient client got from it.
struct HealthSection {
    /// Nil if the run recorded neither.
    let service: ServiceHistory?
    private static let rowSeconds = 3

    var markup: Markup {
        guard let service, let end = service.probes.last?.time.upperBound else { return "" }
        let nodes = service.nodes
        let start = Int(service.probes[0].time.upperBound)
        let rows = stride(from: start, through: Int(end), by: Self.rowSeconds).map { second -> Markup in
            let period = Double(second)..<Double(second + Self.rowSeconds)
            let cells = nodes.map { cell(of: $0, in: period, service) }
            return "<tr><td><a href=\"#time-\(second * 1_000_000)\">\(second) s</a></td>\(cells)</tr>"
        }
        return """
            <section id="health">
            <h2>Reported health</h2>
            <p>The writes that each node served to one patient client, and the node's last report in that time.</p>
            <div class="scroll"><table>
            <thead><tr><th>From</th>\(nodes.map { "<th>\($0)</th>" as Markup })</tr></thead>
            <tbody>\(rows)</tbody>
            </table></div>
            </section>
            """
    }

    private func cell(of node: String, in period: Range<Double>, _ service: ServiceHistory) -> Markup {
        let probes = service.probes.filter { $0.node == node && period.contains($0.time.upperBound) }
        let served = probes.count(where: \.isServed)
        let result = probes.isEmpty ? "waiting" : "\(served) of \(probes.count) served"
        let report = service.reports.last { $0.node == node && period.contains($0.time) }
        let health = report.map { $0.state + ($0.isReady ? "" : ", not ready") } ?? "no report"
        return "<td>\(line(result, isSound: served > 0))\(line(health, isSound: health == "healthy"))</td>"
    }

    private func line(_ text: String, isSound: Bool) -> Markup {
        isSound ? "<div>\(text)</div>" : "<div class=\"missing\">\(text)</div>"
    }
}
