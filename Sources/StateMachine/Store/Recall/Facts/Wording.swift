/// The words of a text, by which a near copy is recognised: a fact with the form of another, but about another host,
/// ticket or customer.
struct Wording {
    /// Two texts have the same form if they begin with this many equal words, if the Dice coefficient of their words is
    /// this high, or if they share this many words. The last two suit short facts and long notes.
    private static let openingWordCount = 2
    private static let overlapMin = 0.5
    private static let sharedWordsMin = 12

    private let opening: ArraySlice<String>
    /// The words other than stop words, without a plural *s*. `eu-west-1` counts whole and by its parts.
    private let words: Set<String>

    init(_ text: String) {
        func isWordCharacter(_ byte: UInt8) -> Bool { ASCII.isAlphanumeric(byte) || byte >= 0x80 }
        let bytes = Array(text.lowercased().utf8)
        let whole = bytes.split { !isWordCharacter($0) && !"-._/".utf8.contains($0) }
            .compactMap { run -> String? in
                guard let first = run.firstIndex(where: isWordCharacter),
                    let last = run.lastIndex(where: isWordCharacter)
                else { return nil }
                return String(decoding: run[first...last], as: UTF8.self)
            }
        let parts = bytes.split { !isWordCharacter($0) }.map { String(decoding: $0, as: UTF8.self) }
        opening = whole.prefix(Self.openingWordCount)
        words = Set((whole + parts).filter { !RecallTerms.stopWords.contains($0) }.map(Fact.singular))
    }

    /// Whether this text has the form of `earlier`, but lacks a word by which the query asks for that.
    func isAboutOtherThing(than earlier: Wording, asked query: Wording) -> Bool {
        hasForm(of: earlier) && !earlier.words.intersection(query.words).isSubset(of: words)
    }

    private func hasForm(of other: Wording) -> Bool {
        let sharedCount = words.intersection(other.words).count
        let overlap = 2 * Double(sharedCount) / Double(max(1, words.count + other.words.count))
        return opening == other.opening || overlap >= Self.overlapMin || sharedCount >= Self.sharedWordsMin
    }
}
