/// Every command reads, writes and removes rows of `memories` through these functions, which keep the digest, the
/// indexes and the change stream consistent.
extension ApplyContext {
    /// Removes a memory and its links, and unbinds it from the namespaces that use it as their standard (their
    /// instructions and policy).
    /// - Parameters:
    ///   - kind: the kind of change to record.
    ///   - isArchived: the archive holds a copy, so the change does not need to.
    func remove(
        _ existing: MemoryRow, as kind: ChangeKind = .deleted, isArchived: Bool = false
    ) throws(StoreError) {
        let dependents = isArchived ? nil : try dependentRows(of: existing.memory)
        let isDeleted = isArchived ? false : try !isConsolidated(existing.memory)
        if isDeleted { try addBypassLinks(around: existing.memory.id, in: existing.memory.namespace) }
        try recordCascades(of: existing.memory.id)
        try removeRow(existing)
        try removeLinks(of: existing.memory.id)
        try removeStandards(of: existing.memory.id)
        let memory = existing.memory
        if meta.has(.policyEnforcement), !meta.has(.historyFixes) {
            try removeIfPresent(.explicitExpiries, key: [.text(memory.id)])
        }
        try dropClaim(of: memory.id)
        // Add the tombstone first: its time must be later than the time at which the id was last brought back
        // (`PresenceTime`), which `cleanUpAfterRemoval` would delete.
        if meta.has(.mergeAndAuthFixes), kind == .deleted {
            try addTombstone(memory.id)
            try recordDeletedTexts([memory], of: memory.id)
        }
        try cleanUpAfterRemoval(of: memory.id, in: memory.namespace)
        try record(
            kind, id: memory.id, other: memory.namespace, before: isArchived ? nil : memory, subject: memory,
            dependents: dependents)
        try removeCopies(of: memory.id, last: memory, isDeleted: isDeleted)
        try recordRemovalOfOtherIDs(kind, of: memory)
    }

    /// Removes a row with its text, vectors and name key, and records no change.
    func removeRow(_ existing: MemoryRow) throws(StoreError) {
        titleChanges?.append(TitleChange(row: existing.row, namespace: existing.memory.namespace))
        try removeText(existing)
        try statements.deleteMemory.bind(1, existing.row)
        try statements.deleteMemory.run()
        try removeAccess(row: existing.row, in: existing.memory.namespace)
        touchTargets[existing.memory.id] = nil
        written.add(namespace: existing.memory.namespace)
        digest.memoryRemoved(row: existing.row, id: existing.memory.id)
        try forgetVector(row: existing.row)
        try removeNameKey(row: existing.row)
    }

    /// Records the removal of a memory's links and standards, from feature level 9 on.
    private func recordCascades(of id: String) throws(StoreError) {
        guard meta.has(.history) else { return }
        for key in try links(of: id, in: .links).map(\.key) {
            try recordCascade(.unlinked, id: key.sourceID, other: key.targetID, detail: key.relation)
        }
        for namespace in try namespaces(withStandard: id) { try recordCascade(.standardCleared, id: namespace) }
    }

    // MARK: Rows

    func memory(namespace: String, title: String) throws(StoreError) -> MemoryRow? {
        let statement = statements.memoryByTitle
        defer { statement.reset() }
        try statement.bind(1, namespace)
        try statement.bind(2, title)
        return try statement.step() ? MemoryRow(statement) : nil
    }

    package func memory(id: String) throws(StoreError) -> MemoryRow? {
        let statement = statements.memoryByID
        defer { statement.reset() }
        try statement.bind(1, id)
        return try statement.step() ? MemoryRow(statement) : nil
    }

    func memory(row: Int64) throws(StoreError) -> MemoryRow? {
        let statement = statements.memoryByRow
        defer { statement.reset() }
        try statement.bind(1, row)
        return try statement.step() ? MemoryRow(statement) : nil
    }

    func insert(_ memory: Memory, as kind: ChangeKind = .stored) throws(StoreError) {
        // A restored memory stays marked as validly signed, even if the signer has been revoked since.
        let memory = try sealed(memory, over: kind == .restored ? memory : nil)
        try insertRow(memory)
        try recordLocalVersion(memory)
        if kind == .restored { try recordVersionOwner(memory.restoreFingerprint, id: memory.id, isFirstHand: true) }
        // The archived state leaves the archive, so the history keeps it from here on.
        let before = kind == .restored && meta.has(.historyFixes) ? try database.archivedVersion(of: memory.id) : nil
        try record(kind, id: memory.id, other: memory.namespace, before: before, subject: memory)
    }

    /// Inserts a peer's row and removes the archived state of its id. If that differs in a field that clients write,
    /// the change is recorded as a restore, so that the history keeps the archived version.
    func insertReplacingArchived(_ incoming: Memory) throws(StoreError) {
        let archived = meta.has(.historyKeepsReplacedArchive) ? try database.archivedVersion(of: incoming.id) : nil
        try removeIfPresent(.archive, key: [.text(incoming.id)])
        guard let archived, !archived.hasSameWrittenFields(as: incoming) else { return try insert(incoming) }
        // `insert(_:as: .restored)` would trust the row's signature.
        let memory = try sealed(incoming, over: nil)
        try insertRow(memory)
        try record(.restored, id: memory.id, other: memory.namespace, before: archived, subject: memory)
    }

    /// Inserts a memory exactly as it is, and records no change.
    /// - Returns: its row number.
    @discardableResult
    func insertRow(_ memory: Memory) throws(StoreError) -> Int64 {
        let row = meta.nextRow
        meta.nextRow += 1
        let tagsText = TagsText.encode(memory.tags)
        let statement = statements.insertMemory
        try bindChangeable(memory, row: row, tagsText: tagsText, to: statement)
        try statement.bind(16, memory.namespace)
        try statement.bind(17, memory.title)
        try statement.bind(18, memory.id)
        try statement.bind(19, memory.createdAt)
        try statement.run()
        touchTargets[memory.id] = TouchTarget(row: row, memory)
        try addText(row: row, memory, tagsText: tagsText)
        digest.memoryWritten(row: row, memory)
        try vectorize(newRow: row, memory)
        try addNameKey(row: row, memory)
        return row
    }

    func write(_ memory: Memory, over existing: MemoryRow) throws(StoreError) {
        let old = existing.memory
        let memory = try sealed(memory, over: old)
        let tagsText = TagsText.encode(memory.tags)
        let moved = !memory.namespace.hasSameBytes(as: old.namespace) || !memory.title.hasSameBytes(as: old.title)
        let textChanged =
            !memory.title.hasSameBytes(as: old.title) || !memory.content.hasSameBytes(as: old.content)
            || !tagsText.hasSameBytes(as: existing.tagsText)
        if textChanged { try removeText(existing) }
        if moved { titleChanges?.append(TitleChange(row: existing.row, namespace: old.namespace)) }
        let statement = moved ? statements.moveMemory : statements.updateMemory
        try bindChangeable(memory, row: existing.row, tagsText: tagsText, to: statement)
        if moved {
            written.add(namespace: old.namespace)
            try statement.bind(16, memory.namespace)
            try statement.bind(17, memory.title)
        }
        try statement.run()
        try removeAccess(row: existing.row, in: old.namespace)
        touchTargets[old.id] = TouchTarget(row: existing.row, memory)
        // An import may have given the id to a new memory since the version that is brought back.
        if isReverting, memory.createdAt != old.createdAt {
            let values: [Value] = [.integer(existing.row), .text(memory.createdAt)]
            _ = try rows("UPDATE memories SET created_at = ?2 WHERE row = ?1", values) { _ in }
        }
        if textChanged { try addText(row: existing.row, memory, tagsText: tagsText) }
        digest.memoryWritten(row: existing.row, memory)
        try vectorize(row: existing.row, memory, over: old)
        if moved {
            try removeNameKey(row: existing.row)
            try addNameKey(row: existing.row, memory)
            if meta.has(.mergeAndAuthFixes), !memory.namespace.hasSameBytes(as: old.namespace) {
                try recordRemovedID(old.id, in: old.namespace)
            }
        }
        try recordLocalVersion(memory)
        try record(
            .stored, id: memory.id, other: memory.namespace, detail: moved ? Change.renamed : nil, before: old,
            subject: memory)
    }

    /// Records that a local client wrote this version. It supersedes any row that a peer merge has set aside for this
    /// id (`TitleClaims.swift`), and any merge of the id into another memory.
    private func recordLocalVersion(_ memory: Memory) throws(StoreError) {
        guard entry.origin == nil else { return }
        try dropClaim(of: memory.id)
        if meta.has(.mergeAndAuthFixes) { try removeOtherID(memory.id) }
        try recordVersionOwner(memory.versionFingerprint, id: memory.id, isFirstHand: true)
    }

    /// Binds the columns that every write sets, and notes the write for recalls and the lookups of similar titles.
    private func bindChangeable(
        _ memory: Memory, row: Int64, tagsText: String, to statement: Statement
    ) throws(StoreError) {
        written.add(namespace: memory.namespace)
        let fields = MetadataFields(metadata: memory.metadata)
        try statement.bind(1, row)
        try statement.bind(2, Int64(memory.tier.rawValue))
        try statement.bind(3, Int64(memory.priority))
        try statement.bind(4, memory.confidence)
        try statement.bind(5, Int64(memory.accessCount))
        try statement.bind(6, Int64(bitPattern: memory.version))
        try statement.bind(7, memory.updatedAt)
        try statement.bind(8, memory.lastAccessedAt)
        try statement.bind(9, memory.expiresAt)
        try statement.bind(10, memory.source)
        try statement.bind(11, fields.agentID)
        try statement.bind(12, fields.scope)
        try statement.bind(13, tagsText)
        try statement.bind(14, memory.metadata)
        try statement.bind(15, memory.content)
        let text = TitleChange.Text(
            id: memory.id, title: memory.title, content: memory.content, tags: tagsText,
            scope: RowScope.number(fields.scope))
        titleChanges?.append(TitleChange(row: row, namespace: memory.namespace, text: text))
    }

    private func addText(row: Int64, _ memory: Memory, tagsText: String) throws(StoreError) {
        textEdits?.add(1, row: row, [memory.title, memory.content, tagsText], database.segmenter)
        textChanges.add(row: row, .init(title: memory.title, content: memory.content, tags: tagsText))
        if textChanges.isLarge { try flushTextIndex() }
    }

    private func removeText(_ existing: MemoryRow) throws(StoreError) {
        let memory = existing.memory
        textEdits?.add(-1, row: existing.row, [memory.title, memory.content, existing.tagsText], database.segmenter)
        textChanges.remove(
            row: existing.row, .init(title: memory.title, content: memory.content, tags: existing.tagsText))
        if textChanges.isLarge { try flushTextIndex() }
    }
}

extension Memory {
    /// Ignores the times, tier and access count, which a restore or a recall changes.
    package func hasSameWrittenFields(as other: Memory) -> Bool {
        hasSameTitle(as: other) && content.hasSameBytes(as: other.content) && metadata.hasSameBytes(as: other.metadata)
            && TagsText.encode(tags).hasSameBytes(as: TagsText.encode(other.tags))
            && source.hasSameBytes(as: other.source) && priority == other.priority && confidence == other.confidence
    }
}
