import APICodec
import JSON
/// Brings items to one peer, and finds out what it made of them.
///
/// If the peer will not take an item of a push, that item is singled out so that it does not block those behind it. A
/// peer's own trouble must never be blamed on an item.
import LegacySync
import MnemeHTTPClient
import StateMachine

/// A peer that cannot be told anything right now.
package struct PeerFailure: Error, CustomStringConvertible {
    package var description: String
    /// What it asked for with `Retry-After`.
    var pauseSeconds: Int64?
}

struct PeerDelivery: Sendable {
    typealias Post =
        @Sendable (_ body: [UInt8], _ key: String?, _ itemsCount: Int) async throws(ExchangeError) -> HTTPResponse
    /// What a peer may need first: the memories at both ends of a link.
    typealias Related = @Sendable (PushItem) async throws(PeerFailure) -> [PushItem]

    private static let itemsMax = 500
    /// Each is a commit of its own at a peer.
    private static let pendingsMax = 20
    /// However long a peer asks for: who was away is to have everything within a minute of its return.
    private static let pauseSecondsMax: Int64 = 30

    let sender: String
    var storeID: @Sendable () -> String? = { nil }
    let post: Post
    let related: Related

    /// - Returns: what the peer refused for good.
    func deliver(_ items: [PushItem]) async throws(PeerFailure) -> [ParkedItem] {
        try await deliver(items, isDryRun: false).parked
    }

    /// Deletes a v0.6.3 node's rows of these memories, to make way for their present ones.
    /// - Returns: the items whose rows stay because the node refuses them or their deletion, and whether any row was there.
    func removeRows(of items: [PushItem]) async throws(PeerFailure) -> (refused: [ParkedItem], foundAny: Bool) {
        // A row that the node would refuse, for its size for example, must not cost it the one that it has.
        let refused = try await deliver(items, isDryRun: true).parked
        let refusedIDs = Set(refused.map(\.id))
        let deletions = items.filter { !refusedIDs.contains($0.id) }.map { item in
            var deletion = item
            deletion.list = .deletions
            deletion.json = JSONValue.string(item.id).encoded()
            deletion.presenceTime = nil
            return deletion
        }
        let result = try await deliver(deletions, isDryRun: false)
        return (refused + result.parked, result.deletedCount > 0)
    }

    private struct Outcome {
        var parked: [ParkedItem] = []
        var deletedCount = 0
    }

    private func deliver(_ items: [PushItem], isDryRun: Bool) async throws(PeerFailure) -> Outcome {
        var outcome = Outcome()
        for list in PushList.allCases {
            let batches = SyncProtocol.batches(
                of: items.filter { $0.list == list }, countMax: list == .pendings ? Self.pendingsMax : Self.itemsMax
            ) { $0.json.count + ($0.precedingRow?.count ?? 0) }
            for batch in batches {
                try await SyncProtocol.bisect(batch) { part async throws(PeerFailure) in
                    try await settle(part, isDryRun: isDryRun, &outcome)
                }
            }
        }
        return outcome
    }

    /// Sends the items together, and dead-letters a single item that the peer rejects.
    /// - Returns: false if the peer rejected some of several items.
    private func settle(_ items: [PushItem], isDryRun: Bool, _ outcome: inout Outcome) async throws(PeerFailure) -> Bool
    {
        guard let rejection = try await tell(items, isDryRun: isDryRun, &outcome) else { return true }
        if rejection == .missing {
            // The peer never had the memory live, or has it archived already. Getting it once more does no harm.
            var withRows: [PushItem] = []
            for var item in items where item.precedingRow == nil {
                item.precedingRow = try await related(item).first?.json
                if item.precedingRow != nil { withRows.append(item) }
            }
            outcome.parked += try await deliver(withRows)
        } else if items.count > 1 {
            return false
        } else if let item = items.first {
            if item.list == .links || item.list == .standards {
                for memory in try await related(item) { _ = try await tell([memory], &outcome) }
                if try await tell([item], &outcome) == nil { return true }
            }
            outcome.parked += item.parked(rejection.storedText)
        }
        return true
    }

    /// - Returns: why something of it was not taken; nil when all of it was.
    private func tell(
        _ items: [PushItem], isDryRun: Bool = false, _ outcome: inout Outcome
    ) async throws(PeerFailure) -> PushRejection? {
        // Another node may be telling the peer by now, and newer things.
        guard !Task.isCancelled else { throw PeerFailure(description: "this node is no longer the one to tell it") }
        let answer: HTTPResponse
        do throws(ExchangeError) {
            answer = try await post(body(items, isDryRun: isDryRun), items.count == 1 ? items[0].id : nil, items.count)
        } catch {
            throw PeerFailure(description: "\(error)")
        }
        guard (200..<300).contains(answer.status) else { return try await rejection(answer) }
        // A page of some other server would count as an acknowledgement for ever.
        guard let report = Self.report(answer) else {
            throw PeerFailure(
                description: "answered \(answer.status), but not as a store does: \(answer.bodyText.prefix(80))")
        }
        let ids = Set((report["ids"]?.arrayValue ?? []).map(\.stringValue))
        if !isDryRun, !ids.isEmpty, !items.allSatisfy({ ids.contains($0.id) }) {
            return .error("\(answer.status), but its `ids` lack the id that was pushed")
        }
        outcome.deletedCount += min(max(0, report["deleted"]?.integerValue ?? 0), items.count)
        let list = items.first?.list
        let isOurs = answer.header("x-mneme-applied-index") != nil
        if report["skipped"]?.integerValue ?? 0 > 0 { return isOurs ? .skipped : .skippedByLegacyNode }
        return list == .archives && report["noop"]?.integerValue ?? 0 > 0 ? .missing : nil
    }

    /// - Returns: the reason, if the error is about the items.
    /// - Throws: if it is about the peer or this store.
    private func rejection(_ answer: HTTPResponse) async throws(PeerFailure) -> PushRejection {
        let text = answer.excerpt
        switch answer.status {
        case 400 where answer.rejectsSender:
            throw PeerFailure(description: "answered 400: \(text)")
        case 400, 409, 413, 422: return .error("\(answer.status): \(text)")
        default:
            // Something on the way may not let one text through. Who refuses also an empty push refuses this store.
            let isOfItem = (401..<500).contains(answer.status) && !Self.passing.contains(answer.status)
            if isOfItem, try await takesAnything() { return .error("\(answer.status): \(text)") }
            throw PeerFailure(
                description: "answered \(answer.status)\(text.isEmpty ? "" : ": \(text)")",
                pauseSeconds: answer.header("retry-after").flatMap { Int64($0) }.map {
                    min(max(0, $0), Self.pauseSecondsMax)
                })
        }
    }

    /// Statuses that say: not now.
    private static let passing: Set<Int> = [408, 425, 429]

    private func takesAnything() async throws(PeerFailure) -> Bool {
        do throws(ExchangeError) {
            return Self.report(try await post(body([], isDryRun: false), nil, 0)) != nil
        } catch {
            throw PeerFailure(description: "\(error)")
        }
    }

    /// nil: not the answer of a store.
    private static func report(_ answer: HTTPResponse) -> JSONValue? {
        guard (200..<300).contains(answer.status), let report = answer.json else { return nil }
        return report["applied"]?.integerValue == nil ? nil : report
    }

    private func body(_ items: [PushItem], isDryRun: Bool) -> [UInt8] {
        var writer = JSONWriter(capacity: 256 + items.reduce(0) { $0 + $1.json.count + 1 })
        writer.beginObject()
        writer.key("dry_run")
        writer.bool(isDryRun)
        let list = items.first?.list ?? .memories
        func write(_ list: PushList, _ elements: [[UInt8]]) {
            writer.key(text: list.rawValue)
            writer.beginArray()
            for element in elements { writer.raw(element) }
            writer.endArray()
        }
        let precedingRows = items.compactMap(\.precedingRow)
        // v0.6.3 wants the list of memories in every push, also an empty one.
        if list != .memories { write(.memories, precedingRows) }
        if list == .restores, !precedingRows.isEmpty { write(.archives, items.map(\.json)) }
        write(list, items.map(\.json))
        writer.key("sender_agent_id")
        writer.string(sender)
        // v0.6.3 ignores these fields.
        if let storeID = storeID() {
            writer.key("sender_store_id")
            writer.string(storeID)
            let times = items.compactMap(\.presenceTime)
            if !times.isEmpty {
                writer.key(text: list == .memories ? "revival_times" : "removal_times")
                writer.raw(times.json.encoded())
            }
        }
        writer.endObject()
        return writer.bytes
    }
}
