import HistoryCheckers

/// Every finding of every judge, with the calls that belong to it and its address on the page.
///
/// The judges are ordered and the violations numbered here.
struct FindingList: Sendable {
    struct Entry: Sendable {
        let finding: Judgement.Finding
        /// Numbers of the calls it names, the first few dozen: they say where to look.
        let named: [Int]
        /// These and what one needs to see beside them; empty for a doubt.
        let surrounding: [Int]
        /// Of its counter-example; nil for a doubt, and where no call is named.
        let anchor: String?
        /// Shows the events in the timeline; nil where none is named.
        fileprivate(set) var timelineLink: String?

        /// What is wrong, in a sentence.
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
        for judge in judges.indices {
            for entry in judges[judge].violations.indices { link(&judges[judge].violations[entry], run) }
            for entry in judges[judge].doubts.indices { link(&judges[judge].doubts[entry], run) }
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

    /// The numbers that these calls have on the page, as the script takes them.
    func places(_ calls: [Int]) -> String {
        calls.map { String(embedded.place(of: $0)) }.joined(separator: ",")
    }
}
