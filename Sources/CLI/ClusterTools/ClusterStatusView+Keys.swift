import Client
import JSON

/// The API key section of `cluster status`: nodes that require no authentication, and the callers that would be
/// rejected if keys were required.
extension ClusterStatusView {
    var keys: String {
        var table = TextTable([
            ("WITHOUT A KEY", .left), ("AGENT", .left), ("AT NODE", .right), ("REQUESTS", .right), ("LAST", .left),
        ])
        var warnings = ""
        var isOptional = false
        var isEmpty = true
        for report in results.compactMap(\.report) {
            guard let keys = report.document["keys"] else { continue }
            if keys["mode"]?.stringValue == "optional" { isOptional = true }
            if let warning = keys["warning"]?.stringValue {
                warnings += "\nWARNING: node \(report.nodeID) does not require authentication: \(warning.escapedLine)"
            }
            for caller in keys["without_key"]?.arrayValue ?? [] {
                func text(_ name: String) -> String { caller[name]?.stringValue ?? "-" }
                table.add([
                    text("address"), text("agent_id"), "\(report.nodeID)", caller["requests"]?.text ?? "-",
                    text("last_at"),
                ])
                isEmpty = false
            }
        }
        guard isOptional else { return warnings }
        return "\n\nkeys are optional until you run 'mneme keys require'\n"
            + (isEmpty ? "no request has arrived without a key" : table.text) + warnings
    }
}
