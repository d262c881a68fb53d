/// Searches all clusters in the index: by meaning those that share the query's model, and by words the others.
package struct IndexSearch {
    package struct Hit {
        package let cluster: String
        package let id: String
        package let namespace: String
        package let title: String
        package let content: String
        /// The cosine of the best passage, or the weighted share of the query's words.
        package let score: Double
        /// `meaning` or `words`.
        package let match: String
    }

    /// A memory has at most this many vectors.
    private static let passagesMax = 16
    /// The rows that are read for one word. Ranking all matches of a common word would cost as much as a scan.
    private static let rowsPerWord = 200
    /// Selects the memories `m` of the clusters $1, in the namespace $2 and below it.
    private static let filter = """
        m.cluster = ANY($1) AND ($2::text IS NULL OR m.namespace = $2
            OR m.namespace >= $2 || '/' AND m.namespace < $2 || '0')
        """

    private let database: Database
    private let namespace: String?
    private let limit: Int

    package init(_ database: Database, namespace: String?, limit: Int) {
        self.database = database
        self.namespace = namespace
        self.limit = limit
    }

    /// Returns the hits, and notes on the clusters that were not searched by meaning or may be out of date.
    package func run(_ query: Feed.Query) throws(IndexError) -> (hits: [Hit], notes: [String]) {
        let sources = try Source.all(in: database)
        guard !sources.isEmpty else { throw IndexError("the index is empty; start: mneme-index run") }
        let vectors = try VectorExtension(database)
        let number = try database.run(
            "SELECT number FROM mneme.models WHERE name = $1 AND dimensions = $2", query.model, query.dimensions
        ).rows.first?.integer(0)
        let alike = sources.filter { vectors.isUsable && number != nil && $0.modelNumber == number }
        let others = sources.map(\.name).filter { name in !alike.contains { $0.name == name } }
        var hits = [Hit]()
        var notes = sources.compactMap(\.silenceWarning)
        if let table = alike.first?.vectorTable, let vector = query.vector {
            hits = try nearest(to: vector, in: table, alike.map(\.name), isExact: false)
            // An HNSW scan gives up after a number of rows, which a narrow filter can exhaust.
            if hits.count < limit { hits = try nearest(to: vector, in: table, alike.map(\.name), isExact: true) }
        }
        guard !others.isEmpty else { return (hits, notes) }
        let reason =
            query.model.map { "the index has no vectors of the model \($0) for them" }
            ?? "the cluster at --endpoints has no model"
        notes.append(
            "searched by words only: \(others.joined(separator: ", ")) "
                + "(\(vectors.isUsable ? reason : vectors.advice ?? reason))")
        // The two kinds of score cannot be compared, so the lists take turns.
        let byWords = try matching(query.words, others)
        let merged = (0..<limit).flatMap { place in [hits, byWords].compactMap { $0.dropFirst(place).first } }
        return (Array(merged.prefix(limit)), notes)
    }

    private func nearest(
        to vector: String, in table: String, _ clusters: [String], isExact: Bool
    )
        throws(IndexError) -> [Hit]
    {
        let parts = (isExact ? ["true"] : ["indexed", "NOT indexed"]).map { condition in
            """
            (SELECT cluster, id, embedding <#> $4::halfvec AS distance
            FROM \(table) JOIN mneme.memories m USING (cluster, id) WHERE \(condition) AND \(Self.filter)
            ORDER BY distance LIMIT $3 * \(Self.passagesMax))
            """
        }
        try database.run("SET hnsw.ef_search = 120; SET hnsw.iterative_scan = relaxed_order")
        let scores = """
            SELECT cluster, id, -min(distance) AS score FROM (\(parts.joined(separator: " UNION ALL "))) passages
            GROUP BY cluster, id
            """
        return try best(of: scores, clusters, vector, match: "meaning")
    }

    /// The candidates have one of the words, or all of them. A word weighs less the more rows have it.
    private func matching(_ words: [String], _ clusters: [String]) throws(IndexError) -> [Hit] {
        func probe(_ words: String) -> String {
            "SELECT cluster, id, words FROM mneme.memories m WHERE words @> \(words) AND \(Self.filter) "
                + "LIMIT \(Self.rowsPerWord)"
        }
        guard !words.isEmpty else { return [] }
        try database.run("SET enable_seqscan = off")
        let scores = """
            WITH found AS (SELECT * FROM unnest($4::text[]) word, LATERAL (\(probe("ARRAY[word]"))) matches),
                weights AS (SELECT word, 1 / ln(1 + count(*)) AS weight FROM found GROUP BY word)
            SELECT cluster, id, sum(weight) / (SELECT sum(weight) FROM weights) AS score
            FROM (SELECT cluster, id, words FROM found UNION (\(probe("$4")))) candidates
            JOIN weights ON word = ANY(words) GROUP BY cluster, id
            """
        return try best(of: scores, clusters, words, match: "words")
    }

    private func best(
        of scores: String, _ clusters: [String], _ query: any Parameter, match: String
    )
        throws(IndexError) -> [Hit]
    {
        try database.run(
            """
            SELECT cluster, id, namespace, title, content, score
            FROM (\(scores)) scores JOIN mneme.memories USING (cluster, id)
            ORDER BY score DESC, cluster, id LIMIT $3::integer
            """, clusters, namespace, limit, query
        ).rows.map {
            Hit(
                cluster: $0[0], id: $0[1], namespace: $0[2], title: $0[3], content: $0[4], score: $0.double(5) ?? 0,
                match: match)
        }
    }
}
