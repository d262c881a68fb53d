import MnemeStore

/// Checks that a search sees the effect of one log entry: it finds a memory by its new text, and not by the text that
/// the entry replaced or deleted.
enum SearchPromise {
    /// The number of changed memories that are searched for after one entry.
    private static let memoriesMax = 3
    /// A time at which no memory has expired yet.
    private static let now = Timestamp.text(nanoseconds: 0)

    /// Returns what is wrong with the searches of a store whose memories changed from `before` to `after`, or nil.
    static func violation(
        before: [String: Memory], after: [String: Memory], in store: MemoryStore
    ) throws(StoreError) -> String? {
        func finds(_ id: String, by word: String) throws(StoreError) -> Bool {
            try store.read { reader throws(StoreError) in
                try reader.search(SearchQuery(text: word, limit: StoreReader.limitMax), now: now).contains {
                    $0.id == id
                }
            }
        }
        let changed = Set(before.keys).union(after.keys).filter { before[$0]?.content != after[$0]?.content }
        for id in changed.sorted().prefix(memoriesMax) {
            let new = after[id]
            if let new, new.expiresAt.map({ $0 > now }) ?? true, let word = plainWords(of: new.content).last,
                try !finds(id, by: word)
            {
                return "a search for '\(word)' misses \(id), which has that word"
            }
            let text = new.map { ([$0.title, $0.content] + $0.tags).joined(separator: " ").lowercased() } ?? ""
            // Other characters may be normalized into the old word.
            guard text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }),
                let word = plainWords(of: before[id]?.content ?? "").last(where: { !text.contains($0) })
            else { continue }
            if try finds(id, by: word) { return "a search for '\(word)' finds \(id), which no longer has that word" }
        }
        return nil
    }

    /// Returns the words that every tokenizer leaves as they are, except search operators.
    private static func plainWords(of text: String) -> [String] {
        text.split(separator: " ").map(String.init).filter { word in
            word.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x61...0x7A).contains($0) }
                && !["and", "or", "not", "near"].contains(word)
        }
    }
}
