/// Rewords the text that apply writes into an outcome before a caller reads it.
///
/// Outcomes are part of the state digest, so apply must keep writing exactly the text of earlier releases. Otherwise a
/// replayed log, or a follower in a mixed cluster, would reach a different digest.
enum OutcomeText {
    /// Each stored phrase with the wording that callers see. The first phrase that matches at a position wins.
    static let phrases: [(stored: String, shown: String)] = [
        ("what needs approval has to be stored by itself", "a memory that needs approval cannot be stored in a batch"),
        (
            "what needs approval has to be stored there, not moved",
            "the target namespace requires approval, so store the memory there instead of moving it"
        ),
        ("it has no keeper: clear it without a name", "the policy has no owner: clear it without an agent id"),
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
        (" is no key of ", " is not a signing key of "),
        ("it does not fit the key and the texts", "it does not match the signing key and the text"),
        ("its life ended at ", "it expired at "),
        (" is here and newer", " already exists and is newer"),
        (" is here", " already exists"),
        ("it was deleted here", "it was deleted in this store"),
        ("it was archived here", "it was archived in this store"),
        ("what it said is in the archive under", "the previous version is archived as"),
        ("the key has no right to them", "the API key lacks permission for them"),
    ]

    /// Returns `stored` with its phrases reworded. Titles and names, which apply puts in single quotes, are unchanged.
    static func shown(_ stored: String) -> String {
        var result = ""
        var rest = stored[...]
        while let first = rest.first {
            if let phrase = phrases.first(where: { rest.utf8.starts(with: $0.stored.utf8) }) {
                result += phrase.shown
                rest = Substring(rest.utf8.dropFirst(phrase.stored.utf8.count))
                continue
            }
            let length = first == "'" ? quotedLength(of: rest) : 1
            result += rest.prefix(length)
            rest = rest.dropFirst(length)
        }
        return result
    }

    /// The length of the quotation that starts `text`. A quote that a letter follows is an apostrophe inside it.
    private static func quotedLength(of text: Substring) -> Int {
        let closing = zip(text.dropFirst(), text.dropFirst(2)).enumerated().first { _, pair in
            pair.0 == "'" && !pair.1.isLetter
        }
        return closing.map { $0.offset + 2 } ?? text.count
    }
}
