import Client
import JSON

/// The TLS section of `cluster status`: each node's TLS mode, and the callers that still connect without TLS.
enum TransportText {
    /// Returns an empty string if no node has a certificate.
    static func section(_ reports: [NodeReport]) -> String {
        guard reports.contains(where: { $0.document["tls"]?["nodes"] != nil }) else { return "" }
        var table = TextTable(["TLS OF", "NODES", "CLIENTS", "DAYS LEFT", "STILL WITHOUT"].map { ($0, .left) })
        var warnings = ""
        for report in reports {
            let tls = report.document["tls"]
            func list(_ name: String) -> [JSONValue] { tls?[name]?.arrayValue ?? [] }
            func mode(_ name: String) -> String { tls?[name]?.stringValue ?? "off" }
            var plain: [String] = list("plain_nodes").map { "node \($0.text)" }
            for client in list("plain_clients") {
                plain.append("\(client["address"]?.stringValue ?? "?") (\(client["seconds_ago"]?.text ?? "?") s ago)")
            }
            let days = list("certificates").compactMap { $0["days_left"]?.integerValue }.min()
            let placeholder = mode("nodes") == "off" ? "-" : "none"
            table.add([
                "node \(report.nodeID)", mode("nodes"), mode("clients"), days.map { "\($0)" } ?? "-",
                plain.isEmpty ? placeholder : plain.joined(separator: ", "),
            ])
            for problem in list("problems") {
                warnings += "\nWARNING: node \(report.nodeID): \(problem.stringValue?.escapedLine ?? "")"
            }
        }
        return "\n\n" + table.text + warnings
    }
}
