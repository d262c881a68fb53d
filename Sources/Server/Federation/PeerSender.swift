import APICodec
/// Decides which items a peer gets, and when, so that its merge rules destroy nothing. `PeerDelivery` sends them.
///
/// A Mneme store gets every item except those that it sent itself. A v0.6.3 node needs three precautions:
///
/// - It merges by title and cannot rename. So its row of a renamed memory is deleted before any row of the page is sent,
///   after a check that the row has no newer text.
/// - It keeps no tombstones, and its pushes do not say which address they come from. A row that is relayed back to it
///   can undo a deletion that is on its way here. So a relayed row is sent only if the node lacks it, and only after
///   such a deletion has had time to arrive. This also holds for a Mneme build that has no store id.
/// - It dates a restored row by the arrival of the restore. So its row is merged here before an earlier write is sent,
///   and apply then dates that write after it.
import MnemeHTTPClient
import StateMachine

package struct PeerSender: Sendable {
    /// How long a row from another store waits before it is relayed to a v0.6.3 node.
    static let relayDelayNanoseconds: Int64 = 2_000_000_000
    /// Pages of the peer that are searched for relayed rows. Those that are not found are simply sent.
    private static let relayPagesMax = 2
    private static let restoreTimesMax = 10_000

    private let peer: PeerContext
    private let delivery: PeerDelivery
    /// Relayed rows that wait for their delay to pass.
    private var postponed: [PushItem] = []
    /// When a v0.6.3 node confirmed the restore of each memory.
    private var restoreTimes: [String: Int64] = [:]

    package init(_ peer: PeerContext) {
        self.peer = peer
        delivery = PeerDelivery(
            sender: peer.sender, storeID: peer.storeID,
            post: { (body, key, count) async throws(ExchangeError) in
                try await peer.client.push(body, key: key, itemsCount: count)
            },
            related: { item async throws(PeerFailure) in
                try await peer.read { (reader) throws(StoreError) in try reader.prerequisites(of: item) }
            })
    }

    /// Nanoseconds until the first postponed row is due; nil if none waits.
    package var postponedWait: Int64? { postponed.map(remainingDelay).min() }

    /// Takes over the rows that a previous leader may have postponed.
    mutating func postpone(_ items: [PushItem]) {
        postponed += items.filter { $0.relayedAt != nil && $0.list == .memories }
    }

    /// Sends the items, and the postponed rows that are due.
    /// - Returns: what the peer refused.
    package mutating func send(_ page: [PushItem]) async throws(PeerFailure) -> [ParkedItem] {
        let due = postponed.filter { remainingDelay($0) == 0 }
        let result = try await transmit(PushItem.merging(try await current(due) + page))
        if restoreTimes.count > Self.restoreTimesMax { restoreTimes = [:] }
        for item in page where item.list == .restores { restoreTimes[item.id] = peer.nowNanoseconds() }
        postponed = PushItem.merging(postponed.filter { !due.contains($0) } + result.postponed)
        guard case let skipped = result.parked.filter({ PushRejection($0) == .skippedByLegacyNode }), !skipped.isEmpty
        else { return result.parked }
        // v0.6.3 skips a row whose id it has under another title.
        let rows = (due + page).filter { item in item.list == .memories && skipped.contains { $0.id == item.id } }
        guard let since = rows.compactMap({ $0.memory.flatMap { Timestamp.parse($0.createdAt) } }).min() else {
            return result.parked
        }
        let repaired = try await repairTitles(since: since, among: rows)
        let ids = Set(repaired.items.map(\.id))
        return result.parked.filter { PushRejection($0) != .skippedByLegacyNode || !ids.contains($0.id) }
            + repaired.parked
    }

    /// Replaces every row that a v0.6.3 node has under another title. A copy of the store does not say what was renamed.
    func repairAllTitles(asChange number: Int64) async throws(PeerFailure) -> [ParkedItem] {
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
        return try await transmit(PushItem.merging(outdated)).parked
    }

    private func repairTitles(
        since: Int64, among rows: [PushItem]
    ) async throws(PeerFailure) -> (items: [PushItem], parked: [ParkedItem]) {
        let shown = try await peerRows(of: rows, since: since, pagesMax: .max)
        var outdated = rows.filter { item in
            item.memory.flatMap { own in shown[item.id].map { !own.hasSameTitle(as: $0) } } ?? false
        }
        for place in outdated.indices { outdated[place].isOutdatedAtPeer = true }
        return (outdated, try await transmit(outdated).parked)
    }

    private func transmit(_ page: [PushItem]) async throws(PeerFailure) -> (parked: [ParkedItem], postponed: [PushItem])
    {
        let shown = try await inspect(page)
        if let storeID = peer.client.kind.storeID {
            let origin = Change.origin(ofStore: storeID)
            return (try await delivery.deliver(page.filter { !$0.changes.allSatisfy { $0.origin == origin } }), [])
        }
        guard peer.client.kind != .unknown else { return (try await delivery.deliver(page), []) }
        var items = try await mergeNewerRows(shown, into: page)
        // An earlier Mneme build renames by itself, and would keep a deletion for good.
        if peer.client.kind != .legacy { for place in items.indices { items[place].isOutdatedAtPeer = false } }
        // Their links and standards are sent even if the node has the new row: an earlier attempt may have failed there.
        var replaced = items.filter { $0.list == .memories && $0.isOutdatedAtPeer }
        items.removeAll { item in
            guard item.list == .memories, item.relayedAt != nil, let own = item.memory else { return false }
            return shown[item.id].map { !own.isNewer(than: $0) } ?? false
        }
        let outdated = items.filter { item in
            guard item.isOutdatedAtPeer, let own = item.memory else { return false }
            return shown[item.id].map { !own.hasSameTitle(as: $0) } ?? true
        }
        let removal = try await delivery.removeRows(of: outdated)
        var later: [PushItem] = []
        items.removeAll { item in
            guard item.list == .memories || item.list == .restores else { return false }
            if removal.refused.contains(where: { $0.id == item.id }) { return true }
            // A node that had an older row of the memory is not the one that sent this row.
            guard remainingDelay(item) > 0, !(item.isOutdatedAtPeer && removal.foundAny) else { return false }
            later.append(item)
            return true
        }
        for place in items.indices where items[place].list == .restores {
            let id = items[place].id
            items[place].precedingRow = replaced.first { $0.id == id }?.json
        }
        let withheld = Set(later.map(\.id) + removal.refused.map(\.id))
        replaced.removeAll { withheld.contains($0.id) }
        let dependents =
            replaced.isEmpty
            ? []
            : try await peer.read { [replaced] (reader) throws(StoreError) in
                try reader.dependents(of: replaced)
            }
        return (removal.refused + (try await delivery.deliver(PushItem.merging(items + dependents))), later)
    }

    /// Asks the peer for its rows of the memories that are relayed or to be replaced. That also reveals its kind.
    private func inspect(_ items: [PushItem]) async throws(PeerFailure) -> [String: Memory] {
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

    /// Passes each page of the peer to `body`, while that returns true. A store with an id is only identified.
    /// - Parameter since: the earliest `updated_at` that is included.
    private func readPeer(
        since: Int64?, _ body: (PeerPages.Page) async throws(PeerFailure) -> Bool
    ) async throws(PeerFailure) {
        var pages = PeerPages(
            peer.client, sender: peer.sender, since: since.map { Timestamp.text(nanoseconds: max($0, 1) - 1) })
        do throws(PeerFailure) {
            while let page = try await pages.next(), peer.client.kind.storeID == nil, try await body(page),
                !pages.isLikelyAtEnd
            {}
        } catch {
            // A server that only takes pushes gets them without these precautions.
            if !pages.isUnsupported { throw error }
        }
    }

    /// Merges the peer's rows that are newer than the items, since they may be about to be deleted there.
    /// - Returns: the items as they are afterwards.
    private func mergeNewerRows(
        _ shown: [String: Memory], into items: [PushItem]
    ) async throws(PeerFailure) -> [PushItem] {
        let newer = items.compactMap { item in
            item.memory.flatMap { own in shown[item.id].flatMap { $0.isNewer(than: own) ? $0 : nil } }
        }
        if !newer.isEmpty { try await PeerCatchUp(peer).merge(PeerPages.Page(rows: newer), acked: .max) }
        guard !newer.isEmpty || items.contains(where: { $0.isOutdatedAtPeer || $0.relayedAt != nil }) else {
            return items
        }
        return try await current(items)
    }

    private func current(_ items: [PushItem]) async throws(PeerFailure) -> [PushItem] {
        guard !items.isEmpty else { return [] }
        return try await peer.read { (reader) throws(StoreError) in try reader.current(items) }
    }

    /// Zero for a change that was made here. A clock that jumps cannot lengthen the delay.
    private func remainingDelay(_ item: PushItem) -> Int64 {
        guard let relayedAt = item.relayedAt else { return 0 }
        let age = Timestamp.difference(peer.nowNanoseconds(), relayedAt)
        return age.magnitude < Self.relayDelayNanoseconds.magnitude ? Self.relayDelayNanoseconds - age : 0
    }
}
