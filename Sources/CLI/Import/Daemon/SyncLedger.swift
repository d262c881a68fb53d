import ClusterTools
import Posix

/// The state file that records which version of each memory was exchanged, so that a restart sends nothing twice.
///
/// It stores no timestamps: a row is new if its version is not recorded, regardless of clocks. This also keeps a
/// deleted row from coming back, since the other side's copy is already recorded. Progress is kept per cluster and peer
/// address. A row is recorded only after its receiver has acknowledged it, so that a crash cannot lose it.
actor SyncLedger {
    /// The side that a row was read from.
    enum Side {
        case peer
        case cluster

        fileprivate var own: String { self == .peer ? "theirs" : "ours" }
        fileprivate var other: String { self == .peer ? "ours" : "theirs" }
    }
    /// Identifies one combination of cluster and peer.
    struct Pair: Hashable, Sendable { fileprivate let number: Int64 }

    /// The SQLite `application_id` that marks a state file: "mnes" in ASCII.
    private static let applicationID: Int64 = 0x6D6E_6573
    private let file: SQLiteFile
    /// For each pair, the oldest timestamp of the rows that were pulled into the cluster since its last push.
    private var earliest: [Pair: Int64] = [:]

    init(path: String) throws(ToolError) {
        file = try SQLiteFile(path, .create)
        let isNew = try file.number("SELECT count(*) FROM sqlite_schema") == 0
        let owner = try file.number("PRAGMA application_id")
        guard isNew || owner == Self.applicationID else {
            throw ToolError("\(path) is not a sync-daemon state file")
        }
        try file.execute(
            """
            PRAGMA application_id = \(Self.applicationID);
            CREATE TABLE IF NOT EXISTS lines (
                number INTEGER PRIMARY KEY, cluster TEXT NOT NULL, peer TEXT NOT NULL, UNIQUE (cluster, peer));
            CREATE TABLE IF NOT EXISTS exchanged (
                line INTEGER NOT NULL, place INTEGER NOT NULL, theirs INTEGER, ours INTEGER, PRIMARY KEY (line, place)
            ) WITHOUT ROWID;
            """)
    }

    func pair(cluster: String, peer: SyncPeer) throws(ToolError) -> Pair {
        let key: [SQLiteFile.Value] = [.text(cluster), .text(peer.description)]
        try file.run("INSERT OR IGNORE INTO lines (cluster, peer) VALUES (?1, ?2)", key)
        guard let number = try file.number("SELECT number FROM lines WHERE cluster = ?1 AND peer = ?2", key) else {
            throw ToolError("\(file.path) is missing a row that was just written to it")
        }
        let pair = Pair(number: number)
        if earliest[pair] == nil { earliest[pair] = .max }
        return pair
    }

    /// Returns the rows of `side` that the other side lacks. Rows that both sides turn out to have are recorded as
    /// synced.
    func unsyncedRows(among rows: [SyncRow], of side: Side, _ pair: Pair) throws(ToolError) -> [SyncRow] {
        var news: [SyncRow] = []
        var known: [SyncRow] = []
        for row in rows {
            let key: [SQLiteFile.Value] = [.integer(pair.number), .integer(row.key)]
            let versions = try file.rows(
                "SELECT \(side.own), \(side.other) FROM exchanged WHERE line = ?1 AND place = ?2", key
            ) { ($0.integer(0), $0.integer(1)) }.first
            if versions?.0 == row.version { continue }
            if versions?.1 == row.version { known.append(row) } else { news.append(row) }
        }
        if !known.isEmpty {
            try file.transaction { () throws(ToolError) in
                for row in known { try record(row, of: side, pair, clearsOther: false) }
            }
        }
        return news
    }

    /// Records that the other side accepted these rows.
    func recordDelivered(_ rows: [SyncRow], of side: Side, _ pair: Pair) throws(ToolError) {
        guard !rows.isEmpty else { return }
        try file.transaction { () throws(ToolError) in
            // After a pull, clear the cluster's recorded version, so that it is pushed again: it may be newer than the
            // peer's current row even though it was pushed before. A push does not clear the peer's version, or two
            // versions that cannot be merged would be exchanged forever.
            for row in rows { try record(row, of: side, pair, clearsOther: side == .peer) }
        }
        guard side == .peer, let oldest = rows.compactMap(\.changedAt).min() else { return }
        for pair in earliest.keys { markUnpushed(since: oldest, pair) }
    }

    private func record(
        _ row: SyncRow, of side: Side, _ pair: Pair, clearsOther: Bool
    ) throws(ToolError) {
        try file.run(
            """
            INSERT INTO exchanged (line, place, \(side.own)) VALUES (?1, ?2, ?3)
            ON CONFLICT DO UPDATE SET \(side.own) = ?3\(clearsOther ? ", \(side.other) = NULL" : "")
            """, [.integer(pair.number), .integer(row.key), .integer(row.version)])
    }

    // MARK: Rows that reached the cluster with old timestamps

    func markUnpushed(since time: Int64, _ pair: Pair) { earliest[pair] = min(earliest[pair] ?? .max, time) }

    /// Returns and resets the timestamp from which the cluster's rows must be reread for this pair. It is `max` if none
    /// must be.
    func takeEarliest(_ pair: Pair) -> Int64 {
        defer { earliest[pair] = .max }
        return earliest[pair] ?? .max
    }
}
