import JSON

/// A short remembered text, with the features by which `LaterFacts` compares it to others.
struct Fact {
    private static let bytesMax = 600
    /// English words with which a text may report a change. Such a text is shown with less similar facts.
    private static let changeWords: Set<String> = [
        "now", "anymore", "instead", "moved", "switched", "migrated", "changed", "replaced", "replaces", "renamed",
        "upgraded", "downgraded", "bumped", "raised", "lowered", "increased", "decreased", "reduced", "extended",
        "shortened", "dropped", "removed", "retired", "deprecated", "stopped", "reverted", "postponed", "rescheduled",
        "cancelled", "canceled", "abandoned", "gone", "formerly", "previously", "swapped", "ported", "rewritten",
        "rewrote", "slipped", "lifted", "decommissioned", "discontinued", "obsolete", "correction", "replacing",
        "adopted", "ended", "switching", "ditched", "upped", "reversed", "disabled", "relocated",
    ]
    private static let changePhrases: Set<String> = [
        "no longer", "no more", "any more", "took over", "takes over", "taken over", "handed over", "as of",
        "going forward", "rolled back", "went back", "pushed back", "shut down", "from today", "gave up", "has left",
        "rather than", "back to",
    ]
    private static let phraseStarts = Set(changePhrases.map { String($0.prefix { $0 != " " }) })

    let row: Int64
    let memory: Memory
    private let statedAt: String
    /// The words other than stop words, without the ending of a plural.
    let words: Set<String>
    let hasChangeWord: Bool

    /// - Returns: nil for a long text, and for one with a title of its own, such as a note or a conversation's turn.
    init?(_ memory: Memory, row: Int64, _ segmenter: TextSegmenter) {
        guard memory.content.utf8.count <= Self.bytesMax, memory.wasStoredWithoutTitle else { return nil }
        self.row = row
        self.memory = memory
        statedAt = memory.statedAt
        let all = segmenter.words(of: memory.content).map { String(decoding: $0, as: UTF8.self) }
        words = Set(
            all.filter(Self.isContentWord).map { $0.utf8.count > 3 && $0.hasSuffix("s") ? String($0.dropLast()) : $0 })
        hasChangeWord =
            all.contains(where: Self.changeWords.contains)
            || zip(all, all.dropFirst()).contains {
                Self.phraseStarts.contains($0) && Self.changePhrases.contains("\($0) \($1)")
            }
    }

    func isLater(than other: Fact) -> Bool { (statedAt, row) > (other.statedAt, other.row) }

    /// Whether most of the text is ASCII. An English model finds all texts of another script alike.
    var mayBeEnglish: Bool { 2 * memory.content.utf8.count { $0 < 0x80 } > memory.content.utf8.count }

    /// Whether one of `words` has a capital letter within a sentence, as the name of a tool or a person does.
    func hasName(_ word: String) -> Bool {
        let written = memory.content.split(separator: " ")
        return zip(written, written.dropFirst()).contains { previous, own in
            own.first?.isUppercase == true && previous.last?.isPunctuation == false && own.lowercased().hasPrefix(word)
        }
    }

    private static func isContentWord(_ word: String) -> Bool { !word.isEmpty && !RecallTerms.stopWords.contains(word) }

    /// Returns the Dice coefficient of the words, from 0 to 1.
    func overlap(with other: Fact) -> Double {
        2 * Double(words.intersection(other.words).count) / Double(max(1, words.count + other.words.count))
    }
}

extension Memory {
    fileprivate var wasStoredWithoutTitle: Bool {
        title.hasPrefix(content) || metadataObject[MetadataKey.derivedTitle] != nil
            || title.dropLast(12).hasSuffix("… #")
    }
}
