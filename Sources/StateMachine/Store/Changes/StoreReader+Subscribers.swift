// Queries for the cursors and dead letters of webhook subscribers.

extension StoreReader {
    /// Returns the last delivered change number by subscription id. A subscription without an entry has received
    /// nothing yet.
    public func cursors() throws(StoreError) -> [String: Int64] {
        let found = try database.rows("SELECT subscription_id, told FROM cursors", []) { ($0.text(0), $0.int64(1)) }
        return Dictionary(found, uniquingKeysWith: { _, last in last })
    }

    /// Returns the dead-lettered events that are scheduled for a retry, by subscription id, oldest first.
    public func webhookEventsToRetry(limit: Int) throws(StoreError) -> [String: [Change]] {
        let sql = """
            SELECT c.number, c.at, c.agent_id, c.id, c.other, p.address, c.version
            FROM parked p JOIN changes c ON c.number = p.change
            WHERE p.again = 1 ORDER BY p.address, c.number LIMIT ?1
            """
        let found = try database.rows(sql, [.integer(StoreReader.limit(limit))]) {
            (address: $0.text(5), change: Change(announced: $0))
        }
        return Dictionary(grouping: found, by: { $0.address }).mapValues { events in events.map { $0.change } }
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
