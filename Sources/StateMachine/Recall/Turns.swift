/// What a model cannot see in a turn of a conversation: who speaks, and which question it replies to.
///
/// To the reranker *Ana: I moved* and *Ben: You moved, Ana?* are equally about Ana, and the second is more like the
/// question.
public enum Turns {
    /// A speaker is named within so many bytes of the beginning.
    private static let headingBytes = 80
    /// A turn asks something if a question ends within so many bytes of its end.
    private static let endingBytes = 160
    /// What is stored later than this is no reply.
    private static let replySecondsMax: Int64 = 3_600

    /// For each memory, whether it is by somebody whom the question names.
    ///
    /// Speakers are looked for at the beginning of the contents, and in the titles only if none is found there: the
    /// title of a turn may name both sides of the conversation.
    public static func areByNamed(_ memories: [Memory], in question: String) -> [Bool] {
        let asked = words(of: question.prefix(1_000))
        let lowered = Set(asked.map(folded))
        // Chinese and Japanese set no blank behind a name.
        func isAsked(_ name: String) -> Bool {
            lowered.contains(name)
                || (name.unicodeScalars.allSatisfy { $0.value >= 0x3000 } && asked.contains { $0.contains(name) })
        }
        let byContent = memories.map { speaker(of: $0.content).map(isAsked) ?? false }
        if byContent.contains(true) { return byContent }
        let names = Set(asked.indices.dropFirst().filter { isName(at: $0, of: asked) }.map { asked[$0] })
        return memories.map { !names.isDisjoint(with: words(of: $0.title.prefix { $0 != ":" })) }
    }

    /// Whether `reply`, which was stored just after `turn`, may answer it.
    public static func isReply(_ reply: Memory, to turn: Memory) -> Bool {
        guard asks(turn), let asked = Timestamp.instant(turn.createdAt),
            let replied = Timestamp.instant(reply.createdAt)
        else { return false }
        return abs(replied.seconds - asked.seconds) <= replySecondsMax
    }

    /// The same, for a memory that nothing else speaks for. A note that goes on after its question mostly answers it itself,
    /// so such a one counts only between two speakers.
    static func isLikelyReply(_ reply: Memory, to turn: Memory) -> Bool {
        guard isReply(reply, to: turn) else { return false }
        if endsWithQuestion(turn) { return true }
        guard let asking = speaker(of: turn.content), let replying = speaker(of: reply.content) else { return false }
        return asking != replying
    }

    static func asks(_ turn: Memory) -> Bool {
        let ending = plainMarks(turn.content.utf8.suffix(endingBytes))
        // Not the question mark of an address.
        return zip(ending, ending.dropFirst()).contains { $0 == UInt8(ascii: "?") && $1 <= UInt8(ascii: "\"") }
            || endsWithQuestion(turn)
    }

    /// Quotes, brackets, markup and emoji may follow the mark.
    private static func endsWithQuestion(_ turn: Memory) -> Bool {
        turn.content.unicodeScalars.reversed().prefix(endingBytes).prefix { !SearchText.isOfWord($0) }
            .contains { "?？؟".unicodeScalars.contains($0) }
    }

    /// In lower case: *ana* of `Ana: …`, `[8 May] Ana Lee: …`, `Ana (10:30): …` and `8 May 2023, Ana: …`.
    private static func speaker(of content: String) -> String? {
        let start = plainMarks(content.utf8.prefix(headingBytes))
        var heading = [UInt8]()
        var depth = 0
        for (byte, next) in zip(start, start.dropFirst()) {
            if "[(".utf8.contains(byte) { depth += 1 }
            if depth == 0, byte == UInt8(ascii: ":"), next <= UInt8(ascii: " ") {
                let last = heading.split { ",|-".utf8.contains($0) }.last ?? []
                let name = words(of: String(decoding: last, as: UTF8.self)[...]).drop { $0.allSatisfy(\.isNumber) }
                let isName = name.count == 1 || (name.count <= 3 && name.allSatisfy { $0.first?.isUppercase == true })
                return isName ? name.first.map(folded) : nil
            }
            if depth == 0 { heading.append(byte) }
            if "])".utf8.contains(byte) { depth = max(0, depth - 1) }
        }
        return nil
    }

    /// With the colon and the question marks of other scripts as those of ASCII, each with the blank that it stands for.
    private static func plainMarks(_ bytes: some Collection<UInt8>) -> [UInt8] {
        guard bytes.contains(where: { $0 >= 0x80 }) else { return Array(bytes) }
        return Array(bytes).replacing("：".utf8, with: ": ".utf8).replacing("？".utf8, with: "? ".utf8)
            .replacing("؟".utf8, with: "? ".utf8)
    }

    /// In lower case, and with one *i* for the four of Turkish.
    private static func folded(_ name: Substring) -> String {
        let scalars = name.lowercased().unicodeScalars.filter { $0 != "\u{307}" }.map { $0 == "ı" ? "i" : $0 }
        return String(String.UnicodeScalarView(scalars))
    }

    /// A word with a capital, unless it stands beside a number as a month does.
    private static func isName(at place: Int, of words: [Substring]) -> Bool {
        let around = words[(place - 1)...].prefix(3)
        return words[place].count > 1 && words[place].first?.isUppercase == true
            && !around.contains { $0.first?.isNumber == true }
    }

    private static func words(of text: Substring) -> [Substring] { text.split { !$0.isLetter && !$0.isNumber } }
}
