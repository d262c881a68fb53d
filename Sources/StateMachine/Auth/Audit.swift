/// Who did what, when, from where and at which index: the stream of changes, joined with how each caller came in.
public struct AuditQuery: Sendable {
    /// Only changes below this number.
    public var before = Int64.max
    public var agentID: String?
    /// As `Credential.Kind.name` has it.
    public var key: String?
    /// The memory, pending action, key or signer.
    public var id: String?
    /// This one and all below it.
    public var namespace: String?
    public var sinceNanoseconds = Int64.min
    public var untilNanoseconds = Int64.max
    public var limit = 100

    public init() {}
}

public struct AuditPage: Sendable {
    /// Newest first. There is no credential for the nodes' own work, and for what was done before the first key.
    public var rows: [(change: Change, credential: Credential?)] = []
    /// `before` of the next page; nil at the end.
    public var next: Int64?
    /// The stream is bounded: changes up to this index may be gone.
    public var forgottenIndex: UInt64 = 0
}

extension StoreReader {
    public func audit(_ query: AuditQuery) throws(StoreError) -> AuditPage {
        var page = AuditPage()
        guard hasChanges else { return page }
        page.forgottenIndex = Change.index(
            ofNumber: try database.integer("SELECT coalesce((SELECT number FROM changes_removed), 0)"))
        var parts = QueryParts()
        parts.require(
            "number < ? AND at BETWEEN ? AND ?", .integer(query.before), .integer(query.sinceNanoseconds),
            .integer(query.untilNanoseconds))
        if let agent = query.agentID { parts.require("agent_id = ?", .text(agent)) }
        if let id = query.id { parts.require("id = ?", .text(id)) }
        let asker =
            hasKeys ? "(SELECT credential FROM askers WHERE entry_index = number >> \(Change.placeBits))" : "NULL"
        let statement = try database.statement(
            """
            SELECT number, at, kind, agent_id, origin, id, other, detail,
                CASE WHEN detail = '\(Change.renamed)' THEN before END, \(asker)
            FROM changes \(parts.whereClause) ORDER BY number DESC
            """)
        defer { statement.reset() }
        try statement.bind(parts.arguments)
        let asked = confined(to: query.namespace.flatMap { NamespaceSet(.read, by: [Grant(.read, in: $0 + "/**")]) })
        while try statement.step() {
            guard let change = try confined(Change(statement)), try asked.confined(change) != nil else { continue }
            let credential: Credential? = statement.isNull(9) ? nil : try Credential(stored: statement.blob(9))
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

extension ApplyContext {
    func noteAsker() throws(StoreError) {
        guard let credential = admission.credential, credential.kind != .keyless || credential.address != nil else {
            return
        }
        try insert(.askers, [.integer(Int64(bitPattern: index)), credential.stored])
    }

    /// The entry of the change itself may have further changes, so its asker goes next time.
    func forgetAskers(before change: Int64) throws(StoreError) {
        guard meta.hasKeys else { return }
        let old = try rows(
            "SELECT entry_index FROM askers WHERE entry_index < ?1 ORDER BY 1", [.integer(change >> Change.placeBits)]
        ) { $0.int64(0) }
        for index in old { try remove(.askers, key: [.integer(index)]) }
    }
}
