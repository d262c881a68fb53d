// Writes and removes the rows of items.
//
// A move copies rows unchanged and evaluates no policy. It leaves no tombstone, and notifies no subscriber or watcher.
// It does update the digest, the indexes and the cached counts.

extension ApplyContext {
    // MARK: On the target

    /// Replaces this shard's hidden copy of an item.
    func stage(_ item: MovedItem) throws(StoreError) {
        let key = item.key
        let isStaged = try has(.stagedItems, key: key.values)
        for old in try stagedKeys(ofSameRowsAs: key) { try remove(.stagedItems, key: old.values) }
        if key.isVersion {
            try stageVersion(item)
        } else if key.kind.isRemovedID {
            try recordRemovedID(key.position.asText, in: key.kind == .removedID ? key.namespace.asText : nil)
        } else if isStaged, let record = item.record, let copy = try database.recordRow(of: key)?.record {
            // Only the expiry and the vectors of a version can change, and the copy must keep its place in the order.
            let expiry = record.expiresNanoseconds.map(Value.integer) ?? .null
            try update(.recordExpiries, [.integer(copy.version), expiry])
            for row in item.rows { try insert(row, vectorRow: VectorRow.ofRecord(copy.version)) }
        } else {
            try removeRows(of: key)
            let vectorRow = try insertSubject(of: item)
            for row in item.rows { try insert(row, vectorRow: vectorRow) }
        }
        try put(.stagedItems, key.values + [.blob(MovedItem.digest(of: item.encoded))])
    }

    /// Removes a hidden copy, unless it has been staged under another key since.
    func unstage(_ key: ItemKey) throws(StoreError) {
        guard try has(.stagedItems, key: key.values) else { return }
        try remove(.stagedItems, key: key.values)
        try removeRows(of: key)
    }

    /// The key of a memory changes when it is renamed, archived or deleted, and that of a record with every put.
    private func stagedKeys(ofSameRowsAs key: ItemKey) throws(StoreError) -> [ItemKey] {
        if key.kind.isOfMemory { return try stagedKeys(of: key.id, parts: key.part...key.part) }
        guard key.kind == .record else { return [] }
        return try rows(
            "SELECT \(Table.stagedItems.key) FROM staged_items WHERE id = ?1 AND part = ?2 AND position = ?3",
            [.text(key.id), .integer(key.part), key.position]
        ) { row throws(StoreError) in try ItemKey(row) }
    }

    private func stagedKeys(of id: String, parts: ClosedRange<Int64>) throws(StoreError) -> [ItemKey] {
        try rows(
            """
            SELECT \(Table.stagedItems.key) FROM staged_items WHERE id = ?1 AND part BETWEEN ?2 AND ?3
            AND +kind <= \(ItemKind.deleted.rawValue) ORDER BY part
            """, [.text(id), .integer(parts.lowerBound), .integer(parts.upperBound)]
        ) { row throws(StoreError) in try ItemKey(row) }
    }

    private func stageVersion(_ item: MovedItem) throws(StoreError) {
        let key = item.key
        let columns = ChangeColumns.self
        let present = try database.historyRows(of: key)
        guard present.count != item.rows.count else {
            // A change never changes, except that it loses its text.
            for (old, new) in zip(present, item.rows) where new.values[columns.before].asBytes.isEmpty {
                try dropText(ofChange: old.values[0].asInteger, keepsTitle: new.values[columns.title] != .null)
            }
            return
        }
        // History is read in the order of change numbers, so later versions have to be copied again after this one.
        try removeRows(of: key)
        for later in try stagedKeys(of: key.id, parts: key.part...(ItemKey.whole - 1)) { try unstage(later) }
        for row in item.rows where row.tableNumber == Table.changes.number {
            var values = row.values
            values[columns.origin] = .text(Change.copied)
            if values[columns.detail] == .text(Change.announced) { values[columns.detail] = .null }
            var change = Change(number: 0, kind: .stored, id: key.id)
            if case .text(let namespace) = values[columns.namespace] { change.place = .init(namespace: namespace) }
            try append(change, to: .versionedChanges, values, textBytes: values[columns.before].asBytes.count)
        }
    }

    /// Inserts the item's memory or record.
    /// - Returns: its `VectorRow`.
    private func insertSubject(of item: MovedItem) throws(StoreError) -> Int64? {
        if let memory = item.memory {
            // The source has since renamed or removed the memory that had this title.
            if let holder = try self.memory(namespace: memory.namespace, title: memory.title) {
                let whole = ItemKey.whole
                for old in try stagedKeys(of: holder.memory.id, parts: whole...whole) { try unstage(old) }
                if let stray = try self.memory(row: holder.row) { try removeRow(stray) }
            }
            return try insertRow(memory)
        }
        guard let record = item.record else { return nil }
        var writer = try RecordWriter(self, recordsChanges: false)
        let version = try writer.put(record.space, record.key, record.content, over: nil, withTimesOf: record)
        try writer.finish()
        return VectorRow.ofRecord(version)
    }

    /// Inserts a row, under a new number if its own is a position in the source's log.
    private func insert(_ row: MovedItem.Row, vectorRow: Int64?) throws(StoreError) {
        guard let table = row.table else { return }
        var values = row.values
        switch table.number {
        case Table.vectors.number, Table.passages.number:
            // The leader embeds a text again if this shard uses another model.
            let model = values[1].asText
            guard let vectorRow, models.acceptsVectors(of: model) else { return }
            if table.number == Table.vectors.number {
                return try setVector(vectorRow, StoredVectors(model: model, bytes: values[3].asBytes))
            }
            let passages = PassageVectors(count: Int(values[3].asInteger), vectors: values[4].asBytes)
            return try setPassages(vectorRow, model: model, passages)
        case Table.outcomes.number:
            // If this shard has used the key for another request, a retry of the moved one is refused as a mismatch.
            guard try storedOutcome(values[0].asText) == nil else { return }
            _ = nextVersion()
            let request = Idempotency(key: values[0].asText, requestDigest: values[1].asBytes)
            return try saveOutcome(request, outcome: values[2].asBytes, namespace: values[3].asText)
        case Table.pending.number:
            // An approval compares this number with versions, and a lower one only makes it archive more.
            while try has(table, key: [values[0]]) { values[0] = .integer(values[0].asInteger &- 1) }
            try insert(table, values)
            return try indexTitle(ofRequest: values[0].asInteger)
        case Table.leases.number:
            values[0] = .unsigned(nextVersion())
            values[6] = values[0]
            lastLeaseChange = index
        case Table.subscriptions.number:
            values[0] = .unsigned(nextVersion())
            try put(.cursors, [values[1], .integer(Change.lastNumber(atIndex: index))])
            subscriptionsCount += 1
        case Table.keySubscriptions.number: subscriptionsCheckNanoseconds = .min
        case Table.deadLetters.number:
            // No change has a negative number, so a retry cannot deliver another event of this shard instead.
            values[1] = .integer(min(values[1].asInteger, 0 &- values[1].asInteger))
            values[6] = .integer(0)
            while meta.has(.historyFixes), try has(table, key: [values[0], values[1]]) {
                values[1] = .integer(values[1].asInteger &- 1)
            }
        case Table.standards.number:
            standardsCount += 1
            if values[0].asText.utf8.firstRange(of: "**".utf8) != nil { mayHaveSubtreePolicies = true }
        default: break
        }
        try put(table, values)
    }

    // MARK: On both parties

    /// Removes the rows of an item, and adds their cost to `stepBytes`.
    func removeRows(of key: ItemKey) throws(StoreError) {
        if key.isVersion { return try removeVersion(key) }
        let live = key.kind.isOfMemory ? try memory(id: key.id) : nil
        countRemoval(of: live?.memory)
        if let live { try removeRow(live) }
        switch key.kind {
        case .record, .recordByName:
            guard let record = try database.recordRow(of: key)?.record else { return }
            var writer = try RecordWriter(self, recordsChanges: false)
            try writer.remove(record)
            try writer.finish()
            entry.stepBytes += writer.removalCost
        case .outcome:
            let found = try row(
                "SELECT number, length(outcome) FROM sessions WHERE key = ?1 AND namespace = ?2",
                [.text(key.id), key.namespace]
            ) { ($0.int64(0), $0.int64(1)) }
            if let (number, bytes) = found { try removeOutcome(number: number, outcomeBytes: bytes) }
        case .subscription: _ = try unsubscribe(UnsubscribeCommand(id: key.id))
        case .standard: if try standard(of: key.id) != nil { try removeStandard(key.id) }
        case .removedID, .unplacedRemovedID: break
        case .trace: try removeName(fromChange: key.position.asInteger)
        case .live, .archived, .deleted, .request, .lease, .leaseRequests:
            if key.kind == .lease { lastLeaseChange = index }
            for selection in RowSelection.carried(with: key.kind) {
                let keys = try rows(selection.keysSQL, [.text(key.id)]) { row in
                    (0..<Int32(selection.table.keyCount)).map(row.value)
                }
                for values in keys { try remove(selection.table, key: values) }
            }
        }
    }

    private func removeVersion(_ key: ItemKey) throws(StoreError) {
        for row in try database.historyRows(of: key) {
            let number = row.values[0].asInteger
            entry.stepBytes += RemovalStep.rowBytes + row.values[ChangeColumns.before].asBytes.count
            try dropText(ofChange: number)
            if row.values[ChangeColumns.origin] == .text(Change.copied) {
                if try number > database.integer("SELECT \(Table.streamStartSQL)") { changeCounters?.count -= 1 }
                try removeChange(number)
            } else {
                try update(.changeOrigins, [.integer(number), .text(Change.leftBehind)])
            }
        }
    }

    private func removeName(fromChange number: Int64) throws(StoreError) {
        guard let record = try change(number)?.record else { return try dropText(ofChange: number) }
        try update(.changeSubjects, [.integer(number), .text(Change.name(record.space, key: nil))])
    }

    // MARK: On the source

    /// Removes some of the rows of namespaces that this shard no longer owns, with every copy of their texts.
    /// - Returns: the last item that was removed, or nil if there was none after `start`.
    func removeItems(in scope: MoveScope, after start: ItemKey?) throws(StoreError) -> ItemKey? {
        var keys: [ItemKey] = []
        // A step never ends just before a memory, because the walk finds a deleted one only through its history.
        func mayEnd(before key: ItemKey) -> Bool { key.isVersion || key.kind != .deleted }
        _ = try database.walk(scope, after: start, kinds: ItemKind.removed) { key in
            if keys.count >= MovePart.stepItemsMax, mayEnd(before: key) { return false }
            keys.append(key)
            return true
        }
        var last: ItemKey?
        for key in keys {
            if entry.stepBytes >= MovePart.stepBytesMax, mayEnd(before: key) { break }
            if key.kind.isOfMemory, !key.isVersion { try recordDeparture(of: key.id) }
            try removeRows(of: key)
            last = key
        }
        return last
    }

    private func recordDeparture(of id: String) throws(StoreError) {
        var departure = Change(number: 0, kind: .movedOut, id: id)
        departure.place = try changeNumbers(of: id, where: "namespace IS NOT NULL").last.flatMap(change)?.place
        if let live = try memory(id: id) { departure.place = Change.Place(of: live.memory) }
        try append(departure)
        try dropClaim(of: id)
        for number in try changeNumbers(of: id, where: "title IS NOT NULL") { try dropText(ofChange: number) }
    }
}

/// The positions of columns in a row of `Table.versionedChanges`.
package enum ChangeColumns {
    package static let kind = 2
    package static let origin = 4
    package static let detail = 7
    package static let before = 8
    package static let title = 9
    package static let namespace = 10
}
