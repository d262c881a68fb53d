import HistoryCheckers

/// The findings of all checkers, each with its related calls and its anchor on the page.
///
/// This type numbers the violations and orders the checkers: the four kinds of change come first, and then each
/// subject with its worst result first.
struct FindingList: Sendable {
    struct Entry: Sendable {
        let finding: CheckResult.Finding
        /// The indices of the calls that the finding refers to, limited to the first few dozen, which is enough to
        /// locate it.
        let named: [Int]
        /// The named calls plus their context. Empty for an inconclusive finding.
        let surrounding: [Int]
        /// The anchor of the counter-example. Nil for an inconclusive finding and for one that refers to no call.
        let anchor: String?
        /// Names the faults between the named calls. Nil for an inconclusive finding and for one without calls.
        let faultSentence: String?
        /// The link that shows the finding's events in the timeline, or nil if it refers to none.
        fileprivate(set) var timelineLink: String?

        /// The first line of the finding, which states what is wrong.
        var sentence: String { finding.text.split(separator: "\n", maxSplits: 1).first.map(String.init) ?? "" }
        var evidence: String {
            let parts = finding.text.split(separator: "\n", maxSplits: 1)
            return parts.count > 1 ? String(parts[1]) : ""
        }
    }
    struct CheckerFindings: Sendable {
        let judgement: CheckResult
        fileprivate(set) var violations: [Entry]
        fileprivate(set) var doubts: [Entry]
    }

    private static let namedMax = 40
    private static let faultsMax = 8

    private(set) var checkers: [CheckerFindings]
    let embedded: EmbeddedCalls

    init(_ judgements: [CheckResult], _ run: RunAnalysis) {
        var violationCount = 0
        checkers = FindingList.ordered(judgements).map { judgement in
            let violations = judgement.violations.map { finding in
                violationCount += 1
                return FindingList.entry(finding, run, violationNumber: violationCount)
            }
            return CheckerFindings(
                judgement: judgement, violations: violations,
                doubts: judgement.unknownReasons.map { FindingList.entry($0, run, violationNumber: nil) })
        }
        let needed = checkers.flatMap { $0.violations + $0.doubts }.flatMap { $0.named + $0.surrounding }
        embedded = EmbeddedCalls(count: run.calls.count, needed: Set(needed))
        for checker in checkers.indices {
            for entry in checkers[checker].violations.indices { link(&checkers[checker].violations[entry], run) }
            for entry in checkers[checker].doubts.indices { link(&checkers[checker].doubts[entry], run) }
        }
    }

    private static func entry(_ finding: CheckResult.Finding, _ run: RunAnalysis, violationNumber: Int?) -> Entry {
        let named = Array(run.calls(of: finding).prefix(namedMax))
        return Entry(
            finding: finding, named: named,
            surrounding: violationNumber == nil ? [] : RelatedCalls.calls(around: named, in: run.calls),
            anchor: named.isEmpty ? nil : violationNumber.map { "violation-\($0)" },
            faultSentence: violationNumber == nil ? nil : faultSentence(named.map { run.calls[$0].nanoseconds }, run))
    }

    private static func ordered(_ judgements: [CheckResult]) -> [CheckResult] {
        let kinds = ChangeKind.allCases.flatMap { kind in judgements.filter { $0.name == kind.rawValue } }
        let others = judgements.filter { ChangeKind(rawValue: $0.name) == nil }
        let worstFirst = [CheckResult.Validity.invalid, .unknown, .valid].flatMap { result in
            others.filter { $0.validity == result }
        }
        return kinds + CheckResult.Subject.allCases.flatMap { subject in worstFirst.filter { $0.subject == subject } }
    }

    private static func faultSentence(_ periods: [ClosedRange<Int64>], _ run: RunAnalysis) -> String? {
        guard let first = periods.map(\.lowerBound).min(), let last = periods.map(\.upperBound).max() else {
            return nil
        }
        let faults = run.faults.filter { $0.overlaps(first...last) }
        let place = periods.count == 1 ? "during this operation" : "between these operations"
        guard !faults.isEmpty else { return "No fault was recorded \(place)." }
        let clauses = faults.prefix(faultsMax).map { fault in
            let details = [fault.kind] + fault.nodes + ["at " + Format.moment(nanoseconds: fault.beganNanoseconds)]
            return "\(FaultDescription.clause(fault.kind)) (\(details.joined(separator: ", ")))"
        }
        let rest = faults.count > faultsMax ? ["and \(Format.count(faults.count - faultsMax)) more"] : []
        return "Faults \(place): \((clauses + rest).joined(separator: "; "))."
    }

    private func link(_ entry: inout Entry, _ run: RunAnalysis) {
        if !entry.named.isEmpty {
            entry.timelineLink = "#calls-" + pageIndices(entry.named)
        } else if let moment = run.moment(of: entry.finding) {
            entry.timelineLink = "#time-\(moment / 1_000)"
        }
    }

    /// Returns the page indices of these calls as the comma-separated list that the script expects.
    func pageIndices(_ calls: [Int]) -> String {
        calls.map { String(embedded.pageIndex(of: $0)) }.joined(separator: ",")
    }
}
