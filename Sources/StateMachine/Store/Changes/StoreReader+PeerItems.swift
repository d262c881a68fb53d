// Looks up the current state of single items to push to federation peers.
//
// A peer always receives the newest state, whichever change triggered the push, so these lookups never return history.

/// The binding of a namespace to its standard (the memory that holds its instructions and policy) and to its parent
/// namespace.
public struct StandardBinding: Hashable, Sendable {
    public var namespace: String
    public var memoryID: String
    public var parent: String?
    public var updatedAt: String
}

/// A link with its creation time and the end of its validity.
public struct LinkRow: Hashable, Sendable {
    public var key: LinkKey
    public var createdAt: String
    public var validUntil: String?
    public init(key: LinkKey, createdAt: String, validUntil: String? = nil) {
        self.key = key
        self.createdAt = createdAt
        self.validUntil = validUntil
    }
}

extension StoreReader {
    /// Returns the link with this key, or nil if there is none.
    public func link(_ key: LinkKey) throws(StoreError) -> LinkRow? {
        let sql = "SELECT created_at, valid_until FROM links WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3"
        return try database.row(sql, key.values) {
            LinkRow(key: key, createdAt: $0.text(0), validUntil: $0.optionalText(1))
        }
    }

    /// Returns the queued action with this id, whatever its status.
    public func pendingAction(id: String) throws(StoreError) -> PendingAction? {
        let sql = "SELECT \(PendingRow.columns) FROM pending WHERE id = ?1"
        return try database.row(sql, [.text(id)]) { row throws(StoreError) in PendingAction(try PendingRow(row)) }
    }

    /// Returns standard bindings in namespace order, starting after the given namespace.
    public func standardBindings(after namespace: String, limit: Int) throws(StoreError) -> [StandardBinding] {
        try bindings("WHERE namespace > ?1 ORDER BY namespace LIMIT ?2", namespace, limit)
    }

    /// Returns the bindings of all namespaces that use this memory as their standard.
    public func standardBindings(ofMemory id: String) throws(StoreError) -> [StandardBinding] {
        try bindings("WHERE standard_id = ?1 ORDER BY namespace LIMIT ?2", id, StoreReader.limitMax)
    }

    /// Returns the binding of exactly this namespace, ignoring inherited standards.
    public func standardBinding(of namespace: String) throws(StoreError) -> StandardBinding? {
        try bindings("WHERE namespace = ?1 LIMIT ?2", namespace, 1).first
    }

    private func bindings(
        _ condition: String, _ namespace: String, _ limit: Int
    ) throws(StoreError) -> [StandardBinding] {
        let sql = "SELECT namespace, standard_id, parent_namespace, updated_at FROM standards \(condition)"
        return try database.rows(sql, [.text(namespace), .integer(StoreReader.limit(limit))]) {
            StandardBinding(
                namespace: $0.text(0), memoryID: $0.text(1), parent: $0.optionalText(2), updatedAt: $0.text(3))
        }
    }

    /// Returns the ids of archived memories ordered by archive time and id, starting after the given time and id.
    public func archivedIDs(
        after time: String, id: String, limit: Int
    ) throws(StoreError) -> [(id: String, archivedAt: String)] {
        let sql = """
            SELECT id, archived_at FROM archive WHERE archived_at > ?1 OR (archived_at = ?1 AND id > ?2)
            ORDER BY archived_at, id LIMIT ?3
            """
        let values: [Value] = [.text(time), .text(id), .integer(StoreReader.limit(limit))]
        return try database.rows(sql, values) { (id: $0.text(0), archivedAt: $0.text(1)) }
    }

    /// Returns the changes after a number that cleared a standard or removed a link. They include those that have left
    /// the stream and are kept for the audit log.
    public func bindingRemovals(after number: Int64, limit: Int) throws(StoreError) -> [Change] {
        try database.rows(
            """
            SELECT \(database.changeColumns) FROM changes WHERE number > ?1
            AND (kind = \(ChangeKind.standardCleared.rawValue) OR kind = \(ChangeKind.unlinked.rawValue) AND origin IS NULL)
            ORDER BY number LIMIT ?2
            """, [.integer(number), .count(limit)]
        ) { statement throws(StoreError) in try Change(statement) }
    }

    /// Returns the origin of the newest later change with the same kind and subject, or nil if that change is local or
    /// there is none. If `other` or `detail` is nil, it matches any value.
    public func lastOrigin(of change: Change) throws(StoreError) -> String? {
        let values: [Value] = [
            .text(change.id), .integer(change.number), .integer(Int64(change.kind.rawValue)), .optional(change.other),
            .optional(change.detail),
        ]
        return try database.row(
            """
            SELECT origin FROM changes WHERE id = ?1 AND number > ?2 AND kind = ?3
            AND (?4 IS NULL OR other = ?4) AND (?5 IS NULL OR detail = ?5) ORDER BY number DESC LIMIT 1
            """, values
        ) { $0.optionalText(0) }.flatMap(\.self)
    }

    /// Counts the changes after a change number, such as those not yet pushed to a peer.
    public func changeCount(after number: Int64) throws(StoreError) -> Int {
        let sql = "SELECT count(*) FROM changes WHERE number > ?1 AND NOT \(Change.isOfRecordSQL)"
        return Int(try rows(sql, [.integer(number)]).first ?? 0)
    }
}
