import Client
import JSON

/// What `cluster status` says about the embedding model, once the cluster has chosen one or its nodes disagree.
extension ClusterStatusView {
    var model: String {
        let reports = sights.compactMap(\.report).filter { $0.document["model"] != nil }
        guard let newest = reports.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return "" }
        let model = newest.document["model"]
        var lines = (model?["warnings"]?.arrayValue ?? []).map { "WARNING: \($0.stringValue ?? "")" }
        let current = model?["current"]?.stringValue
        if let next = model?["next"]?.stringValue {
            let counts = newest.nextVectors.map { " (\($0.count) of \($0.memories) memories)" } ?? ""
            lines.insert("model: \(current ?? "each node's own"), changing to \(next)\(counts)", at: 0)
        } else if let current {
            lines.insert("model: \(current)", at: 0)
        }
        return lines.isEmpty ? "" : "\n\n" + lines.map(\.escapedLine).joined(separator: "\n")
    }
}

extension NodeReport {
    /// How far the change to the next model is; nil if there is none, or this node has not loaded it.
    public var nextVectors: (count: Int, memories: Int)? {
        guard let vectors = document["model"]?["next_vectors"], let count = vectors["count"]?.integerValue,
            let memories = vectors["memories"]?.integerValue
        else { return nil }
        return (count, memories)
    }
}
