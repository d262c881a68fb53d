import JSON

/// Writes the pages of one cluster to a set of tables, inside the caller's transaction.
struct PageWriter {
    enum Kind: String { case memory, link, vector }

    /// A row that PostgreSQL did not accept. The reason stays in the table, because it may quote the row.
    struct Refusal {
        var kind: Kind
        var id: String
        var sqlState: String
    }

    let database: Database
    let cluster: String
    /// `mneme`, or `pg_temp` for the copy that `verify` compares with.
    let schema: String
    /// The table that holds this cluster's vectors, if it has any.
    let vectorTable: String?

    private var memories: String { "\(schema).memories" }
    private var links: String { "\(schema).memory_links" }
    private var refused: String { "\(schema).refused" }

    /// The order matters: a memory that left and came back is both gone and present.
    func write(_ page: FeedPage) throws(IndexError) -> [Refusal] {
        try deleteGone(page.gone)
        var refusals = try writeMemories(page.memories)
        if let range = page.range { try deleteMemories(in: range, except: page.memories.texts("id")) }
        try deleteLinks(page.goneLinks)
        refusals += try writeLinks(page.links)
        if let range = page.linkRange { try deleteLinks(in: range, except: page.links) }
        return refusals + (try writeVectors(page.vectors))
    }

    // MARK: Memories

    private func deleteGone(_ ids: [String]) throws(IndexError) {
        guard !ids.isEmpty else { return }
        for table in [memories, vectorTable].compactMap(\.self) { try delete(ids, from: table) }
        for (table, id) in [(links, "source_id"), (refused, "id")] {
            try database.run(
                "DELETE FROM \(table) WHERE cluster = $1 AND (\(id) = ANY($2) OR target_id = ANY($2))", cluster, ids)
        }
    }

    private func writeMemories(_ items: [JSONValue]) throws(IndexError) -> [Refusal] {
        guard !items.isEmpty else { return [] }
        let ids = items.texts("id")
        for table in [vectorTable, refused].compactMap(\.self) {
            try database.run(
                """
                DELETE FROM \(table) WHERE cluster = $1 AND id = ANY($2) AND text_digest IS NOT NULL
                    AND (id, text_digest) NOT IN (SELECT * FROM unnest($2::text[], $3::text[]))
                """, cluster, ids, items.texts("text_digest"))
        }
        try delete(ids, from: refused, where: "kind = 'memory'")
        let sql = Self.upsert(into: memories, key: ["id"], IndexSchema.memoryColumns)
        return try insert(items[...], .memory, sql)
    }

    private func deleteMemories(in range: JSONValue, except ids: [String]) throws(IndexError) {
        let isStale = "cluster = $1 AND row > $2 AND row <= $3 AND id <> ALL($4)"
        let isOrphan = "cluster = $1 AND id IN (TABLE stale UNION ALL TABLE stale_refused)"
        try database.run(
            """
            WITH stale AS (DELETE FROM \(memories) WHERE \(isStale) RETURNING id),
                stale_refused AS (DELETE FROM \(refused) WHERE kind = 'memory' AND \(isStale) RETURNING id)
                \(vectorTable.map { ", orphans AS (DELETE FROM \($0) WHERE \(isOrphan))" } ?? "")
            DELETE FROM \(refused) WHERE kind = 'vector' AND \(isOrphan)
            """, cluster, range["after"]?.integerValue ?? 0, range["through"]?.integerValue ?? Int.max, ids)
    }

    // MARK: Links

    private static let linkKey = ["source_id", "target_id", "relation"]
    private static let givenLinks = "(SELECT * FROM unnest($2::text[], $3::text[], $4::text[]))"

    /// The tables that hold links, each with its key and the condition for this cluster's links.
    private var linkTables: [(name: String, key: String, condition: String)] {
        [
            (links, "(source_id, target_id, relation)", "cluster = $1"),
            (refused, "(id, target_id, relation)", "cluster = $1 AND kind = 'link'"),
        ]
    }

    private func parameters(ofLinks items: [JSONValue]) -> [any Parameter] {
        [cluster, items.texts("source_id"), items.texts("target_id"), items.texts("relation")]
    }

    private func deleteLinks(_ items: [JSONValue], onlyFrom only: String? = nil) throws(IndexError) {
        for table in linkTables where !items.isEmpty && table.name == only ?? table.name {
            try database.run(
                "DELETE FROM \(table.name) WHERE \(table.condition) AND \(table.key) IN \(Self.givenLinks)",
                with: parameters(ofLinks: items))
        }
    }

    private func writeLinks(_ items: [JSONValue]) throws(IndexError) -> [Refusal] {
        try deleteLinks(items, onlyFrom: refused)
        return try insert(items[...], .link, Self.upsert(into: links, key: Self.linkKey, IndexSchema.linkColumns))
    }

    private func deleteLinks(in range: JSONValue, except items: [JSONValue]) throws(IndexError) {
        for table in linkTables {
            var sql = "DELETE FROM \(table.name) WHERE \(table.condition) AND \(table.key) NOT IN \(Self.givenLinks)"
            var values = parameters(ofLinks: items)
            for (end, comparison) in [("after", ">"), ("through", "<=")] {
                guard let bound = range[end]?.arrayValue else { continue }
                for part in bound { values.append(part.stringValue ?? "") }
                sql += " AND \(table.key) \(comparison) ($\(values.count - 2), $\(values.count - 1), $\(values.count))"
            }
            try database.run(sql, with: values)
        }
    }

    // MARK: Vectors

    /// Leaves equal vectors alone, because each new version of a row costs an insertion into the HNSW index.
    private func writeVectors(_ items: [JSONValue]) throws(IndexError) -> [Refusal] {
        guard let vectorTable, !items.isEmpty else { return [] }
        try delete(items.texts("id"), from: refused, where: "kind = 'vector'")
        let sql = """
            WITH given AS (SELECT * FROM jsonb_to_recordset($2) AS given (id text, text_digest text, passages text[])),
                surplus AS (
                    DELETE FROM \(vectorTable) old USING given
                    WHERE old.cluster = $1 AND old.id = given.id AND old.passage > cardinality(passages))
            INSERT INTO \(vectorTable) AS old (cluster, id, passage, text_digest, embedding)
            SELECT $1, id, passage, text_digest, literal::halfvec
            FROM given, unnest(passages) WITH ORDINALITY AS each (literal, passage)
            ON CONFLICT (id, cluster, passage) DO UPDATE
            SET text_digest = excluded.text_digest, embedding = excluded.embedding, indexed = false
            WHERE old.text_digest <> excluded.text_digest OR old.embedding <> excluded.embedding
            """
        return try insert(items[...], .vector, sql)
    }

    // MARK: Statements

    private func delete(_ ids: [String], from table: String, where condition: String = "true") throws(IndexError) {
        try database.run("DELETE FROM \(table) WHERE cluster = $1 AND id = ANY($2) AND \(condition)", cluster, ids)
    }

    /// Returns a statement that takes the cluster and a JSON array of rows, and writes the rows that differ. An upsert
    /// from `COPY` would need a staging table.
    private static func upsert(into table: String, key: [String], _ columns: [String]) -> String {
        func list(_ prefix: String) -> String { columns.map { prefix + $0 }.joined(separator: ", ") }
        let key = key.joined(separator: ", ")
        return """
            INSERT INTO \(table) AS old (cluster, \(key), \(list("")))
            SELECT $1, \(key), \(list("")) FROM jsonb_populate_recordset(NULL::\(table), $2)
            ON CONFLICT (\(key), cluster) DO UPDATE SET (\(list(""))) = (\(list("excluded.")))
            WHERE (\(list("old."))) IS DISTINCT FROM (\(list("excluded.")))
            """
    }

    /// Writes the items at once. If PostgreSQL refuses one, it halves them until that one is alone.
    private func insert(_ items: ArraySlice<JSONValue>, _ kind: Kind, _ sql: String) throws(IndexError) -> [Refusal] {
        guard let first = items.first else { return [] }
        try database.run("SAVEPOINT items")
        do {
            try database.run(sql, cluster, JSONValue.array(Array(items)))
        } catch {
            guard error.concernsRow else { throw error }
            try database.run("ROLLBACK TO items; RELEASE items")
            if items.count == 1 { return [try setAside(first, kind, because: error)] }
            let half = items.count / 2
            return try insert(items.prefix(half), kind, sql) + insert(items.dropFirst(half), kind, sql)
        }
        try database.run("RELEASE items")
        return []
    }

    /// Records a refused item, and deletes its earlier version, which would otherwise pass for the current one.
    private func setAside(_ item: JSONValue, _ kind: Kind, because error: IndexError) throws(IndexError) -> Refusal {
        let id = item[kind == .link ? "source_id" : "id"]?.stringValue ?? ""
        switch kind {
        case .memory: try delete([id], from: memories)
        case .link: try deleteLinks([item], onlyFrom: links)
        case .vector: if let vectorTable { try delete([id], from: vectorTable) }
        }
        try database.run(
            "INSERT INTO \(refused) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)", cluster, kind.rawValue, id,
            item["target_id"]?.stringValue ?? "", item["relation"]?.stringValue ?? "", error.description,
            item["row"]?.integerValue, kind == .vector ? item["text_digest"]?.stringValue : nil)
        return Refusal(kind: kind, id: id, sqlState: error.sqlState ?? "")
    }
}
