// Queries for the events that still have to be delivered to webhook subscribers.
//
// Webhook delivery relies on these queries, so they must never skip an event without reporting the gap.

/// A page of webhook events, and how far the change stream was scanned for them.
public struct WebhookEventPage: Hashable, Sendable {
    /// The events. Their `before` field is not loaded.
    public var changes: [Change]
    /// The last change number that was scanned. There are no further events up to it.
    public var end: Int64
    /// The newest trimmed change, if changes after the requested number were trimmed; otherwise nil.
    public var removedThrough: Int64?

    public init(changes: [Change], end: Int64, removedThrough: Int64?) {
        self.changes = changes
        self.end = end
        self.removedThrough = removedThrough
    }
}

extension StoreReader {
    /// Returns the changes after a change number that are delivered to webhooks, oldest first.
    /// - Parameters:
    ///   - number: the last change that was scanned, or 0 for none.
    ///   - limit: the maximum number of events.
    public func webhookEvents(after number: Int64, limit: Int) throws(StoreError) -> WebhookEventPage {
        guard hasChanges else { return WebhookEventPage(changes: [], end: number, removedThrough: nil) }
        let removed = try database.integer("SELECT coalesce((SELECT number FROM changes_removed), 0)")
        let newest = try database.integer("SELECT coalesce((SELECT max(number) FROM changes), 0)")
        let statement = try database.statement(
            """
            SELECT number, at, agent_id, id, other FROM changes \
            WHERE number > ?1 AND detail = ?2 ORDER BY number LIMIT ?3
            """
        )
        defer { statement.reset() }
        try statement.bind(1, number)
        try statement.bind(2, Change.announced)
        try statement.bind(3, StoreReader.limit(limit))
        var found: [Change] = []
        while try statement.step() { found.append(Change(announced: statement)) }
        let isWhole = found.count < limit
        return WebhookEventPage(
            changes: found, end: isWhole ? max(number, removed, newest) : found.last?.number ?? number,
            removedThrough: removed > number ? removed : nil)
    }

    /// Returns the last delivered change number by subscription id. A subscription without an entry has received
    /// nothing yet.
    public func cursors() throws(StoreError) -> [String: Int64] {
        guard hasChanges else { return [:] }
        let statement = try database.statement("SELECT subscription_id, told FROM cursors")
        defer { statement.reset() }
        var found: [String: Int64] = [:]
        while try statement.step() { found[statement.text(0)] = statement.int64(1) }
        return found
    }

    /// Returns the dead-lettered events that are scheduled for a retry, by subscription id, oldest first.
    public func webhookEventsToRetry(limit: Int) throws(StoreError) -> [String: [Change]] {
        guard hasChanges else { return [:] }
        let statement = try database.statement(
            """
            SELECT c.number, c.at, c.agent_id, c.id, c.other, p.address FROM parked p \
            JOIN changes c ON c.number = p.change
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
    /// Reads a `stored` change from the columns number, time, agent, id and namespace.
    fileprivate init(announced statement: Statement) {
        self.init(
            number: statement.int64(0), kind: .stored, id: statement.text(3), other: statement.optionalText(4),
            detail: Change.announced, agentID: statement.optionalText(2), atNanoseconds: statement.int64(1))
    }
}
