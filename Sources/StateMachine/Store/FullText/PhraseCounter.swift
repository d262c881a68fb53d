import CSQLite

/// Implements the FTS5 function `count_phrases(memories_fts)`, which stores the term frequencies of the matched row in
/// `occurrences` and returns NULL.
final class PhraseCounter {
    /// The number of occurrences of each group of the query in the last row.
    private(set) var occurrences: [Int] = []
    /// The index of the group of each phrase.
    private var groups: [Int] = []

    /// Registers the function with a connection. This object must outlive every query that calls it.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        return fullText.pointee.xCreateFunction(
            fullText, "count_phrases", Unmanaged.passUnretained(self).toOpaque(),
            { interface, row, context, _, _ in
                guard let interface, let row, let owner = interface.pointee.xUserData(row) else { return }
                do throws(FullTextError) {
                    try Unmanaged<PhraseCounter>.fromOpaque(owner).takeUnretainedValue()
                        .count(MatchedRow(interface: interface, row: row))
                } catch {
                    sqlite3_result_error_code(context, error.code)
                }
            }, nil)
    }

    /// Call it before each query.
    func begin(_ query: PhraseQuery) {
        occurrences = Array(repeating: 0, count: query.groups.count)
        groups = query.groups.enumerated().flatMap { repeatElement($0.offset, count: $0.element.count) }
    }

    private func count(_ row: MatchedRow) throws(FullTextError) {
        for group in occurrences.indices { occurrences[group] = 0 }
        for phrase in 0..<row.phraseCount { occurrences[groups[Int(phrase)]] += try row.occurrences(ofPhrase: phrase) }
    }
}
