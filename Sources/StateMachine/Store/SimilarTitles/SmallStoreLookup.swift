/// All texts of a small store, ranked by BM25 with the statistics of the whole store, as ai-memory v0.6.3 does.
final class SmallStoreLookup: TitleLookup {
    /// A store is small while it has allocated at most this many row numbers. BM25 scores every row that has any word
    /// of the title, which would make writes slower as the store grows.
    static let rowsMax: Int64 = 1_000

    private struct Row {
        var id: String
        var namespace: String
        var scope: UInt8
        var text: HashedText
    }

    private var rows: [Int64: Row] = [:]
    private var totalLength = 0

    var rowCount: Int { rows.count }
    var isWasteful: Bool { false }

    func apply(_ change: TitleChange, _ segmenter: TextSegmenter) {
        totalLength -= rows.removeValue(forKey: change.row)?.text.length ?? 0
        guard let new = change.text else { return }
        let text = HashedText([new.title, new.tags, new.content], segmenter)
        rows[change.row] = Row(id: new.id, namespace: change.namespace, scope: new.scope, text: text)
        totalLength += text.length
    }

    func ids(for query: SimilarTitlesQuery, _ segmenter: TextSegmenter) -> [String] {
        let phrases = HashedText.phrases(of: query.title, segmenter)
        let scopes = query.scopes
        var matchCounts = [Int](repeating: 0, count: phrases.count)
        var occurrences = matchCounts
        var matches: [(id: String, occurrences: [Int], length: Int)] = []
        for row in rows.values {
            var isMatch = false
            for (number, phrase) in phrases.enumerated() {
                occurrences[number] = row.text.occurrences(of: phrase)
                guard occurrences[number] > 0 else { continue }
                matchCounts[number] += 1
                isMatch = true
            }
            guard isMatch, scopes >> row.scope & 1 == 1, row.namespace.hasSameBytes(as: query.namespace) else {
                continue
            }
            matches.append((row.id, occurrences, row.text.length))
        }
        let bm25 = ScopedRank(
            rowCount: rows.count, averageLength: Double(totalLength) / Double(max(1, rows.count)),
            matchCounts: matchCounts)
        return matches.map { (id: $0.id, rank: bm25.rank($0.occurrences, length: $0.length)) }
            .sorted { $0.rank != $1.rank ? $0.rank > $1.rank : $0.id.utf8.lexicographicallyPrecedes($1.id.utf8) }
            .prefix(query.limit).map(\.id)
    }
}
