/// Finds the facts that may have replaced a hit, but have no `supersedes` link to it.
///
/// A fact follows the most similar earlier fact of its namespace, and is shown after it. It goes first and marks that
/// fact only on evidence of a change. Nothing is stored, so the guess covers old data, uses only rows that the caller may
/// see, and needs no other shard. docs/internals/ranking.md gives the rules.
struct LaterFacts {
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
    private static let neighboursMax = 12
    private static let factsPerHitMax = 3
    /// The vector searches of one recall. The best hits use them first.
    private static let searchesMax = 16
    /// The same for a long list of hits, whose order a reranker may still change.
    private static let searchesMaxOfLongList = 64
    private static let longListMin = 20

    private typealias Neighbour = (fact: Fact, similarity: Double)

    private let reader: StoreReader
    private let query: RecallQuery
    private let view: RecallView
    private let now: String
    private var chains: SuccessorChains
    private var hitRows: [String: Int64] = [:]
    private var filters: [String: RowFilter] = [:]
    private var facts: [IntegerKey: Fact?] = [:]
    private var namespaces: [IntegerKey: String] = [:]
    /// Selects a row's version, `updated_at` and namespace if the row passes all conditions of the query.
    private let passing: Statement
    private let rowParameter: Int32
    private var knownNeighbours: [Int64: [Neighbour]] = [:]

    init(
        among hits: [RecallHit], of query: RecallQuery, _ reader: StoreReader, _ view: RecallView, now: String
    ) throws(StoreError) {
        self.reader = reader
        self.query = query
        self.view = view
        self.now = now
        chains = try SuccessorChains(reader.database, visibility: reader.visibilityScope(from: query.asAgent), now: now)
        var parts = reader.conditions(of: query, now: now)
        parts.require("memories.row = ?")
        passing = try reader.database.statement(
            "SELECT memories.version, memories.updated_at, memories.namespace FROM memories \(parts.whereClause)")
        try passing.bind(parts.arguments)
        rowParameter = Int32(parts.arguments.count + 1)
        for hit in hits {
            hitRows[hit.memory.id] = try reader.database.row(
                "SELECT row FROM memories WHERE \(ApplyStatements.exactID)", [.text(hit.memory.id)]
            ) { $0.int64(0) }
        }
    }

    /// Returns the current facts that follow a hit, directly or through each other, newest first.
    mutating func following(_ hit: RecallHit) throws(StoreError) -> [RecallHit.LaterFact]? {
        guard let row = hitRows[hit.memory.id], let first = try fact(row) else { return nil }
        var found = try restatements(correctedBy: first, hit.memory).map { (fact: $0, leads: true) }
        var open = [(fact: first, leads: true)]
        while let earlier = open.popLast() {
            for later in try followers(of: earlier.fact)
            where later.row != row && !found.contains(where: { $0.fact.row == later.row }) {
                let leads = try earlier.leads ? replaces(later, earlier.fact) : false
                if earlier.fact.row == row || later.hasChangeWord { found.append((later, leads)) }
                if later.hasChangeWord { open.append((later, leads)) }
            }
        }
        found.sort { $0.leads == $1.leads ? $0.fact.isLater(than: $1.fact) : $0.leads }
        return try found.prefix(Self.factsPerHitMax).map { (later) throws(StoreError) in
            RecallHit.LaterFact(memory: try reader.memory(row: later.fact.row), leads: later.leads)
        }
    }

    private func replaces(_ later: Fact, _ earlier: Fact) throws(StoreError) -> Bool {
        let reported = try change(in: later)
        return try reported.isEmpty ? false : reported.replaces(change(in: earlier))
    }

    private func change(in fact: Fact) throws(StoreError) -> ReportedChange {
        ReportedChange(try reader.memory(row: fact.row).content) {
            reader.database.segmenter.words(of: $0).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    /// Returns the later, current facts that repeat a text which this one has corrected, directly or through others.
    private mutating func restatements(correctedBy current: Fact, _ memory: Memory) throws(StoreError) -> [Fact] {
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
                guard let later = try fact(row), later.isLater(than: current),
                    try chains.chain(after: reader.memory(row: row)).isEmpty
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
                let current = try fact(chains.chain(after: reader.memory(row: later.row)).last?.row ?? later.row)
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

    /// Returns the most similar facts of the same namespace, best first. Without a usable vector, they are sought
    /// among the hits, by their words.
    private mutating func neighbours(of own: Fact) throws(StoreError) -> [Neighbour] {
        if let known = knownNeighbours[own.row] { return known }
        let searchesMax = query.limit >= Self.longListMin ? Self.searchesMaxOfLongList : Self.searchesMax
        guard knownNeighbours.count < (query.isPrompt == true ? min(query.limit, searchesMax / 2) : searchesMax) else {
            return []
        }
        guard let namespace = namespaces[IntegerKey(own.row)] else { return [] }
        var found: [Neighbour] = []
        if query.vector != nil, query.isMultilingual || own.mayBeEnglish, let vector = view.vector(own.row) {
            var local = query
            local.namespace = namespace
            local.reach = .exact
            let filter =
                filters[namespace]
                ?? view.preparedForSearches(RowFilter(local, now: now, directory: view.directory))
            filters[namespace] = filter
            for near in try view.nearest(vector, count: Self.neighboursMax, filter) {
                if let other = try fact(near.row) { found.append((other, Double(near.cosine))) }
            }
        } else {
            for row in hitRows.values {
                if let other = try fact(row) { found.append((other, own.overlap(with: other))) }
            }
        }
        found.removeAll { [namespaces] in $0.fact.row == own.row || namespaces[IntegerKey($0.fact.row)] != namespace }
        found.sort { ($0.similarity, $0.fact.row) > ($1.similarity, $1.fact.row) }
        knownNeighbours[own.row] = found
        return found
    }

    /// Returns nil unless the row is a fact that passes all conditions of the query.
    private mutating func fact(_ row: Int64) throws(StoreError) -> Fact? {
        if let known = facts[IntegerKey(row)] { return known }
        let fact = try read(row)
        facts.updateValue(fact, forKey: IntegerKey(row))
        return fact
    }

    private mutating func read(_ row: Int64) throws(StoreError) -> Fact? {
        defer { passing.reset() }
        try passing.bind(rowParameter, row)
        guard try passing.step() else { return nil }
        namespaces[IntegerKey(row)] = passing.text(2)
        let cache = reader.index.rowTexts
        let version = UInt64(bitPattern: passing.int64(0))
        if let fact = cache.fact(of: row, version: version), fact.updatedAt.utf8.elementsEqual(passing.bytes(1)) {
            return fact
        }
        guard let fact = Fact(try reader.memory(row: row), row: row, reader.database.segmenter) else { return nil }
        cache.insert(fact, row: row, version: version)
        return fact
    }
}

extension StoreReader {
    /// Gives each hit its later facts. Those of a superseded hit go to its successor.
    func addLaterFacts(
        to hits: inout [RecallHit], _ successors: inout [String: RecallHit], _ query: RecallQuery, _ view: RecallView,
        now: String
    ) throws(StoreError) {
        var finder = try LaterFacts(among: hits + successors.values, of: query, self, view, now: now)
        for (position, hit) in hits.enumerated() {
            if let successor = successors[hit.memory.id] {
                successors[hit.memory.id]?.laterFacts = try finder.following(successor)
            } else if hit.supersededBy == nil {
                hits[position].laterFacts = try finder.following(hit)
            }
        }
    }
}

extension RecallResult {
    /// Puts the later facts of each hit next to it, with its score, unless they rank higher by themselves.
    static func placingLaterFacts(in ranked: [RecallHit]) -> [RecallHit] {
        guard ranked.contains(where: { $0.laterFacts != nil }) else { return ranked }
        let own = Dictionary(ranked.map { ($0.memory.id, $0) }) { first, _ in first }
        var placed = Set<String>()
        return ranked.flatMap { hit -> [RecallHit] in
            let later = hit.laterFacts ?? []
            let newest = later.first(where: \.leads)?.memory.id
            var group = later.map { fact in
                var added = own[fact.memory.id] ?? RecallHit(memory: fact.memory, score: 0)
                let relevance = [added.parts.relevance, hit.parts.relevance].compactMap { $0 }.max()
                added.score = hit.score
                added.parts = hit.parts
                added.parts.relevance = relevance
                added.followedBy = added.laterFacts?.first(where: \.leads)?.memory.id
                added.precedesHit = fact.leads && !hit.parts.isFromPeriod ? true : nil
                return added
            }
            var hit = hit
            hit.followedBy = newest
            // A question about a period asks for what was true then.
            group.insert(hit, at: hit.parts.isFromPeriod ? 0 : later.count(where: \.leads))
            return group.filter { placed.insert($0.memory.id).inserted }
        }
    }
}

extension [RecallHit] {
    /// Returns the hits in the order for an answer that has room for `count`. If later facts would take that room from the
    /// best hit, it goes before them.
    public func keepingBest(within count: Int) -> [RecallHit] {
        guard let best = firstIndex(where: { $0.precedesHit == nil }), best >= count else { return self }
        var hits = self
        hits.insert(hits.remove(at: best), at: 0)
        return hits
    }
}
