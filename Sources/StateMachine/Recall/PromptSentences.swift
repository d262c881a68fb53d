/// The sentences of a prompt. The vector of a long prompt is close to none of its subjects, so the sentences that share
/// words with memories are searched on their own.
public struct PromptSentences: Sendable {
    /// A longer sentence is divided at its next space, or at twice this size.
    private static let sentenceBytes = 160
    /// One of these among its first two words marks a sentence as a request.
    private static let requestWords: Set<Substring> = [
        "please", "can", "could", "let", "need", "want", "add", "fix", "run", "write", "make", "create", "update",
        "change",
        "remove", "delete", "check", "set", "build", "deploy", "implement", "show", "tell", "find", "open", "move",
    ]
    private static let comparedLength = 400

    private var sentences: [(text: String, terms: [RecallTerms.Term])] = []

    public init(_ prompt: String) {
        let segmenter = TextSegmenter()
        var current = ""
        for character in prompt + "\n" {
            let endsAtSpace = current.last.map(".?!".contains) == true || current.utf8.count > Self.sentenceBytes
            let ends = character.isNewline || "。？！".contains(character) || (character == " " && endsAtSpace)
            current.append(character)
            guard ends || current.utf8.count > 2 * Self.sentenceBytes else { continue }
            let terms = TopicWords.terms(of: current, segmenter)
            if !terms.isEmpty { sentences.append((current, terms)) }
            current = ""
        }
    }

    /// The number of sentences that have a topic.
    public var count: Int { sentences.count }

    /// Returns the sentence that shares the most words with one of the memories, for its length, and the best other one
    /// that is a request. Among equals the later one wins, because a request usually follows its context.
    public func chosen(by memories: [Memory]) -> [String] {
        let matcher = QueryTermMatcher(sentences.flatMap(\.terms), TextSegmenter())
        let found = memories.map { matcher.presence(in: $0.title + " " + $0.content.prefix(Self.comparedLength)) }
        var start = 0
        let scored = sentences.map { text, terms -> (Double, Int, String) in
            defer { start += terms.count }
            let shared = found.map { $0[start..<start + terms.count].count { $0 } }.max() ?? 0
            return (Double(shared) / Double(1 + terms.count).squareRoot(), start, text)
        }
        let ranked = scored.sorted(by: >).map(\.2)
        return Array(ranked.prefix(1)) + ranked.dropFirst().filter(Self.isRequest).prefix(1)
    }

    private static func isRequest(_ sentence: String) -> Bool {
        sentence.suffix(2).contains(where: "?？".contains)
            || sentence.prefix(30).lowercased().split { !$0.isLetter }.prefix(2).contains(where: requestWords.contains)
    }
}
