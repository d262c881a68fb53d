import Foundation
import JSON

/// Copies one cluster into the index and follows its changes.
///
/// The position lives only in PostgreSQL, and moves in the transaction that writes its page. A page therefore takes
/// effect once, however many instances run, and a restored database continues from where its rows are.
struct SourceFeeder: Sendable {
    private static let restartReasons = [
        "start": "copying the cluster",
        "gap": "copying the cluster again, because it no longer has the changes after the index's position",
        "grants": "copying the cluster again, because the key's grants differ; all instances need the same grants",
    ]

    let feed: Feed
    let address: DatabaseAddress
    /// The name of the source, or nil to derive one from the shard's or the cluster's.
    let name: String?
    let monitor: IndexMonitor
    /// Whether this feeder logs what concerns the whole database, which the others of its process would repeat.
    let logsForDatabase: Bool
    let vectorIndexer: VectorIndexer
    /// Receives the fleet that the first page names, and then each page of the root, whose list of shards is the newest.
    let onFleet: @Sendable (FeedPage.Fleet) -> Void

    /// Runs until it is cancelled, or an error occurs that retrying cannot cure. Returns if the feed names no shard but
    /// leads to a fleet, because the endpoints may then be of different shards.
    func run() async throws(IndexError) {
        while !Task.isCancelled {
            do throws(IndexError) {
                let database = try Database(address)
                try IndexSchema.migrate(database)
                let head = try await feed.head()
                if let fleet = head.fleet, feed.shard == nil { return onFleet(fleet) }
                try await Source.register(head, as: name, of: feed, in: database)
                try await follow(head.identity, in: database)
            } catch {
                guard !error.isPermanent else { throw error }
                monitor.failed(error, topic: .feeding)
                // The next attempt reports a failure of this connection too.
                if error.isLockTimeout { try? Database(address).endStalledSessions() }
                await pause(seconds: 0.5)
            }
        }
    }

    /// Returns when the endpoints lead to another cluster, the cluster founds a fleet, or the source's row is gone.
    private func follow(_ identity: String, in database: Database) async throws(IndexError) {
        var vectors = try VectorExtension(database, creates: true)
        var nextSurvey = ContinuousClock.now
        var ahead: (position: String, page: Task<FeedPage?, Never>)?
        while !Task.isCancelled, let source = try Source.all(in: database, identity: identity).first {
            monitor.observed(source)
            if nextSurvey <= .now {
                try survey(source, &vectors, in: database)
                nextSurvey = .now + .seconds(2)
            }
            let feed = feed
            let withVectors = vectors.isUsable
            var early: FeedPage?
            if let ahead, ahead.position == source.position { early = await ahead.page.value }
            let page: FeedPage
            if let early {
                page = early
            } else {
                page = try await feed.page(after: source.position, withVectors: withVectors, waits: true)
            }
            guard page.identity == identity, page.fleet == nil || feed.shard != nil else { return }
            if let fleet = page.fleet, fleet.root == feed.shard { try track(fleet, in: database) }
            // The node prepares the next page while this one is written.
            let fetchNext: @Sendable () async -> FeedPage? = {
                // After a failure the page is requested again, which reports the error.
                try? await feed.page(after: page.position, withVectors: withVectors)
            }
            ahead = page.hasMore ? (page.position, Task(operation: fetchNext)) : nil
            guard let refusals = try commit(page, to: source, in: database) else {
                // Another instance was faster. Leaving it the work spares the cluster half of the reads.
                ahead = nil
                monitor.recovered(topic: .feeding)
                await pause(seconds: 0.5)
                continue
            }
            try report(page, refusals, of: source, in: database)
            if !page.hasMore { await pause(seconds: 0.05) }
        }
    }

    private func track(_ fleet: FeedPage.Fleet, in database: Database) throws(IndexError) {
        onFleet(fleet)
        for name in try Source.removeFormerShards(of: fleet, in: database) {
            monitor.log("\(name): removed from the index, because the shard has left the fleet")
        }
    }

    /// Writes a page together with its position. Returns nil, and writes nothing, if the position has moved.
    private func commit(
        _ page: FeedPage, to source: Source, in database: Database
    )
        throws(IndexError) -> [PageWriter.Refusal]?
    {
        try database.transaction { () throws(IndexError) -> [PageWriter.Refusal]? in
            guard try advance(source, to: page, in: database) else { return nil }
            let table = try vectorTable(for: page, of: source, in: database)
            return try PageWriter(database: database, cluster: source.name, schema: "mneme", vectorTable: table)
                .write(page)
        }
    }

    /// Moves the position, which also locks out other instances until the transaction ends.
    private func advance(_ source: Source, to page: FeedPage, in database: Database) throws(IndexError) -> Bool {
        try database.run(
            """
            UPDATE mneme.sources SET position = $4, log_index = $5, complete_index = $6, progress = $7, endpoints = $8,
                fed_at = now(), fleet = $11, shard = $12,
                complete_at = CASE WHEN $6::bigint IS NULL THEN complete_at ELSE now() - $9 * interval '1s' END,
                vectors_index = CASE WHEN $6::bigint IS NULL THEN NULL WHEN $10 THEN $5 ELSE vectors_index END
            WHERE name = $1 AND identity = $2 AND position = $3 AND log_index <= $5
                AND (SELECT version FROM mneme.schema_version) = \(IndexSchema.version)
            """, source.name, source.identity, source.position, page.position, page.index, page.completeIndex,
            page.progress, feed.endpoints, (ContinuousClock.now - page.completeAt) / .seconds(1), page.completesVectors,
            page.fleet?.id, feed.shard
        ).count == 1
    }

    /// Returns the table for the page's model, and deletes the source's vectors of any other model.
    private func vectorTable(for page: FeedPage, of source: Source, in database: Database) throws(IndexError) -> String?
    {
        var number = source.modelNumber
        if page.model != source.model, let former = source.vectorTable {
            try database.run("DELETE FROM \(former) WHERE cluster = $1", source.name)
            try database.run("DELETE FROM mneme.refused WHERE cluster = $1 AND kind = 'vector'", source.name)
            number = nil
        }
        if number == nil, let model = page.model, let dimensions = page.vectors.first?["dimensions"]?.integerValue {
            number = try IndexSchema.modelNumber(model, dimensions: dimensions, in: database)
        }
        if page.model != source.model || number != source.modelNumber {
            try database.run(
                "UPDATE mneme.sources SET model = $2, model_number = $3, vectors_index = NULL WHERE name = $1",
                source.name, page.model, number)
        }
        return number.map(IndexSchema.vectorTable(number:))
    }

    private func report(
        _ page: FeedPage, _ refusals: [PageWriter.Refusal], of source: Source, in database: Database
    )
        throws(IndexError)
    {
        monitor.recovered(topic: .feeding)
        if let reason = page.restart {
            monitor.log("\(source.name): \(Self.restartReasons[reason] ?? "copying the cluster again (\(reason))")")
        }
        monitor.committed(page, refusals)
        if !page.vectors.isEmpty { vectorIndexer.wake() }
        guard source.completeIndex == nil, let index = page.completeIndex else { return }
        monitor.log("\(source.name): the copy is complete at log index \(index); following changes")
        try database.run("ANALYZE (SKIP_LOCKED) mneme.memories, mneme.memory_links")
    }

    /// Looks for what needs the operator's attention.
    private func survey(_ source: Source, _ vectors: inout VectorExtension, in database: Database) throws(IndexError) {
        try vectors.refresh(database)
        let warnings = try Source.all(in: database).filter { $0.name != source.name }.compactMap(\.silenceWarning)
        if logsForDatabase {
            monitor.note(vectors.advice, topic: .pgvector)
            monitor.note(warnings.isEmpty ? nil : warnings.joined(separator: ". "), topic: .silentSources)
        }
        monitor.surveyed(refused: try source.count("mneme.refused", in: database), silentSources: warnings.count)
    }
}
