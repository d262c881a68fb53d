import ClusterTools
import HistoryCheckers
import Posix

/// Checks that all nodes hold identical rows after the last fault, waiting at most 30 seconds for them to converge.
enum Convergence {
    private static let limit = Duration.seconds(30)

    /// - Returns: Nil for a database without state digests. Only its final reads are checked.
    static func check(_ bed: TestBed) async -> CheckResult? {
        guard let mneme = bed.mneme else { return nil }
        var judgement = CheckResult("convergence")
        var nodeIndices = Array(0..<mneme.initialMemberCount)
        if bed.sabotage == .partialDigest { nodeIndices.removeLast() }
        do throws(ToolError) {
            let report = try await DigestComparison(nodeIndices.map(mneme.endpoint), within: limit).run(content: true)
            for difference in report.differences { judgement.addViolation(difference) }
            judgement.addStatistic("tables", report.tablesCompared)
            judgement.requireAny(report.tablesCompared, "table to compare between the nodes")
            judgement.addStatistic("index", Int(clamping: report.index ?? 0))
        } catch {
            judgement.markUnknown("the nodes could not be compared: \(error)")
        }
        return judgement
    }
}
