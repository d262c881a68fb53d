import JSON
/// What one judge says of a run.
///
/// "Unknown" is never a pass, and a judge that had nothing to look at says unknown, not valid.
import SimulationCheckers

public struct Judgement: Sendable {
    public enum Result: String, Sendable {
        case valid, unknown, invalid
    }
    /// A contradiction or a doubt.
    public struct Finding: Hashable, Sendable {
        /// The first line is a sentence; the others are evidence.
        public var text: String
        /// Places of the events to show beside it.
        public var events: [Int]
        public init(_ text: String, events: [Int] = []) {
            self.text = text
            self.events = events
        }
    }
    private static let findingsMax = 20

    /// Of the judge, such as `registers`.
    public var name: String
    /// What does not hold.
    public private(set) var violations: [Finding] = []
    /// What could not be decided.
    public private(set) var doubts: [Finding] = []
    /// How many violations there were, listed or not.
    public private(set) var violationCount = 0
    /// Figures for the report, such as how many operations were looked at.
    public var facts: [(name: String, value: JSONValue)] = []

    public init(_ name: String) { self.name = name }

    public var result: Result { violationCount > 0 ? .invalid : doubts.isEmpty ? .valid : .unknown }

    public mutating func violated(_ text: @autoclosure () -> String, events: [Int] = []) {
        violationCount += 1
        if violations.count < Judgement.findingsMax { violations.append(Finding(text(), events: events)) }
    }
    public mutating func doubt(_ text: @autoclosure () -> String, events: [Int] = []) {
        if doubts.count < Judgement.findingsMax { doubts.append(Finding(text(), events: events)) }
    }
    public mutating func fact(_ name: String, _ value: Int) { facts.append((name, .integer(Int64(value)))) }

    public var json: JSONValue {
        let texts = { (findings: [Finding]) in
            JSONValue.array(
                findings.map { finding in
                    ["text": .string(finding.text), "events": .array(finding.events.map { .integer(Int64($0)) })]
                })
        }
        return [
            "name": .string(name), "result": .string(result.rawValue), "violations": texts(violations),
            "violation_count": .integer(Int64(violationCount)), "doubts": texts(doubts),
            "facts": .object(JSONObject(facts.map { ($0.name, $0.value) })),
        ]
    }
}

extension [Judgement] {
    /// The worst of all; unknown when nobody judged.
    public var overallResult: Judgement.Result {
        if contains(where: { $0.result == .invalid }) { return .invalid }
        return isEmpty || contains { $0.result == .unknown } ? .unknown : .valid
    }
}
