/// Tracks how much of the idempotency table each agent uses. When the table is over its limit, an agent that uses more
/// than half of the limit loses its own oldest outcome. Its writes therefore cannot make another agent's retry apply
/// twice.
struct OutcomeOwners {
    private struct Usage {
        var rows: Int64 = 0
        var bytes: Int64 = 0
        /// No outcome of this owner has a lower number. It only shortens the search.
        var searchStart = Int64.min
    }

    private var rowsShare: Int64
    private var bytesShare: Int64
    private var usage: [[UInt8]: Usage] = [:]
    private var overShare = Set<[UInt8]>()

    init(options: ApplyOptions) {
        rowsShare = options.outcomeRowsMax / 2
        bytesShare = options.outcomeBytesMax / 2
    }

    init(_ database: Database, options: ApplyOptions) throws(StoreError) {
        self.init(options: options)
        let statement = try database.statement("SELECT key, length(outcome) FROM sessions")
        defer { statement.reset() }
        while try statement.step() { add(key: statement.text(0), rows: 1, bytes: statement.int64(1)) }
    }

    mutating func resize(rowsMax: Int64, bytesMax: Int64) {
        rowsShare = rowsMax / 2
        bytesShare = bytesMax / 2
        overShare = Set(usage.filter { exceedsShare($0.value) }.keys)
    }

    private func exceedsShare(_ held: Usage) -> Bool { held.rows > rowsShare || held.bytes > bytesShare }

    /// A stored key ends with a line feed and its owner; see `Idempotency.owned(by:)`.
    private static func owner(ofKey key: String) -> [UInt8] {
        Array(key.utf8.drop { $0 != UInt8(ascii: "\n") }.dropFirst())
    }

    /// Negative amounts count a removal.
    mutating func add(key: String, rows: Int64, bytes: Int64) {
        let owner = Self.owner(ofKey: key)
        var held = usage[owner] ?? Usage()
        held.rows += rows
        held.bytes += bytes
        usage[owner] = held.rows > 0 ? held : nil
        if exceedsShare(held) {
            overShare.insert(owner)
        } else {
            overShare.remove(owner)
        }
    }

    /// The oldest outcome of an agent that exceeds its share.
    /// - Parameter newest: the number of the outcome that was just stored, which is never chosen.
    mutating func oldestOverShare(
        before newest: Int64, in database: Database
    ) throws(StoreError) -> (number: Int64, bytes: Int64)? {
        guard let owner = overShare.min(by: { $0.lexicographicallyPrecedes($1) }) else { return nil }
        let statement = try database.statement(
            "SELECT number, key, length(outcome) FROM sessions WHERE number >= ?1 AND number < ?2 ORDER BY number")
        defer { statement.reset() }
        try statement.bind(1, usage[owner]?.searchStart ?? .min)
        try statement.bind(2, newest)
        while try statement.step() {
            guard Self.owner(ofKey: statement.text(1)) == owner else { continue }
            usage[owner]?.searchStart = statement.int64(0)
            return (statement.int64(0), statement.int64(2))
        }
        return nil
    }
}
