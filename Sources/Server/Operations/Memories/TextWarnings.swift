import TextFormats

/// Warnings about a text that is remembered or corrected.
public enum TextWarnings {
    /// Returns the warnings for a text that the memory `id` holds as `stored`.
    static func all(for sent: String, storedAs stored: String, id: String) -> [String] {
        [spelling(of: sent, storedAs: stored, id: id), credential(in: stored, id: id)].compactMap { $0 }
    }

    /// Warns unless only the first letter or a full stop differs, because `Polish` may not mean `polish`.
    private static func spelling(of sent: String, storedAs stored: String, id: String) -> String? {
        guard sent != stored else { return nil }
        let texts = [sent, stored].map { WrittenText.trimmed($0).dropFirst().filter { !".。".contains($0) } }
        guard texts[0] != texts[1] else { return nil }
        return "The stored text differs in case or final punctuation. If that matters, correct \(id)."
    }

    /// Returns a warning if the text of the memory `id` seems to hold a password, key or token.
    private static func credential(in text: String, id: String) -> String? {
        var text = text
        guard case .success(let filter) = filter, filter.redact(&text) > 0 else { return nil }
        return "This text looks like it holds a credential, which every reader of the namespace can now see. "
            + "To remove it for good: " + ["mneme", "erase"].shellCommand(with: [id])
    }

    /// Whether a correction has far fewer statements than the old text, or lacks the words of most of them.
    public static func dropsMost(of old: String, for new: String) -> Bool {
        let before = statements(in: old)
        let after = statements(in: new)
        let count = max(1, after.count)
        let kept = Set(after.joined())
        let dropped = before.count { 2 * $0.count(where: kept.contains) < $0.count }
        return 3 * new.utf8.count < 2 * old.utf8.count && 2 * count <= before.count || 3 * count <= before.count
            || before.count >= 3 && 2 * dropped > before.count
    }

    private static let filter = Result { try CredentialFilter() }

    /// Returns the words of each line and sentence, except for headings.
    private static func statements(in text: String) -> [[Substring]] {
        let lines = text.split(whereSeparator: \.isNewline).filter { !$0.hasPrefix("#") }
        let sentences = lines.flatMap { $0.split(separator: /[.!?;]\s|。/) }
        return sentences.map { $0.lowercased().split { !$0.isLetter } }.filter { !$0.isEmpty }
    }
}
