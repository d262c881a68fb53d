/// The violations and undecided checks that a checker found.
///
/// An undecided check is not a pass, so callers must count it.
public struct CheckerReport: Sendable, CustomStringConvertible {
    /// Descriptions of the violations, with keys, operations, times and indexes. At most `violationsMax` are retained.
    public private(set) var violations: [String] = []
    /// Descriptions of the checks that could not be decided within the search limits.
    public private(set) var undecided: [String] = []
    private static let violationsMax = 20

    public init() {}

    public var isValid: Bool { violations.isEmpty && undecided.isEmpty }

    public mutating func addViolation(_ text: @autoclosure () -> String) {
        if violations.count < CheckerReport.violationsMax { violations.append(text()) }
    }
    public mutating func addUndecided(_ text: @autoclosure () -> String) {
        if undecided.count < CheckerReport.violationsMax { undecided.append(text()) }
    }
    public mutating func add(_ other: CheckerReport) {
        for violation in other.violations { addViolation(violation) }
        for text in other.undecided { addUndecided(text) }
    }

    public var description: String {
        isValid ? "valid" : (violations + undecided.map { "undecided: " + $0 }).joined(separator: "\n")
    }
}
