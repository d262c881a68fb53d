/// A filter for the audit log, which is the change stream joined with each caller's credential.
public struct AuditQuery: Sendable {
    /// Only changes below this number.
    public var before = Int64.max
    public var agentID: String?
    /// A credential name, as returned by `Credential.Kind.name`.
    public var key: String?
    /// The id of a memory, pending action or key, or the name of a signer.
    public var id: String?
    /// `team` or `team/**` for that namespace and all of its descendants, or `**` for all changes.
    public var namespace: String?
    public var sinceNanoseconds = Int64.min
    public var untilNanoseconds = Int64.max
    public var limit = 100

    public init() {}
}

/// One page of audit log entries.
public struct AuditPage: Sendable {
    /// The entries, newest first. The credential is nil for changes that nodes made themselves, and for those before
    /// the first key.
    public var rows: [(change: Change, credential: Credential?)] = []
    /// The `before` value for the next page, or nil on the last page.
    public var next: Int64?
    /// Changes up to this log index may have been trimmed, because the change stream is bounded.
    public var trimmedIndex: UInt64 = 0
}

extension StoreReader {
    /// Returns the audit log entries that match the query and that this reader may see.
    public func audit(_ query: AuditQuery) throws(StoreError) -> AuditPage {
        var page = AuditPage()
        page.trimmedIndex = Change.index(
            ofNumber: try database.integer("SELECT coalesce((SELECT number FROM changes_removed), 0)"))
        var parts = QueryParts()
        parts.require(
            "number < ? AND at BETWEEN ? AND ?", .integer(query.before), .integer(query.sinceNanoseconds),
            .integer(query.untilNanoseconds))
        if fleet != nil { parts.require(Change.isNotCopySQL) }
        if let agent = query.agentID { parts.require("agent_id = ?", .text(agent)) }
        if let id = query.id { parts.require("id = ?", .text(id)) }
        let wanted = NamespaceSet(subtree: query.namespace)
        if let wanted {
            parts.require(
                "(\(wanted.condition(on: "+namespace")) OR \(wanted.condition(on: "+other_namespace")))",
                with: (wanted.bounds + wanted.bounds).map { .text($0) })
        }
        let statement = try database.statement(
            """
            SELECT \(database.changeColumns(before: "CASE WHEN detail = '\(Change.renamed)' THEN before END")),
                (SELECT credential FROM askers WHERE entry_index = number >> \(Change.sequenceBits))
            FROM changes \(parts.whereClause) ORDER BY number DESC
            """)
        defer { statement.reset() }
        try statement.bind(parts.arguments)
        while try statement.step() {
            guard let change = try redacted(Change(statement)) else { continue }
            // A move also belongs to the namespace that the memory left.
            let places = [change.namespace, change.kind == .stored ? change.otherPlace?.namespace : nil]
            if let wanted, !places.contains(where: { $0.map(wanted.contains) ?? false }) { continue }
            let credential: Credential? = statement.isNull(15) ? nil : try Credential(stored: statement.blob(15))
            guard query.key == nil || query.key == credential?.kind.name else { continue }
            guard page.rows.count < query.limit else {
                page.next = page.rows.last?.change.number
                break
            }
            page.rows.append((change, credential))
        }
        return page
    }
}
