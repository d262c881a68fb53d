import TextFormats

/// Warnings about a text that is stored as it was sent.
public enum TextWarnings {
    /// Returns a warning if the text of the memory `id` seems to hold a password, key or token.
    public static func credential(in text: String, id: String) -> String? {
        var text = text
        guard case .success(let filter) = filter, filter.redact(&text) > 0 else { return nil }
        return "This text looks like it holds a credential, which every reader of the namespace can now see. "
            + "To remove it for good: mneme erase \(id)"
    }

    /// Whether a correction is shorter than the old text, and has at most half as many lines and sentences.
    public static func dropsMost(of old: String, for new: String) -> Bool {
        3 * new.utf8.count < 2 * old.utf8.count && 2 * statementCount(new) <= statementCount(old)
            || 3 * statementCount(new) <= statementCount(old)
    }

    private static let filter = Result { try CredentialFilter() }

    private static func statementCount(_ text: String) -> Int {
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
        let sentences = lines.flatMap { $0.split(separator: /[.!?;]\s|。/) }
        return max(1, sentences.count { $0.contains(where: \.isLetter) })
    }
}
