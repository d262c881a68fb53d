/// The titles of one namespace in an inverted index, and the beginnings of its newest texts.
///
/// For each word of its title, a query takes the newest `matchesMax` rows that contain it. It ranks them by the number
/// of words that their titles share with it, newest first on a tie. Its cost does not grow with the namespace.
final class NamespaceLookup: TitleLookup {
    /// The most rows that are loaded from the database, which takes about a second.
    static let loadedRowsMax = 250_000
    /// The number of newest rows that are also found by their content and tags.
    static let textsMax = 64
    private static let contentCharactersMax = 2_048
    private static let matchesMax = 64
    /// The most matches of all words together that are ranked.
    private static let rankedMax = 256
    /// The postings that one query may visit, and how many of them it costs to search a title for a phrase.
    private static let stepsMax = 40_000
    private static let phraseSearchSteps = 32

    private struct Row {
        var number: Int64
        var id: String
        var title: String
        /// The bit of the row's `RowScope`, or zero once the row has been removed.
        var scopeBit: UInt8
    }
    /// One occurrence of a token in a title, linked to the previous occurrence or to -1.
    private struct Posting {
        var slot: Int32
        var previous: Int32
    }
    private struct Chain {
        var last: Int32 = -1
        var count: Int32 = 0
    }

    /// The rows in the order in which they got their titles. A row's position is its slot.
    private var rows: [Row] = []
    private var slots: [Int64: Int32] = [:]
    private var postings: [Posting] = []
    private var chains: [UInt64: Chain] = [:]
    private var texts: [(slot: Int32, text: HashedText)] = []

    init(expectedRowCount count: Int = 0) {
        rows.reserveCapacity(count)
        slots.reserveCapacity(count)
        postings.reserveCapacity(count)
        chains.reserveCapacity(count)
        texts.reserveCapacity(min(count, Self.textsMax))
    }

    var rowCount: Int { slots.count }
    var isWasteful: Bool { rows.count > 2 * slots.count + Self.textsMax }

    func apply(_ change: TitleChange, _ segmenter: TextSegmenter) {
        if let slot = slots[change.row] {
            let position = texts.firstIndex { $0.slot == slot }
            if let new = change.text, new.title.hasSameBytes(as: rows[Int(slot)].title) {
                rows[Int(slot)].scopeBit = 1 << new.scope
                if let position { texts[position].text = Self.hashed(new, segmenter) }
                return
            }
            slots[change.row] = nil
            rows[Int(slot)] = Row(number: 0, id: "", title: "", scopeBit: 0)
            if let position { texts.remove(at: position) }
        }
        if let new = change.text { append(row: change.row, new, hasText: true, segmenter) }
    }

    /// Adds a row that the lookup does not have.
    func append(row: Int64, _ new: TitleChange.Text, hasText: Bool, _ segmenter: TextSegmenter) {
        let slot = Int32(rows.count)
        rows.append(Row(number: row, id: new.id, title: new.title, scopeBit: 1 << new.scope))
        slots[row] = slot
        func link(_ chain: inout Chain) {
            if chain.last >= 0, postings[Int(chain.last)].slot == slot { return }
            postings.append(Posting(slot: slot, previous: chain.last))
            chain = Chain(last: Int32(postings.count - 1), count: chain.count + 1)
        }
        HashedText.forEachHash(in: new.title, for: .document, segmenter) { hash, _ in
            link(&chains[hash, default: Chain()])
        }
        guard hasText else { return }
        if texts.count == Self.textsMax { texts.removeFirst() }
        texts.append((slot, Self.hashed(new, segmenter)))
    }

    private static func hashed(_ text: TitleChange.Text, _ segmenter: TextSegmenter) -> HashedText {
        let isShort = text.content.utf8.count <= contentCharactersMax
        let content = isShort ? text.content : String(text.content.unicodeScalars.prefix(contentCharactersMax))
        return HashedText([text.tags, content], segmenter)
    }

    func ids(for query: SimilarTitlesQuery, _ segmenter: TextSegmenter) -> [String] {
        let phrases = HashedText.phrases(of: query.title, segmenter)
        let scopes = query.scopes
        var found = Set<Int32>()
        for phrase in phrases {
            addTitles(with: phrase, to: &found, scopes: scopes, steps: Self.stepsMax / phrases.count, segmenter)
        }
        for (slot, text) in texts where phrases.contains(where: { text.occurrences(of: $0) > 0 }) {
            if rows[Int(slot)].scopeBit & scopes != 0 { found.insert(slot) }
        }
        if found.count <= 1 { return found.prefix(query.limit).map { rows[Int($0)].id } }
        let wanted = TitleWords(query.title)
        return found.map { (slot: Int($0), number: rows[Int($0)].number) }
            .sorted { $0.number > $1.number }.prefix(Self.rankedMax)
            .map { (slot: $0.slot, number: $0.number, shared: wanted.sharedCount(with: rows[$0.slot].title)) }
            .sorted { ($0.shared, $0.number) > ($1.shared, $1.number) }
            .prefix(query.limit).map { rows[$0.slot].id }
    }

    /// Adds the slots of the newest visible titles with a phrase, by following the chain of its rarest token.
    private func addTitles(
        with phrase: HashedText.Phrase, to found: inout Set<Int32>, scopes: UInt8, steps: Int,
        _ segmenter: TextSegmenter
    ) {
        var next = phrase.lazy.map { self.chains[$0] ?? Chain() }.min { $0.count < $1.count }?.last ?? -1
        var stepsLeft = steps
        var matchesLeft = Self.matchesMax
        while next >= 0, stepsLeft > 0, matchesLeft > 0 {
            let posting = postings[Int(next)]
            next = posting.previous
            stepsLeft -= 1
            guard rows[Int(posting.slot)].scopeBit & scopes != 0 else { continue }
            if phrase.count > 1 {
                stepsLeft -= Self.phraseSearchSteps
                guard HashedText([rows[Int(posting.slot)].title], segmenter).occurrences(of: phrase) > 0 else {
                    continue
                }
            }
            found.insert(posting.slot)
            matchesLeft -= 1
        }
    }
}
