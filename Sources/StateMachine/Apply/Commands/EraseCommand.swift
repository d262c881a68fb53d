/// Removes every copy of a memory's text from the tables, whatever the policy, and records the erasure. Each node then
/// scrubs its files, and reports that with a `ReportScrubCommand`.
///
/// The outcome is the log index of the erasure. For an id that is already erased, it is that of the earlier erasure.
public struct EraseCommand: CommandDefinition {
    static let number: UInt8 = 84
    static let featureLevel = FeatureLevel.history
    /// The number of erasures that are remembered. The oldest is forgotten first.
    package static let erasuresMax: Int64 = 100_000

    public var id: String
    public init(id: String) { self.id = id }

    package func write(to writer: inout ByteWriter) { writer.text(id) }
    package init(from reader: inout ByteReader) throws(CodecError) { id = try reader.text("id") }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.erase(id) }
}

extension Database {
    /// Returns the namespace of a request, or the last one of a memory in any state.
    package func namespace(ofErasable id: String) throws(StoreError) -> String? {
        let sources = [
            "pending WHERE id = ?1", "memories WHERE \(ApplyStatements.exactID)", "archive WHERE id = ?1",
            "changes WHERE id = ?1 AND namespace IS NOT NULL ORDER BY number DESC LIMIT 1",
        ]
        for source in sources {
            if let found = try row("SELECT namespace FROM \(source)", [.text(id)], { $0.text(0) }) { return found }
        }
        return nil
    }

    /// Whether a memory or an approval request was erased, and has not been written since.
    package func isErased(_ id: String) throws(StoreError) -> Bool {
        // The marker outlasts the list of erasures, but requests and early erasures have none.
        if try heldRemoval(of: id) == .erased { return true }
        let last = try row(
            "SELECT kind = ?2 OR detail IS ?3 FROM changes WHERE id = ?1 AND kind <> ?4 ORDER BY number DESC LIMIT 1",
            [
                .text(id), .count(Int(ChangeKind.erased.rawValue)), .text(Change.wasErased),
                .count(Int(ChangeKind.movedOut.rawValue)),
            ]
        ) { $0.int64(0) == 1 }
        if let last { return last }
        return try row("SELECT 1 FROM erasures WHERE id = ?1", [.text(id)]) { _ in true } ?? false
    }
}

extension Change {
    /// The `detail` of a moved deletion of an erased memory. The erasure itself stays on the source.
    package static let wasErased = "was_erased"
}

extension ApplyContext {
    /// Removes the erased memories from an import. The proposer leaves them out, so one is here only if it was erased
    /// in between. This entry then has its text, and the nodes must scrub their files again.
    func removeErasedRows(_ rows: inout ImportCommand, _ report: inout ImportReport) throws(StoreError) {
        guard meta.has(.importKeepsErasures) else { return }
        var erased: [String] = []
        for id in rows.memories.map(\.memory.id) + rows.archived.map(\.memory.id) {
            if try memory(id: id) == nil, try database.isErased(id) { erased.append(id) }
        }
        guard let first = erased.first else { return }
        _ = try addErasure(of: first)
        let ids = Set(erased)
        report.counts.skipped += rows.memories.count { ids.contains($0.memory.id) }
        for id in ids.sorted() { report.notes.add(MergeReport.noteOnErased(id)) }
        rows.memories.removeAll { ids.contains($0.memory.id) }
        rows.archived.removeAll { ids.contains($0.memory.id) }
    }

    fileprivate func erase(_ id: String) throws(StoreError) -> Outcome {
        // A store that is being migrated cannot make the clean copies that scrubbing relies on.
        guard !isMigrating else { return .refused(.migrating, detail: "") }
        if let permit = entry.auth.permit, permit.administersOnlySubtrees {
            guard let namespace = try database.namespace(ofErasable: id), permit.may(.read, in: namespace) else {
                return .notFound
            }
            if let reason = permit.denialReason(for: .admin, in: namespace) { return .denied(reason: reason) }
        }
        if let fleet, try memory(id: id) == nil, try archivedIDs(of: id).isEmpty, try database.lastWrite(of: id) == nil,
            try database.hasOutcome(quoting: id, fleet)
        {
            // The memory is on another shard. A move may have compared its copies of these outcomes for the last time.
            if let move = fleet.move, move.phase == .frozen { return .refused(.frozen, detail: move.subtree.prefix) }
            try removeCopies(of: id, last: nil, isErasing: true)
            try removeText(fromOutcomesOf: [id])
            return try addErasure(of: id)
        }
        let earlier = try row(
            "SELECT entry_index FROM erasures WHERE id = ?1 ORDER BY entry_index DESC LIMIT 1", [.text(id)]
        ) { Int($0.int64(0)) }
        // Below feature level 18, an import can bring an erased id back, and it must then be erased again.
        let lastKind = try row("SELECT kind FROM changes WHERE id = ?1 ORDER BY number DESC LIMIT 1", [.text(id)]) {
            $0.int64(0)
        }
        if let earlier, lastKind == Int64(ChangeKind.erased.rawValue), try memory(id: id) == nil, try !isArchived(id),
            try archivedIDs(of: id).isEmpty || !meta.has(.historyFixes)
        {
            return .counted(earlier)
        }
        let merged = meta.has(.historyFixes) ? try mergedIDs(of: id) : []
        // `StoreReader.derivedIDs` finds these links in the change stream, which may no longer have their archiving.
        for link in meta.has(.historyFixes) ? try links(of: id, in: .archivedLinks) : [] {
            try recordCascade(.unlinked, id: link.key.sourceID, other: link.key.targetID, detail: link.key.relation)
        }
        guard try eraseText(of: id) else { return earlier.map(Outcome.counted) ?? .notFound }
        for other in merged { _ = try eraseText(of: other) }
        if meta.has(.historyFixes) {
            for erased in [id] + merged { try removeResponses(fromDeadLettersOf: erased) }
            try removeArrivedKeys(where: "id = ?1", [.text(id)])
        }
        return try addErasure(of: id)
    }

    /// Keeps only the status of a peer's rejection of a memory or an emptied request, since the body may quote it.
    private func removeResponses(fromDeadLettersOf id: String) throws(StoreError) {
        let shortened = try rows(
            """
            SELECT address, change, substr(reason, 1, instr(reason, ':') - 1) FROM parked WHERE reason GLOB ?2
            AND (id = ?1 OR EXISTS (SELECT 1 FROM pending WHERE pending.id = parked.id AND instr(payload, ?3)))
            ORDER BY 1, 2
            """, [.text(id), .text(DeadLetter.rejectionPrefix + "*:*"), .text(PendingRow.removedText)]
        ) { [$0.value(0), $0.value(1), $0.value(2)] }
        for values in shortened { try update(Table.deadLetters.view(key: ["address", "change"], ["reason"]), values) }
    }

    /// Removes keys of `staged_items`, which contain titles and the names of records. The target of a move keeps them
    /// for a while after it has begun to serve the items.
    func removeArrivedKeys(where condition: String, _ values: [Value]) throws(StoreError) {
        guard fleet?.move?.phase == .active else { return }
        let columns = Table.stagedItems.key
        let keys = try rows("SELECT \(columns) FROM staged_items WHERE \(condition) ORDER BY \(columns)", values) {
            row throws(StoreError) in try ItemKey(row)
        }
        for key in keys { try remove(.stagedItems, key: key.values) }
    }

    /// Records that this entry erased something, which makes every node scrub its files.
    func addErasure(of id: String) throws(StoreError) -> Outcome {
        if try database.integer("SELECT count(*) FROM erasures") >= EraseCommand.erasuresMax {
            try remove(.erasures, key: [.integer(try database.integer("SELECT min(entry_index) FROM erasures"))])
        }
        try insert(.erasures, [.integer(Int64(index)), .text(id), .text(Timestamp.text(nanoseconds: entry.time))])
        return .counted(Int(index))
    }
}
