import JSON

/// Compares a cluster with its rows in the index, while both may be changing.
///
/// It copies the cluster into temporary tables, lets the index catch up with that copy, and compares every column. It
/// then reads the feed further, and discards the differences in rows that have changed meanwhile. A stored digest would
/// not do, because it would still match after someone edited the row.
package struct Verification {
    package struct Difference {
        package let kind: String
        /// The id, or the two ids and the relation of a link.
        package let key: String
        /// `missing`, `extra`, `different` or `refused`.
        package let problem: String
    }

    package struct Report {
        package var name = ""
        package var memories = 0
        package var links = 0
        package var vectors = 0
        package var differenceCount = 0
        /// The first differences.
        package var differences: [Difference] = []
        package var notes: [String] = []
    }

    private static let listedMax = 100
    private static let vectorCopy = "pg_temp.vectors"

    private let feed: Feed
    private let database: Database
    private let source: Source
    private let vectors: VectorExtension
    private var position = ""
    private var index = 0

    package init(_ feed: Feed, _ database: Database) async throws(IndexError) {
        guard let source = try Source.all(in: database, identity: try await feed.head().identity).first else {
            throw IndexError("the cluster at \(feed.endpoints) is not in the index; start: mneme-index run")
        }
        self.feed = feed
        self.database = database
        self.source = source
        vectors = try VectorExtension(database)
    }

    /// - Parameter patience: The seconds that the index gets to catch up.
    package mutating func run(patience: Int, progress: (Double) -> Void) async throws(IndexError) -> Report {
        try database.run(IndexSchema.rowTables(in: "pg_temp"))
        if vectors.isUsable { try database.run(IndexSchema.vectorTable(Self.vectorCopy, type: "halfvec")) }
        try database.run(
            "CREATE TEMP TABLE differences (kind text, id text, target_id text, relation text, problem text)")
        try await catchUp(isFirst: true, progress: progress)
        var report = Report(name: source.name)
        let (current, delay) = try await awaitIndex(seconds: patience)
        report.notes = [delay, vectors.isUsable ? nil : vectors.advice].compactMap(\.self)
        report.notes += try Source.all(in: database).compactMap(\.silenceWarning)
        if try database.run("INSERT INTO differences \(comparison(with: current))", source.name).count > 0 {
            try await catchUp()
        }
        if try count("differences") > 0, delay == nil {
            // An expiry has no log index, so it can reach the copy a moment before the index.
            await pause(seconds: 2)
            try database.run(
                """
                WITH earlier AS (DELETE FROM differences RETURNING *)
                INSERT INTO differences TABLE earlier INTERSECT (\(comparison(with: current)))
                """, source.name)
        }
        report.memories = try count("memories")
        report.links = try count("memory_links")
        report.vectors = vectors.isUsable ? try count("vectors") : 0
        report.differenceCount = try count("differences")
        report.differences = try database.run(
            """
            SELECT kind, concat_ws(' ', id, nullif(relation, ''), nullif(target_id, '')), problem FROM differences
            ORDER BY 1, 2 LIMIT \(Self.listedMax)
            """
        ).rows.map { Difference(kind: $0[0], key: $0[1], problem: $0[2]) }
        return report
    }

    /// Brings the copy up to date, and forgets the differences in the rows that it writes.
    private mutating func catchUp(isFirst: Bool = false, progress: (Double) -> Void = { _ in }) async throws(IndexError)
    {
        let writer = PageWriter(
            database: database, cluster: source.name, schema: "pg_temp",
            vectorTable: vectors.isUsable ? Self.vectorCopy : nil)
        while true {
            let page = try await feed.page(after: position, withVectors: vectors.isUsable)
            guard page.identity == source.identity, isFirst || page.restart == nil else {
                throw IndexError(
                    "the cluster was restored, or changed too much during the comparison; run verify again")
            }
            _ = try database.transaction { () throws(IndexError) in try writer.write(page) }
            if !isFirst { try forgetDifferences(in: page) }
            position = page.position
            index = page.index
            if let fraction = page.progress { progress(fraction) }
            guard page.hasMore else { return }
        }
    }

    private func forgetDifferences(in page: FeedPage) throws(IndexError) {
        let links = page.links + page.goneLinks
        try database.run(
            """
            DELETE FROM differences WHERE problem <> 'refused' AND (id = ANY($1) OR target_id = ANY($1)
                OR kind <> 'link' AND id = ANY($2) OR kind = 'vector' AND id = ANY($3)
                OR (id, target_id, relation) IN (SELECT * FROM unnest($4::text[], $5::text[], $6::text[])))
            """, page.gone, page.memories.texts("id"), page.vectors.texts("id"), links.texts("source_id"),
            links.texts("target_id"), links.texts("relation"))
    }

    /// Returns the source once it has reached the copy, or else the reason why it has not.
    private func awaitIndex(seconds: Int) async throws(IndexError) -> (Source, delay: String?) {
        let deadline = ContinuousClock.now + .seconds(seconds)
        while true {
            let current = try Source.all(in: database, identity: source.identity).first
            var delay = IndexWait.problem(of: current, index: index)
            if delay == nil, vectors.isUsable, current?.vectorsIndex ?? 0 < index {
                delay = "the index has not received all vectors yet; raise --timeout"
            }
            if delay == nil || deadline <= .now { return (current ?? source, delay) }
            await pause(seconds: 0.05)
        }
    }

    /// Returns a query for the rows of `differences`. `expires_at` is left out, because a recall extends it unseen.
    private func comparison(with current: Source) -> String {
        let memoryColumns = IndexSchema.memoryColumns.filter { $0 != "expires_at" }
        var parts = [
            Self.compare("memory", "pg_temp.memories", "mneme.memories", key: "id", shown: "id, '', ''", memoryColumns),
            Self.compare(
                "link", "pg_temp.memory_links", "mneme.memory_links", key: "source_id, target_id, relation",
                shown: "source_id, target_id, relation", IndexSchema.linkColumns),
        ]
        if vectors.isUsable {
            let table = current.vectorTable ?? "(TABLE \(Self.vectorCopy) LIMIT 0) nothing"
            parts.append(
                Self.compare(
                    "vector", Self.vectorCopy, table, key: "id, passage", shown: "id, '', ''",
                    ["text_digest", "embedding"]))
        }
        return """
            WITH set_aside AS (SELECT kind, id, target_id, relation FROM mneme.refused WHERE cluster = $1)
            SELECT * FROM (\(parts.joined(separator: " UNION "))) found (kind, id, target_id, relation, problem)
            WHERE NOT EXISTS (
                SELECT FROM set_aside s
                WHERE (s.kind, s.id, s.target_id, s.relation) = (found.kind, found.id, found.target_id, found.relation))
            UNION ALL SELECT *, 'refused' FROM set_aside
            """
    }

    private static func compare(
        _ kind: String, _ copy: String, _ table: String, key: String, shown: String, _ columns: [String]
    ) -> String {
        func list(_ prefix: String) -> String { (["cluster"] + columns).map { prefix + $0 }.joined(separator: ", ") }
        return """
            SELECT '\(kind)', \(shown),
                CASE WHEN held.cluster IS NULL THEN 'missing' WHEN wanted.cluster IS NULL THEN 'extra' ELSE 'different' END
            FROM \(copy) wanted FULL JOIN (SELECT * FROM \(table) WHERE cluster = $1) held USING (\(key))
            WHERE (\(list("wanted."))) IS DISTINCT FROM (\(list("held.")))
            """
    }

    private func count(_ table: String) throws(IndexError) -> Int {
        try database.run("SELECT count(*) FROM pg_temp.\(table)").rows.first?.integer(0) ?? 0
    }
}
