import APICodec
import JSON
import LegacySync
import MnemeHTTPClient
import MnemeStore

/// Sends items to one peer in batches and interprets its responses.
///
/// If the peer rejects a batch, the batch is bisected and the rejected item is dead-lettered (set aside for a later
/// retry), so that it does not block later items. A failure of the peer itself must never be attributed to an item.
struct PushDelivery: Sendable {
    typealias Post =
        @Sendable (_ body: [UInt8], _ key: String?, _ itemsCount: Int) async throws(ExchangeError) -> HTTPResponse
    /// Returns the rows that the peer needs before it can accept an item, such as the memories at both ends of a link.
    typealias Prerequisites = @Sendable (PushItem) async throws(PeerFailure) -> [PushItem]

    private static let itemsMax = 500
    /// The batch size for pending actions, which is small because a peer commits each one separately.
    private static let pendingsMax = 20

    let sender: String
    var storeID: @Sendable () -> String? = { nil }
    let post: Post
    let prerequisites: Prerequisites
    var retriesOnce = false

    /// Repeats a request once after an error response, because earlier reads may have used up a rate limit.
    var afterReads: PushDelivery {
        var delivery = self
        delivery.retriesOnce = true
        return delivery
    }

    /// Sends the items, list by list.
    /// - Returns: Dead letters for the items that the peer rejected.
    func deliver(_ items: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        try await deliver(items, isDryRun: false).deadLetters
    }

    /// Returns dead letters for the items that the peer would reject, and changes nothing there.
    func dryRun(_ items: [PushItem]) async throws(PeerFailure) -> [DeadLetter] {
        try await deliver(items, isDryRun: true).deadLetters
    }

    /// Deletes an ai-memory v0.6.3 node's rows of these memories, so that their current versions can replace them.
    /// - Returns: Dead letters for the items whose deletion the node rejected, and whether any row was deleted.
    func removeRows(of items: [PushItem]) async throws(PeerFailure) -> (refused: [DeadLetter], foundAny: Bool) {
        let deletions = items.map { item in
            var deletion = item
            deletion.list = .deletions
            deletion.json = JSONValue.string(item.id).encoded()
            deletion.presenceTime = nil
            return deletion
        }
        let result = try await deliver(deletions, isDryRun: false)
        return (result.deadLetters, result.deletedCount > 0)
    }

    private struct Outcome {
        var deadLetters: [DeadLetter] = []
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
                    try await deliverBatch(part, isDryRun: isDryRun, &outcome)
                }
            }
        }
        return outcome
    }

    /// Sends the items together, and dead-letters a single item that the peer rejects.
    /// - Returns: false if the peer rejected some of several items.
    private func deliverBatch(
        _ items: [PushItem], isDryRun: Bool, _ outcome: inout Outcome
    ) async throws(PeerFailure) -> Bool {
        guard let rejection = try await push(items, isDryRun: isDryRun, &outcome) else { return true }
        if rejection == .missing {
            // The peer never had the memory, or has already archived it. Sending the row again is harmless.
            var withRows: [PushItem] = []
            for var item in items where item.precedingRow == nil {
                item.precedingRow = try await prerequisites(item).first?.json
                if item.precedingRow != nil { withRows.append(item) }
            }
            outcome.deadLetters += try await deliver(withRows)
        } else if items.count > 1 {
            return false
        } else if let item = items.first {
            if item.list == .links || item.list == .standards {
                for memory in try await prerequisites(item) { _ = try await push([memory], &outcome) }
                if try await push([item], &outcome) == nil { return true }
            }
            outcome.deadLetters += item.deadLetters(rejection.storedText)
        }
        return true
    }

    private func push(
        _ items: [PushItem], isDryRun: Bool = false, _ outcome: inout Outcome
    ) async throws(PeerFailure) -> PushRejection? {
        guard retriesOnce else { return try await pushOnce(items, isDryRun: isDryRun, &outcome) }
        return try await PeerFailure.retryingOnce { () async throws(PeerFailure) in
            try await pushOnce(items, isDryRun: isDryRun, &outcome)
        }
    }

    /// Posts one push request.
    /// - Returns: The reason why the peer rejected at least one item, or nil if it accepted all of them.
    private func pushOnce(
        _ items: [PushItem], isDryRun: Bool, _ outcome: inout Outcome
    ) async throws(PeerFailure) -> PushRejection? {
        // After a leader change, the new leader may already be pushing newer changes.
        guard !Task.isCancelled else { throw PeerFailure(description: "this node is no longer the leader") }
        let response: HTTPResponse
        do throws(ExchangeError) {
            response = try await post(
                body(items, isDryRun: isDryRun), items.count == 1 ? items[0].id : nil, items.count)
        } catch {
            throw PeerFailure(description: "\(error)")
        }
        guard (200..<300).contains(response.status) else { return try await rejection(response) }
        // Check the body, or a 200 page from an unrelated web server would permanently count as an acknowledgement.
        guard let report = Self.report(response) else {
            throw PeerFailure(
                description: "status \(response.status) without a valid sync response: \(response.bodyText.prefix(80))")
        }
        let ids = Set((report["ids"]?.arrayValue ?? []).map(\.stringValue))
        if !isDryRun, !ids.isEmpty, !items.allSatisfy({ ids.contains($0.id) }) {
            return .error("\(response.status), but its `ids` lack the id that was pushed")
        }
        outcome.deletedCount += min(max(0, report["deleted"]?.integerValue ?? 0), items.count)
        let list = items.first?.list
        let isMneme = response.header("x-mneme-applied-index") != nil
        if report["skipped"]?.integerValue ?? 0 > 0 { return isMneme ? .skipped : .skippedByLegacyNode }
        return list == .archives && report["noop"]?.integerValue ?? 0 > 0 ? .missing : nil
    }

    /// Classifies an error response.
    /// - Returns: The rejection, if the error concerns the items.
    /// - Throws: `PeerFailure` if the error concerns the peer or this store.
    private func rejection(_ response: HTTPResponse) async throws(PeerFailure) -> PushRejection {
        let text = response.excerpt
        switch response.status {
        case 400 where response.rejectsSender:
            throw PeerFailure(description: "responded with status 400: \(text)")
        case 400, 409, 413, 422: return .error("\(response.status): \(text)")
        default:
            // A proxy or firewall may block one item's content. If an empty push is rejected too, the peer rejects this
            // store as a whole.
            let mayConcernItem =
                (401..<500).contains(response.status) && !HTTPResponse.transientClientErrors.contains(response.status)
            if mayConcernItem, try await emptyPushReport() != nil { return .error("\(response.status): \(text)") }
            throw PeerFailure(response)
        }
    }

    /// Sends an empty push, and returns nil if the peer does not accept it.
    func emptyPushReport() async throws(PeerFailure) -> JSONValue? {
        do throws(ExchangeError) {
            return Self.report(try await post(body([], isDryRun: false), nil, 0))
        } catch {
            throw PeerFailure(description: "\(error)")
        }
    }

    /// Returns the push report in the response, or nil if the response is not a valid sync response.
    private static func report(_ response: HTTPResponse) -> JSONValue? {
        guard (200..<300).contains(response.status), let report = response.json else { return nil }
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
        // v0.6.3 requires the `memories` list in every push, even if it is empty.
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
                writer.key(text: list == .memories || list == .standards ? "revival_times" : "removal_times")
                writer.raw(times.json.encoded())
            }
            let versions = list == .memories ? items.compactMap(\.earlierVersions) : []
            if !versions.isEmpty {
                writer.key("version_times")
                writer.raw(versions.json.encoded())
            }
        }
        writer.endObject()
        return writer.bytes
    }
}
