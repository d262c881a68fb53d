/// Helpers for findings that cite calls as their evidence.
///
/// A history with nothing to check proves nothing, so it does not pass.
extension CheckResult {
    /// - Parameter calls: the evidence. Each is printed on its own line below the sentence, and its events are attached
    ///   to the finding.
    mutating func addViolation(_ sentence: @autoclosure () -> String, by calls: [Call]) {
        addViolation(CheckResult.text(sentence(), calls), events: CheckResult.eventPositions(calls))
    }

    mutating func markUnknown(_ sentence: @autoclosure () -> String, about calls: [Call]) {
        markUnknown(CheckResult.text(sentence(), calls), events: CheckResult.eventPositions(calls))
    }

    /// Marks the result unknown if `count` is zero, because the history then lacks the operations that the checker
    /// needs.
    /// - Parameter what: a singular noun phrase for the counted operations, such as "successful read".
    public mutating func requireAny(_ count: Int, _ what: String) {
        if count == 0 { markUnknown("the history has no \(what), so this property was not tested") }
    }

    private static func text(_ sentence: String, _ calls: [Call]) -> String {
        ([sentence] + calls.map(\.description)).joined(separator: "\n")
    }

    private static func eventPositions(_ calls: [Call]) -> [Int] {
        calls.flatMap { $0.completed == .max ? [$0.invoked] : [$0.invoked, $0.completed] }
    }
}
