import JSON

/// A write that v0.6.3's database would reject. A push counts the item as skipped, and a client receives a 500.
struct StoreError: Error {
    var reason: String
    init(_ reason: String) { self.reason = reason }
}

/// The tables of one node, and the constraints that every write maintains.
///
/// The store stamps rows with the wall clock and cascades deletions to dependent rows. Its methods are synchronous.
struct PeerStore: Sendable {
    private(set) var memories = Table<PeerMemory>()
    var archive = Table<PeerArchived>()
    private(set) var links = Table<PeerLink>()
    var pendings = Table<PeerPending>()
    var standards = Table<PeerStandard>()
    var clock = Table<PeerClockRow>()
    /// The offset added to the machine's clock.
    var clockOffsetNanoseconds: Int64 = 0
    var machineClock: @Sendable () -> Int64 = { TimeText.machineNanoseconds() }
    /// An index from title and namespace to memory id, derived from `memories`.
    private var owners: [RowKey: String] = [:]
    var file: PeerFile?

    // MARK: time

    var nanoseconds: Int64 { machineClock() + clockOffsetNanoseconds }
    var now: String { TimeText.text(nanoseconds: nanoseconds) }

    // MARK: memories

    func memory(_ id: String) -> PeerMemory? { memories[RowKey(id)] }

    func memory(title: String, namespace: String) -> PeerMemory? {
        owners[RowKey(title, namespace)].flatMap { memory($0) }
    }

    /// Inserts or replaces a row. No other row may have its title.
    mutating func put(_ memory: PeerMemory) {
        if let old = self.memory(memory.id) { owners[RowKey(old.title, old.namespace)] = nil }
        owners[RowKey(memory.title, memory.namespace)] = memory.id
        memories[RowKey(memory.id)] = memory
    }

    /// Inserts a new row, and throws if its id or its title is taken.
    mutating func insert(_ memory: PeerMemory) throws(StoreError) {
        guard self.memory(memory.id) == nil else { throw StoreError("UNIQUE constraint failed: memories.id") }
        guard self.memory(title: memory.title, namespace: memory.namespace) == nil else {
            throw StoreError("UNIQUE constraint failed: memories.title, memories.namespace")
        }
        put(memory)
    }

    /// Deletes a memory with its links and the standards that refer to it. No tombstone is kept.
    @discardableResult
    mutating func remove(_ id: String) -> PeerMemory? {
        guard let memory = memory(id) else { return nil }
        memories[RowKey(id)] = nil
        owners[RowKey(memory.title, memory.namespace)] = nil
        for link in links.rows where link.sourceID == id || link.targetID == id {
            links[RowKey(link.sourceID, link.targetID, link.relation)] = nil
        }
        for standard in standards.rows where standard.standardID == id { standards[RowKey(standard.namespace)] = nil }
        return memory
    }

    /// - Returns: whether the memory existed.
    mutating func archive(_ id: String, reason: String) -> Bool {
        guard let memory = remove(id) else { return false }
        archive[RowKey(id)] = PeerArchived(memory: memory, archivedAt: now, reason: reason)
        return true
    }

    /// Restores an archived memory into the long tier, whatever its previous tier. Each node stamps it with its own
    /// time.
    /// - Returns: whether there was an archived copy.
    mutating func restore(_ id: String) throws(StoreError) -> Bool {
        guard var memory = archive[RowKey(id)]?.memory else { return false }
        memory.tier = .long
        memory.expiresAt = nil
        memory.updatedAt = now
        try insert(memory)
        archive[RowKey(id)] = nil
        return true
    }

    // MARK: links

    /// Creates a link stamped with this node's time, ignoring the sender's. An existing link is left unchanged.
    mutating func link(_ source: String, _ target: String, _ relation: String) throws(StoreError) -> PeerLink {
        guard memory(source) != nil, memory(target) != nil else { throw StoreError("FOREIGN KEY constraint failed") }
        let key = RowKey(source, target, relation)
        if let existing = links[key] { return existing }
        let link = PeerLink(sourceID: source, targetID: target, relation: relation, createdAt: now)
        links[key] = link
        return link
    }

    /// Removes all links from `source` to `target`, whatever their relation, and returns whether there were any.
    mutating func unlink(_ source: String, _ target: String) -> Bool {
        let found = links.rows.filter { $0.sourceID == source && $0.targetID == target }
        for link in found { links[RowKey(link.sourceID, link.targetID, link.relation)] = nil }
        return !found.isEmpty
    }

    func links(of id: String) -> [PeerLink] { links.rows.filter { $0.sourceID == id || $0.targetID == id } }

    // MARK: the clock table

    func lastSeen(agent: String, peer: String) -> String? { clock[RowKey(agent, peer)]?.lastSeenAt }

    /// Advances the last-seen timestamp if `time` is greater when compared as text.
    mutating func observe(agent: String, peer: String, _ time: String) {
        if let seen = lastSeen(agent: agent, peer: peer), !time.isBytewise(greaterThan: seen) { return }
        clock[RowKey(agent, peer)] = PeerClockRow(agentID: agent, peerID: peer, lastSeenAt: time)
    }

    // MARK: the file

    /// Appends unsaved changes to the file. Each item of a push is a separate transaction, so this is called after
    /// each.
    mutating func commit() {
        if let file { file.append(PeerFile.lines(of: self, onlyUnsaved: true)) }
        memories.markSaved()
        archive.markSaved()
        links.markSaved()
        pendings.markSaved()
        standards.markSaved()
        clock.markSaved()
    }

    mutating func load(link: PeerLink?, _ key: RowKey) { links[key] = link }
}
