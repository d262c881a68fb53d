/// The first bytes that a title has if it is derived from some text, or from another spelling of that text.
///
/// Spellings differ in the case of the first letters of words, and in final punctuation. Most new texts begin like no
/// title, which a few lookups in the index of titles show. Unlike a full-text search, they need no commit.
public struct TitleStart: Sendable {
    /// A derived title has at least this many bytes of a longer text.
    private static let bytesMax = 72
    private static let lookupsMax = 64
    private static let space = UInt8(ascii: " ")

    let namespace: String
    /// ASCII words with single spaces between them.
    private let bytes: [UInt8]

    public init(of text: String, in namespace: String) {
        self.namespace = namespace
        var bytes: [UInt8] = []
        for byte in WrittenText.trimmed(text).utf8.prefix(Self.bytesMax) {
            guard ASCII.isVisible(byte) || (byte == Self.space && bytes.last != Self.space) else { break }
            // Unicode has a second spelling of these, such as the Kelvin sign. Its lower case is `k`.
            let startsWord = bytes.last ?? Self.space == Self.space
            if "K;`".utf8.contains(byte) || (startsWord && byte == UInt8(ascii: "k")) { break }
            bytes.append(byte)
        }
        // An accent may follow the last letter, and another spelling may have both as one character.
        self.bytes = Array(bytes.dropLast().reversed().drop(while: " .!?,".utf8.contains).reversed())
    }

    /// Whether the title begins with these bytes in any case.
    func begins(_ title: String) -> Bool {
        title.utf8.starts(with: bytes) { ASCII.lowercased($0) == ASCII.lowercased($1) }
    }

    /// Returns false only if no title in the reader's snapshot begins like this.
    fileprivate func mayOccur(in reader: StoreReader) throws(StoreError) -> Bool {
        let statement = try reader.database.statement(
            "SELECT 1 FROM memories WHERE namespace = ?1 AND title >= ?2 AND title < ?2 || char(1114111) LIMIT 1")
        try statement.bind(1, reader.storedSpelling(namespace))
        // The spellings of the words so far with which a title begins.
        var starts = [""]
        var lookupCount = 0
        for (position, word) in bytes.split(separator: Self.space).enumerated() where !starts.isEmpty {
            let first = String(decoding: word.prefix(1), as: UTF8.self)
            let rest = String(decoding: word.dropFirst(), as: UTF8.self)
            let spellings = Set([first.lowercased(), first.uppercased()]).map { (position == 0 ? "" : " ") + $0 + rest }
            let candidates = starts.flatMap { start in spellings.map { start + $0 } }
            lookupCount += candidates.count
            if lookupCount > Self.lookupsMax { return true }
            starts = []
            for candidate in candidates {
                defer { statement.reset() }
                try statement.bind(2, candidate)
                if try statement.step() { starts.append(candidate) }
            }
        }
        return !starts.isEmpty
    }
}

extension MemoryStore {
    /// Returns false only if no title begins like this after the entries that were acknowledged before the call.
    /// Thread-safe, and waits for neither a commit nor a connection.
    public func mayHaveTitle(_ start: TitleStart) throws(StoreError) -> Bool {
        // In this order, a title that is committed meanwhile is in the snapshot.
        if titleLookups.hasUncommittedTitle(start) { return true }
        return try readCommittedIfIdle(start.mayOccur) ?? true
    }
}
