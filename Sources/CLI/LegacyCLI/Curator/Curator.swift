import APICodec
import ClusterTools
import Foundation
import JSON
import MCPRelay
import Posix
import StoreAccess
import TextFormats

/// Runs one curator cycle: a language model adds tags and finds contradictions, then memories are merged, forgotten and
/// reprioritized.
///
/// All passes work on the memories as they were at the start of the cycle, and skip any that changed since. Merged and
/// forgotten memories are archived, and `CuratorLog` can restore them.
struct Curator: Sendable {
    static let agentID = "ai:curator"
    private static let contentBytesMin = 50
    private static let overlapMin = 0.55
    private static let clusterMax = 8
    private static let daySeconds: Int64 = 86_400

    let store: StoreClient
    let model: LanguageModel?
    let operationsMax: Int
    let isDryRun: Bool
    let included: [String]
    let excluded: [String]

    private var log: CuratorLog { CuratorLog(store: store) }

    func cycle() async throws -> CuratorReport {
        var report = CuratorReport(isDryRun: isDryRun)
        var scanned: [JSONValue] = []
        for tier in ["mid", "long"] {
            let rows = try await store.memories(namespace: nil, tier: tier, limit: 4 * operationsMax + 1)
            if rows.count > 4 * operationsMax {
                report.errors.append(
                    "only \(4 * operationsMax) memories in the \(tier) tier were scanned; raise --max-ops")
            }
            scanned += rows.prefix(4 * operationsMax)
        }
        var rows = scanned.filter(isInScope)
        let eligible = rows.indices.filter {
            isLong(rows[$0]) && rows[$0]["metadata"]?.rows("auto_tags").isEmpty != false
        }
        report.scanned = scanned.count
        report.eligible = eligible.count
        guard let model else {
            report.errors.append("no LLM client configured")
            return report.completed()
        }
        let before = rows
        for index in eligible.prefix(operationsMax) {
            try Task.checkCancellation()
            report.attempted += 1
            do { rows[index] = try await annotate(rows[index], model, &report) } catch {
                report.errors.append("\(rows[index].string("id")): \(error)")
            }
        }
        report.skipped = eligible.count - report.attempted
        // A contradiction is acted on one cycle after it was recorded, which gives the user time to review it.
        let superseded = before.filter { isSuperseded($0, among: before) }.map { $0.string("id") }
        try await reorganize(rows, superseded: Set(superseded), model, &report)
        report = report.completed()
        if !isDryRun { try await log.record(report) }
        return report
    }

    private func isInScope(_ row: JSONValue) -> Bool {
        let namespace = row.string("namespace")
        return !namespace.hasPrefix("_") && (included.isEmpty || included.contains(namespace))
            && !excluded.contains(namespace)
            && row["metadata"]?["governance"] == nil
    }

    private func isLong(_ row: JSONValue) -> Bool { row.string("content").utf8.count >= Self.contentBytesMin }

    /// Reads the memory again, and throws if it has changed since the cycle started.
    private func current(_ row: JSONValue) async throws -> JSONValue {
        let now = try await store.memory(row.string("id"), requiresFullID: true)
        guard now["updated_at"] == row["updated_at"] else {
            throw ToolError("skipped because it changed during the cycle")
        }
        return now
    }

    /// - Returns: the memory with its tags and contradictions.
    private func annotate(
        _ row: JSONValue, _ model: LanguageModel, _ report: inout CuratorReport
    ) async throws -> JSONValue {
        let tags = Array(try await model.tags(for: row).prefix(8))
        var metadata = (row["metadata"] ?? [:]).adding("auto_tags", .strings(tags)).adding(
            "curated_at", .string(Now.text))
        let neighbours = try await store.memories(namespace: row.string("namespace"), limit: 8)
        var isContradicted = false
        if let other = neighbours.first(where: { $0["id"] != row["id"] && isLong($0) }),
            try await model.contradict([row, other])
        {
            let ids = Set(metadata.texts("confirmed_contradictions") + [other.string("id")])
            metadata = metadata.adding("confirmed_contradictions", .strings(ids.sorted()))
            isContradicted = true
        }
        var annotated = row
        if !isDryRun {
            _ = try await current(row)
            annotated = try await store.update(row.string("id"), ["metadata": metadata])
        }
        report.tagged += 1
        if isContradicted { report.contradictions += 1 }
        return annotated
    }

    /// Whether a newer memory with at least equal confidence contradicts `row`. It compares `created_at`, because
    /// tagging changes `updated_at`.
    private func isSuperseded(_ row: JSONValue, among rows: [JSONValue]) -> Bool {
        let rivals = row["metadata"]?.texts("confirmed_contradictions") ?? []
        return !rivals.isEmpty
            && rows.contains { other in
                rivals.contains(other.string("id"))
                    && Timestamp.isLater(other.string("created_at"), than: row.string("created_at"))
                    && (other["confidence"]?.doubleValue ?? 0) >= (row["confidence"]?.doubleValue ?? 0)
            }
    }

    private func reorganize(
        _ rows: [JSONValue], superseded: Set<String>, _ model: LanguageModel, _ report: inout CuratorReport
    ) async throws {
        var gone = Set<String>()
        for cluster in Self.clusters(rows) {
            try Task.checkCancellation()
            report.clusters += 1
            do {
                try await merge(cluster, model)
                gone.formUnion(cluster.map { $0.string("id") })
                report.consolidated += cluster.count
                report.logged += isDryRun ? 0 : 1
            } catch {
                report.passErrors.append("consolidate \(cluster[0].string("id")): \(error)")
            }
        }
        for row in rows where !gone.contains(row.string("id")) {
            try Task.checkCancellation()
            let id = row.string("id")
            let priority = Self.priority(of: row)
            do {
                if superseded.contains(id) {
                    if !isDryRun { try await log.forget(try await current(row)) }
                    report.forgotten += 1
                } else if priority != row.integer("priority") {
                    if !isDryRun { try await log.setPriority(of: try await current(row), to: priority) }
                    report.adjusted += 1
                } else {
                    continue
                }
                report.logged += isDryRun ? 0 : 1
            } catch {
                report.passErrors.append("\(id): \(error)")
            }
        }
    }

    private func merge(_ cluster: [JSONValue], _ model: LanguageModel) async throws {
        let summary = try await model.summary(of: cluster)
        guard !isDryRun else { return }
        var originals: [JSONValue] = []
        for row in cluster { originals.append(try await current(row)) }
        try await log.consolidate(originals, into: summary)
    }

    /// Groups memories of one namespace whose words overlap with those of the group's first memory, by Jaccard
    /// similarity.
    static func clusters(_ rows: [JSONValue]) -> [[JSONValue]] {
        let words = rows.map { row in
            Set(row.string("content").lowercased().split { !$0.isLetter && !$0.isNumber }.filter { $0.utf8.count >= 3 })
        }
        var used = Set<Int>()
        var clusters = [[JSONValue]]()
        for seed in rows.indices where !used.contains(seed) && !words[seed].isEmpty {
            let others = rows.indices.dropFirst(seed + 1).filter { other in
                guard !used.contains(other), rows[other]["namespace"] == rows[seed]["namespace"] else { return false }
                let common = words[seed].intersection(words[other]).count
                return Double(common) >= overlapMin * Double(words[seed].count + words[other].count - common)
            }.prefix(clusterMax - 1)
            guard !others.isEmpty else { continue }
            used.formUnion(others)
            clusters.append([rows[seed]] + others.map { rows[$0] })
        }
        return clusters
    }

    /// Raises the priority of a memory that is used often and recently, and lowers that of an old one that was never
    /// used.
    private static func priority(of row: JSONValue) -> Int {
        func days(since key: String) -> Int64? {
            Timestamp.instant(row.string(key)).map { (Now.seconds - $0.seconds) / daySeconds }
        }
        let priority = row.integer("priority")
        let accesses = row.integer("access_count")
        if accesses >= 10, let days = days(since: "last_accessed_at"), days <= 7 { return min(10, priority + 1) }
        if accesses == 0, let days = days(since: "created_at"), days >= 30 { return max(1, priority - 1) }
        return priority
    }
}

struct CuratorReport: Sendable {
    let isDryRun: Bool
    let startedAt = Now.text
    private let start = ContinuousClock.now
    private var completedAt = ""
    private var milliseconds = Int64(0)
    var scanned = 0
    var eligible = 0
    var tagged = 0
    var contradictions = 0
    var attempted = 0
    var skipped = 0
    var clusters = 0
    var consolidated = 0
    var forgotten = 0
    var adjusted = 0
    var logged = 0
    var errors: [String] = []
    var passErrors: [String] = []

    init(isDryRun: Bool) { self.isDryRun = isDryRun }

    func completed() -> CuratorReport {
        var report = self
        report.completedAt = Now.text
        report.milliseconds = (ContinuousClock.now - start).milliseconds
        report.errors += passErrors
        return report
    }

    var pretty: String {
        let passes: JSONValue = [
            "clusters_formed": .count(clusters), "memories_consolidated": .count(consolidated),
            "memories_forgotten": .count(forgotten), "priority_adjustments": .count(adjusted),
            "rollback_entries_written": .count(logged), "errors": .strings(passErrors),
        ]
        let members: [(String, JSONValue)] = [
            ("started_at", .string(startedAt)), ("completed_at", .string(completedAt)),
            ("cycle_duration_ms", .integer(milliseconds)), ("memories_scanned", .count(scanned)),
            ("memories_eligible", .count(eligible)), ("auto_tagged", .count(tagged)),
            ("contradictions_found", .count(contradictions)), ("operations_attempted", .count(attempted)),
            ("operations_skipped_cap", .count(skipped)), ("autonomy", passes), ("errors", .strings(errors)),
            ("dry_run", .bool(isDryRun)),
        ]
        return JSONValue.object(JSONObject(members)).pretty(inOrder: members.map(\.0))
    }

    private var summary: [(name: String, value: String)] {
        [
            ("started_at", startedAt), ("completed_at", completedAt), ("duration_ms", "\(milliseconds)"),
            ("memories_scanned", "\(scanned)"), ("memories_eligible", "\(eligible)"), ("operations", "\(attempted)"),
            ("auto_tagged", "\(tagged)"), ("contradictions", "\(contradictions)"), ("skipped (cap)", "\(skipped)"),
            ("errors", "\(errors.count)"), ("dry_run", "\(isDryRun)"),
        ]
    }

    var text: String {
        let lines = summary.map { "  " + "\($0.name):".rightPadded(to: 19) + $0.value } + errors.map { "    - \($0)" }
        return (["curator cycle report"] + lines).map(\.escapedLine).joined(separator: "\n")
    }

    /// The report as one line for the daemon's log.
    var line: String { (summary.map { "\($0.name)=\($0.value)" } + errors.prefix(1)).joined(separator: " ") }
}
