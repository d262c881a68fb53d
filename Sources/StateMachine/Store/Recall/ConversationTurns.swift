import Glibc

/// Heuristics for what a model cannot see in one turn of a conversation: who is speaking, and which question the turn
/// replies to.
///
/// To the reranker, *Ana: I moved* and *Ben: You moved, Ana?* are equally about Ana, and the second is more similar to
/// the query.
enum ConversationTurns {
    /// The boost for a turn whose speaker is named in the query. It is small, because one speaker may also report on
    /// another.
    static let speakerBoost = 0.15
    /// A reply that scores below the preceding turn gains this fraction of the difference. The turn that asks is most
    /// similar to the query, but the next turn has the answer.
    static let replyGapFraction = 0.6
    /// Further speakers are sought in this many leading bytes.
    private static let openingBytes = 2_048
    /// Mentions of a name are sought in this many leading characters.
    private static let mentionLength = 400
    /// The speaker's name must appear within this many bytes of the start.
    private static let headingBytes = 80
    /// A turn counts as a question if it has a question mark within this many bytes of its end.
    private static let endingBytes = 160
    /// A memory stored more than this many seconds after a turn is not a reply to it.
    private static let replySecondsMax: Int64 = 3_600

    /// A name with fewer turns may be a label, as in `Decision: …`.
    static let participantTurnsMin = 3

    /// Returns the speakers who take part in a conversation. There are none, or at least two.
    static func participants(among speakers: [String?]) -> Set<String> {
        let counts = Dictionary(speakers.compactMap { $0.map { ($0, 1) } }, uniquingKeysWith: +)
        let participants = Set(counts.filter { $0.value >= participantTurnsMin }.keys)
        return participants.count > 1 ? participants : []
    }

    /// Whether a word of the question, other than its first, looks like a name.
    static func hasName(_ question: String) -> Bool { !names(among: words(of: question.prefix(1_000))).isEmpty }

    /// Returns, for each memory, whether its speaker is named in the query.
    ///
    /// Speakers are taken from the start of the content. Titles are used only if no content matches, because the title
    /// of a turn may name both participants. A note or transcript that mentions the speaker counts too, so that it does
    /// not fall behind that person's turns.
    /// - Parameter speakers: The `soleSpeaker` of each memory.
    static func areLikelyByNamedSpeaker(_ memories: [Memory], speakers: [String?], in question: String) -> [Bool] {
        let queryWords = words(of: question.prefix(1_000))
        let names = names(among: queryWords)
        let known = Set(speakers.compactMap { $0 })
        // A lower-case word may match a label, as in `Sleep: two hours`.
        let allowsLowercase = names.isEmpty && known.count > 1
        let possible = queryWords.filter { word in
            names.contains(word)
                || ((allowsLowercase || word.first?.isLowercase != true)
                    && !RecallTerms.stopWords.contains(folded(word)))
        }
        let asked = known.filter(nameMatcher(for: possible))
        if asked.isEmpty, names.isEmpty { return memories.map { _ in false } }
        return zip(memories, speakers).map { memory, speaker in
            var text: [Substring] { words(of: memory.content.prefix(mentionLength)) }
            guard asked.isEmpty else {
                return speaker.map(asked.contains) ?? asked.contains(where: nameMatcher(for: text))
            }
            // A name that the text repeats is its subject, not its speaker.
            let inTitle = names.intersection(titleWords(of: memory))
            return !inTitle.isEmpty && inTitle.isDisjoint(with: text)
        }
    }

    /// Whether a text certainly has neither a speaker nor a question. It is quick enough to run for every write.
    static func isPlainNote(_ content: UnsafeRawBufferPointer) -> Bool {
        !mayHaveSpeaker(content) && !mayHaveQuestion(content)
    }

    /// Whether `areLikelyByNamedSpeaker` can hold for any memory, if these are the only speakers.
    static func mayNameSpeaker(_ question: String, among speakers: [String]) -> Bool {
        let mayHaveName = question.utf8.dropFirst().contains { $0 >= 0x80 || $0 &- UInt8(ascii: "A") < 26 }
        guard mayHaveName || !speakers.isEmpty else { return false }
        let queryWords = words(of: question.prefix(1_000))
        return !names(among: queryWords).isEmpty || speakers.contains(where: nameMatcher(for: queryWords))
    }

    private static func mayHaveSpeaker(_ content: UnsafeRawBufferPointer) -> Bool {
        let heading = UnsafeRawBufferPointer(rebasing: content.prefix(headingBytes))
        return contains("：", in: heading)
            || (contains(":", in: heading)
                && (1..<heading.count).contains {
                    heading[$0 - 1] == UInt8(ascii: ":") && heading[$0] <= UInt8(ascii: " ")
                })
    }

    private static func mayHaveQuestion(_ content: UnsafeRawBufferPointer) -> Bool {
        // `endsWithQuestion` counts scalars, which have up to four bytes.
        let ending = UnsafeRawBufferPointer(rebasing: content.suffix(4 * endingBytes))
        return contains("?", in: ending) || contains("？", in: ending) || contains("؟", in: ending)
    }

    private static func contains(_ mark: StaticString, in bytes: UnsafeRawBufferPointer) -> Bool {
        mark.withUTF8Buffer { mark in
            guard let start = bytes.baseAddress, let first = memchr(start, Int32(mark[0]), bytes.count) else {
                return false
            }
            return (UnsafeRawPointer(first) - start..<bytes.count).contains {
                bytes[$0] == mark[0] && bytes[$0...].starts(with: mark)
            }
        }
    }

    /// Returns the speaker of a single turn, or nil for a note and for a transcript with several speakers.
    static func soleSpeaker(of content: String) -> String? {
        guard let first = speaker(of: content) else { return nil }
        guard content.withRawBytes({ contains("\n", in: $0) }) else { return first }
        let lines = content.utf8.prefix(openingBytes).split(separator: UInt8(ascii: "\n")).dropFirst()
        return lines.allSatisfy { speaker(of: String(decoding: $0, as: UTF8.self)) ?? first == first } ? first : nil
    }

    /// Whether two memories were stored soon enough after each other to belong to one conversation.
    static func areCloseInTime(_ one: Memory, _ other: Memory) -> Bool {
        guard let first = Timestamp.instant(one.createdAt), let second = Timestamp.instant(other.createdAt) else {
            return false
        }
        return abs(second.seconds - first.seconds) <= replySecondsMax
    }

    /// Whether `reply`, which was stored just after `turn`, may answer it. A note that continues after its question
    /// usually answers it itself, so that case counts only if the two speakers differ.
    static func isLikelyReply(_ reply: Memory, to turn: Memory) -> Bool {
        guard containsQuestion(turn), areCloseInTime(turn, reply) else { return false }
        if endsWithQuestion(turn) { return true }
        guard let asking = speaker(of: turn.content), let replying = speaker(of: reply.content) else { return false }
        return asking != replying
    }

    static func containsQuestion(_ turn: Memory) -> Bool {
        guard turn.content.withRawBytes(mayHaveQuestion) else { return false }
        let ending = withASCIIPunctuation(turn.content.utf8.suffix(endingBytes))
        // Require whitespace, `!` or a quote after the question mark, to exclude the one in a URL.
        return zip(ending, ending.dropFirst()).contains { $0 == UInt8(ascii: "?") && $1 <= UInt8(ascii: "\"") }
            || endsWithQuestion(turn)
    }

    /// Whether the turn ends with a question mark, ignoring trailing quotes, brackets, markup and emoji.
    private static func endsWithQuestion(_ turn: Memory) -> Bool {
        turn.content.unicodeScalars.reversed().prefix(endingBytes).prefix { !SearchText.isTokenCharacter($0) }
            .contains { "?？؟".unicodeScalars.contains($0) }
    }

    /// Returns the speaker's lowercased first name: *ana* for `Ana: …`, `[8 May] Ana Lee: …`, `Ana (10:30): …` and `8
    /// May 2023, Ana: …`.
    private static func speaker(of content: String) -> String? {
        guard content.withRawBytes(mayHaveSpeaker) else { return nil }
        let start = withASCIIPunctuation(content.utf8.prefix(headingBytes))
        var heading = [UInt8]()
        var depth = 0
        for (byte, next) in zip(start, start.dropFirst()) {
            if byte == UInt8(ascii: "[") || byte == UInt8(ascii: "(") { depth += 1 }
            if depth == 0, byte == UInt8(ascii: ":"), next <= UInt8(ascii: " ") {
                let last = heading.split { ",|-".utf8.contains($0) }.last ?? []
                let name = words(of: String(decoding: last, as: UTF8.self)[...]).drop { $0.allSatisfy(\.isNumber) }
                let isName = name.count == 1 || (name.count <= 3 && name.allSatisfy { $0.first?.isUppercase == true })
                return isName ? name.first.map(folded) : nil
            }
            if depth == 0 { heading.append(byte) }
            if byte == UInt8(ascii: "]") || byte == UInt8(ascii: ")") { depth = max(0, depth - 1) }
        }
        return nil
    }

    /// Replaces the full-width colon and the full-width and Arabic question marks with their ASCII forms followed by a
    /// space.
    private static func withASCIIPunctuation(_ bytes: some Collection<UInt8>) -> [UInt8] {
        guard bytes.contains(where: { $0 >= 0x80 }) else { return Array(bytes) }
        return Array(bytes).replacing("：".utf8, with: ": ".utf8).replacing("？".utf8, with: "? ".utf8)
            .replacing("؟".utf8, with: "? ".utf8)
    }

    /// Lowercases a name and maps the four Turkish variants of *i* to one.
    private static func folded(_ name: Substring) -> String {
        if name.utf8.allSatisfy({ $0 < 0x80 }) { return name.lowercased() }
        let scalars = name.lowercased().unicodeScalars.filter { $0 != "\u{307}" }.map { $0 == "ı" ? "i" : $0 }
        return String(String.UnicodeScalarView(scalars))
    }

    /// Returns a test of whether a folded name is among the words.
    private static func nameMatcher(for words: [Substring]) -> (String) -> Bool {
        let lowered = Set(words.map(folded))
        // Chinese and Japanese have no space after a name, so match it as a substring.
        return { name in
            lowered.contains(name)
                || (name.unicodeScalars.allSatisfy { $0.value >= 0x3000 } && words.contains { $0.contains(name) })
        }
    }

    private static func names(among words: [Substring]) -> Set<Substring> {
        Set(words.indices.dropFirst().filter { isName(at: $0, of: words) }.map { words[$0] })
    }

    private static func titleWords(of memory: Memory) -> [Substring] { words(of: memory.title.prefix { $0 != ":" }) }

    /// Whether the word is capitalized and not next to a number, which would suggest a month.
    private static func isName(at position: Int, of words: [Substring]) -> Bool {
        let around = words[(position - 1)...].prefix(3)
        return words[position].count > 1 && words[position].first?.isUppercase == true
            && !around.contains { $0.first?.isNumber == true }
    }

    private static func words(of text: Substring) -> [Substring] {
        text.split { character in
            guard let byte = character.asciiValue else { return !character.isLetter && !character.isNumber }
            return (byte | 0x20) &- UInt8(ascii: "a") >= 26 && byte &- UInt8(ascii: "0") >= 10
        }
    }
}
