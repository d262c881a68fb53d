// Exports everything other than the live memories. Each list is read with keyset pagination, so it can be of any size.

import JSON

/// One element of an exported list.
public struct ExportedRow: SizedRow {
    /// The JSON text of an object.
    public var text: String
    public var estimatedBytes: Int { text.utf8.count }
}

/// A query that contributes rows to an exported list.
private struct ExportSource: Sendable {
    typealias RowEncoder = @Sendable (Statement, StoreReader) throws(StoreError) -> JSONObject

    var table: String
    var columns: String
    /// The leading columns, which define the row order and the pagination key.
    var key: [String]
    var parts = QueryParts()
    var isDescending = false
    var form: RowEncoder

    /// Exports each column as a string member with the column's name. NULL columns are omitted.
    init(_ table: Table, joining joined: String = "", adding more: [String] = []) {
        let names = table.columns + more
        self.table = table.name + joined
        columns = names.joined(separator: ", ")
        key = Array(names.prefix(table.keyCount))
        form = { (statement, _) throws(StoreError) in
            var object = JSONObject()
            for (column, name) in names.enumerated() {
                object[name] = statement.optionalText(Int32(column)).map { .string($0) }
            }
            return object
        }
    }

    static func cursor(_ sources: ArraySlice<ExportSource>, after last: [Value] = []) -> RowCursor<ExportedRow> {
        RowCursor { (reader, bytesMax) throws(StoreError) in
            var rows = [ExportedRow]()
            var bytes = 0
            var left = sources
            var last = last
            while let source = left.first {
                let statement = try source.statement(after: last, reader)
                defer { statement.reset() }
                while try statement.step() {
                    // Return a continuation only when another row exists, so that no chunk of the response is empty.
                    if bytes >= bytesMax { return (rows, cursor(left, after: last)) }
                    let row = ExportedRow(text: try source.form(statement, reader).text)
                    rows.append(row)
                    bytes += row.estimatedBytes
                    last = source.key.indices.map { statement.value(Int32($0)) }
                }
                left = left.dropFirst()
                last = []
            }
            return (rows, nil)
        }
    }

    private func statement(after last: [Value], _ reader: StoreReader) throws(StoreError) -> Statement {
        let order = key.joined(separator: ", ")
        var all = QueryParts()
        if !last.isEmpty {
            all.require("(\(order)) \(isDescending ? "<" : ">") (\(key.map { _ in "?" }.joined(separator: ", ")))")
        }
        all.append(parts)
        let statement = try reader.database.statement(
            "SELECT \(columns) FROM \(table) \(all.whereClause) ORDER BY \(order) \(isDescending ? "DESC" : "")")
        try statement.bind(last)
        try statement.bind(all.arguments, from: Int32(last.count + 1))
        return statement
    }
}

extension StoreReader {
    /// Returns a cursor for each exported list, keyed by the list's name in the export.
    /// - Parameters:
    ///   - withSubscriptions: whether to include subscriptions, which contain the keys that sign webhook deliveries.
    ///   - agent: this agent's own signers (registered public keys) are included even if it may not read the namespace
    ///     of agent registrations.
    public func exportLists(
        now: String, withSubscriptions: Bool, agent: String = ""
    ) throws(StoreError) -> [String: RowCursor<ExportedRow>] {
        let ends = ["source_id", "target_id"]
        var fewRows = QueryParts()
        let hasFewRows = try restrictToFewRows(&fewRows) != nil
        func visible(_ source: ExportSource, _ ids: [String]) -> ExportSource {
            var source = source
            if hasFewRows, let few = namespaces {
                // This selects no other rows, but finds them through the indexes.
                let own = ["memories", "archive"].map { few.selecting("id", from: $0) }.joined(separator: " UNION ALL ")
                source.parts.require("\(ids[0]) IN (\(own))", with: (few.bounds + few.bounds).map { .text($0) })
            }
            source.parts.requireVisible(from: visibilityScope, ids: ids, orArchived: true)
            return source
        }
        var live = visible(ExportSource(.links), ends)
        var ended = visible(ExportSource(.links), ends)
        let hasEnded = ends.map { "EXISTS (SELECT 1 FROM memories WHERE \(QueryParts.hasID($0)) AND expires_at <= ?)" }
            .joined(separator: " OR ")
        live.parts.require("NOT (\(hasEnded))", .text(now), .text(now))
        ended.parts.require("(\(hasEnded))", .text(now), .text(now))
        var lists: [String: [ExportSource]] = ["links": [live], "archived_links": [ended]]
        lists["archived"] = archiveSources(now: now, among: fewRows)
        lists["aliases"] = [visible(ExportSource(.aliases), ["entity_id"])] + orphanedAliasSources
        lists["pending"] = [pendingSource(now: now)]
        if withSubscriptions, !visibilityScope.isRestricted { lists["subscriptions"] = [subscriptionSource] }
        lists["archived_links"]?.append(visible(ExportSource(.archivedLinks), ends))
        lists["link_history"] = [visible(ExportSource(.linkHistory), ends)]
        var expiries = visible(ExportSource(.explicitExpiries), ["memory_id"])
        expiries.parts.require(
            "expires_at > ? AND expires_at = (SELECT expires_at FROM memories WHERE \(QueryParts.hasID("memory_id")))",
            .text(now))
        lists["set_lives"] = [expiries]
        lists["signers"] = [signerSource(for: agent)]
        lists["link_signatures"] = [visible(linkSignatureSource, ends)]
        var standards = ExportSource(.standards, joining: " LEFT JOIN stewards USING (namespace)", adding: ["agent_id"])
        standards.parts.require("standards.namespace", within: namespaces)
        standards.form = { [form = standards.form] (statement, reader) throws(StoreError) in
            var object = try form(statement, reader)
            object["parent_namespace"] = try reader.visibleParent(of: statement.text(0)).map { .string($0) }
            return object
        }
        lists["standards"] = [visible(standards, ["standard_id"])]
        return lists.mapValues { ExportSource.cursor($0[...]) }
    }

    /// The sources of the `archived` list. Expired memories that are not yet garbage-collected are exported as if they
    /// had been archived.
    private func archiveSources(now: String, among fewRows: QueryParts) -> [ExportSource] {
        @Sendable func object(_ memory: Memory, at: String, reason: String) -> JSONObject {
            var object = memory.jsonObject
            object["archived_at"] = .string(at)
            object["archive_reason"] = .string(reason)
            return object
        }
        var archive = ExportSource(.archive)
        var expired = ExportSource(.archive)
        archive.parts.requireVisible(from: visibilityScope, in: .archive)
        archive.form = { (statement, _) throws(StoreError) in
            let row = ArchivedMemory(statement)
            return object(row.memory, at: row.archivedAt, reason: row.reason)
        }
        expired.table = "memories"
        expired.columns = MemoryRow.columns
        expired.key = ["row"]
        // The unary plus disables the expiry index. Otherwise SQLite would collect all expired rows again for every
        // chunk.
        expired.parts.require("+expires_at <= ?", .text(now))
        expired.parts.requireVisible(from: visibilityScope)
        expired.parts.append(fewRows)
        expired.form = { (statement, _) throws(StoreError) in
            object(MemoryRow(statement).memory, at: now, reason: ArchiveInfo.expiredReason)
        }
        return [archive, expired]
    }

    /// Whether an export has an undecided `ActionVariant`, which earlier releases would take for a store or a deletion.
    public func hasWaitingVariants() throws(StoreError) -> Bool {
        var parts = QueryParts()
        parts.require("status = ? AND \(ActionVariant.isInPayloadSQL)", .text(PendingRow.pending))
        parts.requireVisible(from: visibilityScope, in: .pending)
        parts.requireVisibleRequestText(from: visibilityScope)
        return try !rows("SELECT number FROM pending \(parts.whereClause) LIMIT 1", parts.arguments).isEmpty
    }

    private func pendingSource(now: String) -> ExportSource {
        var source = ExportSource(.pending)
        source.isDescending = true
        source.parts.requireVisible(from: visibilityScope, in: .pending)
        source.parts.requireVisibleRequestText(from: visibilityScope)
        source.form = { (statement, reader) throws(StoreError) in
            let row = try PendingRow(statement)
            let (command, terms) = try row.request()
            var object = Self.texts([
                "id": row.id, "action_type": row.action.name, "memory_id": row.memoryID, "namespace": row.namespace,
                "requested_by": row.requestedBy, "requested_at": row.requestedAt, "status": row.status,
                "decided_by": row.decidedBy, "decided_at": row.decidedAt,
            ])
            object["payload"] = .object(MetadataFields.object(row.payload) ?? JSONObject())
            object["approvals"] = .array(
                PendingVotes.decode(row.approvals).map {
                    .object(Self.texts(["agent_id": $0.agentID, "approved_at": $0.approvedAt]))
                })
            object["sets_life"] = .bool(!terms.explicitExpiryIDs.isEmpty)
            object["replaces_rank"] = .bool(terms.replacesRank)
            object["tier_expires_at"] = terms.tierDefaultExpiry.map { .string($0) }
            if let id = row.memoryID, let version = command.action.expectedVersion {
                object["is_version_current"] = .bool(try reader.memory(id: id)?.version == version)
            }
            if let condition = terms.titleCondition, case .version = condition {
                let holder = try reader.memory(replacedBy: command.action, now: now)
                object["is_version_current"] = .bool(condition.holds(for: holder))
            }
            return object
        }
        return source
    }

    private func signerSource(for agent: String) -> ExportSource {
        var source = ExportSource(.signers)
        source.columns = "name, lower(hex(public_key)), revoked"
        if !canRead(AgentRow.namespace) {
            source.parts.require(
                "(name = ? OR (name >= ? AND name < ?))", .text(agent), .text(agent + "~"), .text(agent + "\u{7F}"))
        }
        source.form = { (statement, _) throws(StoreError) in
            var object = Self.texts(["name": statement.text(0), "public_key": statement.text(1)])
            object["revoked"] = .bool(statement.int64(2) != 0)
            return object
        }
        return source
    }

    private var linkSignatureSource: ExportSource {
        var source = ExportSource(.linkSignatures)
        source.form = { (statement, _) throws(StoreError) in
            var object = Self.texts([
                "source_id": statement.text(0), "target_id": statement.text(1), "relation": statement.text(2),
            ])
            object["signature"] = MemorySignature(signer: statement.text(3), bytes: statement.blob(4)).json
            return object
        }
        return source
    }

    /// An import can add an alias without its entity. Hiding another shard's rows must not leave that one out.
    private var orphanedAliasSources: [ExportSource] {
        guard hidingFleet != nil, !visibilityScope.isRestricted else { return [] }
        var source = ExportSource(.aliases)
        source.parts.require("NOT EXISTS (SELECT 1 FROM memories WHERE \(QueryParts.hasID("entity_id")))")
        for table in ["archive", "staged_items"] {
            source.parts.require("NOT EXISTS (SELECT 1 FROM \(table) WHERE id = entity_id)")
        }
        return [source]
    }

    private var subscriptionSource: ExportSource {
        var source = ExportSource(.subscriptions)
        source.isDescending = true
        source.columns += ", lower(hex(secret_hash))"
        if hidingFleet != nil { source.parts.require(OwnershipFunction.isServed("namespace_filter")) }
        source.form = { (statement, _) throws(StoreError) in
            let row = Subscription(statement)
            return Self.texts([
                "id": row.id, "url": row.url, "events": row.events, "namespace_filter": row.namespaceFilter,
                "agent_filter": row.agentFilter, "created_by": row.createdBy, "created_at": row.createdAt,
                "secret_hash": statement.text(Int32(Table.subscriptions.columns.count)),
            ])
        }
        return source
    }

    private static func texts(_ members: KeyValuePairs<String, String?>) -> JSONObject {
        var object = JSONObject()
        for (name, text) in members { object[name] = text.map { .string($0) } }
        return object
    }
}
