import HistoryCheckers
import JSON

/// The results of a run as lines of plain text, in the order of the HTML report.
public struct TerminalReport: Sendable {
    private static let findingsMax = 3
    private static let statisticsMax = 6

    /// The kinds of change that the run checked.
    public let changes: [CheckedChanges]
    private let findings: FindingList
    private let unchecked: [String]
    private let recoveries: [FaultRecovery]

    public init(history: RunHistory, judgements: [CheckResult], recoveries: [FaultRecovery] = []) {
        let run = RunAnalysis(history)
        changes = CheckedChanges.all(run, judgements)
        findings = FindingList(judgements, run)
        unchecked = history.header["unchecked"]?.arrayValue?.map(Format.value) ?? []
        self.recoveries = recoveries
    }

    /// One line for each result, followed by its findings.
    public var lines: [String] {
        var lines: [String] = []
        for subject in CheckResult.Subject.allCases {
            let checkers = findings.checkers.filter { $0.judgement.subject == subject }
            if !checkers.isEmpty { lines.append(subject.title) }
            for checker in checkers {
                lines.append(line(checker.judgement))
                lines += Self.lines(checker, countMax: Self.findingsMax).map { "    \($0)" }
            }
        }
        if !unchecked.isEmpty { lines += ["Not checked from outside"] + unchecked.map { "  \($0)" } }
        return lines
    }

    /// Returns only the findings, each with the name of its checker.
    /// - Parameter countMax: The limit for the violations of one checker, and for its reasons to be inconclusive.
    public func findingLines(countMax: Int) -> [String] {
        findings.checkers.flatMap { checker in
            Self.lines(checker, countMax: countMax).map { $0.hasPrefix(" ") ? $0 : "\(checker.judgement.name): \($0)" }
        }
    }

    static func line(_ name: String, _ result: String, _ details: String) -> String {
        let padding = { (text: String, width: Int) in String(repeating: " ", count: max(0, width - text.count)) }
        let line = "  \(name)\(padding(name, 16)) \(result)"
        return details.isEmpty ? line : "\(line)\(padding(result, 8)) \(details)"
    }

    private func line(_ judgement: CheckResult) -> String {
        if let checked = changes.first(where: { $0.kind.rawValue == judgement.name }) { return checked.line }
        if judgement.subject == .measurement { return Self.line(judgement.name, "measured", waits(judgement)) }
        // Only the HTML report has room for a table.
        let facts = judgement.statistics.filter { !Format.isTable($0.value) }.prefix(Self.statisticsMax)
            .map { "\(Format.words($0.name)) \(Format.statistic($0.value))" }
        return Self.line(judgement.name, judgement.validity.rawValue, facts.joined(separator: ", "))
    }

    /// Describes how long clients waited.
    private func waits(_ availability: CheckResult) -> String {
        let latencies = availability.statistics.first { $0.name == "latency_ms" }?.value
        var facts = ["p50", "p99", "max"].compactMap { name in
            latencies?[name]?.doubleValue.map { "\(name) \(Format.duration(nanoseconds: Int64($0 * 1e6)))" }
        }
        if let gap = recoveries.compactMap(\.longestGap.maximum).max() {
            facts.append("longest time without a success \(Format.duration(nanoseconds: gap))")
        }
        return facts.joined(separator: ", ")
    }

    private static func lines(_ entry: FindingList.Entry, as label: String) -> [String] {
        let details = entry.evidence.split(separator: "\n").map(String.init) + [entry.faultSentence].compactMap(\.self)
        return ["\(label): \(entry.sentence)"] + details.map { "  \($0)" }
    }

    private static func lines(_ checker: FindingList.CheckerFindings, countMax: Int) -> [String] {
        let violations = checker.violations.prefix(countMax).flatMap { lines($0, as: "BROKEN") }
        let omitted = checker.judgement.violationCount - min(countMax, checker.violations.count)
        return violations + (omitted > 0 ? ["and \(Format.count(omitted, "more contradiction"))"] : [])
            + checker.doubts.prefix(countMax).flatMap { lines($0, as: "unknown") }
    }
}
