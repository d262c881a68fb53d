// What subscribers are still to be told.
//
// Whoever delivers relies on these queries, so they must never pass over an event without saying so.

/// Events after a change, and how far the stream was looked through for them.
public struct AnnouncementPage: Hashable, Sendable {
    /// Without what was before.
    public var changes: [Change]
    /// There is nothing to tell between the last event and this change.
    public var end: Int64
    /// The newest change that was removed although it came after the one asked for; nil: none was.
    public var removedThrough: Int64?

    public init(changes: [Change], end: Int64, removedThrough: Int64?) {
        self.changes = changes
        self.end = end
        self.removedThrough = removedThrough
    }
}

extension StoreReader {
    /// - Parameters:
    ///   - number: the last change that was looked at; 0: none.
    ///   - limit: events at most.
    public func announcements(after number: Int64, limit: Int) throws(StoreError) -> AnnouncementPage {
        guard hasChanges else { return AnnouncementPage(changes: [], end: number, removedThrough: nil) }
        let removed = try database.integer("SELECT coalesce((SELECT number FROM changes_removed), 0)")
        let newest = try database.integer("SELECT coalesce((SELECT max(number) FROM changes), 0)")
        let statement = try database.statement(
            "SELECT number, at, agent_id, id, other FROM changes WHERE number > ?1 AND detail = ?2 ORDER BY number LIMIT ?3"
        )
        defer { statement.reset() }
        try statement.bind(1, number)
        try statement.bind(2, Change.announced)
        try statement.bind(3, StoreReader.limit(limit))
        var found: [Change] = []
        while try statement.step() { found.append(Change(announced: statement)) }
        let isWhole = found.count < limit
        return AnnouncementPage(
            changes: found, end: isWhole ? max(number, removed, newest) : found.last?.number ?? number,
            removedThrough: removed > number ? removed : nil)
    }

    /// How far each subscription has been told, by its id; one without an entry has been told nothing yet.
    public func cursors() throws(StoreError) -> [String: Int64] {
        guard hasChanges else { return [:] }
        let statement = try database.statement("SELECT subscription_id, told FROM cursors")
        defer { statement.reset() }
        var found: [String: Int64] = [:]
        while try statement.step() { found[statement.text(0)] = statement.int64(1) }
        return found
    }

    /// What subscribers refused and are to be told once more, by the subscription's id, oldest first.
    public func announcementsAgain(limit: Int) throws(StoreError) -> [String: [Change]] {
        guard hasChanges else { return [:] }
        let statement = try database.statement(
            """
            SELECT c.number, c.at, c.agent_id, c.id, c.other, p.address FROM parked p JOIN changes c ON c.number = p.change
            WHERE p.again = 1 ORDER BY p.address, c.number LIMIT ?1
            """)
        defer { statement.reset() }
        try statement.bind(1, StoreReader.limit(limit))
        var found: [String: [Change]] = [:]
        while try statement.step() { found[statement.text(5), default: []].append(Change(announced: statement)) }
        return found
    }
}

extension Change {
    /// Reads number, time, agent, id and namespace of a memory that was stored.
    fileprivate init(announced statement: Statement) {
        self.init(
            number: statement.int64(0), kind: .stored, id: statement.text(3), other: statement.optionalText(4),
            detail: Change.announced, agentID: statement.optionalText(2), atNanoseconds: statement.int64(1))
    }
}
