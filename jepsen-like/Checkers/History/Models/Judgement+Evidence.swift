/// Helpers for findings that cite calls as their evidence.
///
/// A history with nothing to check proves nothing, so it does not pass.
extension Judgement {
    /// - Parameter calls: the evidence. Each is printed on its own line below the sentence, and its events are attached
    ///   to the finding.
    mutating func violated(_ sentence: @autoclosure () -> String, by calls: [Call]) {
        violated(Judgement.text(sentence(), calls), events: Judgement.places(calls))
    }

    mutating func doubt(_ sentence: @autoclosure () -> String, about calls: [Call]) {
        doubt(Judgement.text(sentence(), calls), events: Judgement.places(calls))
    }

    /// Marks the result unknown if `count` is zero, because the history then lacks the operations that the checker
    /// needs.
    /// - Parameter what: a singular noun phrase for the counted operations, such as "successful read".
    public mutating func need(_ count: Int, _ what: String) {
        if count == 0 { doubt("the history has no \(what), so this property was not tested") }
    }

    private static func text(_ sentence: String, _ calls: [Call]) -> String {
        ([sentence] + calls.map(\.description)).joined(separator: "\n")
    }

    private static func places(_ calls: [Call]) -> [Int] {
        calls.flatMap { $0.completed == .max ? [$0.invoked] : [$0.invoked, $0.completed] }
    }
}
