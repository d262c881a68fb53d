import HistoryCheckers

/// How many changes of one kind were checked, and under which faults.
public struct CheckedChanges: Sendable {
    public let kind: ChangeKind
    public private(set) var validity: CheckResult.Validity
    /// The number of acknowledged changes.
    private(set) var count: Int
    /// For each kind of proven fault, the number of those changes that were in progress during one.
    private(set) var countsByFault: [String: Int]

    /// Returns an element for each kind that has a result.
    static func all(_ run: RunAnalysis, _ judgements: [CheckResult]) -> [CheckedChanges] {
        let faults = Dictionary(grouping: run.faults.filter { !$0.evidence.isEmpty }, by: \.kind)
        return ChangeKind.allCases.compactMap { kind in
            guard let judgement = judgements.first(where: { $0.name == kind.rawValue }) else { return nil }
            let changes = kind.changes(in: run.calls)
            let counts = faults.mapValues { spans in
                changes.count { call in spans.contains { $0.overlaps(call.nanoseconds) } }
            }
            return CheckedChanges(kind: kind, validity: judgement.validity, count: changes.count, countsByFault: counts)
        }
    }

    /// Adds up the changes of several runs, by kind.
    public static func totals(_ changes: [CheckedChanges]) -> [CheckedChanges] {
        ChangeKind.allCases.compactMap { kind in
            let parts = changes.filter { $0.kind == kind }
            guard var total = parts.first else { return nil }
            for part in parts.dropFirst() {
                total.count += part.count
                total.countsByFault.merge(part.countsByFault, uniquingKeysWith: +)
                if total.validity == .valid || part.validity == .invalid { total.validity = part.validity }
            }
            return total
        }
    }

    /// Such as `12 during kill, 40 during partition`.
    var underFaults: String {
        let parts = countsByFault.sorted { $0.key < $1.key }.map { "\(Format.count($0.value)) during \($0.key)" }
        return parts.isEmpty ? "no fault was recorded" : parts.joined(separator: ", ")
    }

    /// The line that a terminal shows.
    public var line: String {
        TerminalReport.line(
            kind.rawValue, validity.rawValue, "\(Format.count(count, "change")) checked; \(underFaults)")
    }
}
