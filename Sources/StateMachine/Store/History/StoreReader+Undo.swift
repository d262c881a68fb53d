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

    /// Who will execute a plan, and when.
    public struct Executor: Sendable {
        let agentID: String
        let permit: Permit?
        let now: String
        /// The answer of a fleet's root, or nil if it was not asked.
        let isRegistered: Bool?

        public init(agentID: String, permit: Permit?, now: String, isRegistered: Bool?) {
            self.agentID = agentID
            self.permit = permit
            self.now = now
            self.isRegistered = isRegistered
        }
    }

    func selects(_ agent: String?) -> Bool {
        agent.map { $0.hasSameBytes(as: agentID) || $0.utf8.starts(with: "\(agentID):pid-".utf8) } ?? false
    }

    /// The conditions on `changes`. A move belongs to both of its namespaces.
    var changes: QueryParts {
        var parts = QueryParts()
        parts.require("at >= ?", .integer(sinceNanoseconds))
        parts.require(
            "(agent_id = ? OR (agent_id > ? AND agent_id < ?))",
            with: ["", ":pid-", ":pid."].map { .text(agentID + $0) })
        if let wanted = NamespaceSet(subtree: namespace) {
            parts.require(
                "(\(wanted.condition(on: "+namespace")) OR \(wanted.condition(on: "+other_namespace")))",
                with: (wanted.bounds + wanted.bounds).map { .text($0) })
        }
        return parts
    }

    /// The conditions under which `changes_agent` finds a few more than the agent's changes.
    fileprivate var agentRange: QueryParts {
        var parts = QueryParts()
        parts.require("agent_id >= ? AND agent_id < ?", .text(agentID), .text(agentID + ":pid."))
        parts.require(Change.mayBeUndoneSQL)
        return parts
    }

    var writes: QueryParts {
        var parts = changes
        parts.require("\(Change.isWriteSQL) AND kind <> \(ChangeKind.expired.rawValue)")
        return parts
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
    /// Whether a policy will queue the write.
    public var needsApproval = false
    /// Whether the deletion relies on the executor owning a policy.
    public var isAsOwner = false
    /// Names what the revert will not bring back.
    public var warning: String?

    var isSkipped: Bool { if case .skip = action { true } else { false } }
}

/// The undo steps for a range of memory ids, in the order in which to execute them.
public struct UndoPlan: Sendable {
    public var steps: [UndoStep] = []
    /// The `afterID` of the next page, or nil on the last page.
    public var next: String?
    /// How many of the agent's changes concern links, standards, purges or approvals, which are not undone. They are
    /// counted on the first page only.
    public var otherChanges = 0
    /// The first of those changes, up to the query's limit.
    public var skippedChanges: [Change] = []
    /// The time from which all changes are still kept, or nil if that covers the whole requested period.
    public var completeSinceNanoseconds: Int64?
    /// Whether the plan must be made again with `Executor.isRegistered`.
    public var needsRegistration = false
}

extension StoreReader {
    /// Returns the steps that undo an agent's changes to the memories that this reader may see.
    public func undoPlan(_ query: UndoQuery, for executor: UndoQuery.Executor) throws(StoreError) -> UndoPlan {
        var planner = try UndoPlanner(query, for: executor, self)
        var plan = UndoPlan()
        let table = database.has(.changesAreIndexedByAgent) ? "changes INDEXED BY changes_agent" : "changes"
        var writes = query.agentRange
        writes.append(query.writes)
        var changes = query.agentRange
        changes.append(query.changes)
        let ids = try database.statement(
            "SELECT DISTINCT id FROM \(table) \(writes.whereClause) AND id > ? ORDER BY id")
        defer { ids.reset() }
        try ids.bind(writes.arguments + [.text(query.afterID)])
        while try ids.step() {
            guard let step = try planner.step(for: ids.text(0)) else { continue }
            guard plan.steps.count < query.limit else {
                plan.next = plan.steps.last?.last.id
                break
            }
            plan.steps.append(step)
        }
        plan.needsRegistration = planner.hasMissedRegistration
        let order = planner.order
        plan.steps.sort { order[Array($0.last.id.utf8), default: .max] < order[Array($1.last.id.utf8), default: .max] }
        guard query.afterID.isEmpty else { return plan }
        let others = try database.statement(
            """
            SELECT \(database.changeColumns(before: "NULL")) FROM \(table) \(changes.whereClause)
            AND kind BETWEEN \(ChangeKind.linked.rawValue) AND \(ChangeKind.aliased.rawValue) ORDER BY number
            """)
        defer { others.reset() }
        try others.bind(changes.arguments)
        while try others.step() {
            guard let change = try redacted(Change(others)), try !planner.covers(change) else { continue }
            plan.otherChanges += 1
            if plan.skippedChanges.count < query.limit { plan.skippedChanges.append(change) }
        }
        plan.completeSinceNanoseconds = try database.row(
            """
            SELECT at FROM changes WHERE number > (SELECT number FROM changes_removed) ORDER BY number LIMIT 1
            """, []
        ) { $0.int64(0) }.flatMap { $0 > query.sinceNanoseconds ? $0 : nil }
        return plan
    }
}
