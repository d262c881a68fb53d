import ClusterTools
import Foundation
import JSON

/// Formats the results as text tables and as JSON.
///
/// Differences are computed before the figures are rounded.
struct EvalReport: Sendable {
    var fingerprint: String
    var before: [ModeResult]
    /// The results after the rounds of simulated use. Empty if there were no rounds.
    var after: [ModeResult]
    var rounds: Int
    /// The node's resident memory after the first measurement.
    var residentBytes: Int?
    /// The processor, if the node runs on this machine.
    var machine: String?
    var minScore: MinScoreResult?
    var fleet: FleetComparison?

    /// Formats what a query costs in each mode.
    static func costs(_ results: [ModeResult]) -> String {
        var table = TextTable([("mode", .left), ("candidates read", .right), ("least", .right), ("CPU ms", .right)])
        for result in results {
            table.add([
                result.mode.ranking, String(format: "%.1f", result.meanRerankedCount),
                "\(result.rerankedCounts.min() ?? 0)",
                result.cpuMillisecondsPerQuery.map { String(format: "%.1f", $0) } ?? "unknown",
            ])
        }
        return table.text
    }

    /// Formats the overall scores of all modes as one table.
    static func summary(_ results: [ModeResult]) -> String {
        var table = TextTable(columns("mode"))
        for result in results { table.add(row(result.mode.ranking, result.total)) }
        for result in results where result.conversations.queryCount > 0 {
            table.add(row("\(result.mode.ranking), conversations", result.conversations))
        }
        for result in results {
            for kind in [QueryKind.correctedOnce, .correctedSeveral] {
                if let score = result.byKind[kind] { table.add(row("\(result.mode.ranking), \(kind.rawValue)", score)) }
            }
        }
        return table.text
    }

    /// Formats recall at 10 in every mode, for each language and each cross-language pair.
    static func languages(_ results: [ModeResult]) -> String {
        var table = TextTable([("R@10", .left)] + results.map { ($0.mode.ranking, .right) })
        let names = Set(results.flatMap(\.byLanguage.keys)).sorted { ($0.count, $0) < ($1.count, $1) }
        for name in names {
            table.add([name] + results.map { percent($0.byLanguage[name]?.recall(at: 10) ?? 0) })
        }
        return table.text
    }

    /// Lists the three query kinds with the lowest recall at 10, each with up to two queries that had no relevant
    /// result in the top 10.
    static func worst(_ result: ModeResult, of set: LabelledSet) -> String {
        func text(_ id: String?) -> String {
            guard let content = set.memories.first(where: { $0.id == id })?.content else { return "nothing" }
            let line = content.replacing("\n", with: " ")
            return line.count <= 140 ? line : line.prefix(50) + " … " + line.suffix(87)
        }
        let kinds = result.byKind.map { (recall: $0.value.recall(at: 10), kind: $0.key) }
            .sorted { ($0.recall, $0.kind.rawValue) < ($1.recall, $1.kind.rawValue) }
        var lines = ["the worst kinds of questions (\(result.mode.ranking))"]
        for (recall, kind) in kinds.prefix(3) {
            lines.append("\(kind.rawValue): R@10 \(percent(recall))")
            for miss in result.misses.filter({ $0.question.kind == kind }).prefix(2) {
                lines.append("  asked:  \(miss.question.text)")
                lines.append("  wanted: \(text(miss.question.relevant.first))")
                lines.append("  first:  \(text(miss.first))")
            }
        }
        return lines.joined(separator: "\n")
    }

    /// Formats the scores of one mode by query kind and by scope.
    static func details(_ result: ModeResult) -> String {
        var table = TextTable(columns(result.mode.ranking))
        for kind in QueryKind.allCases {
            if let score = result.byKind[kind] { table.add(row(kind.rawValue, score)) }
        }
        for kind in QueryKind.allCases {
            if let score = result.byKindWholeStore[kind] { table.add(row("\(kind.rawValue), whole store", score)) }
        }
        table.add(row("(whole store)", result.wholeStore))
        table.add(row("(one namespace)", result.withinNamespace))
        table.add(row("all", result.total))
        return table.text
    }

    private static func columns(_ first: String) -> [(title: String, alignment: TextTable.Alignment)] {
        [(first, .left), ("questions", .right)] + Score.cutoffs.map { ("R@\($0)", .right) }
            + [("MRR", .right), ("p50 ms", .right), ("p95 ms", .right)]
    }

    private static func row(_ name: String, _ score: Score) -> [String] {
        [name, "\(score.queryCount)"] + Score.cutoffs.map { percent(score.recall(at: $0)) }
            + [
                String(format: "%.3f", score.meanReciprocalRank), String(format: "%.2f", score.latency(share: 0.5)),
                String(format: "%.2f", score.latency(share: 0.95)),
            ]
    }

    private static func percent(_ share: Double) -> String { String(format: "%.1f", share * 100) }

    /// A table of the change in each score after simulated use. Changes in recall are in percentage points.
    var changes: String {
        var names: [(title: String, alignment: TextTable.Alignment)] = [("change by use", .left), ("kind", .left)]
        names += Score.cutoffs.map { ("R@\($0)", .right) }
        names += [("MRR", .right), ("p50 ms", .right), ("p95 ms", .right)]
        var table = TextTable(names)
        for (old, new) in zip(before, after) {
            table.add(EvalReport.change(old.mode.ranking, "all", old.total, new.total))
            for kind in QueryKind.allCases {
                guard let first = old.byKind[kind], let second = new.byKind[kind] else { continue }
                table.add(EvalReport.change("", kind.rawValue, first, second))
            }
        }
        return table.text
    }

    private static func change(_ mode: String, _ kind: String, _ old: Score, _ new: Score) -> [String] {
        let recalls = Score.cutoffs.map { depth in
            String(format: "%+.1f", (new.recall(at: depth) - old.recall(at: depth)) * 100)
        }
        return [mode, kind] + recalls + [
            String(format: "%+.3f", new.meanReciprocalRank - old.meanReciprocalRank),
            String(format: "%+.2f", new.latency(share: 0.5) - old.latency(share: 0.5)),
            String(format: "%+.2f", new.latency(share: 0.95) - old.latency(share: 0.95)),
        ]
    }

    func json(set: JSONObject) -> JSONObject {
        var object = JSONObject()
        object["set"] = .object(set)
        object["fingerprint"] = .string(fingerprint)
        object["rounds_of_use"] = .integer(Int64(rounds))
        if let residentBytes { object["resident_bytes"] = .integer(Int64(residentBytes)) }
        object["processor"] = machine.map(JSONValue.string)
        object["min_score"] = minScore.map { .object($0.json) }
        object["fleet"] = fleet.map { .object($0.json) }
        object["before_use"] = .object(EvalReport.byMode(before))
        if !after.isEmpty { object["after_use"] = .object(EvalReport.byMode(after)) }
        return object
    }

    private static func byMode(_ results: [ModeResult]) -> JSONObject {
        var object = JSONObject()
        for result in results { object[result.mode.ranking] = .object(result.json) }
        return object
    }
}
