import CSQLite

/// Registers `TextSegmenter` as an FTS5 tokenizer.
///
/// The tokenizer's name is stored in every store's schema. FTS5 holds only an unretained pointer to the segmenter, so
/// the segmenter must live as long as the connection.
enum WordTokenizer {
    /// The name is versioned, because different tokenization needs a new index, and both tokenizers must be registered
    /// during the migration.
    static let name = "mneme_words_1"

    static func register(_ handle: OpaquePointer, _ segmenter: TextSegmenter) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        var methods = fts5_tokenizer(
            xCreate: { segmenter, _, _, tokenizer in
                // All tables of the connection share one segmenter, which is safe because only one thread uses the
                // connection at a time.
                tokenizer?.pointee = segmenter.map { OpaquePointer($0) }
                return SQLITE_OK
            },
            xDelete: { _ in },
            xTokenize: { tokenizer, context, flags, text, length, receive in
                guard let tokenizer, let receive else { return SQLITE_ERROR }
                let segmenter = Unmanaged<TextSegmenter>.fromOpaque(UnsafeRawPointer(tokenizer)).takeUnretainedValue()
                let bytes = UnsafeRawBufferPointer(start: text, count: text == nil ? 0 : Int(length))
                var positionCount = 0
                defer { segmenter.positionCount &+= positionCount }
                return segmenter.tokenize(bytes, for: flags & FTS5_TOKENIZE_QUERY == 0 ? .document : .query) {
                    word, isColocated in
                    if !isColocated { positionCount += 1 }
                    // Byte offsets are passed as 0, because no query uses them.
                    return receive(
                        context, isColocated ? FTS5_TOKEN_COLOCATED : 0,
                        word.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(clamping: word.count), 0, 0)
                }
            })
        return fullText.pointee.xCreateTokenizer(
            fullText, name, Unmanaged.passUnretained(segmenter).toOpaque(), &methods, nil)
    }
}
