/// Findings about calls.
///
/// A finding lists its calls as evidence. A history with nothing to judge proves nothing and does not pass.
extension Judgement {
    /// - Parameter calls: shown below the sentence, one a line; their places are the evidence.
    mutating func violated(_ sentence: @autoclosure () -> String, by calls: [Call]) {
        violated(Judgement.text(sentence(), calls), events: Judgement.places(calls))
    }

    mutating func doubt(_ sentence: @autoclosure () -> String, about calls: [Call]) {
        doubt(Judgement.text(sentence(), calls), events: Judgement.places(calls))
    }

    /// Says so when the history has none of what the judge needs.
    public mutating func need(_ count: Int, _ what: String) {
        if count == 0 { doubt("there was no \(what), so this was not put to the test") }
    }

    private static func text(_ sentence: String, _ calls: [Call]) -> String {
        ([sentence] + calls.map(\.description)).joined(separator: "\n")
    }

    private static func places(_ calls: [Call]) -> [Int] {
        calls.flatMap { $0.completed == .max ? [$0.invoked] : [$0.invoked, $0.completed] }
    }
}
