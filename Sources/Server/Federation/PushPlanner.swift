import APICodec
import MnemeHTTPClient
import MnemeStore

/// Decides which items a peer receives, and when, so that its merge rules lose no data. `PushDelivery` sends them.
///
/// A Mneme store receives every item except those that it sent itself. An ai-memory v0.6.3 node needs three
/// precautions, and a Mneme store without a store id the last two:
///
/// - It merges by title and cannot rename, so `LegacyRename` replaces its row before any other row of the page is sent.
/// - It keeps no tombstones, and its pushes do not identify their source address. A row that is relayed back to it can
///   undo a deletion that it is still pushing to this store. A relayed row (one that came from another store) is
///   therefore sent only if the node lacks it, and only after such a deletion has had time to arrive. A new leader may
///   have missed that deletion, so it leaves earlier rows for the node to pull.
/// - It stamps a restored row with the arrival time of the restore. Its row is therefore merged here before an earlier
///   write is sent, and the state machine then gives that write a later timestamp.
///
/// Only memories and deletions are relayed. A row that changes nothing here is not, so a mesh converges. An archiving
/// is not relayed, because the peer may have restored the memory since.
package struct PushPlanner: Sendable {
    /// How long a row from another store waits before it is relayed to a v0.6.3 node.
    static let relayDelayNanoseconds: Int64 = 2_000_000_000
    /// The number of the peer's pages to search for relayed rows. A row that is not found in them is sent.
    private static let relayPagesMax = 2
    private static let restoreTimesMax = 10_000

    private let peer: PeerContext
    private let filter: StandardFilter
    private let rename: LegacyRename
    /// Relayed rows that wait for their delay to pass.
    private var postponed: [PushItem] = []
    /// When a v0.6.3 node confirmed the restore of each memory.
    private var restoreTimes: [String: Int64] = [:]

    package init(_ peer: PeerContext) {
        self.peer = peer
        let delivery = PushDelivery(
            sender: peer.sender, storeID: peer.storeID,
            post: { (body, key, count) async throws(ExchangeError) in
                try await peer.client.push(body, key: key, itemsCount: count)
            },
            prerequisites: { item async throws(PeerFailure) in
                try await peer.read { (reader) throws(StoreError) in try reader.prerequisites(of: item) }
            })
        filter = StandardFilter(peer: peer, delivery: delivery)
        rename = LegacyRename(peer: peer, filter: filter)
    }

    /// The nanoseconds until the first postponed row is due, or nil if no row is postponed.
    package var postponedWait: Int64? { postponed.map(remainingDelay).min() }

    /// Sends the items, and the postponed rows that are due.
    /// - Returns: Dead letters for the items that the peer rejected.
    package mutating func send(_ page: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        let due = postponed.filter { remainingDelay($0) == 0 }
        let result = try await transmit(PushItem.merging(try await refreshed(due) + page))
        if restoreTimes.count > Self.restoreTimesMax { restoreTimes = [:] }
        for item in page where item.list == .restores { restoreTimes[item.id] = peer.nowNanoseconds() }
        postponed = PushItem.merging(postponed.filter { !due.contains($0) } + result.postponed)
        // v0.6.3 skips a row whose id it has under another title.
        let skipped = result.deadLetters.filter { PushRejection($0) == .skippedByLegacyNode }
        let rows = (due + page).filter { item in item.list == .memories && skipped.contains { $0.id == item.id } }
        guard let since = rows.compactMap({ $0.memory.flatMap { Timestamp.parse($0.createdAt) } }).min() else {
            return result.deadLetters
        }
        let remoteRows = try await peer.rows(of: rows, since: since)
        var outdated = rows.filter { item in remoteRows[item.id].map { item.memory?.hasSameTitle(as: $0) } == false }
        for index in outdated.indices { outdated[index].isOutdatedAtPeer = true }
        let ids = Set(outdated.map(\.id))
        return result.deadLetters.filter { PushRejection($0) != .skippedByLegacyNode || !ids.contains($0.id) }
            + (try await transmit(outdated).deadLetters)
    }

    /// Replaces every row that a v0.6.3 node has under a different title. A full copy needs this because it carries no
    /// rename information.
    func repairAllTitles(asChange number: Int64) async throws(PeerFailure) -> [DeadLetter] {
        var outdated: [PushItem] = []
        try await peer.readPages(since: nil) { page async throws(PeerFailure) in
            outdated += try await peer.read { (reader) throws(StoreError) in
                var items: [PushItem] = []
                for row in page.rows {
                    guard let own = try reader.memory(id: row.id), !own.forPeers.hasSameTitle(as: row) else { continue }
                    items.append(
                        try reader.item(own, Change(number: number, kind: .stored, id: own.id), isOutdated: true))
                }
                return items
            }
            return true
        }
        return try await transmit(PushItem.merging(outdated)).deadLetters
    }

    private typealias Sent = (deadLetters: [DeadLetter], postponed: [PushItem])

    private func transmit(_ page: [PushItem]) async throws(PeerFailure) -> Sent {
        let remoteRows = try await identifyPeer(for: page)
        let page = page.filter { !$0.isPurge || peer.client.kind.isMneme }
        switch peer.client.kind {
        case .mneme(let storeID?):
            let origin = Change.origin(ofStore: storeID)
            return (try await filter.deliver(page.filter { !$0.changes.allSatisfy { $0.origin == origin } }), [])
        // No item needs a precaution, or the peer implements only pushes.
        case .unknown: return (try await filter.deliver(page), [])
        case .mneme(storeID: nil):
            // It handles renames itself, and would treat the deletion of its row as permanent.
            var items = try await mergeNewerRows(remoteRows, into: page)
            for index in items.indices { items[index].isOutdatedAtPeer = false }
            return try await sendToOlderPeer(items, remoteRows)
        case .legacy:
            // A rename is still relayed, because the node cannot pull it.
            let items = page.filter { !($0.isRelayedRow && $0.precedesLeader) || $0.isOutdatedAtPeer }
            return try await sendToOlderPeer(mergeNewerRows(remoteRows, into: items), remoteRows)
        }
    }

    private func sendToOlderPeer(_ page: [PushItem], _ remoteRows: [String: Memory]) async throws(PeerFailure) -> Sent {
        let needed = page.filter { item in
            guard item.isRelayedRow, let own = item.memory, let remote = remoteRows[item.id] else { return true }
            return own.isNewer(than: remote)
        }
        let removal = try await rename.removeRows(of: needed, seen: remoteRows)
        let refused = Set(removal.refused.map(\.id))
        // A node that had an older row of the memory did not send this row, so the relay delay is unnecessary.
        let later = needed.filter {
            remainingDelay($0) > 0 && !refused.contains($0.id) && !($0.isOutdatedAtPeer && removal.foundAny)
        }
        let withheld = refused.union(later.map(\.id))
        let sent = needed.filter { ![.memories, .restores].contains($0.list) || !withheld.contains($0.id) }
        // This includes rows that the node already has, because an earlier attempt may have failed before their links.
        let replaced = page.filter { $0.isOutdatedAtPeer && !withheld.contains($0.id) }
        return (removal.refused + (try await rename.deliver(sent, replacing: replaced, after: removal)), later)
    }

    /// Reads from the peer if the items depend on its kind, which the response reveals.
    /// - Returns: An older peer's rows of the memories that need a precaution.
    private func identifyPeer(for items: [PushItem]) async throws(PeerFailure) -> [String: Memory] {
        let rows = items.filter { $0.isOutdatedAtPeer || $0.isRelayedRow || precedesRestore($0) }
        // Deleting a row is safe only at a v0.6.3 node, so the kind is confirmed each time.
        if rows.contains(where: \.isOutdatedAtPeer) { return try await peer.rows(of: rows) }
        let known = peer.client.kind
        let dependsOnKind = items.contains { $0.relayedAt != nil || $0.isPurge }
        guard known.storeID == nil, !rows.isEmpty || known == .unknown && dependsOnKind else { return [:] }
        return try await peer.rows(of: rows, pagesMax: Self.relayPagesMax)
    }

    /// Whether the memory was written before the peer processed its restore.
    private func precedesRestore(_ item: PushItem) -> Bool {
        guard let restored = restoreTimes[item.id], let written = item.memory.flatMap({ Timestamp.parse($0.updatedAt) })
        else { return false }
        return written <= restored
    }

    /// Merges the peer's rows that are newer than the items, because those rows may be about to be deleted on the peer.
    /// - Returns: The items, refreshed from the local store after the merge.
    private func mergeNewerRows(
        _ remoteRows: [String: Memory], into items: [PushItem]
    ) async throws(PeerFailure) -> [PushItem] {
        let newer = items.compactMap { item in
            item.memory.flatMap { own in remoteRows[item.id].flatMap { $0.isNewer(than: own) ? $0 : nil } }
        }
        if !newer.isEmpty { try await PeerCatchUp(peer).merge(PeerPageReader.Page(rows: newer), acked: .max) }
        guard !newer.isEmpty || items.contains(where: { $0.isOutdatedAtPeer || $0.relayedAt != nil }) else {
            return items
        }
        return try await refreshed(items)
    }

    private func refreshed(_ items: [PushItem]) async throws(PeerFailure) -> [PushItem] {
        guard !items.isEmpty else { return [] }
        return try await peer.read { (reader) throws(StoreError) in try reader.refreshed(items) }
    }

    /// The nanoseconds until a relayed row may be sent, or zero for any other item. After a large clock jump the item
    /// is due at once.
    private func remainingDelay(_ item: PushItem) -> Int64 {
        guard item.isRelayedRow, let relayedAt = item.relayedAt else { return 0 }
        let age = Timestamp.difference(peer.nowNanoseconds(), relayedAt)
        return age.magnitude < Self.relayDelayNanoseconds.magnitude ? Self.relayDelayNanoseconds - age : 0
    }
}
