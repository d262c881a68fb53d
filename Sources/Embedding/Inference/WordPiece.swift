/// BERT's uncased tokeniser, which converts text into token IDs between [CLS] and [SEP].
///
/// A literal "[SEP]" in a text stays text and never becomes the special token. At most `WordPiece.byteCountMax` bytes
/// are read, which bounds the cost.
final class WordPiece: Tokenizer {
    /// The maximum number of tokens, including special tokens. The rest of a text is cut off.
    static let tokensMax = 256
    /// The maximum number of bytes to read, which is four times the size limit of a memory. Reading normally stops
    /// after about a kilobyte, once there are enough tokens. This limit covers input that yields none: spaces,
    /// controls, accents or one endless word.
    static let byteCountMax = 1 << 18
    /// A word with more characters than this becomes a single unknown token.
    static let wordLengthMax = 100

    let vocabularyCount: Int
    private let trie: TokenTrie
    private let unknown: Int32
    private let classification: Int32
    private let separator: Int32

    /// - Parameters:
    ///   - vocabulary: UTF-8 text with one piece per line. A piece's ID is its line number.
    ///   - file: The vocabulary's path, for error messages.
    init(vocabulary: UnsafeRawBufferPointer, file: String) throws(EmbeddingError) {
        var trie = TokenTrie()
        var specials: [String: Int32] = [:]
        var lines = vocabulary.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if lines.last?.isEmpty == true { lines.removeLast() }
        for (token, line) in lines.enumerated() {
            let piece = String(decoding: line.last == UInt8(ascii: "\r") ? line.dropLast() : line, as: UTF8.self)
            let id = Int32(truncatingIfNeeded: token)
            if piece.utf8.first == UInt8(ascii: "[") { specials[piece] = id }
            if piece.utf8.starts(with: "##".utf8) {
                trie.insert(piece.unicodeScalars.dropFirst(2), under: .continuation, token: id)
            } else {
                trie.insert(piece.unicodeScalars, under: .beginning, token: id)
            }
        }
        guard let unknown = specials["[UNK]"], let first = specials["[CLS]"], let last = specials["[SEP]"] else {
            throw EmbeddingError(file: file, message: "is not a BERT vocabulary: it lacks [UNK], [CLS] or [SEP]")
        }
        // Build the table now, so that the first request does not wait for it.
        _ = CanonicalDecomposition.shared
        self.trie = trie
        self.unknown = unknown
        classification = first
        separator = last
        vocabularyCount = lines.count
    }

    /// Reads the vocabulary of the English models, and rejects any other.
    convenience init(directory: String) throws(EmbeddingError) {
        let file = try KnownModel.englishVocabulary.mapped(in: directory)
        try self.init(vocabulary: file.bytes, file: file.path)
        withExtendedLifetime(file) {}
    }

    /// Returns between two and `tokensMax` IDs, in time proportional to the bytes read (at most `byteCountMax`).
    func ids(of text: String) -> [Int32] {
        var sink = TokenSink(pieces: self)
        sink.ids.append(classification)
        var splitter = WordSplitter()
        var byteCount = 0
        for scalar in text.unicodeScalars {
            byteCount += UTF8.width(scalar)
            if byteCount > WordPiece.byteCountMax || sink.ids.count >= WordPiece.tokensMax - 1 { break }
            splitter.take(scalar, into: &sink)
        }
        splitter.finish(into: &sink)
        // The last word may have pushed the count over the limit.
        var ids = Array(sink.ids.prefix(WordPiece.tokensMax - 1))
        ids.append(separator)
        return ids
    }

    /// Splits a word greedily into the longest matching pieces. If any part has no match, the whole word is unknown.
    fileprivate func append(_ word: [Unicode.Scalar], to ids: inout [Int32]) {
        let before = ids.count
        var start = 0
        while start < word.count {
            guard word.count <= WordPiece.wordLengthMax,
                let (token, end) = trie.longest(in: word, from: start, under: start == 0 ? .beginning : .continuation)
            else {
                ids.removeLast(ids.count - before)
                ids.append(unknown)
                return
            }
            ids.append(token)
            start = end
        }
    }
}

private struct TokenSink: WordSink {
    let pieces: WordPiece
    var ids: [Int32] = []

    init(pieces: WordPiece) {
        self.pieces = pieces
        ids.reserveCapacity(WordPiece.tokensMax + WordPiece.wordLengthMax)
    }

    mutating func accept(_ word: [Unicode.Scalar]) { pieces.append(word, to: &ids) }
}
