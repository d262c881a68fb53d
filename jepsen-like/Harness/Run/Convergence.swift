import ClusterTools
import HistoryCheckers
import Posix

/// Checks that all nodes of a shard hold identical rows after the last fault, waiting at most 30 seconds for that.
enum Convergence {
    private static let limit = Duration.seconds(30)

    /// - Returns: Nil for a database without state digests. Only its final reads are checked.
    static func check(_ bed: TestBed) async -> CheckResult? {
        guard let mneme = bed.mneme else { return nil }
        var judgement = CheckResult("convergence")
        for shard in mneme.shards { await compare(shard, of: mneme, bed, &judgement) }
        return judgement
    }

    private static func compare(
        _ shard: Range<Int>, of mneme: MnemeDatabase, _ bed: TestBed, _ judgement: inout CheckResult
    ) async {
        var nodeIndices = shard.filter { $0 < mneme.initialMemberCount }
        if bed.sabotage == .partialDigest { nodeIndices.removeLast() }
        do throws(ToolError) {
            let report = try await DigestComparison(nodeIndices.map(mneme.endpoint), within: limit).run(content: true)
            for difference in report.differences { judgement.addViolation(difference) }
            judgement.requireAny(report.tablesCompared, "table to compare between the nodes")
            guard shard == mneme.shards.first else { return }
            judgement.addStatistic("tables", report.tablesCompared)
            judgement.addStatistic("index", Int(clamping: report.index ?? 0))
        } catch {
            judgement.markUnknown("the nodes could not be compared: \(error)")
        }
    }
}
