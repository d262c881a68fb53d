import MnemeStore

/// Renames memories at an ai-memory v0.6.3 node by deleting their rows, and then sending the new rows with the links
/// and standards that the deletion removed.
///
/// Before the deletion, `PushPlanner` merges the node's row, so that a later text wins. A dry run then checks that the
/// node accepts the new row, and `RenameJournal` commits the row's links and standards to the log. If a read fails, the
/// rename is rejected and retried.
struct LegacyRename: Sendable {
    struct Removal {
        /// When the journal began to read the node.
        var start: Int64
        var refused: [DeadLetter]
        var foundAny: Bool
    }

    let peer: PeerContext
    let filter: StandardFilter
    private var delivery: PushDelivery { filter.delivery }
    private var journal: RenameJournal {
        RenameJournal(peer: peer, filter: StandardFilter(peer: peer, delivery: delivery.afterReads))
    }

    /// Deletes the rows that the node has under other titles, unless something would be lost with them.
    /// - Parameter seen: The node's rows that have been merged here.
    func removeRows(of page: [PushItem], seen: [String: Memory]) async throws(PeerFailure) -> Removal {
        let start = peer.nowNanoseconds()
        let items = Self.outdated(page, given: seen)
        // If the node would reject the new row, for example for its size, it must keep the old one.
        let rejected = try await delivery.afterReads.dryRun(items)
        let rejectedIDs = Set(rejected.map(\.id))
        let saved = try await journal.save(items.filter { !rejectedIDs.contains($0.id) })
        let removal = try await PeerFailure.retryingOnce(requestCount: 2) { () async throws(PeerFailure) in
            try await delivery.removeRows(of: stillOutdated(saved.outdated, seen: seen))
        }
        return Removal(start: start, refused: rejected + saved.refused + removal.refused, foundAny: removal.foundAny)
    }

    /// Reads the rows again just before each attempt to delete them, because a client may have edited one since, or
    /// another store may have replaced it.
    private func stillOutdated(_ items: [PushItem], seen: [String: Memory]) async throws(PeerFailure) -> [PushItem] {
        guard !items.isEmpty else { return [] }
        let latest = try await peer.rows(of: items)
        // A Mneme store may have taken over the address.
        let outdated = peer.client.kind == .legacy ? Self.outdated(items, given: latest) : []
        for item in outdated {
            guard let row = latest[item.id], let own = item.memory, row.isNewer(than: own) else { continue }
            if row.updatedAt != seen[item.id]?.updatedAt {
                throw PeerFailure(description: "memory \(item.id) was changed there during its rename")
            }
        }
        return outdated
    }

    private static func outdated(_ items: [PushItem], given rows: [String: Memory]) -> [PushItem] {
        items.filter { item in item.isOutdatedAtPeer && rows[item.id].map { item.memory?.hasSameTitle(as: $0) } != true
        }
    }

    /// Sends the items, and what depends on the replaced rows. The node gets its own standards back first, so that
    /// changes of standards meet the state that it had before the deletion.
    func deliver(
        _ items: [PushItem], replacing replaced: [PushItem], after removal: Removal
    ) async throws(PeerFailure) -> [DeadLetter] {
        guard !replaced.isEmpty else { return try await filter.deliver(PushItem.merging(items)) }
        var items = items
        for index in items.indices where items[index].list == .restores {
            let id = items[index].id
            items[index].precedingRow = replaced.first { $0.id == id }?.json
        }
        let dependents = try await peer.read { (reader) throws(StoreError) in
            try reader.dependents(of: replaced, concurrentAfter: removal.start - PushPlanner.relayDelayNanoseconds)
        }
        var deadLetters = try await delivery.afterReads.deliver(
            PushItem.merging(items + dependents).filter { !$0.isOfStandard })
        let journaled = try await journal.restore(replaced)
        deadLetters += try await journal.filter.deliver(items.filter(\.isOfStandard))
        let others = dependents.filter { $0.isOfStandard && !journaled.namespaces.contains($0.id) }
        return deadLetters + (try await filter.deliver(others)) + journaled.remaining
    }
}
