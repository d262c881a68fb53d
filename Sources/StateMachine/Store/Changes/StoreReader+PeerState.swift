// Reads what federation records about peers, and about the changes that they merge.

extension StoreReader {
    /// Returns the peer's rows that would change this store, or that show that the peer needs a correction.
    /// - Parameter now: the reader's current time as RFC 3339 text.
    public func rowsToMerge(among memories: [Memory], now: String) throws(StoreError) -> [Memory] {
        let planner = MergePlanner(database: database, now: now)
        var relevant: [Memory] = []
        for incoming in memories {
            switch try planner.step(for: incoming) {
            case .ignore: continue
            case .rejectArchived(let info) where !info.shouldResend: continue
            default: relevant.append(incoming)
            }
        }
        return relevant
    }

    /// Returns the rows of a Mneme store that an erasure or a purge keeps out. See `HeldRemoval`.
    public func refusedRows(among rows: [Memory], revivals: [PresenceTime]) throws(StoreError) -> [PresenceTime] {
        try database.refusedRows(among: rows, revivals: revivals)
    }

    package func heldRemoval(of id: String) throws(StoreError) -> HeldRemoval? { try database.heldRemoval(of: id) }

    package func hasLegacyPeer() throws(StoreError) -> Bool { try database.hasLegacyPeer() }

    /// Returns the ids under which peers have stored this memory.
    public func otherIDs(of id: String) throws(StoreError) -> [String] {
        try database.rows("SELECT id FROM other_ids WHERE memory_id = ?1 ORDER BY id", [.text(id)]) {
            $0.text(0)
        }
    }

    /// Returns the names of the stores that have pushed memories to this one.
    public func senders() throws(StoreError) -> [String] {
        try database.rows("SELECT DISTINCT sender FROM clocks ORDER BY 1", []) { $0.text(0) }
    }

    /// Returns the time at which a memory was archived, or that of its last write if that is later.
    public func archivingTime(of id: String) throws(StoreError) -> PresenceTime? {
        let time = try database.row("SELECT archived_at, updated_at FROM archive WHERE id = ?1", [.text(id)]) {
            Timestamp.latest($0.text(0), $0.text(1))
        }
        return time.flatMap { Timestamp.parse($0) }.map { PresenceTime(id: id, nanoseconds: $0) }
    }

    /// Returns the time at which a live memory was revived or a deleted one was deleted.
    public func presenceTime(of id: String) throws(StoreError) -> PresenceTime? {
        try database.presenceTime(of: id).map { PresenceTime(id: id, nanoseconds: $0) }
    }

    public func earlierVersions(of memory: Memory) throws(StoreError) -> EarlierVersions? {
        try database.earlierVersions(of: memory)
    }

    /// Returns when the standard of a namespace was last set or cleared.
    public func standardTime(of namespace: String, ifUnknown fallback: Int64) throws(StoreError) -> PresenceTime {
        let time = try database.standardTime(of: namespace)
        return PresenceTime(id: PresenceTime.id(ofStandard: namespace), nanoseconds: time ?? fallback)
    }

    /// Whether the memory that a peer knows by this id is the namespace's standard.
    public func isStandard(_ id: String, of namespace: String) throws(StoreError) -> Bool {
        guard let own = try standardBinding(of: namespace)?.memoryID else { return false }
        return try ids(forPeerID: id).contains { $0.hasSameBytes(as: own) }
    }

    /// Whether that memory is or was the namespace's standard. One that was replaced below feature level 14, or before the
    /// store had peers, is known only while the audit log has the change that set it.
    public func wasEverStandard(_ id: String, of namespace: String) throws(StoreError) -> Bool {
        let sql =
            "SELECT 1 FROM changes WHERE id = ?1 AND other = ?2 AND kind = \(ChangeKind.standardSet.rawValue) LIMIT 1"
        for id in try ids(forPeerID: id) {
            if try database.presenceTime(of: PresenceTime.id(ofFormerStandard: id, in: namespace)) != nil {
                return true
            }
            if try database.row(sql, [.text(namespace), .text(id)], { _ in true }) != nil { return true }
        }
        return try isStandard(id, of: namespace)
    }

    /// Returns the number of the change that last set or cleared the namespace's standard, if the audit log has it.
    public func lastStandardChange(_ kind: ChangeKind, of namespace: String) throws(StoreError) -> Int64? {
        try database.row(
            "SELECT number FROM changes WHERE id = ?1 AND kind = \(kind.rawValue) ORDER BY number DESC LIMIT 1",
            [.text(namespace)]
        ) { $0.int64(0) }
    }

    /// The id itself, and that of the memory into which it was merged by title.
    private func ids(forPeerID id: String) throws(StoreError) -> [String] {
        [id, try database.holderID(of: id)].compactMap(\.self)
    }
}
