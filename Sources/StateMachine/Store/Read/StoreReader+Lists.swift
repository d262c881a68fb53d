// Listings of everything other than live memories: the archive, agents, pending actions, entities and subscriptions.
//
// Every page has a size limit, and every sort order ends with the id or number to break ties.

import JSON

/// A registered agent, decoded from its memory in the agents' namespace.
public struct AgentRegistration: Hashable, Sendable {
    public var agentID: String
    public var agentType: String
    public var capabilities: [String]
    public var registeredAt: String
    public var lastSeenAt: String
}

/// A write that a namespace policy has held for approval, with its votes and decision.
public struct PendingAction: Hashable, Sendable, Codable {
    /// The sequence number of the request.
    public var number: Int64
    public var id: String
    public var action: String
    public var memoryID: String?
    public var namespace: String
    /// JSON text.
    public var payload: String
    public var requestedBy: String
    public var requestedAt: String
    public var status: String
    public var decidedBy: String?
    public var decidedAt: String?
    /// JSON text.
    public var approvals: String
    /// The visible memory that an approval would overwrite or delete. Only `selectPending` loads it, on request.
    public var replaced: Memory?

    /// The action's place in the list of a fleet.
    public var position: TimePosition { TimePosition(time: requestedAt, id: id) }
    public var isUndecided: Bool { status == PendingRow.pending }
    /// Whether federation peers are told of the action. ai-memory v0.6.3 cannot execute an update or a variant, or
    /// check the condition of a store, so peers get only the result of those.
    public var isSharedWithPeers: Bool {
        let fields = MetadataFields.object(payload) ?? JSONObject()
        return action != ActionKind.update.name && fields[TitleCondition.payloadKey] == nil
            && ActionVariant(payload: fields) == nil
    }
}

/// A memory that represents a named entity, with the aliases by which it can be looked up.
public struct Entity: Hashable, Sendable, Codable {
    public var id: String
    public var name: String
    public var namespace: String
    /// Oldest first.
    public var aliases: [String]
    /// Its place in a list by the time of creation.
    public var position: TimePosition
}

extension StoreReader {
    // MARK: archive

    /// Returns one page of archived memories, most recently archived first.
    ///
    /// - Parameter after: a cursor; only rows after this one are returned.
    public func archived(
        namespace: String?, limit: Int, offset: Int, after: (archivedAt: String, id: String)? = nil
    ) throws(StoreError) -> [ArchivedMemory] {
        let position = after.map { TimePosition(time: $0.archivedAt, id: $0.id) }
        return try select(ArchiveQuery(namespace: namespace, limit: limit, offset: offset, after: position)).all(self)
    }

    /// The archive has no word index, so a search reads rows from the newest until its page is full.
    func rowNumbers(_ query: ArchiveQuery) throws(StoreError) -> [Int64] {
        var parts = QueryParts()
        parts.requireNamespace(query.namespace, orBelow: query.reachesSubtree, column: "namespace")
        for word in query.words {
            let patterns = ComposedText.variants(of: word).map(Self.glob(containing:))
            let tests = patterns.map { _ in "title GLOB ? OR tags GLOB ? OR content GLOB ?" }
            parts.require(
                "(\(tests.joined(separator: " OR ")))", with: patterns.flatMap { [.text($0), .text($0), .text($0)] })
        }
        parts.requireVisible(from: visibilityScope, in: .archive)
        if let after = query.after {
            parts.require(
                "archived_at <= ? AND (archived_at < ? OR id > ?)", .text(after.time), .text(after.time),
                .text(after.id))
        }
        let sql = """
            SELECT rowid FROM archive \(parts.whereClause)
            ORDER BY archived_at DESC, id LIMIT ? OFFSET ?
            """
        return try rows(
            sql, parts.arguments + [.integer(Self.limit(query.limit)), .integer(Int64(max(0, query.offset)))])
    }

    /// Returns a GLOB pattern that lists the cases of each letter, because LIKE ignores case only in ASCII.
    private static func glob(containing word: String) -> String {
        let letters = word.unicodeScalars.map { scalar -> String in
            let others = [scalar.properties.lowercaseMapping, scalar.properties.uppercaseMapping]
                .filter { $0.unicodeScalars.count == 1 && !$0.unicodeScalars.elementsEqual([scalar]) }
            let needsBrackets = !others.isEmpty || "*?[".unicodeScalars.contains(scalar)
            return needsBrackets ? "[\(scalar)\(others.joined())]" : String(scalar)
        }
        return "*\(letters.joined())*"
    }

    /// Returns the number of archived memories per namespace, largest first.
    public func archiveCounts() throws(StoreError) -> [StoreStats.NamespaceCount] {
        var parts = QueryParts()
        parts.requireVisible(from: visibilityScope, in: .archive)
        let sql = "SELECT namespace, count(*) FROM archive \(parts.whereClause) GROUP BY 1 ORDER BY 2 DESC, 1"
        return try database.rows(sql, with: parts.arguments) {
            StoreStats.NamespaceCount(namespace: $0.text(0), count: Int($0.int64(1)))
        }
    }

    // MARK: agents and pending actions

    /// Returns one page of the unexpired agent registrations in order of registration, and the number on all pages.
    /// Missing fields are returned as empty.
    /// - Parameter agentID: if set, only this agent's registration.
    public func agents(
        _ agentID: String? = nil, limit: Int, offset: Int = 0, now: String
    ) throws(StoreError) -> (agents: [AgentRegistration], total: Int) {
        var parts = viewed(from: nil).conditions(of: ListQuery(namespace: AgentRow.namespace), now: now)
        if let agentID { parts.require("title = ?", .text(AgentRow.title(agentID))) }
        let total = Int(try rows("SELECT count(*) FROM memories \(parts.whereClause)", parts.arguments).first ?? 0)
        let sql = """
            SELECT row FROM memories \(parts.whereClause)
            ORDER BY json_extract(metadata, '$.registered_at'), json_extract(metadata, '$.agent_id'), id
            LIMIT ? OFFSET ?
            """
        let page = try rows(sql, parts.arguments + [.integer(Self.limit(limit)), .integer(Int64(max(0, offset)))])
        let found = try memories(page).map { memory in
            let metadata = memory.metadataObject
            return AgentRegistration(
                agentID: metadata[MetadataKey.author]?.stringValue ?? "",
                agentType: metadata["agent_type"]?.stringValue ?? "",
                capabilities: metadata["capabilities"]?.arrayValue?.compactMap(\.stringValue) ?? [],
                registeredAt: metadata["registered_at"]?.stringValue ?? "",
                lastSeenAt: metadata["last_seen_at"]?.stringValue ?? "")
        }
        return (found, total)
    }

    /// Returns pending actions, newest request first.
    ///
    /// - Parameter before: a cursor; only requests with a lower sequence number are returned.
    public func pendingActions(
        status: String?, limit: Int, before: Int64? = nil
    ) throws(StoreError) -> [PendingAction] {
        try selectPending(status: status, limit: limit, before: before).all(self)
    }

    /// Each shard of a fleet has its own sequence numbers, so there the order and the cursor use the time.
    func pendingNumbers(status: String?, limit: Int, before: Int64?, after: TimePosition?) throws(StoreError) -> [Int64]
    {
        var parts = QueryParts()
        if let status { parts.require("status = ?", .text(status)) }
        parts.requireVisible(from: visibilityScope, in: .pending)
        if let before { parts.require("number < ?", .integer(before)) }
        if let after {
            parts.require(
                "requested_at <= ? AND (requested_at < ? OR id > ?)", .text(after.time), .text(after.time),
                .text(after.id))
        }
        let order = fleet == nil ? "number DESC" : "requested_at DESC, id"
        let sql = "SELECT number FROM pending \(parts.whereClause) ORDER BY \(order) LIMIT ?"
        return try rows(sql, parts.arguments + [.integer(StoreReader.limit(limit))])
    }

    /// Returns the memory that an action would overwrite or delete, if this reader may see it.
    func memory(replacedBy action: GovernedCommand.Action, now: String) throws(StoreError) -> Memory? {
        var found: Memory?
        switch action {
        case .delete(let delete): found = try memory(id: delete.id)
        case .update(let update): found = try memory(id: update.id)
        case .store(let store): found = try memory(overwrittenBy: store.title, in: store.namespace, now: now)
        case .promote(let promotion):
            guard let target = promotion.toNamespace, let source = try memory(id: promotion.id) else { break }
            found = try memory(overwrittenBy: source.title, in: target, now: now)
        }
        return found.flatMap { canSee($0) ? $0 : nil }
    }

    /// A store overwrites neither a message nor an expired memory.
    public func memory(overwrittenBy title: String, in namespace: String, now: String) throws(StoreError) -> Memory? {
        guard !MessageRow.isInbox(namespace) else { return nil }
        for spelling in ComposedText.variants(of: title) {
            let held = try database.row(
                "SELECT \(MemoryRow.columns) FROM memories WHERE namespace = ?1 AND title = ?2",
                [.text(storedSpelling(namespace)), .text(spelling)]
            ) { MemoryRow($0).memory }
            if let held { return held.expiresAfter(now) ? held : nil }
        }
        return nil
    }

    /// Counts the actions that still await a decision.
    public func pendingCount() throws(StoreError) -> Int {
        let served = hidingFleet == nil ? "1" : OwnershipFunction.isServed("namespace")
        return Int(
            try database.integer("SELECT count(*) FROM pending WHERE status = '\(PendingRow.pending)' AND \(served)"))
    }

    // MARK: entities

    /// Returns the entities that have exactly this alias, newest first. Expired entities are included.
    public func entities(alias: String, namespace: String?, limit: Int) throws(StoreError) -> [Entity] {
        var parts = QueryParts()
        parts.require("aliases.alias = ?", .text(alias))
        if let namespace { parts.require("memories.namespace = ?", .text(storedSpelling(namespace))) }
        parts.requireVisible(from: visibilityScope)
        let sql = """
            SELECT memories.id, memories.title, memories.namespace, memories.created_at
            FROM aliases CROSS JOIN memories ON \(QueryParts.hasID("aliases.entity_id")) \(parts.whereClause)
            ORDER BY memories.created_at DESC, memories.id LIMIT ?
            """
        let arguments = parts.arguments + [.integer(StoreReader.limit(limit))]
        return try database.rows(sql, with: arguments) { row throws(StoreError) in
            let id = row.text(0)
            return Entity(
                id: id, name: row.text(1), namespace: row.text(2), aliases: try aliases(of: id),
                position: TimePosition(time: row.text(3), id: id))
        }
    }

    /// Returns the newest entity that has exactly this alias.
    public func entity(alias: String, namespace: String?) throws(StoreError) -> Entity? {
        try entities(alias: alias, namespace: namespace, limit: 1).first
    }

    private func aliases(of id: String) throws(StoreError) -> [String] {
        let sql = "SELECT alias FROM aliases WHERE entity_id = ?1 ORDER BY created_at, alias"
        return try database.rows(sql, [.text(id)]) { $0.text(0) }
    }

    // MARK: subscriptions

    /// Returns webhook subscriptions, newest first.
    /// - Parameter owner: if set, only subscriptions that this agent created or that filter on this agent.
    public func subscriptions(owner: String?) throws(StoreError) -> [Subscription] {
        let filter = owner == nil ? "" : "WHERE agent_filter = ?1 OR created_by = ?1"
        let sql = """
            SELECT \(Subscription.columns) FROM subscriptions \(filter)
            ORDER BY number DESC LIMIT \(ApplyLimits.subscriptions.capacity)
            """
        let found = try database.rows(sql, owner == nil ? [] : [.optional(owner)]) { Subscription($0) }
        return found.filter { $0.namespaceFilter.map(hides) != true }
    }

    /// Returns those subscriptions whose key has not expired by this time.
    public func activeSubscriptions(owner: String?, at nanoseconds: Int64) throws(StoreError) -> [Subscription] {
        let suspended = try suspendedSubscriptions(at: nanoseconds)
        return try subscriptions(owner: owner).filter { !suspended.contains($0.id) }
    }

    /// Returns the ids of the subscriptions whose key has expired by this time.
    func suspendedSubscriptions(at nanoseconds: Int64) throws(StoreError) -> Set<String> {
        guard database.has(.accessKeys) else { return [] }
        let sql = "SELECT subscription_id, body FROM key_subscriptions JOIN access_keys ON id = key_id"
        var suspended: Set<String> = []
        for (id, body) in try database.rows(sql, [], { ($0.text(0), $0.blob(1)) }) {
            if try !AccessKey(stored: body).isActive(at: nanoseconds) { suspended.insert(id) }
        }
        return suspended
    }

    /// Returns the queued webhook deliveries, oldest first.
    public func deliveries(limit: Int) throws(StoreError) -> [Delivery] {
        let sql = "SELECT \(Delivery.columns) FROM deliveries ORDER BY number LIMIT ?1"
        return try database.rows(sql, [.integer(StoreReader.limit(limit))]) { Delivery($0) }
    }

    /// Counts the subscriptions of all owners.
    public func subscriptionCount() throws(StoreError) -> Int {
        return Int(try database.integer("SELECT count(*) FROM subscriptions"))
    }

    // MARK: export and expiry

    /// Returns the row numbers of all live memories in creation order. An export scans the table once here, instead of
    /// once per page.
    func exportOrder(now: String) throws(StoreError) -> [Int64] {
        var parts = QueryParts()
        parts.requireLive(now: now)
        parts.requireVisible(from: visibilityScope)
        let table = try restrictToFewRows(&parts) ?? "memories"
        return try rows("SELECT row FROM \(table) \(parts.whereClause) ORDER BY created_at, id", parts.arguments)
    }

    /// Returns the number of expired memories that garbage collection would find.
    public func expiredCount(at now: String) throws(StoreError) -> Int {
        Int(try rows("SELECT count(*) FROM memories WHERE expires_at < ?", [.text(now)]).first ?? 0)
    }

    /// Whether any memory has expired and can be garbage-collected.
    public func hasExpired(at now: String) throws(StoreError) -> Bool {
        try !rows("SELECT 1 FROM memories WHERE expires_at < ?1 LIMIT 1", [.text(now)]).isEmpty
    }
}

extension PendingAction {
    init(_ row: PendingRow) {
        number = row.number
        id = row.id
        action = row.action.name
        memoryID = row.memoryID
        namespace = row.namespace
        payload = row.payload
        requestedBy = row.requestedBy
        requestedAt = row.requestedAt
        status = row.status
        decidedBy = row.decidedBy
        decidedAt = row.decidedAt
        approvals = row.approvals
    }
}
