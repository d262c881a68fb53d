import HistoryCheckers
import JSON

/// Summarizes a run in two sentences, for a reader who knows nothing about it.
///
/// An inconclusive run is never described as passing.
struct RunSummary {
    let header: JSONObject
    let run: RunAnalysis
    let judgements: [CheckResult]

    /// The sentence that describes the workload and the faults.
    var events: String {
        guard !run.calls.isEmpty else { return "This history has no operations." }
        let database = header["database"]?.stringValue
        let nodes = header["nodes"]?.arrayValue?.count
        let cluster =
            switch (nodes, database) {
            case (let nodes?, let database?): Format.count(nodes, "node") + " of " + database
            case (let nodes?, nil): "a cluster of " + Format.count(nodes, "node")
            case (nil, let database?): "a cluster of " + database
            case (nil, nil): "a cluster"
            }
        let seconds = Double(run.endedNanoseconds - run.beganNanoseconds) / 1e9
        let length = Format.decimal(seconds, places: seconds < 10 ? 1 : 0) + " seconds"
        return "In \(length), clients sent \(Format.count(run.calls.count, "operation")) to \(cluster), \(faults)."
    }

    private var faults: String {
        let clauses = run.faultKinds.map { kind in
            FaultDescription.clause(kind, count: run.faults.count { $0.kind == kind })
        }
        guard let last = clauses.last else { return "and no fault was recorded" }
        return "while " + (clauses.count == 1 ? last : clauses.dropLast().joined(separator: ", ") + " and " + last)
    }

    /// The sentence that states whether the cluster's guarantees held.
    var result: String {
        let guarantees = judgements.filter { $0.subject == .guarantee }
        let broken = guarantees.count { $0.validity == .invalid }
        let open = guarantees.count { $0.validity == .unknown }
        if guarantees.isEmpty { return "The history was not checked." }
        if broken > 0 {
            return "\(Format.count(broken)) of \(Format.count(guarantees.count, "guarantee")) "
                + (broken == 1 ? "was violated." : "were violated.")
        }
        if open > 0 {
            return
                """
                No violation was found, but \(Format.count(open)) of \(Format.count(guarantees.count)) guarantees \
                could not be fully checked.
                """
        }
        if judgements.overallValidity != .valid { return "No violation was found, but the run is inconclusive." }
        return guarantees.count == 1 ? "The only guarantee held." : "All \(guarantees.count) guarantees held."
    }
}
