import Foundation
import MnemeThreads

/// Adds vectors to the HNSW indexes, on a thread and a connection of its own.
///
/// An insertion takes milliseconds, which the rows must not wait for. Pages therefore write vectors with `indexed` false,
/// outside the partial index, and this thread sets the flag. It skips locked rows, so it cannot deadlock with a page. A
/// second position for vectors would need its own handling of deletions and gaps.
struct VectorIndexer: Sendable {
    /// pgvector's limit for an HNSW index on `halfvec`.
    static let dimensionsMax = 4_000
    /// The first key of the advisory lock that the builder of an index holds. The second is the model's number.
    private static let buildLock = 0x6d6e_656d

    private let address: DatabaseAddress
    private let monitors: IndexMonitors
    private let arrival = NSCondition()
    /// The indexes serve all sources, so their errors are counted for the first.
    private var monitor: IndexMonitor { monitors.all[0] }

    init(address: DatabaseAddress, monitors: IndexMonitors) {
        self.address = address
        self.monitors = monitors
    }

    func start() throws(ThreadStartError) {
        try SystemThread.start("mneme-vectors") {
            while true {
                do throws(IndexError) { try work() } catch { monitor.failed(error, topic: .vectorIndex) }
                idle()
            }
        }
    }

    /// Reports that vectors have been written.
    func wake() { arrival.signal() }

    /// The deadline covers vectors that another instance wrote.
    private func idle() { arrival.withLock { _ = arrival.wait(until: Date(timeIntervalSinceNow: 1)) } }

    private func work() throws(IndexError) {
        // A cluster without vectors needs no second connection.
        guard monitors.all.contains(where: \.hasVectors) else { return }
        let database = try Database(address)
        guard try VectorExtension(database).isUsable else { return }
        // Building an index waits for all older transactions.
        try database.run("SET lock_timeout = 0")
        while true {
            // The first build also waits for the other sources, because a fleet's smallest shard is copied long before
            // its largest.
            let models = try database.run(
                """
                SELECT number, dimensions, bool_or(vectors_index IS NOT NULL) AND NOT EXISTS (
                    SELECT FROM mneme.sources WHERE vectors_index IS NULL AND fed_at > now() - interval '10s')
                FROM mneme.models JOIN mneme.sources ON model_number = number WHERE dimensions <= $1 GROUP BY number
                """, Self.dimensionsMax)
            var added = 0
            for model in models.rows {
                guard let number = model.integer(0), let dimensions = model.integer(1) else { continue }
                if try hasIndex(number, in: database) {
                    // A page that deletes one of these vectors waits for the batch, so it takes about 0.1 s.
                    added += try mark(max(2, min(20, 8_000 / dimensions)), in: number, database)
                } else if model.bool(2) {
                    try build(number, in: database)
                }
            }
            monitor.recovered(topic: .vectorIndex)
            if added == 0 { idle() }
        }
    }

    private func hasIndex(_ number: Int, in database: Database) throws(IndexError) -> Bool {
        try database.run(
            "SELECT FROM pg_index WHERE indexrelid = to_regclass($1) AND indisvalid",
            IndexSchema.vectorTable(number: number) + "_hnsw"
        ).count == 1
    }

    private func mark(_ count: Int, in number: Int, _ database: Database) throws(IndexError) -> Int {
        let table = IndexSchema.vectorTable(number: number)
        return try database.run(
            """
            UPDATE \(table) SET indexed = true WHERE ctid = ANY(ARRAY(
                SELECT ctid FROM \(table) WHERE NOT indexed ORDER BY id LIMIT $1 FOR UPDATE SKIP LOCKED))
            """, count
        ).count
    }

    /// Builds the index once the first vectors have all arrived, which is several times faster than inserting them.
    private func build(_ number: Int, in database: Database) throws(IndexError) {
        let lock = try database.run("SELECT pg_try_advisory_lock($1, $2)", Self.buildLock, number)
        guard lock.rows.first?.bool(0) == true else { return }
        if try !hasIndex(number, in: database) {
            let table = IndexSchema.vectorTable(number: number)
            let batch = 1_000
            monitor.log("building the HNSW index of \(table); until then, searches read every vector")
            // An interrupted build leaves an invalid index behind.
            try database.run("DROP INDEX CONCURRENTLY IF EXISTS \(table)_hnsw")
            while try mark(batch, in: number, database) == batch {}
            try database.run(
                """
                CREATE INDEX CONCURRENTLY vectors_\(number)_hnsw ON \(table) USING hnsw (embedding halfvec_ip_ops)
                WHERE indexed
                """)
            try database.run("ANALYZE \(table)")
            monitor.log("built the HNSW index of \(table)")
        }
        try database.run("SELECT pg_advisory_unlock($1, $2)", Self.buildLock, number)
    }
}
