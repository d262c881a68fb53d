import Foundation
import TextFormats

/// A cluster in the index: one row of `mneme.sources`. Its name is the column `cluster` of the other tables.
package struct Source: Sendable {
    /// How long a source must go unfed before a restored cluster may take its place. It is fed every second.
    private static let takeoverSeconds = 5.0

    package let name: String
    let identity: String
    let clusterName: String
    package let endpoints: String
    let position: String
    package let completeIndex: Int?
    /// The log index at which the cluster last had no further vectors to send.
    let vectorsIndex: Int?
    package let progress: Double?
    package let model: String?
    let modelNumber: Int?
    package let lagSeconds: Double
    let silentSeconds: Double
    /// The identity of the source's fleet, and its name there, which may differ from `name`. Nil outside a fleet.
    let fleet: String?
    let shard: String?

    var vectorTable: String? { modelNumber.map(IndexSchema.vectorTable(number:)) }

    /// Returns the source with this name, or else the only one that is a shard of this name.
    package static func named(_ name: String, among sources: [Source]) -> Source? {
        let shards = sources.filter { $0.shard == name }
        return sources.first { $0.name == name } ?? (shards.count == 1 ? shards[0] : nil)
    }

    /// A warning if nobody feeds this source, because deletions then do not reach its rows.
    package var silenceWarning: String? {
        guard silentSeconds > 60 else { return nil }
        return "the rows of '\(name)' (\(endpoints)) have not been fed for over a minute; start its mneme-index, "
            + "or if that cluster is gone, run: mneme-index remove \(name.shellWord)"
    }

    /// Returns the sources, or only the one with this identity. A database without tables has none.
    package static func all(in database: Database, identity: String? = nil) throws(IndexError) -> [Source] {
        let version = try IndexSchema.installedVersion(database)
        guard version > 0 else { return [] }
        guard version == IndexSchema.version else {
            throw IndexError("the tables are of an earlier release; start this release's `mneme-index run` first")
        }
        return try database.run(
            """
            SELECT name, identity, cluster_name, endpoints, position, complete_index, vectors_index, progress, model,
                model_number, extract(epoch FROM now() - complete_at), extract(epoch FROM now() - fed_at), fleet, shard
            FROM mneme.sources WHERE $1::text IS NULL OR identity = $1 ORDER BY name
            """, identity
        ).rows.map { row in
            Source(
                name: row[0], identity: row[1], clusterName: row[2], endpoints: row[3], position: row[4],
                completeIndex: row.integer(5), vectorsIndex: row.integer(6), progress: row.double(7),
                model: row.values[8], modelNumber: row.integer(9), lagSeconds: max(0, row.double(10) ?? 0),
                silentSeconds: row.double(11) ?? 0, fleet: row.values[12], shard: row.values[13])
        }
    }

    /// Gives a cluster its row, unless it has one. A restored cluster takes over the row of its original, and a shard
    /// that of the one whose name it has taken.
    /// - Parameters:
    ///   - wanted: The name that the operator chose.
    ///   - feed: Its shard's name is the default, or else the cluster's.
    static func register(
        _ head: FeedPage, as wanted: String?, of feed: Feed, in database: Database
    )
        async throws(IndexError)
    {
        let sources = try all(in: database)
        let endpoints = feed.endpoints
        if let known = sources.first(where: { $0.identity == head.identity }) {
            guard wanted != nil, wanted != known.name else { return }
            throw .permanent(
                "this cluster is in the index as '\(known.name)'; use that name, or run: "
                    + "mneme-index remove \(known.name.shellWord)"
            )
        }
        let base = RestoredName.base(of: head.clusterName)
        var originals = sources.filter { source in
            guard source.name == wanted ?? source.name else { return false }
            if let fleet = head.fleet { return source.fleet == fleet.id && source.shard == feed.shard }
            return base != head.clusterName && RestoredName.base(of: source.clusterName) == base
        }
        if originals.count > 1 { originals.removeAll { $0.endpoints != endpoints } }
        if originals.count == 1, try await originals[0].handOver(to: head, in: database) { return }
        let name = wanted ?? feed.shard ?? base
        let isTaken = sources.contains { $0.name == name }
        if isTaken, let wanted {
            throw IndexError(
                "the name '\(wanted)' belongs to another cluster; choose another --name, or if that cluster is gone, "
                    + "run: mneme-index remove \(wanted.shellWord)")
        }
        try database.run(
            """
            INSERT INTO mneme.sources (name, identity, cluster_name, endpoints) VALUES ($1, $2, $3, $4)
            ON CONFLICT DO NOTHING
            """, isTaken ? "\(name)-\(head.identity.prefix(8))" : name, head.identity, head.clusterName, endpoints)
    }

    /// Returns false if this source is still being fed, which means that the restored cluster runs beside it.
    private func handOver(to head: FeedPage, in database: Database) async throws(IndexError) -> Bool {
        await pause(seconds: Self.takeoverSeconds - max(0, silentSeconds))
        return try database.run(
            """
            UPDATE mneme.sources SET identity = $2, cluster_name = $3, \(Self.rewinding)
            WHERE identity = $1 AND fed_at <= now() - $4 * interval '1s'
            """, identity, head.identity, head.clusterName, Self.takeoverSeconds
        ).count == 1
    }

    private static let rewinding = "position = '', log_index = 0, complete_index = NULL, vectors_index = NULL"

    /// Makes the next page start a copy, which writes only what differs.
    package static func rewind(_ name: String, in database: Database) throws(IndexError) {
        try require(name, in: database)
        try database.run("UPDATE mneme.sources SET \(rewinding) WHERE name = $1", name)
    }

    /// Deletes a source with all of its rows.
    package static func remove(_ name: String, in database: Database) throws(IndexError) {
        try require(name, in: database)
        try database.transaction { () throws(IndexError) in
            let removed = try database.run("DELETE FROM mneme.sources WHERE name = $1 RETURNING model_number", name)
            let vectors = removed.rows.compactMap { $0.integer(0) }.map(IndexSchema.vectorTable(number:))
            for table in ["mneme.memories", "mneme.memory_links", "mneme.refused"] + vectors {
                try database.run("DELETE FROM \(table) WHERE cluster = $1", name)
            }
        }
    }

    /// Deletes the sources of the shards that a fleet has removed, and returns their names.
    static func removeFormerShards(of fleet: FeedPage.Fleet, in database: Database) throws(IndexError) -> [String] {
        // Another instance may be feeding a shard that joined after the page was read.
        let former = try all(in: database).filter {
            $0.fleet == fleet.id && !fleet.shards.contains($0.shard ?? "") && $0.silentSeconds > takeoverSeconds
        }
        for source in former { try remove(source.name, in: database) }
        return former.map(\.name)
    }

    private static func require(_ name: String, in database: Database) throws(IndexError) {
        guard try all(in: database).contains(where: { $0.name == name }) else {
            throw IndexError("the index has no cluster named '\(name)'; `mneme-index status` lists them")
        }
    }

    package func counts(in database: Database) throws(IndexError) -> (memories: Int, vectors: Int, refused: Int) {
        (
            try count("mneme.memories", in: database),
            try vectorTable.map { table throws(IndexError) in try count(table, in: database) } ?? 0,
            try count("mneme.refused", in: database)
        )
    }

    func count(_ table: String, in database: Database) throws(IndexError) -> Int {
        try database.run("SELECT count(*) FROM \(table) WHERE cluster = $1", name).rows.first?.integer(0) ?? 0
    }
}

/// Sleeps, unless the task is cancelled.
func pause(seconds: Double) async {
    // Only cancellation throws.
    try? await Task.sleep(for: .seconds(max(0, seconds)))
}
