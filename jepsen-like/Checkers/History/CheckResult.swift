import JSON
import SimulationCheckers

/// The result of running one checker on a history.
///
/// An unknown result is never a pass. A checker that had nothing to examine reports unknown, not valid.
public struct CheckResult: Sendable {
    /// Whether the history satisfies the checked property, as in Jepsen's `:valid?`.
    public enum Validity: String, Sendable {
        case valid, unknown, invalid
    }
    /// What a result is about. Reports list results in this order.
    public enum Subject: CaseIterable, Sendable {
        /// A promise of the cluster.
        case guarantee
        /// Figures without a limit, which cannot fail.
        case measurement
        /// Whether the run was able to find a violation.
        case harness
    }
    /// A violation, or a reason why the result is unknown.
    public struct Finding: Hashable, Sendable {
        /// A one-sentence summary on the first line, followed by the evidence.
        public var text: String
        /// The history positions of the events to show with the finding.
        public var events: [Int]
        public init(_ text: String, events: [Int] = []) {
            self.text = text
            self.events = events
        }
    }
    private static let findingsMax = 20

    /// The name of the checker, such as `registers`.
    public var name: String
    public let subject: Subject
    /// The anomalies that were found, up to `findingsMax`.
    public private(set) var violations: [Finding] = []
    /// The reasons why the checker could not decide, up to `findingsMax`.
    public private(set) var unknownReasons: [Finding] = []
    /// The total number of violations, including those omitted from `violations`.
    public private(set) var violationCount = 0
    /// Statistics for the report, such as the number of operations checked.
    public var statistics: [(name: String, value: JSONValue)] = []

    public init(_ name: String, subject: Subject = .guarantee) {
        self.name = name
        self.subject = subject
    }

    public var validity: Validity { violationCount > 0 ? .invalid : unknownReasons.isEmpty ? .valid : .unknown }

    /// Records a violation, which makes the result invalid.
    public mutating func addViolation(_ text: @autoclosure () -> String, events: [Int] = []) {
        violationCount += 1
        if violations.count < CheckResult.findingsMax { violations.append(Finding(text(), events: events)) }
    }
    /// Records why the checker cannot decide, which makes the result unknown unless it has a violation.
    public mutating func markUnknown(_ text: @autoclosure () -> String, events: [Int] = []) {
        if unknownReasons.count < CheckResult.findingsMax { unknownReasons.append(Finding(text(), events: events)) }
    }
    /// Adds a named count to the statistics.
    public mutating func addStatistic(_ name: String, _ value: Int) {
        statistics.append((name, .integer(Int64(value))))
    }

    public var json: JSONValue {
        let texts = { (findings: [Finding]) in
            JSONValue.array(
                findings.map { finding in
                    ["text": .string(finding.text), "events": .array(finding.events.map { .integer(Int64($0)) })]
                })
        }
        return [
            "name": .string(name), "result": .string(validity.rawValue), "violations": texts(violations),
            "violation_count": .integer(Int64(violationCount)), "doubts": texts(unknownReasons),
            "facts": .object(JSONObject(statistics.map { ($0.name, $0.value) })),
        ]
    }
}

extension [CheckResult] {
    /// The worst validity among the results; unknown if there are none.
    public var overallValidity: CheckResult.Validity {
        if contains(where: { $0.validity == .invalid }) { return .invalid }
        return isEmpty || contains { $0.validity == .unknown } ? .unknown : .valid
    }
}
