// Plans the writes that take back an agent's changes. A plan changes nothing: its steps are ordinary conditional writes.

/// Selects the changes to undo.
public struct UndoQuery: Sendable {
    /// The agent. A name without a `:pid-` suffix also selects every process of that name.
    public var agentID: String
    public var sinceNanoseconds: Int64
    /// Only changes in this namespace and below it.
    public var namespace: String?
    /// Only memories whose ids sort after this one, to continue an earlier page.
    public var afterID = ""
    public var limit = 1_000

    public init(agentID: String, sinceNanoseconds: Int64) {
        self.agentID = agentID
        self.sinceNanoseconds = sinceNanoseconds
    }
}

/// What an undo does with one memory.
public struct UndoStep: Hashable, Sendable {
    /// The write that undoes the changes, or the reason why there is none.
    public enum Action: Hashable, Sendable {
        case revert(to: UInt64)
        /// Deletes the memory, because the agent created it.
        case delete
        case skip(reason: String)
    }

    /// The newest change of the memory. The step may be executed only while its version is the current one.
    public var last: Change
    public var action: Action
}

/// A page of undo steps, ordered by memory id.
public struct UndoPlan: Sendable {
    public var steps: [UndoStep] = []
    /// The `afterID` of the next page, or nil on the last page.
    public var next: String?
    /// How many of the agent's changes concern links, standards, purges or approvals, which are not undone. They are
    /// counted on the first page only.
    public var otherChanges = 0
    /// The time from which all changes are still kept, or nil if that covers the whole requested period.
    public var completeSinceNanoseconds: Int64?
}

extension StoreReader {
    /// Returns the steps that undo an agent's changes to the memories that this reader may see.
    public func undoPlan(_ query: UndoQuery) throws(StoreError) -> UndoPlan {
        var byAgent = QueryParts()
        byAgent.require("at >= ?", .integer(query.sinceNanoseconds))
        byAgent.require(
            "(agent_id = ? OR (agent_id > ? AND agent_id < ?))",
            with: ["", ":pid-", ":pid."].map { .text(query.agentID + $0) })
        byAgent.require("namespace", within: NamespaceSet(subtree: query.namespace))
        var plan = UndoPlan()
        let statement = try database.statement(
            """
            SELECT id, min(number) FROM changes \(byAgent.whereClause) AND id > ? AND \(Change.isWriteSQL)
            AND kind <> \(ChangeKind.expired.rawValue) GROUP BY id ORDER BY id
            """)
        defer { statement.reset() }
        try statement.bind(byAgent.arguments + [.text(query.afterID)])
        while try statement.step() {
            guard let step = try undoStep(of: statement.text(0), from: statement.int64(1), query.agentID) else {
                continue
            }
            guard plan.steps.count < query.limit else {
                plan.next = plan.steps.last?.last.id
                break
            }
            plan.steps.append(step)
        }
        guard query.afterID.isEmpty else { return plan }
        let others = try database.statement(
            """
            SELECT \(database.changeColumns(before: "NULL")) FROM changes \(byAgent.whereClause)
            AND kind BETWEEN \(ChangeKind.linked.rawValue) AND \(ChangeKind.aliased.rawValue)
            """)
        defer { others.reset() }
        try others.bind(byAgent.arguments)
        while try others.step() { if try redacted(Change(others)) != nil { plan.otherChanges += 1 } }
        plan.completeSinceNanoseconds = try database.row(
            """
            SELECT at FROM changes WHERE number > (SELECT number FROM changes_removed) ORDER BY number LIMIT 1
            """, []
        ) { $0.int64(0) }.flatMap { $0 > query.sinceNanoseconds ? $0 : nil }
        return plan
    }

    /// - Parameter number: the agent's first change of the memory in the period.
    /// - Returns: nil if the memory is hidden from this reader, or there is nothing to undo.
    private func undoStep(of id: String, from number: Int64, _ agent: String) throws(StoreError) -> UndoStep? {
        let rows = try database.rows(
            """
            SELECT \(database.changeColumns(before: "CASE WHEN number = ?2 THEN before END")), before IS NULL
            FROM changes WHERE id = ?1 AND number >= ?2 AND \(Change.isWriteSQL) ORDER BY number
            """, [.text(id), .integer(number)]
        ) { statement throws(StoreError) in
            (change: try Change(statement), hadNoState: statement.int64(Int32(statement.columnCount - 1)) == 1)
        }
        guard let first = rows.first, try redacted(first.change) != nil, let newest = rows.last?.change else {
            return nil
        }
        guard var last = try redacted(newest), canSee(newest.place) || !visibilityScope.isRestricted else {
            return try redacted(first.change).map { UndoStep(last: $0, action: .skip(reason: "it was moved since")) }
        }
        last.before = nil
        func isAgent(_ change: Change) -> Bool {
            guard let name = change.agentID, change.kind != .expired else { return false }
            return name.hasSameBytes(as: agent) || name.utf8.starts(with: "\(agent):pid-".utf8)
        }
        let isCreated = first.change.kind == .stored && first.hadNoState
        if isCreated, try memory(id: id) == nil { return nil }
        if let other = rows.last(where: { !isAgent($0.change) })?.change {
            let reason =
                other.kind == .expired ? "it expired since" : "\(other.agentID ?? "another caller") changed it since"
            return UndoStep(last: last, action: .skip(reason: reason))
        }
        if isCreated { return UndoStep(last: last, action: .delete) }
        if first.change.kind == .restored {
            return UndoStep(last: last, action: .skip(reason: "it was restored from the archive; archive it again"))
        }
        let isArchiving = first.change.kind == .archived && rows.count == 1
        let earlier = isArchiving ? try database.archivedVersion(of: id) : first.change.before
        guard let earlier, canSee(earlier) else {
            return UndoStep(last: last, action: .skip(reason: "its earlier text is no longer kept"))
        }
        return UndoStep(last: last, action: .revert(to: earlier.version))
    }
}
