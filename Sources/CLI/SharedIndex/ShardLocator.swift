import Foundation
import JSON
import Synchronization

/// Tells a node which namespaces hold the best matches of a recall, so that it need not ask every shard.
///
/// The answer has no text of a memory. The node passes its caller's namespaces, and their owners check them again.
package final class ShardLocator: Sendable {
    /// The body of `POST /v1/locate`.
    package struct Question: Sendable {
        /// More than a recall's words and a key's grants can have.
        private static let itemsMax = 4_096

        /// The identities of the clusters to search.
        let clusters: [String]
        /// For each word, its forms joined by spaces.
        let terms: [String]
        /// Names, and subtrees as `name/**`. Nil for all.
        let namespaces: [String]?
        let model: String?
        let vector: [JSONValue]?

        /// Returns nil if the body is malformed.
        package init?(_ body: [UInt8]) {
            func texts(_ list: JSONValue?) -> [String]? {
                guard let items = list?.arrayValue, items.count <= Self.itemsMax else { return nil }
                let texts = items.compactMap(\.stringValue)
                return texts.count == items.count ? texts : nil
            }
            // The caller's response names the expected form, which says more than the parser's position.
            guard let json = try? JSONValue.parse(FeedPage.replacingNUL(in: body)),
                let clusters = texts(json["clusters"]), let lists = json["terms"]?.arrayValue
            else { return nil }
            self.clusters = clusters
            terms = lists.compactMap { texts($0)?.joined(separator: " ") }
            namespaces = texts(json["namespaces"])
            model = json["model"]?.stringValue
            vector = json["vector"]?.arrayValue
            guard terms.count == lists.count, terms.count <= Self.itemsMax,
                namespaces != nil || json["namespaces"]?.isNull != false,
                vector?.allSatisfy({ $0.doubleValue != nil }) != false
            else { return nil }
        }

        /// The condition on the memories `m`, and its parameters from $2 on. $1 has the clusters' names.
        var filter: (sql: String, parameters: [any Parameter]) {
            guard let namespaces else { return ("m.cluster = ANY($1)", []) }
            let roots = namespaces.filter { $0.hasSuffix("/**") }.map { String($0.dropLast(3)) }
            let below = roots.indices.map { "OR m.namespace >= $\($0 + 3) || '/' AND m.namespace < $\($0 + 3) || '0'" }
            let names: any Parameter = (namespaces + roots) as [String]
            return (
                "m.cluster = ANY($1) AND (m.namespace = ANY($2) \(below.joined(separator: " ")))",
                [names] + roots.map { $0 as any Parameter }
            )
        }
    }

    /// A source that lags more is not searched, so the node asks its shard.
    private static let lagSecondsMax = 5.0
    /// The number of best rows of each kind, as in a recall.
    private static let rowsMax = 120
    /// A word in this many rows is too common to find any, because reading them all would cost as much as a scan.
    private static let rowsPerWord = 200
    private static let connectionCount = 4
    /// Further questions are refused, since a node waits only for a second.
    private static let waitingMax = 64

    /// A connection, which only its queue uses.
    private final class Worker: @unchecked Sendable {
        let queue = DispatchQueue(label: "locate")
        var connection: (database: Database, vectors: VectorExtension)?
    }

    private let address: DatabaseAddress
    private let region: String?
    private let workers = (0..<connectionCount).map { _ in Worker() }
    private let loads = Mutex([Int](repeating: 0, count: connectionCount))

    package init(_ address: DatabaseAddress, region: String?) {
        self.address = address
        self.region = region
    }

    /// Returns `namespaces`, best first, and the identities of the clusters that were `searched`.
    package func answer(_ question: Question) async throws(IndexError) -> JSONValue {
        let chosen = loads.withLock { loads -> Int? in
            guard loads.reduce(0, +) < Self.waitingMax, let least = loads.indices.min(by: { loads[$0] < loads[$1] })
            else { return nil }
            loads[least] += 1
            return least
        }
        guard let chosen else { throw IndexError("more than \(Self.waitingMax) questions are waiting for PostgreSQL") }
        defer { loads.withLock { $0[chosen] -= 1 } }
        let worker = workers[chosen]
        let result: Result<JSONValue, IndexError> = await withCheckedContinuation { continuation in
            worker.queue.async {
                continuation.resume(
                    returning: Result { () throws(IndexError) in try self.answer(question, on: worker) })
            }
        }
        return try result.get()
    }

    private func answer(_ question: Question, on worker: Worker) throws(IndexError) -> JSONValue {
        // After an error the connection is not put back.
        var (database, vectors) = if let open = worker.connection.take() { open } else { try connect() }
        try vectors.refresh(database)
        let asked = Set(question.clusters)
        var sources = try Source.all(in: database).filter {
            asked.contains($0.identity) && $0.completeIndex != nil && $0.lagSeconds <= Self.lagSecondsMax
        }
        var lists: [[String]] = []
        if let vector = question.vector {
            sources.removeAll {
                !vectors.isUsable || $0.model != question.model || $0.vectorTable == nil || $0.vectorsIndex == nil
            }
            if let table = sources.first?.vectorTable {
                lists.append(try nearest(to: vector, in: table, question, sources.map(\.name), database))
            }
        }
        lists.append(try matching(question, sources.map(\.name), database))
        worker.connection = (database, vectors)
        // The two kinds of score cannot be compared, so the lists take turns.
        var seen = Set<String>()
        let namespaces = (0..<Self.rowsMax).flatMap { place in lists.compactMap { $0.dropFirst(place).first } }
        return [
            "namespaces": .strings(namespaces.filter { seen.insert($0).inserted }),
            "searched": .strings(sources.map(\.identity)), "region": .nullable(region),
        ]
    }

    private func connect() throws(IndexError) -> (database: Database, vectors: VectorExtension) {
        let database = try Database(address, writes: false)
        try database.run(
            """
            SET statement_timeout = '1s'; SET hnsw.ef_search = \(Self.rowsMax); SET hnsw.iterative_scan = relaxed_order
            """)
        return (database, try VectorExtension(database))
    }

    /// Returns the namespace of each of the nearest passages.
    private func nearest(
        to vector: [JSONValue], in table: String, _ question: Question, _ clusters: [String], _ database: Database
    ) throws(IndexError) -> [String] {
        let (filter, parameters) = question.filter
        func namespaces(_ conditions: [String]) throws(IndexError) -> [String] {
            let passages = conditions.map { condition in
                """
                (SELECT namespace, embedding <#> $\(parameters.count + 2)::halfvec AS distance
                FROM \(table) JOIN mneme.memories m USING (cluster, id) WHERE \(condition) AND \(filter)
                ORDER BY distance LIMIT \(Self.rowsMax))
                """
            }.joined(separator: " UNION ALL ")
            return try database.run(
                "SELECT namespace FROM (\(passages)) passages ORDER BY distance LIMIT \(Self.rowsMax)",
                with: [clusters] + parameters + [JSONValue.array(vector).text]
            ).rows.map { $0[0] }
        }
        let found = try namespaces(["indexed", "NOT indexed"])
        // An HNSW scan gives up after a number of rows, which a narrow filter can exhaust.
        return found.count < Self.rowsMax ? try namespaces(["true"]) : found
    }

    /// Returns the namespace of each of the best rows that have a rare word. A word weighs less the more rows have it.
    private func matching(
        _ question: Question, _ clusters: [String], _ database: Database
    ) throws(IndexError) -> [String] {
        let (filter, parameters) = question.filter
        let sql = """
            WITH found AS (
                SELECT matches.*, forms
                FROM unnest($\(parameters.count + 2)::text[]) term, string_to_array(term, ' ') forms,
                LATERAL (SELECT cluster, id, namespace, words FROM mneme.memories m
                    WHERE words && forms AND \(filter) LIMIT \(Self.rowsPerWord)) matches),
                counts AS (SELECT forms, count(*) AS rows FROM found GROUP BY forms)
            SELECT namespace FROM (
                SELECT DISTINCT ON (cluster, id) cluster, id, namespace, words FROM found JOIN counts USING (forms)
                WHERE rows < \(Self.rowsPerWord)) candidates
            JOIN counts ON words && forms GROUP BY cluster, id, namespace
            ORDER BY sum(ln(1 + 1000.0 / rows)) DESC, cluster, id LIMIT \(Self.rowsMax)
            """
        // The planner cannot see the words, and would scan the table in the hope of reaching the limit early.
        return try database.transaction { () throws(IndexError) in
            try database.run("SET LOCAL enable_seqscan = off")
            return try database.run(sql, with: [clusters] + parameters + [question.terms]).rows.map { $0[0] }
        }
    }
}
