/// The technical terms that a report explains in pop-ups.
///
/// The explanations must assume no knowledge of consensus.
enum Glossary {
    /// A technical term. Its raw value is the text that the page shows.
    enum Term: String, CaseIterable {
        case linearizable, serializable, leader, term, evidence, process
        case unknownOutcome = "unknown"
        case unknownVerdict = "not a pass"
        case quantiles = "p50 and p99"
        case logIndex = "log index"

        var identifier: String { "term-\(self)" }

        var explanation: String {
            switch self {
            case .linearizable:
                """
                The nodes together behave like one machine that does one thing after another. As soon as a write is \
                acknowledged, everybody who reads later sees it, whichever node they ask.
                """
            case .serializable:
                """
                Several steps that belong together take effect as a whole, as if the groups of steps had been done one \
                after the other.
                """
            case .leader:
                "The node that puts all changes in order. When it falls silent, the others elect another one."
            case .term:
                "The number of an election. Each new leader has a higher one, and a term never has two leaders."
            case .evidence:
                """
                Something measured that shows that a fault took effect, such as a changed process number. A fault \
                without it may never have happened, and then the run proves nothing about it.
                """
            case .process:
                """
                One client, which asks for one thing at a time. After an operation whose end is unknown it goes on \
                under a new number, because the old request may still be on its way.
                """
            case .unknownOutcome:
                """
                No answer came, or none that tells. The operation may have taken effect, or may do so later. Both must \
                be reckoned with.
                """
            case .unknownVerdict:
                "The judge found no contradiction, but could not look at everything that the promise is about."
            case .quantiles:
                "Half of the operations took at most p50, and 99 of 100 took at most p99. The slowest 1 % took longer."
            case .logIndex:
                "The place of a change in the list that all nodes agree on. The node reports it with its answer."
            }
        }
    }

    /// Returns a button that opens the term's explanation. It works without JavaScript.
    static func button(_ term: Term, _ text: String? = nil) -> Markup {
        """
        <button type="button" class="term" popovertarget="\(term.identifier)">\(text ?? term.rawValue)</button>
        """
    }

    /// The pop-ups that the buttons open. Include them once per page.
    static var explanations: Markup {
        let notes = Term.allCases.map { term -> Markup in
            """
            <div popover id="\(term.identifier)" class="note"><strong>\(term.rawValue)</strong>
            \(term.explanation)</div>

            """
        }
        return "\(notes)"
    }
}
