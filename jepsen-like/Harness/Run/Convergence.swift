import ClusterTools
/// After the last fault all nodes must come to hold the same, down to the last row.
///
/// The harness waits at most half a minute for that.
import HistoryCheckers
import Posix

enum Convergence {
    private static let limit = Duration.seconds(30)

    /// - Returns: nil for a database that does not say what its nodes hold; it is judged by what their last readers saw.
    static func judge(_ bed: TestBed) async -> Judgement? {
        guard let mneme = bed.mneme else { return nil }
        var judgement = Judgement("convergence")
        var places = Array(0..<mneme.founderCount)
        if bed.sabotage == .partialDigest { places.removeLast() }
        do throws(ToolError) {
            let report = try await DigestComparison(places.map(mneme.endpoint), within: limit).run(content: true)
            for difference in report.differences { judgement.violated(difference) }
            judgement.fact("tables", report.tablesCompared)
            judgement.need(report.tablesCompared, "table that the nodes could be compared by")
            judgement.fact("index", Int(clamping: report.index ?? 0))
        } catch {
            judgement.doubt("the nodes could not be compared: \(error)")
        }
        return judgement
    }
}
