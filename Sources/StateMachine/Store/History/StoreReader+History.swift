// The versions of a memory, derived from its current row and the `before` of each of its changes.

/// One state that a memory has had.
public struct MemoryVersion: Hashable, Sendable {
    public var memory: Memory
    /// The change that wrote this state, without its `before`. It is nil once that change has been trimmed.
    public var change: Change?

    /// The time of the write, as RFC 3339 text.
    public var at: String { change.map { Timestamp.text(nanoseconds: $0.atNanoseconds) } ?? memory.updatedAt }

    /// The agent that wrote this state, if known.
    public var agentID: String? {
        if let change, change.agentID != nil || memory.createdAt != memory.updatedAt { return change.agentID }
        return memory.metadataObject[MetadataKey.writer]?.stringValue ?? memory.author
    }
}

/// A page of the versions of one memory.
public struct MemoryHistory: Hashable, Sendable {
    /// Where the memory is now.
    public enum State: String, Sendable {
        case live, archived, deleted
        /// The memory exists in a place that the reader may not see.
        case moved
    }

    public var id: String
    public var state: State
    /// The change that removed the memory, if it is not live and that change is still kept.
    public var removal: Change?
    /// The versions, newest first.
    public var versions: [MemoryVersion]
    /// The `before` value for the next page, or nil on the last page.
    public var next: UInt64?
    /// The version before the last change or removal, or nil if it is not kept or not visible.
    public var previousVersion: UInt64?
}

extension StoreReader {
    /// A page of history ends early when its texts reach this size.
    private static let historyBytesMax = 4 << 20

    /// Returns the versions of a memory that this reader may see, or nil if there are none.
    /// - Parameter before: only versions below this one, to continue an earlier page.
    public func history(of id: String, before: UInt64?, limit: Int) throws(StoreError) -> MemoryHistory? {
        if try hidesHistory(of: id) { return nil }
        var history = MemoryHistory(id: id, state: .deleted, versions: [])
        var memories: [Memory] = []
        var bytes = 0
        try database.forEachVersion(of: id, below: before ?? .max) { memory in
            guard canSeeVersion(memory) else { return true }
            guard memories.count < limit, bytes < Self.historyBytesMax else {
                history.next = memories.last?.version
                return false
            }
            memories.append(memory)
            bytes += memory.content.utf8.count + memory.metadata.utf8.count
            return true
        }
        guard !memories.isEmpty else { return nil }
        for memory in memories {
            let change = try database.lastWrite(of: id, through: memory.version)
            let isWriter = change?.version == memory.version && [.stored, .restored].contains(change?.kind)
            history.versions.append(MemoryVersion(memory: memory, change: isWriter ? change : nil))
        }
        if let live = try memory(id: id) {
            history.state = canSee(live) ? .live : .moved
        } else {
            history.removal = try database.lastWrite(of: id).flatMap(redacted)
            if let archived = try database.archivedVersion(of: id) {
                history.state = canSee(archived) ? .archived : .moved
            }
        }
        if history.state != .moved, let previous = try stateBeforeLastChange(of: id), canSeeVersion(previous) {
            history.previousVersion = previous.version
        }
        return history
    }

    /// Each namespace trims its own history, so the newest of the earlier states need not be the previous one.
    private func stateBeforeLastChange(of id: String) throws(StoreError) -> Memory? {
        let live = try memory(id: id)
        if live == nil, let archived = try database.archivedVersion(of: id) { return archived }
        guard let last = try database.lastWrite(of: id),
            live.map({ $0.version == last.version }) ?? [.deleted, .expired].contains(last.kind)
        else { return nil }
        var previous: Memory?
        // A store that brings a memory back has no earlier state, which leads on to the removal.
        try database.scan(
            """
            SELECT \(database.changeColumns) FROM changes WHERE id = ?1 AND \(Change.isWriteSQL)
            AND (before IS NOT NULL OR kind <> \(ChangeKind.stored.rawValue)) ORDER BY number DESC
            """, [.text(id)]
        ) { statement throws(StoreError) in
            let state = try Change(statement).before
            if state?.version == last.version { return true }
            previous = state
            return false
        }
        return previous
    }

    /// Resolves an id or an id prefix among the live, archived and deleted memories that this reader may see.
    /// - Returns: the id itself if it is known, and otherwise at most `ambiguousIDsMax` ids that start with it.
    public func knownIDs(withPrefix prefix: String) throws(StoreError) -> [String] {
        func isVisible(_ id: String) throws(StoreError) -> Bool {
            if try history(of: id, before: nil, limit: 1) != nil { return true }
            return try database.lastWrite(of: id).flatMap(redacted) != nil
        }
        if try isVisible(prefix) { return [prefix] }
        guard !prefix.isEmpty, try !wasID(prefix) else { return [] }
        let sql = """
            SELECT id FROM memories WHERE id COLLATE NOCASE >= ?1 AND id COLLATE NOCASE < ?2
            UNION SELECT id FROM archive WHERE id >= ?1 AND id < ?2
            UNION SELECT id FROM changes WHERE id >= ?1 AND id < ?2 ORDER BY 1
            """
        // Generated ids are in lower case. U+10FFFF sorts after every character that can follow the prefix.
        let start = prefix.lowercased()
        var ids: [String] = []
        try database.scan(sql, [.text(start), .text(start + "\u{10FFFF}")]) { row throws(StoreError) in
            if try isVisible(row.text(0)) { ids.append(row.text(0)) }
            return ids.count < Self.ambiguousIDsMax
        }
        return ids
    }
}
