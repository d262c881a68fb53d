import JSON
import Synchronization

/// The features by which a short remembered text is compared with later ones. It holds no text.
final class Fact: Sendable {
    enum WordKind {
        /// A word of one or two bytes.
        case short
        case ordinary
        /// A word that has a capital letter within a sentence, as the name of a tool or a person does.
        case name
    }

    private struct Verdict {
        var row: Int64
        var version: UInt64
        var logit: Float
    }

    private static let bytesMax = 600
    private static let longWordCount = 10
    private static let verdictsMax = 6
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
    private let version: UInt64
    /// The memory's `updated_at`, which a recall can change without changing the version.
    let updatedAt: String
    private let createdAt: String
    private let statedAt: String
    /// The hashes of the words other than stop words, without the ending of a plural.
    let words: [IntegerKey: WordKind]
    let hasChangeWord: Bool
    /// Whether most of the text is ASCII. An English model finds all texts of another script alike.
    let mayBeEnglish: Bool
    /// Whether no other language is recognised either. The judge reads only such facts.
    let isEnglish: Bool
    /// What the judge last said of later facts.
    private let verdicts = Mutex<[Verdict]>([])

    /// Returns false for a long text, and for one with a title of its own, such as a note.
    static func isFact(_ memory: Memory) -> Bool {
        memory.content.utf8.count <= bytesMax && memory.wasStoredWithoutTitle
    }

    init?(_ memory: Memory, row: Int64, version: UInt64, _ segmenter: TextSegmenter) {
        guard Self.isFact(memory) else { return nil }
        self.row = row
        self.version = version
        updatedAt = memory.updatedAt
        createdAt = memory.createdAt
        statedAt = memory.statedAt
        mayBeEnglish = 2 * memory.content.utf8.count { $0 < 0x80 } > memory.content.utf8.count
        isEnglish = mayBeEnglish && NonEnglishQuery.contentWords(of: memory.content) == nil
        let all = segmenter.words(of: memory.content).map { String(decoding: $0, as: UTF8.self) }
        words = Self.kinds(of: all.filter(Self.isContentWord), in: memory.content)
        hasChangeWord =
            all.contains(where: Self.changeWords.contains)
            || zip(all, all.dropFirst()).contains {
                Self.phraseStarts.contains($0) && Self.changePhrases.contains("\($0) \($1)")
            }
    }

    private static func kinds(of words: [String], in text: String) -> [IntegerKey: WordKind] {
        let written = text.split(separator: " ")
        let names = zip(written, written.dropFirst())
            .filter { previous, own in own.first?.isUppercase == true && previous.last?.isPunctuation == false }
            .map { $1.lowercased() }
        var kinds: [IntegerKey: WordKind] = [:]
        for word in words {
            let singular = singular(of: word)
            let isName = names.contains { $0.hasPrefix(singular) }
            kinds[IntegerKey(singular.hashValue)] = singular.utf8.count <= 2 ? .short : isName ? .name : .ordinary
        }
        return kinds
    }

    static func singular(of word: String) -> String {
        word.utf8.count > 3 && word.hasSuffix("s") ? String(word.dropLast()) : word
    }

    private static func isContentWord(_ word: String) -> Bool { !word.isEmpty && !RecallTerms.stopWords.contains(word) }

    /// The memory that it takes, including its three times, its verdicts and its slot in a dictionary.
    var heapBytes: Int { 576 + 12 * words.capacity }

    func isLater(than other: Fact) -> Bool { (date(beside: other), row) > (other.date(beside: self), other.row) }

    /// A recall that promotes a memory renews its `updated_at`, but not its version. So of two facts, the one that was
    /// written first counts from its creation.
    private func date(beside other: Fact) -> String { version < other.version ? min(createdAt, statedAt) : statedAt }

    /// Returns the judge's logit for this version of a later fact, and calls `judge` only if it is not known.
    func verdict(on later: Fact, by judge: () -> Float) -> Float {
        let known = verdicts.withLock { $0.first { $0.row == later.row && $0.version == later.version } }
        if let known { return known.logit }
        let verdict = Verdict(row: later.row, version: later.version, logit: judge())
        verdicts.withLock { $0 = $0.suffix(Self.verdictsMax - 1) + [verdict] }
        return verdict.logit
    }

    /// Whether a word of change sets this fact apart from an earlier one. In a long text, it may be about anything.
    func statesChange(beside earlier: Fact) -> Bool {
        hasChangeWord && !earlier.hasChangeWord && earlier.words.count < Self.longWordCount
    }

    func sharedWordCount(with other: Fact) -> Int { words.keys.count { other.words[$0] != nil } }

    /// Returns the Dice coefficient of the words, from 0 to 1.
    func overlap(with other: Fact) -> Double {
        2 * Double(sharedWordCount(with: other)) / Double(max(1, words.count + other.words.count))
    }
}

extension Memory {
    fileprivate var wasStoredWithoutTitle: Bool {
        title.hasPrefix(content) || metadataObject[MetadataKey.derivedTitle] != nil
            || title.dropLast(12).hasSuffix("… #")
    }
}
