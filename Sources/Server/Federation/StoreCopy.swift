import StateMachine

/// Telling a peer the whole store: one that is new, or was away so long that changes it lacks are no longer kept.
///
/// A copy goes in stages, and its position is kept as text so that another leader can go on there. A new peer is told
/// only what can be merged; a known one is also told what was deleted and archived since. Changes made after the copy
/// began are left to the stream, which runs beside it.
struct StoreCopy: Hashable, Sendable {
    enum Stage: String, CaseIterable {
        case tombstones, archived, memories, links, standards, pendings
    }
    /// A peer writes items one by one, and a new write waits for the page that is under way.
    private static let pageMax = 100

    /// Number of the newest change when the copy began: from there on the stream tells the rest.
    let through: Int64
    private(set) var stage: Stage
    private var place: [String]

    /// - Parameters:
    ///   - isKnown: the peer had everything at some time.
    ///   - acked: the change up to which it had; `ackedAt`: when.
    init(through: Int64, isKnown: Bool, acked: Int64, ackedAt: String?) {
        self.through = through
        stage = isKnown ? .tombstones : .memories
        place = isKnown ? ["\(acked)", ackedAt ?? ""] : []
    }

    /// Fields are separated by a unit separator, which no id or namespace holds.
    var text: String { (["\(through)", stage.rawValue] + place).joined(separator: "\u{1F}") }

    /// - Returns: nil for a text that this build did not write.
    init?(text: String) {
        let fields = text.split(separator: "\u{1F}", omittingEmptySubsequences: false).map(String.init)
        guard fields.count >= 2, let through = Int64(fields[0]), let stage = Stage(rawValue: fields[1]) else {
            return nil
        }
        self.through = through
        self.stage = stage
        place = Array(fields.dropFirst(2))
    }

    private func field(_ number: Int) -> String { number < place.count ? place[number] : "" }

    /// The next page.
    /// - Returns: what to tell, and where the copy stands after it; nil: it is done.
    func page(_ reader: StoreReader) throws(StoreError) -> (items: [PushItem], next: StoreCopy?) {
        let (found, next) = try content(reader)
        // Each under a number of its own, so that every one that is refused can be named.
        let items = found.map { item in
            var item = item
            item.changes[0].number = number(for: item)
            return item
        }
        return (items, next)
    }

    /// The same item has the same number when the copy is made again. FNV-1a, cut to what is left for a place.
    /// The index is that of the write which made the item, so that a repetition of that write sees a refusal.
    private func number(for item: PushItem) -> Int64 {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in item.json { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        return Change.number(
            index: Change.index(ofNumber: item.changes[0].number),
            place: Int64(hash & (1 << UInt64(Change.placeBits) - 1)))
    }

    private func content(_ reader: StoreReader) throws(StoreError) -> (items: [PushItem], next: StoreCopy?) {
        let change = Change(number: through, kind: .stored, id: "")
        switch stage {
        case .tombstones:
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
            let key = place.count == 3 ? LinkKey(sourceID: field(0), targetID: field(1), relation: field(2)) : nil
            let found = try reader.links(after: key, limit: Self.pageMax)
            var items: [PushItem] = []
            for key in found { if let link = try reader.link(key) { items.append(.link(link, change)) } }
            guard found.count == Self.pageMax, let last = found.last else { return (items, at(.standards, [])) }
            return (items, at(.links, [last.sourceID, last.targetID, last.relation]))
        case .standards:
            let found = try reader.standardBindings(after: field(0), limit: Self.pageMax)
            let items = found.map { PushItem.standard($0, Change(number: through, kind: .standardSet, id: "")) }
            guard found.count == Self.pageMax, let last = found.last else { return (items, at(.pendings, [])) }
            return (items, at(.standards, [last.namespace]))
        case .pendings:
            let found = try reader.pendingActions(status: nil, limit: Self.pageMax, before: Int64(field(0)))
            let items = found.map { PushItem.pending($0, change) }
            guard found.count == Self.pageMax, let last = found.last else { return (items, nil) }
            return (items, at(.pendings, ["\(last.number)"]))
        }
    }

    private func at(_ stage: Stage, _ place: [String]) -> StoreCopy {
        var next = self
        next.stage = stage
        next.place = place
        return next
    }
}
