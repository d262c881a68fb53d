/// Permanently deletes archived memories. A large purge takes several commands, called steps (see `RemovalStep`).
public struct PurgeCommand: CommandDefinition {
    static let number: UInt8 = 27
    static let featureLevel = FeatureLevel.baseline

    /// Purges only memories archived before this time, or all if nil.
    public var archivedBefore: String?
    /// The maximum number of memories to purge in this command, or nil for no limit.
    public var countMax: Int?
    public init(archivedBefore: String?, countMax: Int? = nil) {
        self.archivedBefore = archivedBefore
        self.countMax = countMax
    }

    package func write(to writer: inout ByteWriter) {
        writer.optionalText(archivedBefore)
        writer.varint(countMax.map { UInt64(max(1, $0)) } ?? 0)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        archivedBefore = try reader.optionalText("archived_before")
        let count = try reader.varint("count limit")
        guard count <= UInt64(CommandLimits.collectMax) else {
            throw reader.failure("count limit: \(count) exceeds the limit of \(CommandLimits.collectMax)")
        }
        countMax = count == 0 ? nil : Int(count)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.purge(self) }
}

extension ApplyContext {
    func purge(_ command: PurgeCommand) throws(StoreError) -> Outcome {
        if let before = command.archivedBefore, !isPlausible(cutoff: before) { return .counted(0) }
        var values: [Value] = [.integer(Int64(command.countMax ?? laterRowsMax ?? -1))]
        // Housekeeping comes back for frozen rows, whereas a caller must not be told that all are gone.
        var filter = "WHERE 1" + ownershipCondition(orFrozen: command.countMax == nil)
        if let before = command.archivedBefore {
            filter += " AND archived_at < ?2"
            values.append(.text(before))
        }
        if let namespace = entry.options.namespace {
            values.append(.text(try storedSpelling(namespace)))
            filter += " AND namespace = ?\(values.count)"
        }
        if let own = entry.auth.namespaces, entry.options.namespace == nil, !isLaterStep {
            // The first step blocks all writes, so limit it to the key's namespaces instead of scanning every row. `?1`
            // is mentioned here because SQLite numbers a bare `?` one higher than the highest parameter before it.
            filter += " AND ?1 NOT NULL AND id IN (\(own.selecting("id", from: "archive")))"
            for text in own.bounds { values.append(.text(text)) }
        }
        var cursor = removalCursor
        if isLaterStep {
            // Skip rows archived since the first step. The change stream identifies them; where it has been truncated,
            // `archived_at` does.
            values += [
                .text(cursor.id), .text(cursor.archivedAt),
                .integer(Change.number(index: min(cursor.firstIndex, index))),
            ]
            filter += " AND id > ?\(values.count - 2) AND +archived_at <= ?\(values.count - 1)"
            filter += " AND id NOT IN (SELECT id FROM changes WHERE number >= ?\(values.count)"
            filter += " AND kind <> \(ChangeKind.purged.rawValue))"
        } else if entry.options.step != nil {
            cursor.archivedAt = try database.text("SELECT coalesce(max(archived_at), '') FROM archive")
        }
        let found = try rows("SELECT id FROM archive \(filter) ORDER BY id LIMIT ?1", values) { $0.text(0) }
        var ids: [String] = []
        for id in found {
            // Only the housekeeping job sets `countMax`, and the operator's retention period overrides policies.
            if needsAuthorization, command.countMax == nil, let memory = try archivedRow(id)?.memory {
                guard try canSee(memory) else { continue }
                if let refusal = try evaluateWithOwnerOverride(.delete, in: memory.namespace, target: memory).refusal {
                    return refusal
                }
            }
            ids.append(id)
        }
        if fleet?.move?.phase == .frozen, let refusal = try refusal(ofProtected: ids) { return refusal }
        if entry.options.isDryRun, meta.has(.historyFixes) { return .matched(count: ids.count, ids: ids.firstMatches) }
        var purged: [String] = []
        for id in ids where !entry.options.isDryRun && !isStepFull {
            cursor.id = id
            // The pages that hold the row's text are freed without being written, so the text costs nothing.
            countRemoval(of: nil)
            try holdPurge(of: id, isByAge: command.archivedBefore != nil)
            try purgeArchived(id: id)
            purged.append(id)
        }
        try removeText(fromOutcomesOf: purged)
        if !entry.options.isDryRun, purged.count < ids.count { return .unfinished(count: purged.count, cursor) }
        guard found.count == laterRowsMax, let pageEnd = found.last else { return .counted(ids.count) }
        cursor.id = pageEnd
        return .unfinished(count: ids.count, cursor)
    }
}
