// What shards tell each other about retention, so that a subtree does not lose its history by moving.

extension StoreReader {
    /// Returns the command that gives another cluster this one's limits.
    public func limitsCommand() throws(StoreError) -> CapacityCommand {
        let limits = try retention()
        let capacity = try capacity()
        var command = CapacityCommand()
        command.outcomes = capacity.outcomes
        command.outcomeBytes = capacity.outcomeBytes
        command.streamChanges = capacity.streamChanges
        command.historyBytes = limits.chosenTextBytes
        command.retention.historySeconds = limits.historySeconds
        command.retention.auditSeconds = limits.auditSeconds
        command.retention.textBytesPerNamespace = limits.textBytesPerNamespace
        command.retention.changesPerNamespace = limits.changesPerNamespace
        return command
    }

    /// Returns the lowest limits that keep the history of this shard's part of a subtree, by their names in the API.
    public func limitsNeeded(by subtree: Subtree, atNanoseconds now: Int64) throws(StoreError) -> [String: Int64] {
        guard let fleet else { return [:] }
        let scope = MoveScope(subtree, in: fleet, isOwned: true)
        var needed: [String: Int64] = [:]
        func need(_ name: String, _ value: Int64) { needed[name] = max(needed[name] ?? 0, value) }
        func need(_ name: String, since time: Int64) { need(name, Timestamp.difference(now, time) / 1_000_000_000 + 1) }
        let sql = """
            SELECT count(*), sum(length(before)), min(at), min(CASE WHEN length(before) > 0 THEN at END)
            FROM changes WHERE namespace = ?1 AND \(Change.isHistorySQL)
            """
        _ = try database.eachNamespace(of: .deleted, in: scope, from: nil) { namespace throws(StoreError) in
            try database.scan(sql, [namespace]) { row in
                need("namespace_changes", row.int64(0))
                need("namespace_bytes", row.int64(1))
                needed["history_bytes", default: 0] += row.int64(1)
                if !row.isNull(2) { need("audit_secs", since: row.int64(2)) }
                if !row.isNull(3) { need("history_secs", since: row.int64(3)) }
                return true
            }
        }
        _ = try database.eachNamespace(of: .request, in: scope, from: nil) { namespace throws(StoreError) in
            try database.scan("SELECT min(decided_at) FROM pending WHERE namespace = ?1", [namespace]) { row in
                if let decided = Timestamp.parse(row.text(0)) { need("audit_secs", since: decided) }
                return true
            }
        }
        return needed
    }
}
