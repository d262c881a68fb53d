// Compares the rows of an import with what was removed from the store, and with the titles that it has.

/// A memory of an import that was deleted, erased or archived here.
public struct RemovedMemory: Sendable {
    public var memory: Memory
    public var wasArchived: Bool
}

/// What the store has under the ids of an import.
private struct KnownIDs: Sendable {
    let rule: ConflictRule
    var deleted = Set<String>()
    var archived = Set<String>()
    /// The rows with a generated id in a namespace where memories were erased. Nothing tells whether they are those.
    var possiblyErased = Set<String>()
    /// The memories that the store lacks, and whose removal the audit log may no longer show.
    var unverifiable = Set<String>()
    /// The live titles of the rows whose own title has spaces at an end.
    var titles: [String: String] = [:]

    func isRemoved(_ id: String) -> Bool { deleted.contains(id) || archived.contains(id) }
}

/// The messages about new rows that are older than the audit log, which alone shows some removals (`AuditCoverage`).
package enum UnverifiableRows {
    package static let warning =
        "new rows may be older than the audit log here, so the import cannot tell whether they had been purged or "
        + "erased. If they had, remove them again"
    /// With `skip_removed`, the row is left out. That is an error, since it may never have been removed.
    static let error =
        "left out, because it may have been purged or erased before the audit log here begins. If it was not, import "
        + "it without --skip-removed"
}

extension ImportBatch {
    /// The start of the note on a row that was left out on request. The row's id follows. `mneme import` relies on it.
    fileprivate static let skippedOnRequest = "skipped ("
}

extension MemoryOperations {
    /// Notes in the batch which memories it would bring back, or leaves those out with all that refers to them.
    public func reviewed(
        _ given: ImportBatch, rule: ConflictRule, skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> ImportBatch {
        var batch = given
        if skipsRemoved { try await requireLevel(FeatureLevel.history, for: "skip_removed", caller) }
        // A row that loses its conflict still enters the log, so on request any differing one is left out.
        let rule = skipsRemoved ? .replace : rule
        var known = try await knownIDs(of: given, rule: rule, skipsRemoved: skipsRemoved, caller)
        for index in batch.rows.memories.indices where batch.rows.memories[index].memory.hasUntrimmedTitle {
            let memory = batch.rows.memories[index].memory
            let trimmed = WrittenText.trimmed(memory.title)
            if known.titles[memory.id] == trimmed {
                // Releases up to 0.4.0 trimmed it.
                batch.rows.memories[index].memory.title = trimmed
            } else {
                batch.notes.append(
                    "the title '\(Validation.shortened(memory.title))' (\(memory.id)) begins or ends with a space, so "
                        + "a store under that title makes a second memory; change it with `mneme update --title`")
            }
        }
        let live = given.rows.memories.map(\.memory).filter { known.isRemoved($0.id) }
        let archived = given.rows.archived.filter { $0.memoryIDs.contains(where: known.deleted.contains) }
        let removed = live + archived.map(\.memory).filter { !known.archived.contains($0.id) }
        let doubtful = given.rows.memories.map(\.memory).filter { known.possiblyErased.contains($0.id) }
        guard skipsRemoved else {
            batch.removed = removed.map { RemovedMemory(memory: $0, wasArchived: known.archived.contains($0.id)) }
            batch.warnings += Set(doubtful.map(\.namespace)).sorted().map {
                "memories were erased in \($0), and rows without an id may have brought them back. If so, erase them again"
            }
            if !known.unverifiable.isEmpty { batch.warnings.append(UnverifiableRows.warning) }
            return batch
        }
        batch.skipped += live.count + doubtful.count
        batch.notes += removed.map { "\(ImportBatch.skippedOnRequest)\($0.id)): it was removed here" }
        batch.notes += doubtful.map {
            "\(ImportBatch.skippedOnRequest)\($0.id)): it has no id, and memories were erased in \($0.namespace)"
        }
        batch.errors += known.unverifiable.sorted().map { "\($0): \(UnverifiableRows.error)" }
        known.deleted.formUnion(known.unverifiable)
        batch.rows.memories.removeAll { known.isRemoved($0.memory.id) || known.possiblyErased.contains($0.memory.id) }
        batch.rows.archived.removeAll { $0.memoryIDs.contains(where: known.deleted.contains) }
        batch.rows.links.removeAll { $0.key.ends.contains(where: known.isRemoved) }
        batch.signedLinks.removeAll { $0.link.key.ends.contains(where: known.isRemoved) }
        batch.rest.archivedLinks.removeAll { $0.key.ends.contains(where: known.deleted.contains) }
        batch.rest.linkHistory.removeAll { $0.key.ends.contains(where: known.deleted.contains) }
        batch.rows.aliases.removeAll { known.deleted.contains($0.entityID) }
        batch.rest.requests.removeAll { $0.ids.contains(where: known.deleted.contains) }
        return batch
    }

    /// Returns those of the removed memories that an import has just stored.
    func broughtBack(_ removed: [RemovedMemory]) async -> [RemovedMemory] {
        if removed.isEmpty { return [] }
        let stored = await readIfPossible("brought back", .fleet) { (reader) throws(StoreError) in
            var stored: [RemovedMemory] = []
            for row in removed {
                let isInArchive = row.wasArchived ? false : try reader.isArchived(row.memory.id)
                if try reader.memory(id: row.memory.id) != nil || isInArchive { stored.append(row) }
            }
            return stored
        }
        return stored ?? removed
    }

    /// Reads without the caller's grants, since a key that may only write must be warned too. It learns no text.
    private func knownIDs(
        of batch: ImportBatch, rule: ConflictRule, skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> KnownIDs {
        let memories = batch.rows.memories.map(\.memory)
        let ids = skipsRemoved ? batch.ids : memories.map(\.id) + batch.rows.archived.flatMap(\.memoryIDs)
        if ids.isEmpty { return KnownIDs(rule: rule) }
        let untrimmed = Set(memories.filter(\.hasUntrimmedTitle).map(\.id))
        // Unlike an id, a title can be guessed, so it is compared only where the caller could store it.
        let writable = (memories + batch.rows.archived.map(\.memory)).filter {
            caller.permit?.denialReason(for: .write, in: $0.namespace) == nil
        }
        let unnamed = writable.filter { batch.generatedIDs.contains($0.id) }
        let now = now().text
        _ = try await barrier(.linearizable, caller)
        return try await read("import review", .fleet) { (reader) throws(StoreError) in
            var known = KnownIDs(rule: rule)
            for id in untrimmed { known.titles[id] = try reader.memory(id: id)?.title }
            for id in Set(ids) {
                var isDeleted = try reader.isDeletedOrErased(id)
                if !isDeleted { isDeleted = try reader.isPurged(id) }
                let isArchived = try reader.isArchivedOnRequest(id)
                guard isDeleted || isArchived, try reader.memory(id: id) == nil else { continue }
                if isDeleted { known.deleted.insert(id) }
                if isArchived { known.archived.insert(id) }
            }
            try known.compareTitles(of: unnamed, reader, now: now)
            try known.findUnverifiable(among: writable, of: batch, skipsRemoved: skipsRemoved, reader, now: now)
            return known
        }.value
    }
}

extension KnownIDs {
    /// Treats a row with a generated id as the removed memory that had its title.
    fileprivate mutating func compareTitles(of rows: [Memory], _ reader: StoreReader, now: String) throws(StoreError) {
        let removals = try reader.removals(in: Set(rows.map(\.namespace)))
        for row in rows {
            let name = Removals.Name(namespace: row.namespace, title: row.title)
            let list: WritableKeyPath<KnownIDs, Set<String>>
            if removals.archived.contains(name) {
                list = \.archived
            } else if removals.deleted.contains(name) {
                list = \.deleted
            } else if removals.erasedNamespaces.contains(row.namespace) {
                list = \.possiblyErased
            } else {
                continue
            }
            if let holder = try reader.memory(overwrittenBy: row.title, in: row.namespace, now: now) {
                guard list == \.possiblyErased, replacesText(of: holder, with: row) else { continue }
            }
            self[keyPath: list].insert(row.id)
        }
    }

    /// A title may have been used again since its memory was erased.
    private func replacesText(of holder: Memory, with row: Memory) -> Bool {
        let isOlder = Timestamp.parse(row.updatedAt) ?? .max < Timestamp.parse(holder.updatedAt) ?? .min
        return holder.content != row.content && (rule == .replace || (rule == .newer && !isOlder))
    }

    /// A row without a date may have any age.
    fileprivate mutating func findUnverifiable(
        among rows: [Memory], of batch: ImportBatch, skipsRemoved: Bool, _ reader: StoreReader, now: String
    ) throws(StoreError) {
        func isUnknown(_ id: String) throws(StoreError) -> Bool {
            if isRemoved(id) || possiblyErased.contains(id) { return false }
            if try reader.isArchived(id) { return false }
            return try reader.memory(id: id) == nil
        }
        var coverage = try AuditCoverage(reader)
        for row in rows {
            let createdAt = batch.undatedIDs.contains(row.id) ? nil : Timestamp.parse(row.createdAt)
            guard try coverage.mayLackRemoval(ofMemoryIn: row.namespace, createdAt: createdAt), try isUnknown(row.id)
            else { continue }
            let holder = try reader.memory(overwrittenBy: row.title, in: row.namespace, now: now)
            if let holder, !replacesText(of: holder, with: row) { continue }
            unverifiable.insert(row.id)
        }
        // An approval request can quote its memory, which an earlier batch may have left out.
        let sent = Set(rows.map(\.id))
        for request in batch.rest.requests.map(\.pending) where skipsRemoved {
            guard let id = request.memoryID, !sent.contains(id), try isUnknown(id) else { continue }
            if try coverage.mayLackRemoval(ofMemoryIn: request.namespace, createdAt: nil) { unverifiable.insert(id) }
        }
    }
}

extension ImportBatch {
    /// The ids of the memories and approval requests that the rows name.
    fileprivate var ids: [String] {
        let links = (rows.links + rest.archivedLinks + rest.linkHistory).map(\.key) + signedLinks.map(\.link.key)
        let own = rows.memories.map(\.memory.id) + rows.archived.flatMap(\.memoryIDs)
        return own + links.flatMap(\.ends) + rows.aliases.map(\.entityID) + rest.requests.flatMap(\.ids)
    }
}

extension ExportExtras.Request {
    fileprivate var ids: [String] { [memoryID, pending.request.pendingID] }
}

extension LinkKey {
    fileprivate var ends: [String] { [sourceID, targetID] }
}

extension Memory {
    fileprivate var hasUntrimmedTitle: Bool { WrittenText.trimmed(title).utf8.count != title.utf8.count }
}
