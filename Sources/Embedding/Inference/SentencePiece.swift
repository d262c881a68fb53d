/// The tokeniser of the multilingual models: SentencePiece's unigram model, with the token IDs of XLM-RoBERTa.
///
/// A text is normalised, and then split into the pieces with the highest total score. A literal "<s>" in a text is
/// treated as ordinary text. Input is read only as far as it can affect the tokens that the model accepts.
final class SentencePiece: Tokenizer {
    /// The model's IDs for its special tokens. Every other piece's ID is its index in the file plus one.
    private enum ID {
        static let first: Int32 = 0
        static let last: Int32 = 2
        static let unknown: Int32 = 3
    }
    /// The marker that replaces a space and starts every word.
    private static let wordMark: Unicode.Scalar = "\u{2581}"
    /// The maximum number of characters to read. No piece has more than 16 characters.
    private static let scalarsMax = 16 * WordPiece.tokensMax
    /// A character that is not in the vocabulary scores this much below the rarest piece.
    private static let unknownPenalty: Float = 10

    let vocabularyCount: Int
    private let trie: TokenTrie
    /// The score of each piece, indexed by token ID.
    private let scores: [Float]
    private let unknownScore: Float
    private let characters: CharacterMap

    convenience init(file: MappedFile) throws(EmbeddingError) {
        try self.init(model: withExtendedLifetime(file) { Array(file.bytes) }, file: file.path)
    }

    /// - Parameters:
    ///   - model: A serialised SentencePiece `ModelProto`.
    ///   - file: The model's path, for error messages.
    init(model: [UInt8], file: String) throws(EmbeddingError) {
        let damaged = EmbeddingError(file: file, message: "is not a SentencePiece model")
        guard let fields = ProtobufField.all(in: model[...]) else { throw damaged }
        var trie = TokenTrie()
        var scores = [Float(0)]
        for field in fields where field.number == 1 {
            guard let parts = ProtobufField.all(in: field.bytes), let text = parts.first(where: { $0.number == 1 })
            else { throw damaged }
            // Field 3 is the type of the piece. It is 1 or absent for an ordinary piece.
            if parts.allSatisfy({ $0.number != 3 || $0.bytes.first == 1 }) {
                let piece = String(decoding: text.bytes, as: UTF8.self)
                trie.insert(piece.unicodeScalars, under: .beginning, token: Int32(scores.count))
            }
            scores.append(Float(bitPattern: parts.first { $0.number == 2 }?.bytes.littleEndianWord ?? 0))
        }
        let normalizer = fields.first { $0.number == 3 }.flatMap { ProtobufField.all(in: $0.bytes) }
        guard scores.count > Int(ID.unknown), let map = normalizer?.first(where: { $0.number == 2 }),
            let characters = CharacterMap(map.bytes)
        else { throw damaged }
        self.trie = trie
        self.scores = scores
        self.characters = characters
        unknownScore = (scores.min() ?? 0) - SentencePiece.unknownPenalty
        vocabularyCount = scores.count
    }

    func ids(of text: String) -> [Int32] {
        [ID.first] + pieces(of: normalized(text)).prefix(WordPiece.tokensMax - 2) + [ID.last]
    }

    /// Returns the normalised text with a word marker before each word and without spaces.
    private func normalized(_ text: String) -> [Unicode.Scalar] {
        var scalars: [Unicode.Scalar] = []
        var beginsWord = true
        characters.forEachScalar(of: Array(text.utf8.prefix(WordPiece.byteCountMax))) { scalar in
            if scalar != " " { scalars += beginsWord ? [SentencePiece.wordMark, scalar] : [scalar] }
            beginsWord = scalar == " "
            return scalars.count < SentencePiece.scalarsMax
        }
        return scalars
    }

    /// Segments the text by the Viterbi algorithm: the best path to a position is the best path to an earlier one plus
    /// a piece.
    private func pieces(of text: [Unicode.Scalar]) -> [Int32] {
        var best = [(score: Float, start: Int, token: Int32)](repeating: (-.infinity, 0, 0), count: text.count + 1)
        best[0].score = 0
        for start in text.indices {
            let before = best[start].score
            var isKnown = false
            trie.forEachPiece(in: text, from: start, under: .beginning) { token, end in
                if end == start + 1 { isKnown = true }
                let score = before + scores[Int(token)]
                if score > best[end].score { best[end] = (score, start, token) }
            }
            if !isKnown, before + unknownScore > best[start + 1].score {
                best[start + 1] = (before + unknownScore, start, ID.unknown)
            }
        }
        var ids: [Int32] = []
        var end = text.count
        while end > 0 {
            // A run of unknown characters is one token.
            if best[end].token != ID.unknown || ids.last != ID.unknown { ids.append(best[end].token) }
            end = best[end].start
        }
        return ids.reversed()
    }
}

/// One field of a message in the wire format of Protocol Buffers.
private struct ProtobufField {
    var number: Int
    /// The field's encoded value, without any length prefix.
    var bytes: ArraySlice<UInt8>

    /// - Returns: Nil if the bytes are not a valid message.
    static func all(in message: ArraySlice<UInt8>) -> [ProtobufField]? {
        var rest = message
        var fields = [ProtobufField]()
        while !rest.isEmpty {
            guard let key = takeNumber(&rest) else { return nil }
            let count: Int? =
                switch key & 7 {
                case 0: rest.firstIndex { $0 < 0x80 }.map { $0 + 1 - rest.startIndex }
                case 1: 8
                case 2: takeNumber(&rest)
                case 5: 4
                default: nil
                }
            guard let count, count <= rest.count else { return nil }
            fields.append(ProtobufField(number: key >> 3, bytes: rest.prefix(count)))
            rest = rest.dropFirst(count)
        }
        return fields
    }

    /// Reads a varint of at most five bytes, as used for keys and lengths.
    private static func takeNumber(_ rest: inout ArraySlice<UInt8>) -> Int? {
        var number = 0
        for shift in stride(from: 0, to: 35, by: 7) {
            guard let byte = rest.popFirst() else { return nil }
            number |= Int(byte & 0x7f) << shift
            if byte < 0x80 { return number }
        }
        return nil
    }
}
