import TextFormats

/// The sentences of a prompt. The vector of a long prompt is close to none of its subjects, so the sentences that share
/// words with memories are searched on their own.
public struct PromptSentences: Sendable {
    /// A longer sentence is divided at its next space, or at twice this size.
    private static let sentenceBytes = 160
    /// One of these among its first two words marks a sentence as a request.
    private static let requestWords: Set<Substring> = [
        "please", "can", "could", "let", "need", "want", "add", "fix", "run", "write", "make", "create", "update",
        "change", "remove", "delete", "check", "set", "build", "deploy", "implement", "show", "tell", "find", "open",
        "move",
    ]
    private static let comparedBytes = 300

    private var sentences: [(text: String, terms: [RecallTerms.Term])] = []

    public init(_ prompt: String) {
        let segmenter = TextSegmenter()
        var current = ""
        for character in prompt + "\n" {
            let ends =
                switch character {
                case " ": current.last.map(".?!".contains) == true || current.utf8.count > Self.sentenceBytes
                default: character.isNewline || !character.isASCII && "。？！".contains(character)
                }
            current.append(character)
            guard ends || current.utf8.count > 2 * Self.sentenceBytes else { continue }
            let terms = TopicWords.terms(of: current, segmenter)
            if !terms.isEmpty { sentences.append((current, terms)) }
            current = ""
        }
    }

    /// The number of sentences that have a topic.
    public var count: Int { sentences.count }

    /// Returns the words with which each memory begins, for `chosen`.
    public static func words(of memories: [Memory]) -> [Set<String>] {
        let segmenter = TextSegmenter()
        return memories.map { memory in
            let text = (memory.content + " " + memory.title).cut(toBytes: comparedBytes)
            return Set(segmenter.words(of: text).map { String(decoding: $0, as: UTF8.self) })
        }
    }

    /// Returns the sentence that shares the most words with one of the memories, for its length, and the best other one
    /// that is a request. Among equals the later one wins, because a request usually follows its context.
    /// - Parameter count: Further sentences that share words are added up to this number.
    public func chosen(by memories: [Set<String>], count: Int) -> [String] {
        var holders: [String: [Int]] = [:]
        for (index, sentence) in sentences.enumerated() {
            for form in sentence.terms.flatMap(\.forms) { holders[form, default: []].append(index) }
        }
        var best = [Int](repeating: 0, count: sentences.count)
        for words in memories {
            var shared: [Int: Int] = [:]
            for word in words {
                for index in holders[word] ?? [] { shared[index, default: 0] += 1 }
            }
            for (index, count) in shared { best[index] = max(best[index], count) }
        }
        let scored = sentences.enumerated().map { index, sentence in
            (Double(best[index]) / Double(1 + sentence.terms.count).squareRoot(), index, sentence.text)
        }
        let ranked = scored.sorted(by: >).map(\.2)
        var chosen = Array(ranked.prefix(1)) + ranked.dropFirst().filter(Self.isRequest).prefix(1)
        for sentence in ranked.prefix(best.count { $0 > 0 }) where chosen.count < count && !chosen.contains(sentence) {
            chosen.append(sentence)
        }
        return chosen
    }

    private static func isRequest(_ sentence: String) -> Bool {
        sentence.suffix(2).contains(where: "?？".contains)
            || sentence.prefix(30).lowercased().split { !$0.isLetter }.prefix(2).contains(where: requestWords.contains)
    }
}
