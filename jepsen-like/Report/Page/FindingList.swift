import HistoryCheckers

/// The findings of all checkers, each with its related calls and its anchor on the page.
///
/// This type orders the checkers, worst result first, and numbers the violations.
struct FindingList: Sendable {
    struct Entry: Sendable {
        let finding: Judgement.Finding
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
    struct Judge: Sendable {
        let judgement: Judgement
        fileprivate(set) var violations: [Entry]
        fileprivate(set) var doubts: [Entry]
    }

    private static let namedMax = 40

    private(set) var judges: [Judge]
    let embedded: EmbeddedCalls

    init(_ judgements: [Judgement], _ run: RunAnalysis) {
        let order: [Judgement.Result] = [.invalid, .unknown, .valid]
        var violationCount = 0
        judges = order.flatMap { result in judgements.filter { $0.result == result } }.map { judgement in
            let violations = judgement.violations.map { finding in
                violationCount += 1
                return FindingList.entry(finding, run, violationNumber: violationCount)
            }
            return Judge(
                judgement: judgement, violations: violations,
                doubts: judgement.doubts.map { FindingList.entry($0, run, violationNumber: nil) })
        }
        let needed = judges.flatMap { $0.violations + $0.doubts }.flatMap { $0.named + $0.surrounding }
        embedded = EmbeddedCalls(count: run.calls.count, needed: Set(needed))
        for checker in judges.indices {
            for entry in judges[checker].violations.indices { link(&judges[checker].violations[entry], run) }
            for entry in judges[checker].doubts.indices { link(&judges[checker].doubts[entry], run) }
        }
    }

    private static func entry(_ finding: Judgement.Finding, _ run: RunAnalysis, violationNumber: Int?) -> Entry {
        let named = Array(run.calls(of: finding).prefix(namedMax))
        return Entry(
            finding: finding, named: named,
            surrounding: violationNumber == nil ? [] : Surroundings.calls(around: named, in: run.calls),
            anchor: named.isEmpty ? nil : violationNumber.map { "violation-\($0)" })
    }

    private func link(_ entry: inout Entry, _ run: RunAnalysis) {
        if !entry.named.isEmpty {
            entry.timelineLink = "#calls-" + places(entry.named)
        } else if let moment = run.moment(of: entry.finding) {
            entry.timelineLink = "#time-\(moment / 1_000)"
        }
    }

    /// Returns the page indices of these calls as the comma-separated list that the script expects.
    func places(_ calls: [Int]) -> String {
        calls.map { String(embedded.place(of: $0)) }.joined(separator: ",")
    }
}
