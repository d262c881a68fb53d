/// Operations on the archive, which keeps every field of a removed memory. They are shared by the commands that fill
/// and empty it.
extension ApplyContext {
    func archive(
        _ existing: MemoryRow, reason: String, at: String, as kind: ChangeKind
    ) throws(StoreError) {
        try saveToArchive(existing.memory, reason: reason, at: at)
        try archiveLinks(of: existing.memory.id)
        try remove(existing, as: kind, isArchived: true)
    }

    /// Saves a memory in the archive under its id. From feature level 3 on, an archived row with that id and a
    /// different title or content is first moved to a new id, so that archived text is never overwritten.
    func saveToArchive(_ memory: Memory, reason: String, at: String) throws(StoreError) {
        let values = ArchivedMemory.values(memory, at: at, reason: reason)
        guard let before = try archivedRow(memory.id) else { return try insert(.archive, values) }
        let isSame =
            before.memory.title.hasSameBytes(as: memory.title) && before.memory.content.hasSameBytes(as: memory.content)
        let isElsewhere = meta.has(.historyFixes) && !before.memory.namespace.hasSameBytes(as: memory.namespace)
        if meta.has(.changeStream), !isSame || isElsewhere { _ = try copyToNewID(before) }
        try update(.archive, values)
    }

    /// Gives an archived text its own id when the memory goes to another namespace, from feature level 13 on. With one id
    /// in two namespaces, the keys of each could take it from the other.
    /// - Returns: the new id, if there is such a text.
    @discardableResult
    func detachArchivedText(from memory: Memory) throws(StoreError) -> String? {
        guard meta.has(.historyFixes), let row = try archivedRow(memory.id),
            !row.memory.namespace.hasSameBytes(as: memory.namespace)
        else { return nil }
        return try moveToNewID(row)
    }

    @discardableResult
    func moveToNewID(_ row: ArchivedMemory) throws(StoreError) -> String {
        try remove(.archive, key: [.text(row.memory.id)])
        return try copyToNewID(row)
    }

    private func copyToNewID(_ row: ArchivedMemory) throws(StoreError) -> String {
        var earlier = row.memory
        var copy = 0
        repeat {
            copy += 1
            earlier.id = "\(row.memory.id)-\(index)" + (copy == 1 ? "" : "-\(copy)")
        } while try isArchived(earlier.id)
        try insert(.archive, ArchivedMemory.values(earlier, at: row.archivedAt, reason: row.reason))
        return earlier.id
    }

    package func isArchived(_ id: String) throws(StoreError) -> Bool {
        try row("SELECT 1 FROM archive WHERE id = ?1", [.text(id)]) { _ in true } ?? false
    }

    /// Whether a consolidation has archived this state of a memory, although it records a deletion.
    func isConsolidated(_ memory: Memory) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), let archived = try archivedRow(memory.id) else { return false }
        return archived.reason == ArchiveInfo.consolidatedReason && archived.memory.updatedAt == memory.updatedAt
    }

    func archivedRow(_ id: String) throws(StoreError) -> ArchivedMemory? {
        try row("SELECT \(ArchivedMemory.columns) FROM archive WHERE id = ?1", [.text(id)]) { ArchivedMemory($0) }
    }

    // MARK: Removal by expiry or by pattern

    func drop(
        _ row: MemoryRow, archives: Bool, reason: String, at: String, as kind: ChangeKind
    ) throws(StoreError) {
        if archives {
            try archive(row, reason: reason, at: at, as: kind)
        } else {
            try remove(row, as: kind)
        }
    }
}

/// A row of `archive`.
public struct ArchivedMemory: Hashable, Sendable, Codable {
    /// The memory at the time of archiving, with `version` set to 0.
    public var memory: Memory
    /// The tags as JSON text, which is how ai-memory v0.6.3 displays them.
    public var tagsText: String
    public var archivedAt: String
    public var reason: String

    package static let columns = Table.archive.columns.joined(separator: ", ")
    static func values(_ memory: Memory, at: String, reason: String) -> [Value] {
        [
            .text(memory.id), .integer(Int64(memory.tier.rawValue)), .count(memory.priority),
            .double(memory.confidence), .count(memory.accessCount), .text(memory.createdAt), .text(memory.updatedAt),
            .optional(memory.lastAccessedAt), .optional(memory.expiresAt), .text(memory.source),
            .text(memory.namespace), .text(memory.title), .text(TagsText.encode(memory.tags)), .text(memory.metadata),
            .text(memory.content), .text(at), .text(reason),
        ]
    }

    /// Reads the current row of a statement that selected `columns`.
    package init(_ statement: Statement) {
        tagsText = statement.text(12)
        memory = Memory(
            id: statement.text(0), tier: Tier(rawValue: UInt8(truncatingIfNeeded: statement.int64(1))) ?? .mid,
            namespace: statement.text(10), title: statement.text(11), content: statement.text(14),
            tags: TagsText.decode(tagsText), priority: Int(statement.int64(2)), confidence: statement.double(3),
            source: statement.text(9), accessCount: Int(statement.int64(4)), createdAt: statement.text(5),
            updatedAt: statement.text(6), lastAccessedAt: statement.optionalText(7),
            expiresAt: statement.optionalText(8), metadata: statement.text(13), version: 0)
        archivedAt = statement.text(15)
        reason = statement.text(16)
    }
}
