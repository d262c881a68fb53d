// Keeps the rows of other tables that belong to an earlier version, so that a revert can bring them back.
//
// From feature level 13 on, they follow the memory in a change's `before`. They are therefore trimmed, moved, purged and
// erased with its text.

extension ApplyContext {
    typealias DependentRow = MovedItem.Row

    /// Returns the row that marks a memory's expiry as explicit, or nil if there is none.
    func expiryRows(of memory: Memory?) throws(StoreError) -> [DependentRow]? {
        guard meta.has(.historyFixes), let memory, try hasExplicitExpiry(id: memory.id, expiry: memory.expiresAt) else {
            return nil
        }
        return [DependentRow(.explicitExpiries, [.text(memory.id), .optional(memory.expiresAt)])]
    }

    /// Returns the rows that a deletion takes with the memory. All links are given as rows of `archived_links`.
    func dependentRows(of memory: Memory) throws(StoreError) -> [DependentRow]? {
        guard meta.has(.historyFixes) else { return nil }
        var found = try expiryRows(of: memory) ?? []
        found += try rows(Self.aliasesSQL, [.text(memory.id)]) { DependentRow(.aliases, $0) }
        for link in try links(of: memory.id, in: .links) + links(of: memory.id, in: .archivedLinks) {
            found.append(DependentRow(.archivedLinks, link.values))
            for table in [Table.linkHistory, .linkSignatures] {
                found += try rows(
                    "SELECT * FROM \(table.name) WHERE source_id = ?1 AND target_id = ?2 AND relation = ?3 ORDER BY 4",
                    link.key.values
                ) { DependentRow(table, $0) }
            }
        }
        return found
    }

    private static let aliasesSQL = RowSelection(.aliases, by: "entity_id").rowsSQL

    /// Whether a client had set the expiry of this version.
    func hadExplicitExpiry(_ state: Memory) throws(StoreError) -> Bool {
        if try hasExplicitExpiry(id: state.id, expiry: state.expiresAt) { return true }
        let replacement = try row(
            "SELECT number FROM changes WHERE id = ?1 AND number >= ?2 AND length(before) > 0 ORDER BY number LIMIT 1",
            [.text(state.id), .integer(database.firstChange(of: state.id, fromVersion: state.version + 1))]
        ) { $0.int64(0) }
        let marker = DependentRow(.explicitExpiries, [.text(state.id), .optional(state.expiresAt)])
        return try replacement.flatMap(database.keptState)?.rows?.contains(marker) ?? false
    }

    /// Brings back the aliases and links that a removal took. The links are put in the archive, for `restoreLinks`.
    func restoreDependentRows(of removal: Change) throws(StoreError) {
        guard let kept = try database.keptState(removal.number) else { return }
        let rows = if let rows = kept.rows { rows } else { try linksRecorded(with: removal) }
        for row in rows {
            guard let table = row.table, table.number != Table.explicitExpiries.number else { continue }
            let texts = row.values.map(\.asText)
            if table.number == Table.aliases.number {
                _ = try add(ImportedAlias(entityID: texts[0], alias: texts[1], createdAt: texts[2]))
                continue
            }
            let otherID = texts[0].hasSameBytes(as: removal.id) ? texts[1] : texts[0]
            let live = try memory(id: otherID)?.memory
            if let other = live == nil ? try archivedRow(otherID)?.memory : live {
                if mayChange(other.namespace) { try put(table, row.values) }
            } else if let deletion = try database.lastWrite(of: otherID) {
                // The other end is deleted too. It gets the link, so that the order of two reverts does not matter.
                try keep(row, with: deletion)
            }
        }
    }

    /// Returns the links that a revert of a deleted memory would bring back.
    package func links(
        deletedWith id: String, through version: UInt64 = Change.indexMax
    ) throws(StoreError) -> [LinkKey] {
        guard let removal = try database.lastWrite(of: id, through: version), removal.kind == .deleted,
            let kept = try database.keptState(removal.number)
        else { return [] }
        let rows = if let rows = kept.rows { rows } else { try linksRecorded(with: removal) }
        return rows.links.map(\.key)
    }

    package func aliases(deletedBy change: Change) throws(StoreError) -> Set<String> {
        let rows = try database.keptState(change.number)?.rows ?? []
        return Set(rows.filter { $0.tableNumber == Table.aliases.number }.map { $0.values[1].asText })
    }

    /// Keeps the links that a revert has taken back with the version that it has replaced.
    func keep(_ links: [ImportedLink], withLastWriteOf id: String) throws(StoreError) {
        guard !links.isEmpty, meta.has(.revertRestoresLinks), let revert = try database.lastWrite(of: id) else {
            return
        }
        for link in links { try keep(DependentRow(.archivedLinks, link.values), with: revert) }
    }

    /// Returns the links that were kept with this version of a memory, or with a later one.
    func keptLinks(since state: Memory) throws(StoreError) -> [ImportedLink] {
        let first = try database.firstChange(of: state.id, fromVersion: state.version + 1)
        var found: [ImportedLink] = []
        for number in try changeNumbers(of: state.id) where number >= first {
            found += try database.keptState(number)?.rows?.links ?? []
        }
        return found
    }

    private func keep(_ row: DependentRow, with change: Change) throws(StoreError) {
        guard let kept = try database.keptState(change.number), mayChange(kept.memory.namespace) else { return }
        var before = ByteWriter(capacity: kept.byteCount + 256)
        OutcomeCodec.write(kept.memory, to: &before)
        let rows = if let rows = kept.rows { rows } else { try linksRecorded(with: change) }
        before.bodies(rows.filter { $0 != row } + [row])
        try update(Table.changes.view(key: ["number"], ["before"]), [.integer(change.number), .blob(before.bytes)])
        countText(bytes: Int64(before.bytes.count - kept.byteCount), in: Self.usageKey(change.namespace))
    }

    /// Returns the links of a memory that was deleted below feature level 13. The stream does not have their validity,
    /// so those that were ever invalidated are left out.
    private func linksRecorded(with removal: Change) throws(StoreError) -> [DependentRow] {
        let at = Timestamp.text(nanoseconds: removal.atNanoseconds)
        return try rows(
            """
            SELECT id, other, detail FROM changes c WHERE \(Change.cascadesSQL) AND kind = \(ChangeKind.unlinked.rawValue)
            AND NOT EXISTS (SELECT 1 FROM changes WHERE id = c.id AND other = c.other AND detail = c.detail
                AND kind = \(ChangeKind.invalidated.rawValue))
            ORDER BY number
            """, [.integer(removal.number)]
        ) { DependentRow(.archivedLinks, [$0.value(0), $0.value(1), $0.value(2), .text(at), .text(at), .null, .null]) }
    }
}

extension Database {
    /// Returns the links that a deletion took with its memory, from feature level 13 on.
    package func keptLinks(ofChange number: Int64) throws(StoreError) -> [LinkKey] {
        try keptState(number)?.rows?.links.map(\.key) ?? []
    }

    fileprivate func keptState(
        _ number: Int64
    ) throws(StoreError) -> (memory: Memory, rows: [MovedItem.Row]?, byteCount: Int)? {
        let bytes = try row("SELECT before FROM changes WHERE number = ?1", [.integer(number)]) { $0.blob(0) }
        guard let bytes, !bytes.isEmpty else { return nil }
        var reader = ByteReader(bytes)
        do throws(CodecError) {
            let memory = try OutcomeCodec.readMemory(from: &reader)
            guard reader.remaining > 0 else { return (memory, nil, bytes.count) }
            return (memory, try reader.bodies("rows", countMax: bytes.count, as: MovedItem.Row.self), bytes.count)
        } catch {
            throw StoreError(doing: "read change \(number)", message: "the previous memory cannot be decoded: \(error)")
        }
    }
}

extension [MovedItem.Row] {
    fileprivate var links: [ImportedLink] {
        filter { $0.tableNumber == Table.archivedLinks.number }.map { row in
            let texts = row.values.map { $0 == .null ? nil : $0.asText }
            let key = LinkKey(sourceID: texts[0] ?? "", targetID: texts[1] ?? "", relation: texts[2] ?? "")
            return ImportedLink(
                key: key, createdAt: texts[3], validFrom: texts[4], validUntil: texts[5], observedBy: texts[6])
        }
    }
}

extension Change {
    /// An SQL condition for the changes that were caused by the removal with the number `?1`, which they precede.
    package static let cascadesSQL = """
        origin = '\(cascade)' AND number < ?1 AND number >= coalesce((
            SELECT number FROM changes WHERE number < ?1 AND number >= (?1 >> \(sequenceBits) << \(sequenceBits))
            AND \(isHistorySQL) ORDER BY number DESC LIMIT 1), ?1 >> \(sequenceBits) << \(sequenceBits))
        """
}

extension MovedItem.Row {
    fileprivate init(_ table: Table, _ values: [Value]) { self.init(tableNumber: table.number, values: values) }
}
