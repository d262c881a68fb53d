// Looks up the stored outcomes of idempotency keys.

extension StoreReader {
    /// Returns the outcome that is kept under a caller's idempotency key, whatever its request was.
    ///
    /// A hidden one does not count, because the cleanup after a move may remove it before a retry is applied.
    func keptOutcome(key: String, of caller: String?) throws(StoreError) -> (outcome: Outcome, endsAt: Int64)? {
        let owned = "\(key)\n\(Idempotency.owner(caller ?? ""))"
        let column = fleet?.hidesRows == true ? "namespace" : "NULL"
        let sql = """
            SELECT outcome, \(column), logged_at, (SELECT session_ttl FROM meta) FROM sessions WHERE key IN (?1, ?2)
            ORDER BY number LIMIT 1
            """
        let found = try database.row(sql, [.text(owned), .text(key)]) {
            ($0.blob(0), $0.optionalText(1), Timestamp.adding(seconds: $0.int64(3), to: $0.int64(2)))
        }
        guard let (bytes, namespace, end) = found else { return nil }
        if let namespace, fleet?.owns(namespace) == false { return nil }
        do throws(CodecError) { return (try OutcomeCodec.decode(bytes), end) } catch {
            throw StoreError(doing: "read a stored outcome", message: "\(error)")
        }
    }

    /// The index of the entry that first carried this request; nil if it has no idempotency key, or that has expired.
    public func firstIndex(of envelope: CommandEnvelope) throws(StoreError) -> UInt64? {
        guard let bare = envelope.idempotency else { return nil }
        let number = try database.row(
            "SELECT number FROM sessions WHERE key IN (?1, ?2) ORDER BY number LIMIT 1",
            [.text(bare.owned(by: envelope).key), .text(bare.key)]
        ) { $0.int64(0) }
        guard let version = number.map(UInt64.init(bitPattern:)) else { return nil }
        let offset = try database.versionOffset()
        guard offset > 0 else { return version }
        // After a move, outcomes are numbered by the version clock, and only a change tells the index of its entry.
        let first = try database.row(
            """
            SELECT number, \(Change.versionSQL) FROM changes
            WHERE number >= ?1 AND \(Change.versionSQL) >= ?2 AND \(Change.isNotCopySQL) ORDER BY number LIMIT 1
            """, [.integer(Change.number(index: version - min(version, offset))), .unsigned(version)]
        ) { (index: Change.index(ofNumber: $0.int64(0)), version: $0.int64(1)) }
        return first?.version == number ? first?.index : nil
    }
}
