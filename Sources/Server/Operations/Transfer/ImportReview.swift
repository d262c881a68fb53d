// Compares the rows of an import with what was removed from the store, and with the titles that it has.

/// A memory of an import that was deleted or archived here.
public struct RemovedMemory: Sendable {
    public var memory: Memory
    public var wasArchived: Bool
}

/// What the store says about the rows of an import.
private struct Findings: Sendable {
    var verdicts: [String: ImportVerdict] = [:]
    /// The live titles of the rows whose own title has spaces at an end.
    var titles: [String: String] = [:]
    /// For each memory that the file has forgotten and that is live here, whether both have the same text.
    var keptLive: [String: Bool] = [:]
    /// For each row without an id of its own, the memory that had its title before an edit.
    var editedIDs: [String: String] = [:]

    subscript(id: String) -> ImportVerdict { verdicts[id] ?? .accepted }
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

extension ImportResult {
    /// The warning for a store with federation peers, if the import brought back a deleted memory.
    public var peerWarning: String? {
        guard broughtBack.contains(where: { !$0.wasArchived }) else { return nil }
        return "a federation peer that has erased one of these memories deletes it here again, unless you import it "
            + "there too"
    }
}

extension MemoryOperations {
    /// Leaves out the erased memories with all that refers to them. Notes in the batch which other memories it would
    /// bring back, or leaves those out too.
    public func reviewed(
        _ given: ImportBatch, rule: ConflictRule, skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> ImportBatch {
        var batch = given
        // A row that loses its conflict still enters the log, so on request any differing one is left out.
        let rule = skipsRemoved ? .replace : rule
        let found = try await findings(on: given, rule: rule, skipsRemoved: skipsRemoved, caller)
        batch.leaveOutErasedRows(found)
        batch.reviewTitles(found)
        batch.warnOfForgottenRows(found)
        if skipsRemoved { batch.leaveOutRemovedRows(found) } else { batch.warnOfRemovedRows(found) }
        for (index, row) in batch.rows.memories.enumerated() {
            batch.rows.memories[index].memory.id = found.editedIDs[row.memory.id] ?? row.memory.id
        }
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
    private func findings(
        on batch: ImportBatch, rule: ConflictRule, skipsRemoved: Bool, _ caller: Caller
    ) async throws(OperationError) -> Findings {
        let memories = batch.rows.memories.map(\.memory)
        let ids = Set(batch.ids)
        if ids.isEmpty { return Findings() }
        let requests = skipsRemoved ? batch.rest.requests.map(\.pending) : []
        let requestNamespaces = Dictionary(requests.map { ($0.memoryID, $0.namespace) }) { first, _ in first }
        let now = now().text
        _ = try await barrier(.linearizable, caller)
        return try await read("import review", .fleet) { (reader) throws(StoreError) in
            var found = Findings()
            var judge = try ImportJudge(batch, rule: rule, permit: caller.permit, reader, now: now)
            for id in ids { found.verdicts[id] = try judge.verdict(on: id, requestNamespace: requestNamespaces[id]) }
            for row in memories where batch.generatedIDs.contains(row.id) {
                guard caller.permit?.denialReason(for: .write, in: row.namespace) == nil else { continue }
                found.editedIDs[row.id] = try reader.id(ofEdited: row, now: now)
            }
            for row in memories where row.hasUntrimmedTitle {
                found.titles[row.id] = try reader.memory(id: row.id)?.title
            }
            for row in batch.rows.archived.map(\.memory) where batch.forgottenIDs.contains(row.id) {
                guard caller.permit?.denialReason(for: .write, in: row.namespace) == nil,
                    let live = try reader.memory(id: row.id), live.namespace == row.namespace
                else { continue }
                found.keptLive[row.id] = live.content == row.content
            }
            return found
        }.value
    }
}

extension ImportBatch {
    fileprivate mutating func reviewTitles(_ found: Findings) {
        for index in rows.memories.indices where rows.memories[index].memory.hasUntrimmedTitle {
            let memory = rows.memories[index].memory
            let trimmed = WrittenText.trimmed(memory.title)
            if found.titles[memory.id] == trimmed {
                // Releases up to 0.4.0 trimmed it.
                rows.memories[index].memory.title = trimmed
            } else {
                notes.append(
                    "the title '\(Validation.shortened(memory.title))' (\(memory.id)) begins or ends with a space, so "
                        + "a store under that title makes a second memory; change it with `mneme update --title`")
            }
        }
    }

    /// An import removes nothing. The archive gets the file's text only if that differs from the live one.
    fileprivate mutating func warnOfForgottenRows(_ found: Findings) {
        warnings += rows.archived.map(\.memory).filter { found.keptLive[$0.id] != nil }.map {
            "kept '\(ShownMemory($0).title)' in \($0.namespace) (\($0.id)), which the file has forgotten. If you do not "
                + "want it, forget it here too"
        }
        rows.archived.removeAll { found.keptLive[$0.memory.id] == true }
    }

    fileprivate mutating func warnOfRemovedRows(_ found: Findings) {
        removed = removedMemories(found).map { RemovedMemory(memory: $0, wasArchived: found[$0.id].isInArchive) }
        warnings += Set(memories(judged: .possiblyErased, found).map(\.namespace)).sorted().map {
            "memories were erased in \($0), and rows without an id may have brought them back. If so, erase them again"
        }
        if found.verdicts.values.contains(.unverifiable) { warnings.append(UnverifiableRows.warning) }
    }

    fileprivate mutating func leaveOutRemovedRows(_ found: Findings) {
        let doubtful = memories(judged: .possiblyErased, found)
        skipped += rows.memories.count { found[$0.memory.id].isRemoved } + doubtful.count
        notes += removedMemories(found).map { "\(Self.skippedOnRequest)\($0.id)): it was removed here" }
        notes += doubtful.map {
            "\(Self.skippedOnRequest)\($0.id)): it has no id, and memories were erased in \($0.namespace)"
        }
        errors += found.verdicts.filter { $0.value == .unverifiable }.keys.sorted().map {
            "\($0): \(UnverifiableRows.error)"
        }
        leaveOut({ found[$0] != .accepted }, withHistory: { found[$0].excludesHistory })
    }

    fileprivate mutating func leaveOutErasedRows(_ found: Findings) {
        func isErased(_ id: String) -> Bool { found[id] == .erased }
        skipped += rows.memories.count { isErased($0.memory.id) }
        let named = rows.memories.map(\.memory.id) + rows.archived.flatMap(\.memoryIDs)
        notes += Set(named.filter(isErased)).sorted().map(MergeReport.noteOnErased)
        leaveOut(isErased, withHistory: isErased)
    }

    /// - Parameter excludesHistory: Whether an id's archived texts and links, aliases and approval requests go too.
    private mutating func leaveOut(_ isLeftOut: (String) -> Bool, withHistory excludesHistory: (String) -> Bool) {
        rows.memories.removeAll { isLeftOut($0.memory.id) }
        rows.links.removeAll { $0.key.ends.contains(where: isLeftOut) }
        signedLinks.removeAll { $0.link.key.ends.contains(where: isLeftOut) }
        rows.archived.removeAll { $0.memoryIDs.contains(where: excludesHistory) }
        rest.archivedLinks.removeAll { $0.key.ends.contains(where: excludesHistory) }
        rest.linkHistory.removeAll { $0.key.ends.contains(where: excludesHistory) }
        rows.aliases.removeAll { excludesHistory($0.entityID) }
        rest.requests.removeAll { $0.ids.contains(where: excludesHistory) }
    }

    private func memories(judged verdict: ImportVerdict, _ found: Findings) -> [Memory] {
        rows.memories.map(\.memory).filter { found[$0.id] == verdict }
    }

    /// The live rows that were removed here, and the archived texts of deleted memories that the archive lacks.
    private func removedMemories(_ found: Findings) -> [Memory] {
        let texts = rows.archived.filter { row in
            row.memoryIDs.contains { found[$0].isDeleted } && !found[row.memory.id].isInArchive
        }
        return rows.memories.map(\.memory).filter { found[$0.id].isRemoved } + texts.map(\.memory)
    }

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
