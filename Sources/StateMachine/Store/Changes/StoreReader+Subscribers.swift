// Queries for the cursors and dead letters of webhook subscribers.

extension StoreReader {
    /// Returns the last delivered change number by subscription id. A subscription without an entry has received
    /// nothing yet.
    public func cursors() throws(StoreError) -> [String: Int64] {
        guard database.has(.changeStream) else { return [:] }
        let statement = try database.statement("SELECT subscription_id, told FROM cursors")
        defer { statement.reset() }
        var found: [String: Int64] = [:]
        while try statement.step() { found[statement.text(0)] = statement.int64(1) }
        return found
    }

    /// Returns the dead-lettered events that are scheduled for a retry, by subscription id, oldest first.
    public func webhookEventsToRetry(limit: Int) throws(StoreError) -> [String: [Change]] {
        guard database.has(.changeStream) else { return [:] }
        let statement = try database.statement(
            """
            SELECT c.number, c.at, c.agent_id, c.id, c.other, p.address, \(database.has(.fleet) ? "c.version" : "NULL")
            FROM parked p JOIN changes c ON c.number = p.change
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
    /// Reads a `stored` change from a row of `webhookEventsToRetry`.
    fileprivate init(announced statement: Statement) {
        self.init(
            number: statement.int64(0), kind: .stored, id: statement.text(3), other: statement.optionalText(4),
            detail: Change.announced, agentID: statement.optionalText(2), atNanoseconds: statement.int64(1))
        if !statement.isNull(6) { clockVersion = UInt64(bitPattern: statement.int64(6)) }
    }
}
