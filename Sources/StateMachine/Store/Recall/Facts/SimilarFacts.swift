/// Finds the later facts that resemble a hit, which `later_facts=true` shows after it. It needs no model.
///
/// A fact follows the most similar earlier fact of its namespace. docs/internals/ranking.md gives the rules.
struct SimilarFacts {
    private enum Similarity {
        static let min = 0.45
        /// The lower bounds for a fact with a word of change, with and without a word of the earlier fact.
        static let minOfChangeWithWord = 0.25
        static let minOfChange = 0.35
        /// A fact that is about as similar to three earlier ones only shares their topic, unless it is nearly a copy.
        static let leadOverThird = 0.15
        static let nearCopy = 0.7
        /// What a shared word or name adds to the cosine, if no other earlier neighbour has it.
        static let wordBonus = 0.05
        static let nameBonus = 0.15
        static let bonusMax = 0.2
    }
    /// How many of the texts that a hit has corrected are compared with later facts.
    private static let correctedMax = 16
    /// The vector searches of one recall. The best hits use them first.
    private static let searchesMax = 16
    /// The same for a long list of hits, whose order a reranker may still change.
    private static let searchesMaxOfLongList = 64
    private static let longListMin = 20

    private typealias Neighbour = FactFinder.Neighbour

    private let finder: FactFinder
    private var reader: StoreReader { finder.reader }
    private let searchesMax: Int
    private var searchedRows = Set<Int64>()

    init(_ finder: FactFinder) {
        self.finder = finder
        let query = finder.query
        let most = query.limit >= Self.longListMin ? Self.searchesMaxOfLongList : Self.searchesMax
        searchesMax = query.isPrompt == true ? min(query.limit, most / 2) : most
    }

    /// Returns the current facts that follow a fact, directly or through each other, newest first.
    mutating func following(_ first: Fact) throws(StoreError) -> [Fact] {
        var found: [Fact] = []
        var open = [first]
        while let earlier = open.popLast() {
            for later in try followers(of: earlier)
            where later.row != first.row && !found.contains(where: { $0.row == later.row }) {
                if earlier.row == first.row || later.hasChangeWord { found.append(later) }
                if later.hasChangeWord { open.append(later) }
            }
        }
        return found.sorted { $0.isLater(than: $1) }
    }

    /// Returns the later, current facts that repeat a text which this one has corrected, directly or through others.
    func restatements(correctedBy current: Fact, _ memory: Memory) throws(StoreError) -> [Fact] {
        var found: [Fact] = []
        var open = try reader.supersededIDs(of: memory.id)
        var visited = [memory.id]
        while visited.count <= Self.correctedMax, let id = open.popLast() {
            guard !visited.contains(id) else { continue }
            visited.append(id)
            open += try reader.supersededIDs(of: id)
            guard let old = try reader.memory(id: id), reader.canSee(old) else {
                continue
            }
            for row in try rows(repeating: old.content, in: memory.namespace) {
                guard let later = try finder.fact(row), later.isLater(than: current),
                    try finder.correction(of: later) == nil
                else { continue }
                found.append(later)
            }
        }
        return found
    }

    /// Finds a remembered text by its title, which begins with its first words.
    private func rows(repeating text: String, in namespace: String) throws(StoreError) -> [Int64] {
        let start = text.prefix(200).split(whereSeparator: \.isWhitespace).joined(separator: " ").cut(toBytes: 64)
        return try reader.database.rows(
            "SELECT row FROM memories WHERE namespace = ?1 AND title BETWEEN ?2 AND ?3 AND content = ?4",
            [.text(namespace), .text(start), .text(start + "\u{10FFFF}"), .text(text)]
        ) { $0.int64(0) }
    }

    /// Returns the facts whose most similar earlier fact is this one, or their corrections.
    private mutating func followers(of earlier: Fact) throws(StoreError) -> [Fact] {
        var found: [Fact] = []
        for (later, base) in try neighbours(of: earlier) where later.isLater(than: earlier) {
            let ofChange =
                later.sharedWordCount(with: earlier) == 0 ? Similarity.minOfChange : Similarity.minOfChangeWithWord
            let least = later.hasChangeWord ? ofChange : Similarity.min
            // The first condition is an upper bound, which saves most searches.
            guard base + Self.bonus(for: later.words, in: earlier) >= least,
                let best = try predecessor(of: later), best.fact.row == earlier.row, best.similarity >= least,
                let current = try finder.fact(finder.correction(of: later) ?? later.row)
            else { continue }
            found.append(current)
        }
        return found
    }

    /// Returns the most similar earlier fact. A change often names what it replaces, and has little else in common.
    private mutating func predecessor(of later: Fact) throws(StoreError) -> Neighbour? {
        let earlier = try neighbours(of: later).filter { later.isLater(than: $0.fact) }
        let rare = later.words.filter { word, _ in earlier.count { $0.fact.words[word] != nil } == 1 }
        let ranked: [Neighbour] = earlier.map { ($0.fact, $0.similarity + Self.bonus(for: rare, in: $0.fact)) }
            .sorted { $0.1 > $1.1 }
        guard ranked.count > 2, !later.hasChangeWord else { return ranked.first }
        let needed = min(Similarity.nearCopy, ranked[2].similarity + Similarity.leadOverThird)
        return ranked[0].similarity >= needed ? ranked[0] : nil
    }

    private static func bonus(for words: [IntegerKey: Fact.WordKind], in earlier: Fact) -> Double {
        var names = 0
        var others = 0
        for (word, kind) in words where kind != .short {
            guard let earlierKind = earlier.words[word] else { continue }
            if kind == .name || earlierKind == .name { names += 1 } else { others += 1 }
        }
        return min(Similarity.bonusMax, Double(names) * Similarity.nameBonus + Double(others) * Similarity.wordBonus)
    }

    /// Returns nothing once the searches are used up.
    private mutating func neighbours(of own: Fact) throws(StoreError) -> [Neighbour] {
        if searchedRows.count < searchesMax { searchedRows.insert(own.row) }
        return searchedRows.contains(own.row) ? try finder.neighbours(of: own) : []
    }
}
