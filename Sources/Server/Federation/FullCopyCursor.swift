import StateMachine

/// The position of a full copy of the store to a peer. A peer needs one if it is new, or so far behind that the change
/// stream (the numbered record of recent changes) has dropped changes that it lacks.
///
/// The copy proceeds in stages, and its position is persisted as text so that a new leader can resume it. A new peer
/// receives only rows that it can merge. A known peer also receives the removals that it missed.
/// Changes made after the copy started are pushed from the change stream, which runs concurrently. The copy omits
/// the links that other stores have made since then: their removals are not relayed and have no time, so a copy that
/// arrived after a removal would undo it. `PushPlanner` withholds such standards from a v0.6.3 node for the same reason.
struct FullCopyCursor: Hashable, Sendable {
    enum Stage: String, CaseIterable {
        case tombstones, archived, memories, links, standards, pendings
    }
    /// Pages are small, because a peer commits items one by one and a new write must wait for the page in flight.
    private static let pageMax = 100
    /// Each standard or clear also costs up to two reads at the peer.
    private static let standardsPageMax = 4

    /// The number of the newest change when the copy started. Later changes come from the change stream.
    let through: Int64
    private(set) var stage: Stage
    private var position: [String]

    /// - Parameters:
    ///   - isKnown: Whether the peer has been pushed to before, and so may have rows that were since removed here.
    ///   - acked: The last change that the peer acknowledged.
    ///   - ackedAt: The time of that acknowledgement.
    init(through: Int64, isKnown: Bool, acked: Int64, ackedAt: String?) {
        self.through = through
        stage = isKnown ? .tombstones : .memories
        position = isKnown ? ["\(acked)", ackedAt ?? ""] : []
    }

    /// The persisted form. Fields are joined by the ASCII unit separator, which cannot occur in an id or namespace.
    var text: String { (["\(through)", stage.rawValue] + position).joined(separator: "\u{1F}") }

    /// Parses the persisted form, or returns nil if the format is not recognized.
    init?(text: String) {
        let fields = text.split(separator: "\u{1F}", omittingEmptySubsequences: false).map(String.init)
        guard fields.count >= 2, let through = Int64(fields[0]), let stage = Stage(rawValue: fields[1]) else {
            return nil
        }
        self.through = through
        self.stage = stage
        position = Array(fields.dropFirst(2))
    }

    private func field(_ number: Int) -> String { number < position.count ? position[number] : "" }

    /// Reads the next page of the copy.
    /// - Returns: The items to push, and the position after them, which is nil when the copy is complete.
    func page(_ reader: StoreReader) throws(StoreError) -> (items: [PushItem], next: FullCopyCursor?) {
        let (found, next) = try content(reader)
        // Give each item its own change number, because rejected items are recorded for retry under that number.
        let items = found.map { item in
            var item = item
            item.changes[0].number = number(for: item)
            return item
        }
        return (items, next)
    }

    /// Derives a change number that is the same if the copy is repeated. A change number consists of a log index and a
    /// sequence number. The sequence number is a truncated FNV-1a hash of the item. The log index is that of the write
    /// that created the item, so that a retry of that write learns if the peer rejected the item.
    private func number(for item: PushItem) -> Int64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in item.json { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return Change.number(
            index: Change.index(ofNumber: item.changes[0].number),
            sequence: Int64(hash & (1 << UInt64(Change.sequenceBits) - 1)))
    }

    private func content(_ reader: StoreReader) throws(StoreError) -> (items: [PushItem], next: FullCopyCursor?) {
        let change = Change(number: through, kind: .stored, id: "")
        switch stage {
        case .tombstones:
            if let page = try bindingRemovals(reader) { return page }
            let found = try reader.tombstones(after: Int64(field(0)) ?? 0, id: field(2), limit: Self.pageMax)
            let items = try found.map { tombstone throws(StoreError) in
                try reader.removalItem(.deletions, Change(number: tombstone.number, kind: .deleted, id: tombstone.id))
            }
            guard found.count == Self.pageMax, let last = found.last else {
                return (items, at(.archived, [field(1)]))
            }
            return (items, at(.tombstones, ["\(last.number)", field(1), last.id]))
        case .archived:
            let found = try reader.archivedIDs(after: field(0), id: field(1), limit: Self.pageMax)
            var items: [PushItem] = []
            for row in found where try reader.isArchivedForPeers(row.id) {
                items.append(try reader.removalItem(.archives, Change(number: through, kind: .archived, id: row.id)))
            }
            guard found.count == Self.pageMax, let last = found.last else { return (items, at(.memories, [])) }
            return (items, at(.archived, [last.archivedAt, last.id]))
        case .memories:
            let found = try reader.memories(afterRow: Int64(field(0)) ?? 0, limit: Self.pageMax)
            let items = try found.map { row throws(StoreError) in
                let write = Change(number: Change.number(index: row.memory.version), kind: .stored, id: row.memory.id)
                return try reader.item(row.memory, write)
            }
            guard found.count == Self.pageMax, let last = found.last else { return (items, at(.links, [])) }
            return (items, at(.memories, ["\(last.row)"]))
        case .links:
            let key = position.count == 3 ? LinkKey(sourceID: field(0), targetID: field(1), relation: field(2)) : nil
            let found = try reader.links(after: key, limit: Self.pageMax)
            var items: [PushItem] = []
            for key in found {
                var linked = Change(
                    number: through, kind: .linked, id: key.sourceID, other: key.targetID, detail: key.relation)
                guard try reader.lastOrigin(of: linked) == nil, let link = try reader.link(key) else { continue }
                items.append(.link(link, change))
                guard link.validUntil != nil else { continue }
                linked.kind = .invalidated
                items += try reader.localOnlyPushItems(linked)
            }
            guard found.count == Self.pageMax, let last = found.last else { return (items, at(.standards, [])) }
            return (items, at(.links, [last.sourceID, last.targetID, last.relation]))
        case .standards:
            let found = try reader.standardBindings(after: field(0), limit: Self.standardsPageMax)
            var items: [PushItem] = []
            for binding in found {
                var set = Change(number: through, kind: .standardSet, id: binding.namespace)
                set.origin = try reader.lastOrigin(of: set)
                items += try reader.localOnlyPushItems(set).map { $0.resent(from: Timestamp.parse(binding.updatedAt)) }
            }
            guard found.count == Self.standardsPageMax, let last = found.last else { return (items, at(.pendings, [])) }
            return (items, at(.standards, [last.namespace]))
        case .pendings:
            let found = try reader.pendingActions(status: nil, limit: Self.pageMax, before: Int64(field(0)))
            let items = found.filter(\.isSharedWithPeers).map { PushItem.pending($0, change) }
            guard found.count == Self.pageMax, let last = found.last else { return (items, nil) }
            return (items, at(.pendings, ["\(last.number)"]))
        }
    }

    /// Reads a page of cleared standards and removed links, or returns nil after the last. Their position is a fourth
    /// field of the first stage, because a leader of an earlier release abandons a copy whose stage it does not know.
    private func bindingRemovals(_ reader: StoreReader) throws(StoreError) -> ([PushItem], FullCopyCursor?)? {
        guard field(2).isEmpty else { return nil }
        let found = try reader.bindingRemovals(after: Int64(field(3)) ?? Int64(field(0)) ?? 0, limit: Self.pageMax)
        let clears = found.indices.filter { found[$0].kind == .standardCleared }
        let removals = found.prefix(clears.dropFirst(Self.standardsPageMax).first ?? found.count)
        guard let last = removals.last else { return nil }
        var items: [PushItem] = []
        for var removal in removals {
            let time = removal.kind == .standardCleared ? removal.atNanoseconds : nil
            // The time at which another store's removal arrived here must not order it at the peer.
            if removal.origin != nil { removal.atNanoseconds = 0 }
            removal.origin = nil
            items += try reader.localOnlyPushItems(removal).map { $0.resent(from: time) }
        }
        return (PushItem.merging(items), at(.tombstones, [field(0), field(1), "", "\(last.number)"]))
    }

    private func at(_ stage: Stage, _ position: [String]) -> FullCopyCursor {
        var next = self
        next.stage = stage
        next.position = position
        return next
    }
}
