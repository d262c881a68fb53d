import Foundation

/// Rewords the text that the state machine writes into an outcome before a caller reads it.
///
/// Outcomes are part of the state digest, so the state machine must keep writing exactly the text of earlier releases.
/// Otherwise a replayed log, or a follower in a mixed cluster, would reach a different digest.
enum OutcomeText {
    typealias Phrase = (stored: String, shown: String)

    /// The phrases of denial reasons and errors, with the wording that callers see. They are replaced in this order.
    static let phrases: [Phrase] = [
        ("what needs approval has to be stored by itself", "a memory that needs approval cannot be stored in a batch"),
        (
            "what needs approval has to be stored there, not moved",
            "the target namespace requires approval, so store the memory there instead of moving it"
        ),
        ("it has no keeper: clear it without a name", "the policy has no owner: clear it without an agent id"),
        ("a single store, delete or promote can wait", "a single store, update, delete or promote can wait"),
        ("its keepers: ", "policy owners: "),
        ("it has no right to this id", "it lacks permission to use this memory id"),
        ("it has no right ", "it lacks the permission "),
        (
            " asked for this, and has no right to it any more",
            " requested this action and no longer has permission for it"
        ),
        ("by somebody else, would become", "written by another agent, would become"),
        ("the new key is the old one", "the new key is the same as the old key"),
        ("is the last that can make others", "is the last admin key"),
        // Stands between the signer's name and the caller's.
        (" is no key of ", " is not a signing key of "),
        ("it does not fit the key and the texts", "it does not match the signing key and the text"),
        ("the key has no right to them", "the API key lacks permission for them"),
    ]

    /// The phrases of import notes.
    static let notePhrases: [Phrase] = [
        ("its life ended at ", "it expired at "),
        (" is here", " already exists"),
        (" and newer", " and is newer"),
        ("it was deleted here", "it was deleted in this store"),
        ("it was archived here", "it was archived in this store"),
        ("what it said is in the archive under", "the previous version is archived as"),
    ]

    /// Rewords a denial reason or an error.
    static func shown(_ stored: String) -> String { replacing(phrases, in: stored[...]) }

    /// Rewords an import note of the form `skipped 'TITLE' in NAMESPACE (ID): REASON`. The title is the user's text, so
    /// only the part after it is changed.
    static func shownNote(_ stored: String) -> String {
        guard let titleEnd = stored.range(of: "' in ", options: [.backwards, .literal])?.upperBound else {
            return stored
        }
        return stored[..<titleEnd] + replacing(notePhrases, in: stored[titleEnd...])
    }

    private static func replacing(_ phrases: [Phrase], in text: Substring) -> String {
        phrases.reduce(String(text)) { $0.replacingOccurrences(of: $1.stored, with: $1.shown) }
    }
}
