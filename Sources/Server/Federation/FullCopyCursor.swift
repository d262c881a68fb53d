import MnemeStore

/// The position of a full copy of the store to a peer. A peer needs one if it is new, or so far behind that the change
/// stream (the numbered record of recent changes) has dropped changes that it lacks.
///
/// The copy proceeds in stages, and its position is persisted as text so that a new leader can resume it. A new peer
/// receives only rows that it can merge. A known peer also receives the removals that it missed.
/// Changes made after the copy started are pushed from the change stream, which runs concurrently. The copy omits
/// the links and undecided actions that other stores have made since then. Their removals and decisions are not relayed,
/// so a copy that arrived after one would undo it.
struct FullCopyCursor: Hashable, Sendable {
    enum Stage: String, CaseIterable {
        case tombstones, archived, memories, links, standards, pendings
    }
    /// Pages are small, because a peer commits items one by one and a new write must wait for the page in flight.
    private static let pageMax = 100
    /// Each standard or clear can also cost a read at the peer.
    private static let standardsPageMax = 8
    private static let positionFieldsMax = 4

    /// The number of the newest change when the copy started. Later changes come from the change stream.
    let through: Int64
    private(set) var stage: Stage
    private var position: [String]
    /// The last change that the peer acknowledged before the copy, and when. 0 and nil if its contents are unknown.
    private(set) var acked: Int64 = 0
    private(set) var ackedAt: String?

    /// - Parameters:
    ///   - isKnown: Whether the peer has been pushed to before, and so may have rows that were since removed here.
    ///   - acked: The last change that the peer acknowledged.
    ///   - ackedAt: The time of that acknowledgement.
    init(through: Int64, isKnown: Bool, acked: Int64, ackedAt: String?) {
        self.through = through
        self.acked = acked
        self.ackedAt = ackedAt
        stage = isKnown ? .tombstones : .memories
        position = isKnown ? ["\(acked)", ackedAt ?? ""] : []
    }

    /// The persisted form. Fields are joined by the ASCII unit separator, which cannot occur in an id or namespace.
    /// The acknowledgement, if any, comes last.
    var text: String {
        let rest = acked == 0 ? position : (0..<Self.positionFieldsMax).map(field) + ["\(acked)", ackedAt ?? ""]
        return (["\(through)", stage.rawValue] + rest).joined(separator: "\u{1F}")
    }

    /// Parses the persisted form, or returns nil if the format is not recognized.
    init?(text: String) {
        let fields = text.split(separator: "\u{1F}", omittingEmptySubsequences: false).map(String.init)
        guard fields.count >= 2, let through = Int64(fields[0]), let stage = Stage(rawValue: fields[1]) else {
            return nil
        }
        self.through = through
        self.stage = stage
        position = Array(fields.dropFirst(2))
        guard let acked = Int64(field(Self.positionFieldsMax)) else { return }
        self.acked = acked
        ackedAt = field(Self.positionFieldsMax + 1)
    }

    private func field(_ number: Int) -> String { number < position.count ? position[number] : "" }

    /// Reads the next page of the copy.
    /// - Returns: The items to push, and the position after them, which is nil when the copy is complete.
    func page(_ reader: StoreReader) throws(StoreError) -> (items: [PushItem], next: FullCopyCursor?) {
        let (found, next) = try content(reader)
        return (found.map { $0.withOwnNumber() }, next)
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
            let key = field(0).isEmpty ? nil : LinkKey(sourceID: field(0), targetID: field(1), relation: field(2))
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
            for binding in found { items += try standardItems(binding, reader) }
            guard found.count == Self.standardsPageMax, let last = found.last else { return (items, at(.pendings, [])) }
            return (items, at(.standards, [last.namespace]))
        case .pendings:
            let found = try reader.pendingActions(status: nil, limit: Self.pageMax, before: Int64(field(0)))
            var items: [PushItem] = []
            for action in found where try isCopied(action, reader) { items.append(.pending(action, change)) }
            guard found.count == Self.pageMax, let last = found.last else { return (items, nil) }
            return (items, at(.pendings, ["\(last.number)"]))
        }
    }

    private func isCopied(_ action: PendingAction, _ reader: StoreReader) throws(StoreError) -> Bool {
        guard action.isSharedWithPeers else { return false }
        guard action.isUndecided, action.number > Change.index(ofNumber: through) else { return true }
        return try reader.lastOrigin(of: Change(number: through, kind: .queued, id: action.id)) == nil
    }

    private func standardItems(_ binding: StandardBinding, _ reader: StoreReader) throws(StoreError) -> [PushItem] {
        var set = Change(number: through, kind: .standardSet, id: binding.namespace)
        set.origin = try reader.lastOrigin(of: set)
        // Another store that set the standard during the copy may already have cleared it at the peer.
        let isMissed = set.origin == nil ? try isUnacknowledged(binding, reader) : false
        return try reader.localOnlyPushItems(set).map { $0.resent(replacing: isMissed ? .earlierState : .nothing) }
    }

    private func isUnacknowledged(_ binding: StandardBinding, _ reader: StoreReader) throws(StoreError) -> Bool {
        if let number = try reader.lastStandardChange(.standardSet, of: binding.namespace) { return number > acked }
        // The change has left the audit log.
        guard let ackedAt, let limit = Timestamp.parse(ackedAt), let set = Timestamp.parse(binding.updatedAt) else {
            return true
        }
        return set > limit
    }

    /// Reads a page of cleared standards and removed links, or returns nil after the last. Their position is a fourth
    /// field of the first stage.
    private func bindingRemovals(_ reader: StoreReader) throws(StoreError) -> ([PushItem], FullCopyCursor?)? {
        guard field(2).isEmpty else { return nil }
        let found = try reader.bindingRemovals(after: Int64(field(3)) ?? Int64(field(0)) ?? 0, limit: Self.pageMax)
        let clears = found.indices.filter { found[$0].kind == .standardCleared }
        let removals = found.prefix(clears.dropFirst(Self.standardsPageMax).first ?? found.count)
        guard let last = removals.last else { return nil }
        var items: [PushItem] = []
        for var removal in removals {
            // The time at which another store's removal arrived here must not order it at the peer.
            if removal.origin != nil { removal.atNanoseconds = 0 }
            removal.origin = nil
            items += try reader.localOnlyPushItems(removal).map { $0.resent(replacing: .earlierState) }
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
