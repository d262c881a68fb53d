// Recognizes questions that are answered by the dates of memories, and not by their texts.

extension RecallQuery {
    /// General words such as "worked", which name no topic.
    private static let activityWords: Set<String> = [
        "work", "worked", "working", "done", "happen", "happened", "change", "changed", "changes", "decide", "decided",
        "decisions", "discuss", "discussed", "talk", "talked", "learn", "learned", "note", "noted", "notes", "memories",
        "remembered", "finish", "finished", "leave", "left", "off", "stop", "stopped", "up", "last", "latest", "recent",
        "recently", "lately", "new", "time", "session", "progress", "summary", "summarize", "recap", "show", "list",
        "anything", "everything", "since", "between", "ago", "got", "s", "most", "newest", "previous", "unfinished",
    ]

    /// Whether the query names at most a time, as do *What did I work on yesterday?* and *Where did we leave off?*
    public var hasNoTopic: Bool {
        guard context.utf8.count <= TimeConstraint.questionBytesMax else { return false }
        let parser = TimeParser(TimeToken.all(in: context, bytesMax: TimeConstraint.questionBytesMax), today: 0)
        var bytes = Array(context.utf8)
        let times = parser.mentions.flatMap { parser.tokens[$0.tokens] }
        for offset in times.flatMap(\.bytes) { bytes[offset] = UInt8(ascii: " ") }
        let words = String(decoding: bytes, as: UTF8.self).lowercased().split { !$0.isLetter && !$0.isNumber }
            .map(String.init).filter { !RecallTerms.stopWords.contains($0) }
        return !(words.isEmpty && times.isEmpty) && words.allSatisfy(Self.activityWords.contains)
    }
}
