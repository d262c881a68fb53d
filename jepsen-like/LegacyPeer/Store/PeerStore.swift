// The tables of one node, and what every write to them keeps true.
//
// The store stamps rows with the wall clock and removes dependent rows together. It never waits.

import JSON

/// What the original's database would refuse. Receivers count such an item as skipped; clients see a 500.
struct StoreError: Error {
    var reason: String
    init(_ reason: String) { self.reason = reason }
}

struct PeerStore: Sendable {
    private(set) var memories = Table<PeerMemory>()
    var archive = Table<PeerArchived>()
    private(set) var links = Table<PeerLink>()
    var pendings = Table<PeerPending>()
    var standards = Table<PeerStandard>()
    var clock = Table<PeerClockRow>()
    /// Added to the machine's clock.
    var clockOffsetNanoseconds: Int64 = 0
    var machineClock: @Sendable () -> Int64 = { TimeText.machineNanoseconds() }
    /// Which id owns a title in a namespace; follows from `memories`.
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

    /// Writes a row whose title is free or its own.
    mutating func put(_ memory: PeerMemory) {
        if let old = self.memory(memory.id) { owners[RowKey(old.title, old.namespace)] = nil }
        owners[RowKey(memory.title, memory.namespace)] = memory.id
        memories[RowKey(memory.id)] = memory
    }

    /// A new row; both its id and its title have to be free.
    mutating func insert(_ memory: PeerMemory) throws(StoreError) {
        guard self.memory(memory.id) == nil else { throw StoreError("UNIQUE constraint failed: memories.id") }
        guard self.memory(title: memory.title, namespace: memory.namespace) == nil else {
            throw StoreError("UNIQUE constraint failed: memories.title, memories.namespace")
        }
        put(memory)
    }

    /// Links of the row and standards that point at it go with it. Nothing remembers that it was there.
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

    /// - Returns: whether there was such a row.
    mutating func archive(_ id: String, reason: String) -> Bool {
        guard let memory = remove(id) else { return false }
        archive[RowKey(id)] = PeerArchived(memory: memory, archivedAt: now, reason: reason)
        return true
    }

    /// Every node that restores stamps its own time, and the row comes back as a long one whatever it was.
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

    /// An existing link stays as it is; a new one is stamped here, whatever its sender says.
    mutating func link(_ source: String, _ target: String, _ relation: String) throws(StoreError) -> PeerLink {
        guard memory(source) != nil, memory(target) != nil else { throw StoreError("FOREIGN KEY constraint failed") }
        let key = RowKey(source, target, relation)
        if let existing = links[key] { return existing }
        let link = PeerLink(sourceID: source, targetID: target, relation: relation, createdAt: now)
        links[key] = link
        return link
    }

    /// All links between the two in this direction, whatever their relation.
    mutating func unlink(_ source: String, _ target: String) -> Bool {
        let found = links.rows.filter { $0.sourceID == source && $0.targetID == target }
        for link in found { links[RowKey(link.sourceID, link.targetID, link.relation)] = nil }
        return !found.isEmpty
    }

    func links(of id: String) -> [PeerLink] { links.rows.filter { $0.sourceID == id || $0.targetID == id } }

    // MARK: the clock table

    func lastSeen(agent: String, peer: String) -> String? { clock[RowKey(agent, peer)]?.lastSeenAt }

    /// Only ever moves up, as a text.
    mutating func observe(agent: String, peer: String, _ time: String) {
        if let seen = lastSeen(agent: agent, peer: peer), !time.isBytewise(above: seen) { return }
        clock[RowKey(agent, peer)] = PeerClockRow(agentID: agent, peerID: peer, lastSeenAt: time)
    }

    // MARK: the file

    /// Every item of a push is a transaction of its own, so this is called after each.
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
