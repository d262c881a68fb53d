import HistoryCheckers

/// The findings of all checkers, each with its related calls and its anchor on the page.
///
/// This type orders the checkers, worst result first, and numbers the violations.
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

    private(set) var checkers: [CheckerFindings]
    let embedded: EmbeddedCalls

    init(_ judgements: [CheckResult], _ run: RunAnalysis) {
        let order: [CheckResult.Validity] = [.invalid, .unknown, .valid]
        var violationCount = 0
        checkers = order.flatMap { result in judgements.filter { $0.validity == result } }.map { judgement in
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
            anchor: named.isEmpty ? nil : violationNumber.map { "violation-\($0)" })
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
