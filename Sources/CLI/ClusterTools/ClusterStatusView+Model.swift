import Client
import JSON

/// The embedding model section of `cluster status`. It is empty unless the cluster has chosen a model, is changing it,
/// or warns that its nodes use different ones.
extension ClusterStatusView {
    var model: String {
        let reports = results.compactMap(\.report).filter { $0.document["model"] != nil }
        guard let newest = reports.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return "" }
        let model = newest.document["model"]
        var lines = (model?["warnings"]?.arrayValue ?? []).map { "WARNING: \($0.stringValue ?? "")" }
        for report in reports {
            let problems = (report.document["model"]?["external"]?.arrayValue ?? []).compactMap {
                $0["problem"]?.stringValue
            }
            lines += problems.map { "WARNING: node \(report.nodeID): \($0)" }
        }
        let current = model?["current"]?.stringValue
        if let next = model?["next"]?.stringValue {
            let counts = newest.nextVectors.map { " (\($0.count) of \($0.memories) memories)" } ?? ""
            lines.insert("model: \(current ?? "chosen by each node"), changing to \(next)\(counts)", at: 0)
        } else if let current {
            lines.insert("model: \(current)", at: 0)
        }
        return lines.isEmpty ? "" : "\n\n" + lines.map(\.escapedLine).joined(separator: "\n")
    }
}

extension NodeReport {
    /// The progress of re-embedding with the next model, or nil if no model change is under way or this node has not
    /// loaded the next model.
    public var nextVectors: (count: Int, memories: Int)? {
        guard let vectors = document["model"]?["next_vectors"], let count = vectors["count"]?.integerValue,
            let memories = vectors["memories"]?.integerValue
        else { return nil }
        return (count, memories)
    }
}
