/// A query that ranks records by their texts.
public struct TextQuery: Sendable, Codable {
    public var text: String
    /// The unit-length embedding of `text` by the model in `late`, or nil to rank by words only.
    public var vector: [Float]?
    /// Whether that model supports languages other than English.
    public var isMultilingual = false
    public var late = LateVectors()
    /// What the ranking must know about the selected records on other shards, or nil.
    public var basis: RankingBasis?

    public init(_ text: String) { self.text = text }
}

/// How the records of a read were ranked.
public struct RankingReport: Sendable, Codable {
    /// Whether vectors contributed to the scores.
    public var isHybrid = false
    /// The number of records that were scored by words only, although the query has a vector.
    public var pendingCount = 0
    /// Texts that the caller must embed before repeating the read. If there are any, nothing was ranked.
    public var wantedTexts: [String] = []
}

/// Ranks records with the terms, the formulas and the stored vectors of the default ranking.
///
/// A recall asks indexes of the whole store for a few candidates. Here every selected text gets a place, so that a
/// caller can page through all of them. Each is therefore read and scored. Neither the cost nor a score depends on a
/// record outside the selection.
extension StoreReader {
    struct RankedRecord {
        var version: Int64
        var score: Double
        /// It orders the records whose score is 0 because their similarity is negative.
        var cosine: Double
    }

    /// Returns the live records in the ranges that have a text, best first, and the newest first among equals.
    func rankRecords(
        in ranges: [RecordRange], by query: TextQuery, at now: Int64
    ) throws(StoreError) -> (records: [RankedRecord], report: RankingReport) {
        let versions = try versionsWithText(in: ranges, at: now)
        var report = RankingReport()
        var cosines = [Float?](repeating: nil, count: versions.count)
        if let vector = query.vector, let model = query.late.model {
            cosines = try storedCosines(of: versions, to: vector, model: model)
            let awaiting = cosines.indices.filter { cosines[$0] == nil }.prefix(SinglyWrittenRows.countMax)
            let late = try match(query.late, to: awaiting.map { VectorRow.ofRecord(versions[$0]) }, hasPassages: true)
            // Ask only once. While an import is being embedded, each repetition would find further texts.
            if query.late.vectors.isEmpty, !late.wantedTexts.isEmpty {
                return ([], RankingReport(wantedTexts: late.wantedTexts))
            }
            for position in awaiting {
                cosines[position] = late.vectors[VectorRow.ofRecord(versions[position])]?.cosines(to: vector).max()
            }
            report = RankingReport(isHybrid: true, pendingCount: cosines.count { $0 == nil })
        }
        let foreign = query.isMultilingual ? NonEnglishQuery.contentWords(of: query.text) : nil
        let words = WordScores(of: try counted(foreign ?? query.text, in: versions, basis: query.basis))
        let blend = ScoreBlend(words, hasVector: report.isHybrid, isNonEnglish: foreign != nil, basis: query.basis)
        let records = zip(versions, cosines).map { version, found in
            let cosine = Double(found ?? 0)
            let score = blend.words(words.matches[version]) + blend.meaning(cosine: cosine)
            return RankedRecord(version: version, score: score, cosine: cosine)
        }
        return (records.sorted { ($0.score, $0.cosine, $0.version) > ($1.score, $1.cosine, $1.version) }, report)
    }

    /// - Returns: the newest first.
    func versionsWithText(in ranges: [RecordRange], at now: Int64) throws(StoreError) -> [Int64] {
        let sql = """
            SELECT r.version FROM record_spaces s CROSS JOIN records r INDEXED BY records_text ON r.space = s.id
            WHERE r.text_bytes IS NOT NULL AND \(RecordRange.conditionSQL) AND \(StoredRecord.isLiveSQL)
            """
        var versions: [Int64] = []
        for range in ranges { versions += try database.rows(sql, [.integer(now)] + range.values) { $0.int64(0) } }
        return versions.sorted(by: >)
    }

    /// Returns the similarity of each record's nearest passage, or nil if it has no vectors of the model.
    private func storedCosines(of versions: [Int64], to vector: [Float], model: String) throws(StoreError) -> [Float?] {
        let statement = try database.statement("SELECT count, vectors FROM passages WHERE row = ?1 AND model = ?2")
        return try versions.map { version throws(StoreError) in
            defer { statement.reset() }
            try statement.bind(1, VectorRow.ofRecord(version))
            try statement.bind(2, model)
            guard try statement.step() else { return nil }
            let count = Int(statement.int64(0))
            return VectorBytes.vectors(ofHalves: statement.bytes(1), count: count).cosines(to: vector).max()
        }
    }

    func counted(_ query: String, in versions: [Int64], basis: RankingBasis?) throws(StoreError) -> [CountedTerm] {
        try RecallTerms(query, database.segmenter).counted(database.segmenter) { terms throws(StoreError) in
            let counted = try count(terms, in: versions)
            return basis.map { zip(terms, counted).map($0.counts.weighing) } ?? counted
        }
    }

    /// Reads each text once, and notes which of the terms it contains.
    private func count(_ terms: [RecallTerms.Term], in versions: [Int64]) throws(StoreError) -> [CountedTerm] {
        var counts = PhraseCounts(words: terms.count)
        for (offset, term) in terms.enumerated() {
            for form in term.forms { counts.look(for: database.segmenter.words(of: form), word: offset) }
        }
        let statement = try database.statement("SELECT text FROM record_texts WHERE version = ?1")
        var matches = [[CountedTerm.Match]](repeating: [], count: terms.count)
        var totalLength = 0
        for version in versions {
            defer { statement.reset() }
            try statement.bind(1, version)
            guard try statement.step() else { continue }
            counts.read(statement.bytes(0), database.segmenter)
            for (offset, occurrences) in counts.occurrences.enumerated() where occurrences > 0 {
                matches[offset].append(.init(row: version, occurrences: occurrences, length: counts.length))
            }
            totalLength += counts.length
            counts.clear()
        }
        return zip(terms, matches).map { term, matches in
            CountedTerm(
                forms: matches.isEmpty ? [] : term.forms, rows: matches.count,
                weight: Self.weight(ofWordIn: matches.count, of: versions.count), matches: matches,
                averageLength: Double(totalLength) / Double(max(1, versions.count)), word: term.word)
        }
    }
}
