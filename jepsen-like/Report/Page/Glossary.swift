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
                The cluster behaves like a single machine that executes one operation at a time. Once a write is \
                acknowledged, every later read sees it, on any node.
                """
            case .serializable:
                "Transactions take effect atomically, as if they had run one after another."
            case .leader:
                "The node that orders all writes. If it stops responding, the others elect a new leader."
            case .term:
                "The number of an election. Each new leader has a higher one, and a term never has two leaders."
            case .evidence:
                """
                A measurement that shows that a fault took effect, such as a changed process id. A fault without \
                evidence may never have happened, so the run proves nothing about it.
                """
            case .process:
                """
                A logical client that runs one operation at a time. After an operation with an unknown outcome it \
                continues under a new number, because the old request may still be in flight.
                """
            case .unknownOutcome:
                """
                There was no response, or an inconclusive one. The operation may have taken effect, may do so later, \
                or may never do so. The checkers allow for each case.
                """
            case .unknownVerdict:
                "The checker found no violation, but could not check the whole guarantee."
            case .quantiles:
                "Half of the operations took at most p50, and 99 of 100 took at most p99. The slowest 1 % took longer."
            case .logIndex:
                "The position of a write in the replicated log. The node reports it in its response."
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
