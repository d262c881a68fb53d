import APICodec
import MnemeHTTPClient
import Store

/// Decides which items a peer receives, and when, so that its merge rules lose no data. `PushDelivery` sends them.
///
/// A Mneme store receives every item except those that it sent itself. An ai-memory v0.6.3 node needs three
/// precautions:
///
/// - It merges by title and cannot rename. Its row of a renamed memory is therefore deleted before any row of the page
///   is sent, after a check that the row has no newer text. `RenameJournal` keeps its links and standards.
/// - It keeps no tombstones, and its pushes do not identify their source address. A row that is relayed back to it can
///   undo a deletion that it is still pushing to this store. A relayed row (one that came from another store) is
///   therefore sent only if the node lacks it, and only after such a deletion has had time to arrive. The same applies
///   to a Mneme store without a store id.
/// - It stamps a restored row with the arrival time of the restore. Its row is therefore merged here before an earlier
///   write is sent, and the state machine then gives that write a later timestamp.
package struct PushPlanner: Sendable {
    /// How long a row from another store waits before it is relayed to a v0.6.3 node.
    static let relayDelayNanoseconds: Int64 = 2_000_000_000
    /// The number of the peer's pages to search for relayed rows. A row that is not found in them is sent.
    private static let relayPagesMax = 2
    private static let restoreTimesMax = 10_000

    private let peer: PeerContext
    private let delivery: PushDelivery
    private let filter: StandardFilter
    private let journal: RenameJournal
    /// Relayed rows that wait for their delay to pass.
    private var postponed: [PushItem] = []
    /// When a v0.6.3 node confirmed the restore of each memory.
    private var restoreTimes: [String: Int64] = [:]

    package init(_ peer: PeerContext) {
        self.peer = peer
        delivery = PushDelivery(
            sender: peer.sender, storeID: peer.storeID,
            post: { (body, key, count) async throws(ExchangeError) in
                try await peer.client.push(body, key: key, itemsCount: count)
            },
            prerequisites: { item async throws(PeerFailure) in
                try await peer.read { (reader) throws(StoreError) in try reader.prerequisites(of: item) }
            })
        filter = StandardFilter(peer: peer, delivery: delivery)
        journal = RenameJournal(peer: peer, filter: StandardFilter(peer: peer, delivery: delivery.afterReads))
    }

    /// The nanoseconds until the first postponed row is due, or nil if no row is postponed.
    package var postponedWait: Int64? { postponed.map(remainingDelay).min() }

    /// Takes over the rows that a previous leader may have postponed.
    mutating func postpone(_ items: [PushItem]) {
        postponed += items.filter { $0.relayedAt != nil && $0.list == .memories }
    }

    /// Removes erased text from rejections before they reach the Raft log, which the erasure may have scrubbed already.
    func withoutErasedText(_ deadLetters: [DeadLetter]) async throws(PeerFailure) -> [DeadLetter] {
        guard !deadLetters.isEmpty else { return [] }
        return try await peer.read { (reader) throws(StoreError) in try reader.withoutErasedText(deadLetters) }
    }

    /// Sends the items, and the postponed rows that are due.
    /// - Returns: Dead letters for the items that the peer rejected.
    package mutating func send(_ page: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        let due = postponed.filter { remainingDelay($0) == 0 }
        let result = try await transmit(PushItem.merging(try await refreshed(due) + page))
        if restoreTimes.count > Self.restoreTimesMax { restoreTimes = [:] }
        for item in page where item.list == .restores { restoreTimes[item.id] = peer.nowNanoseconds() }
        postponed = PushItem.merging(postponed.filter { !due.contains($0) } + result.postponed)
        guard case let skipped = result.deadLetters.filter({ PushRejection($0) == .skippedByLegacyNode }),
            !skipped.isEmpty
        else { return result.deadLetters }
        // v0.6.3 skips a row whose id it has under another title.
        let rows = (due + page).filter { item in item.list == .memories && skipped.contains { $0.id == item.id } }
        guard let since = rows.compactMap({ $0.memory.flatMap { Timestamp.parse($0.createdAt) } }).min() else {
            return result.deadLetters
        }
        let repaired = try await repairTitles(since: since, among: rows)
        let ids = Set(repaired.items.map(\.id))
        return result.deadLetters.filter { PushRejection($0) != .skippedByLegacyNode || !ids.contains($0.id) }
            + repaired.deadLetters
    }

    /// Replaces every row that a v0.6.3 node has under a different title. A full copy needs this because it carries no
    /// rename information.
    func repairAllTitles(asChange number: Int64) async throws(PeerFailure) -> [DeadLetter] {
        var outdated: [PushItem] = []
        try await readPeer(since: nil) { page async throws(PeerFailure) in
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

    private func repairTitles(
        since: Int64, among rows: [PushItem]
    ) async throws(PeerFailure) -> (items: [PushItem], deadLetters: [DeadLetter]) {
        let remoteRows = try await peerRows(of: rows, since: since, pagesMax: .max)
        var outdated = rows.filter { item in
            item.memory.flatMap { own in remoteRows[item.id].map { !own.hasSameTitle(as: $0) } } ?? false
        }
        for index in outdated.indices { outdated[index].isOutdatedAtPeer = true }
        return (outdated, try await transmit(outdated).deadLetters)
    }

    private func transmit(
        _ page: [PushItem]
    ) async throws(PeerFailure) -> (deadLetters: [DeadLetter], postponed: [PushItem]) {
        let remoteRows = try await fetchRemoteRows(page)
        if let storeID = peer.client.kind.storeID {
            let origin = Change.origin(ofStore: storeID)
            return (try await filter.deliver(page.filter { !$0.changes.allSatisfy { $0.origin == origin } }), [])
        }
        guard peer.client.kind != .unknown else { return (try await filter.deliver(page), []) }
        var items = try await mergeNewerRows(remoteRows, into: page)
        // An earlier Mneme release handles renames itself, and would treat the deletion as permanent.
        if peer.client.kind != .legacy { for index in items.indices { items[index].isOutdatedAtPeer = false } }
        // Deleting a row also deletes its links and its role as a namespace's standard (standing instructions). Resend
        // those even if the node already has the new row, because an earlier attempt may have failed after sending the
        // row.
        var replaced = items.filter { $0.list == .memories && $0.isOutdatedAtPeer }
        items.removeAll { item in
            guard item.list == .memories, item.relayedAt != nil, let own = item.memory else { return false }
            return remoteRows[item.id].map { !own.isNewer(than: $0) } ?? false
        }
        let outdated = items.filter { item in
            guard item.isOutdatedAtPeer, let own = item.memory else { return false }
            return remoteRows[item.id].map { !own.hasSameTitle(as: $0) } ?? true
        }
        let start = peer.nowNanoseconds()
        let removal = try await removeRows(of: outdated, seen: remoteRows)
        var later: [PushItem] = []
        items.removeAll { item in
            guard item.list == .memories || item.list == .restores else { return false }
            if removal.refused.contains(where: { $0.id == item.id }) { return true }
            // A node that had an older row of the memory did not send this row, so the relay delay is unnecessary.
            guard remainingDelay(item) > 0, !(item.isOutdatedAtPeer && removal.foundAny) else { return false }
            later.append(item)
            return true
        }
        for index in items.indices where items[index].list == .restores {
            let id = items[index].id
            items[index].precedingRow = replaced.first { $0.id == id }?.json
        }
        let withheld = Set(later.map(\.id) + removal.refused.map(\.id))
        replaced.removeAll { withheld.contains($0.id) }
        return (removal.refused + (try await deliver(items, replacing: replaced, readAt: start)), later)
    }

    /// Deletes the rows that a v0.6.3 node has under other titles, unless something would be lost with them.
    /// - Parameter seen: The node's rows that have been merged here.
    private func removeRows(
        of items: [PushItem], seen: [String: Memory]
    ) async throws(PeerFailure) -> (refused: [DeadLetter], foundAny: Bool) {
        // If the node would reject the new row, for example for its size, it must keep the old one.
        let rejected = try await delivery.afterReads.dryRun(items)
        let rejectedIDs = Set(rejected.map(\.id))
        let saved = try await journal.save(items.filter { !rejectedIDs.contains($0.id) })
        let removal = try await PeerFailure.retryingOnce(requestCount: 2) { () async throws(PeerFailure) in
            try await delivery.removeRows(of: stillOutdated(saved.outdated, seen: seen))
        }
        return (rejected + saved.refused + removal.refused, removal.foundAny)
    }

    /// Reads the rows again just before each attempt to delete them, because a client may have edited one since, or
    /// another store may have replaced it.
    private func stillOutdated(_ items: [PushItem], seen: [String: Memory]) async throws(PeerFailure) -> [PushItem] {
        let latest = try await fetchRemoteRows(items)
        var outdated: [PushItem] = []
        for item in items where peer.client.kind == .legacy {
            if let row = latest[item.id], let own = item.memory {
                if own.hasSameTitle(as: row) { continue }
                if row.isNewer(than: own), row.updatedAt != seen[item.id]?.updatedAt {
                    throw PeerFailure(description: "memory \(item.id) was changed there during its rename")
                }
            }
            outdated.append(item)
        }
        return outdated
    }

    /// Sends the items, and what depends on the replaced rows. The node gets its own standards back first, so that
    /// changes of standards meet the state that it had before the deletion.
    /// - Parameter start: When the journal began to read the node.
    private func deliver(
        _ items: [PushItem], replacing replaced: [PushItem], readAt start: Int64
    ) async throws(PeerFailure) -> [DeadLetter] {
        guard !replaced.isEmpty else { return try await filter.deliver(PushItem.merging(items)) }
        let dependents = try await peer.read { (reader) throws(StoreError) in
            try reader.dependents(of: replaced, concurrentAfter: start - Self.relayDelayNanoseconds)
        }
        var deadLetters = try await delivery.afterReads.deliver(
            PushItem.merging(items + dependents).filter { !$0.isOfStandard })
        let journaled = try await journal.restore(replaced)
        deadLetters += try await journal.filter.deliver(items.filter(\.isOfStandard))
        let others = dependents.filter { $0.isOfStandard && !journaled.namespaces.contains($0.id) }
        return deadLetters + (try await filter.deliver(others)) + journaled.remaining
    }

    /// Fetches the peer's rows of the memories that are relayed or to be replaced. The response also reveals the kind
    /// of peer.
    private func fetchRemoteRows(_ items: [PushItem]) async throws(PeerFailure) -> [String: Memory] {
        let kind = peer.client.kind
        let outdated = items.filter(\.isOutdatedAtPeer)
        let relayed = items.filter { $0.relayedAt != nil }
        let rows = outdated + relayed.filter { $0.list == .memories } + items.filter(precedesRestore)
        // Deleting a row is safe only at a v0.6.3 node, so the kind is confirmed each time.
        guard !outdated.isEmpty || kind.storeID == nil && !rows.isEmpty || kind == .unknown && !relayed.isEmpty else {
            return [:]
        }
        let since = rows.compactMap { $0.memory.flatMap { Timestamp.parse($0.updatedAt) } }.min()
        return try await peerRows(
            of: rows, since: since ?? peer.nowNanoseconds(), pagesMax: outdated.isEmpty ? Self.relayPagesMax : .max)
    }

    /// Whether the memory was written before the peer processed its restore.
    private func precedesRestore(_ item: PushItem) -> Bool {
        guard let restored = restoreTimes[item.id], let written = item.memory.flatMap({ Timestamp.parse($0.updatedAt) })
        else { return false }
        return written <= restored
    }

    private func peerRows(
        of items: [PushItem], since: Int64, pagesMax: Int
    ) async throws(PeerFailure) -> [String: Memory] {
        let ids = Set(items.map(\.id))
        var found: [String: Memory] = [:]
        var pages = 0
        try await readPeer(since: since) { page in
            for row in page.rows where ids.contains(row.id) { found[row.id] = row }
            pages += 1
            return pages < pagesMax && found.count < ids.count
        }
        return found
    }

    /// Passes each page of the peer's rows to `body` until it returns false. If the peer has a store id, reading stops
    /// once it is identified.
    /// - Parameter since: the earliest `updated_at` that is included.
    private func readPeer(
        since: Int64?, _ body: (PeerPageReader.Page) async throws(PeerFailure) -> Bool
    ) async throws(PeerFailure) {
        var pages = PeerPageReader(
            peer.client, sender: peer.sender, since: since.map { Timestamp.text(nanoseconds: max($0, 1) - 1) })
        do throws(PeerFailure) {
            while let page = try await pages.next(), peer.client.kind.storeID == nil, try await body(page),
                !pages.isLikelyAtEnd
            {}
        } catch {
            // A server that only implements pushes receives them without these precautions.
            if !pages.isUnsupported { throw error }
        }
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

    /// The nanoseconds until a relayed item may be sent, or zero for a local change. After a large clock jump the item
    /// is due at once.
    private func remainingDelay(_ item: PushItem) -> Int64 {
        guard let relayedAt = item.relayedAt else { return 0 }
        let age = Timestamp.difference(peer.nowNanoseconds(), relayedAt)
        return age.magnitude < Self.relayDelayNanoseconds.magnitude ? Self.relayDelayNanoseconds - age : 0
    }
}
