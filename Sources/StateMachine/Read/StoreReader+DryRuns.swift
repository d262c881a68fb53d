/// What a destructive command would take, counted without proposing it.

extension StoreReader {
    public func expiredCount(at now: String) throws(StoreError) -> Int {
        let statement = try database.statement("SELECT count(*) FROM memories WHERE expires_at < ?")
        return Int(try rows(statement, [.text(now)]).first ?? 0)
    }

    public func count(_ command: ForgetCommand) throws(StoreError) -> Int {
        var parts = QueryParts()
        parts.requireFields(
            namespace: command.namespace.map(spelled), tier: command.tier, minPriority: nil, since: nil, until: nil,
            tag: nil, agentID: nil)
        if let pattern = command.pattern {
            parts.require(
                "row IN (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?)",
                .text(fullTextQuery(pattern, join: .any)))
        }
        let statement = try database.statement("SELECT count(*) FROM memories \(parts.whereClause)")
        return Int(try rows(statement, parts.arguments).first ?? 0)
    }
}
