import CSQLite

/// `WordCutter` as FTS5 knows it.
///
/// The name of the tokenizer stands in the schema of every store. FTS5 keeps only the address of the cutter, so the
/// cutter must live as long as the connection.
enum WordTokenizer {
    /// With a number: another way to cut needs another index, and both are known while a store moves from one to the other.
    static let name = "mneme_words_1"

    static func register(_ handle: OpaquePointer, _ cutter: WordCutter) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        var methods = fts5_tokenizer(
            xCreate: { cutter, _, _, tokenizer in
                // One for all tables of the connection, which only one thread uses at a time.
                tokenizer?.pointee = cutter.map { OpaquePointer($0) }
                return SQLITE_OK
            },
            xDelete: { _ in },
            xTokenize: { tokenizer, context, flags, text, length, receive in
                guard let tokenizer, let receive else { return SQLITE_ERROR }
                let cutter = Unmanaged<WordCutter>.fromOpaque(UnsafeRawPointer(tokenizer)).takeUnretainedValue()
                let bytes = UnsafeRawBufferPointer(start: text, count: text == nil ? 0 : Int(length))
                var placeCount = 0
                defer { cutter.placeCount &+= placeCount }
                return cutter.cut(bytes, for: flags & FTS5_TOKENIZE_QUERY == 0 ? .text : .question) { word, isBeside in
                    if !isBeside { placeCount += 1 }
                    // Nobody asks for places in the text.
                    return receive(
                        context, isBeside ? FTS5_TOKEN_COLOCATED : 0,
                        word.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(clamping: word.count), 0, 0)
                }
            })
        return fullText.pointee.xCreateTokenizer(
            fullText, name, Unmanaged.passUnretained(cutter).toOpaque(), &methods, nil)
    }
}
