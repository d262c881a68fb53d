import CSQLite

/// A failure inside an FTS5 auxiliary function.
struct FullTextError: Error {
    var code: Int32
}

/// Access to the current row from inside an FTS5 auxiliary function.
///
/// A `MatchedRow` wraps FTS5's extension API and must not outlive the call of that function.
struct MatchedRow {
    let interface: UnsafePointer<Fts5ExtensionApi>
    let row: OpaquePointer

    var phraseCount: Int32 { interface.pointee.xPhraseCount(row) }

    /// Decodes a row's token count from its `sz` value in `memories_fts_docsize`, which holds one number per column.
    static func length(ofSizes sizes: UnsafeRawBufferPointer) -> Int {
        var sum = 0
        eachNumber(in: sizes) { sum &+= $0 }
        return sum
    }

    /// Decodes a record of FTS5 that consists of big-endian varints.
    static func numbers(_ record: UnsafeRawBufferPointer) -> [Int] {
        var numbers: [Int] = []
        eachNumber(in: record) { numbers.append($0) }
        return numbers
    }

    private static func eachNumber(in record: UnsafeRawBufferPointer, _ body: (Int) -> Void) {
        var number = 0
        for byte in record {
            number = (number << 7) | Int(byte & 0x7F)
            if byte < 0x80 { body(exchange(&number, with: 0)) }
        }
    }

    func occurrences(ofPhrase phrase: Int32) throws(FullTextError) -> Int {
        var occurrences = 0
        var iterator = Fts5PhraseIter()
        var column: Int32 = 0
        var offset: Int32 = 0
        try check(interface.pointee.xPhraseFirst(row, phrase, &iterator, &column, &offset))
        while column >= 0 {
            occurrences += 1
            interface.pointee.xPhraseNext(row, &iterator, &column, &offset)
        }
        return occurrences
    }

    /// Tokenizes all columns of the row into `counts`.
    /// - Returns: the number of bytes read.
    func read(into counts: inout PhraseCounts) throws(FullTextError) -> Int {
        var bytes = 0
        for column in 0..<interface.pointee.xColumnCount(row) {
            var text: UnsafePointer<CChar>?
            var length: Int32 = 0
            try check(interface.pointee.xColumnText(row, column, &text, &length))
            let code = withUnsafeMutablePointer(to: &counts) { counts in
                interface.pointee.xTokenize(row, text, length, counts) { counts, flags, token, length, _, _ in
                    counts?.assumingMemoryBound(to: PhraseCounts.self).pointee.add(
                        MatchedRow.bytes(token, length), isColocated: flags & FTS5_TOKEN_COLOCATED != 0)
                    return SQLITE_OK
                }
            }
            try check(code)
            counts.endColumn()
            bytes += Int(length)
        }
        return bytes
    }

    private static func bytes(_ token: UnsafePointer<CChar>?, _ length: Int32) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: token, count: Int(length))
    }

    private func check(_ code: Int32) throws(FullTextError) {
        if code != SQLITE_OK { throw FullTextError(code: code) }
    }
}
