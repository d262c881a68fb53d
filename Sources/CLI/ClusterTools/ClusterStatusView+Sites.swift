import Client

/// The part of `cluster status` that shows where the members run.
extension ClusterStatusView {
    /// Empty if no member has reported its site.
    var sites: String {
        guard let health = ReportedHealth(results.compactMap(\.report)) else { return "" }
        let members = health.source.document["peers"]?.arrayValue ?? []
        guard members.contains(where: { $0["url"] != nil }) else { return "" }
        var table = TextTable([("SITE OF", .left), ("REGION", .left), ("ZONE", .left), ("URL", .left)])
        for member in members {
            let cells = ["region", "zone", "url"].map { member[$0]?.stringValue ?? "-" }
            table.add(["node \(member["id"]?.text ?? "-")"] + cells)
        }
        return "\n\n" + table.text + (health.zoneWarning.map { "\nWARNING: \($0.escapedLine)" } ?? "")
    }
}
