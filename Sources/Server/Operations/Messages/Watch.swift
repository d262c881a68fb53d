// Following the change stream: waiting for changes, and reading those that the caller may see.

import Retry

/// One caller's registration with the node's `ChangeFeed`.
public struct ChangeListener: Sendable {
    fileprivate let operations: MemoryOperations
    fileprivate let caller: Caller
    fileprivate let watcher: ChangeFeed.Watcher

    /// Waits for changes, as `ChangeFeed.Watcher.wait` does.
    /// - Throws: If the caller's key is no longer valid, or this node is cut off from the majority.
    public func wait(until isDue: @escaping @Sendable () -> Bool) async throws(OperationError) -> ChangeFeed.News {
        let news: ChangeFeed.News
        do throws(ServiceError) {
            news = try await watcher.wait { [operations, caller] in
                isDue() || !operations.authenticator.isAuthenticated(caller)
            }
        } catch {
            throw operations.failure(error, during: "watch")
        }
        try operations.authenticator.reauthenticate(caller)
        return news
    }
}

/// An open watch, which returns every change after its position that the caller may see, in log order.
public struct Watch: Sendable {
    /// Encodes a change and the text of the position after it. Without a change it encodes a progress report.
    public typealias Encoder = @Sendable (String, Change?) -> [UInt8]

    /// A page ends once it has this size. A watcher that stops reading holds one page.
    private static let pageBytes = 16 << 10
    /// The same bound for a page that goes to the node of a `FleetWatch`.
    private static let pageChangesMax = 256

    /// Everything before this position has been returned.
    public fileprivate(set) var position: WatchPosition
    fileprivate let namespaces: NamespaceSet?
    fileprivate let listener: ChangeListener
    fileprivate var isBehind = false
    fileprivate var lastProgress = ContinuousClock.now

    /// Waits for the next events and returns them encoded. The result may be empty.
    /// - Parameter isStopping: Whether the node is shutting down.
    /// - Throws: The reason why the watch cannot continue.
    public mutating func next(
        isStopping: @escaping @Sendable () -> Bool, encode: @escaping Encoder
    ) async throws(OperationError) -> [UInt8] {
        let progressDue = lastProgress + listener.operations.options.watchProgressInterval
        if !isBehind {
            let news = try await listener.wait { isStopping() || progressDue <= .now }
            position.number = max(position.number, news.quietThrough)
            isBehind = news.hasChanges
        }
        if listener.operations.fleetView.isInFleet {
            throw .unavailable("this cluster is now part of a fleet; resume the watch")
        }
        if isStopping() { throw OperationError(.service(.unavailable(reason: "this node is stopping"))) }
        var bytes = isBehind ? try await readPage(encode) : []
        if progressDue <= .now {
            lastProgress = .now
            bytes += encode(position.description, nil)
        }
        listener.caller.ticket?.spend(bytes: bytes.count)
        return bytes
    }

    private mutating func readPage(_ encode: @escaping Encoder) async throws(OperationError) -> [UInt8] {
        let page = try await read { [start = position, namespaces] (reader) throws(StoreError) in
            var bytes: [UInt8] = []
            let scan = try reader.scanChanges(after: start.number) { (change) throws(StoreError) in
                if let seen = try reader.watched(change, in: namespaces) {
                    bytes += encode(WatchPosition(cluster: start.cluster, number: change.number).description, seen)
                }
                return bytes.count < Self.pageBytes
            }
            return scan.map { (scan: $0, bytes: bytes) }
        }
        position.number = page.scan.through
        isBehind = !page.scan.isComplete
        return page.bytes
    }

    /// Returns this shard's next page for a `FleetWatch`. Until the deadline, it waits for one that is not empty.
    func changes(waitingUntil deadline: ContinuousClock.Instant) async throws(OperationError) -> ShardChanges {
        var page = ShardChanges(position: position)
        repeat {
            let news = try await listener.wait { deadline <= .now || listener.caller.client?.isEnding == true }
            page.position.number = max(page.position.number, news.quietThrough)
            if news.hasChanges { page = try await changes(after: page.position) }
            if listener.caller.client?.isEnding == true { break }
        } while page.isComplete && page.changes.isEmpty && ContinuousClock.now < deadline && !Task.isCancelled
        return page
    }

    private func changes(after start: WatchPosition) async throws(OperationError) -> ShardChanges {
        let reach = ShardReach(namespaces).limited(to: listener.caller.readableNamespaces)
        let followsMoves = listener.caller.routing.confinedShard == nil
        return try await read { (reader) throws(StoreError) -> ShardChanges? in
            var page = ShardChanges(position: start)
            let scan = try reader.scanChanges(after: start.number) { (change) throws(StoreError) in
                if followsMoves, let handover = try change.handover(), reach.overlaps(handover.subtree) {
                    page.handover = handover
                    page.handoverNumber = change.number
                } else if var seen = try reader.watched(change, in: namespaces) {
                    seen.before = nil
                    page.changes.append(seen)
                }
                return page.handover == nil && page.changes.count < Self.pageChangesMax
            }
            guard let scan, let fleet = reader.fleet, try !reader.hasMovedKeys(in: page.changes) else { return nil }
            page.position.number = page.handover == nil ? scan.through : page.handoverNumber - 1
            page.isComplete = scan.isComplete
            page.isLast = scan.isComplete && !reach.owners(in: fleet.map).contains(fleet.shardName)
            return page
        }
    }

    /// - Parameter body: Returns nil if the changes that it needs are no longer retained.
    private func read<Page: Sendable>(
        _ body: @escaping @Sendable (StoreReader) throws(StoreError) -> Page?
    ) async throws(OperationError) -> Page {
        let operations = listener.operations
        let caller = listener.caller
        try operations.fleetView.requireListed()
        // There is no deadline, because a stream that has started can no longer be rejected.
        var context = ReadContext(client: caller.client, name: "watch")
        context.skipsOpenTransaction = true
        let page: Page?
        do throws(ServiceError) {
            page = try await operations.service.read(context, in: nil) { (unconfined) throws(StoreError) in
                try body(unconfined.viewed(from: caller.asAgent).restricted(to: caller.readableNamespaces))
            }
        } catch {
            throw operations.failure(error, during: "watch")
        }
        try operations.authenticator.reauthenticate(caller)
        guard let page else { throw .positionTooOld }
        return page
    }
}

extension StoreReader {
    /// Whether a move has removed the key of a record's change. A watcher would take that for an erasure.
    fileprivate func hasMovedKeys(in changes: [Change]) throws(StoreError) -> Bool {
        let nameless = changes.filter { $0.record != nil && $0.record?.key == nil }
        guard !nameless.isEmpty else { return false }
        return try handovers().contains { mark, handover in
            nameless.contains { $0.number < mark.number && handover.subtree.contains($0.namespace ?? "") }
        }
    }

    /// Returns the change as a watch of these namespaces reports it, or nil if it does not.
    fileprivate func watched(_ change: Change, in watched: NamespaceSet?) throws(StoreError) -> Change? {
        guard change.isWatched(in: watched), let seen = try redacted(change) else { return nil }
        return seen.isWatched(in: watched) ? seen : nil
    }
}

extension Change {
    /// Changes to keys belong to the audit log, and those that exist only for federation peers change nothing here.
    fileprivate func isWatched(in watched: NamespaceSet?) -> Bool {
        guard kind != .key, kind != .signer, origin != Change.correction else { return false }
        if detail == Change.otherID || (kind == .purged && detail == Change.earlierText) { return false }
        return watched.map { namespaces.contains(where: $0.contains) } ?? true
    }
}

extension OperationError {
    static let positionTooOld = lostPosition("the changes after this position are no longer retained")

    static func lostPosition(_ cause: String) -> OperationError {
        OperationError(
            .gone("\(cause); list the memories again, and watch from the X-Mneme-Position header of that list"))
    }
}

extension MemoryOperations {
    /// Registers the caller for notice of changes.
    /// - Parameter namespaces: The namespaces of interest, or nil for all changes.
    public func listen(to namespaces: NamespaceSet? = nil, _ caller: Caller) throws(OperationError) -> ChangeListener {
        try caller.authorize(.read)
        do throws(ServiceError) {
            let watcher = try feed.addWatcher(of: namespaces, for: caller.name ?? "")
            return ChangeListener(operations: self, caller: caller, watcher: watcher)
        } catch {
            throw failure(error, during: "watch")
        }
    }

    /// Opens a watch.
    /// - Parameters:
    ///   - pattern: A namespace, `NAME/**` for a subtree, or `**`. Nil also means all namespaces.
    ///   - after: The text of the position to resume from, or nil to start now.
    public func watch(_ pattern: String?, after: String?, _ caller: Caller) async throws(OperationError) -> Watch {
        try caller.authorize(.read)
        let namespaces = try watchedNamespaces(pattern ?? Grant.everywhere, caller)
        let requested = try after.map(WatchPosition.init(parsing:))
        // After the barrier, this node has applied every position that any node of its cluster has issued.
        try await barrier(.linearizable, caller)
        let cluster = try await waitForWatchedCluster(caller)
        let state = try await read("watch", caller, isBrief: true) { (reader) throws(StoreError) in
            let hasGap = try reader.changes(after: requested?.number ?? .max, limit: 1, includesRecords: true).hasGap
            return (end: Change.lastNumber(atIndex: reader.appliedIndex), hasGap: hasGap)
        }.value
        let position = requested ?? WatchPosition(cluster: cluster, number: state.end)
        guard position.cluster == cluster else {
            throw .lostPosition("this position is from another cluster, or from before this cluster was restored")
        }
        guard position.number <= state.end else { throw .lostPosition("this position is ahead of the cluster's log") }
        if state.hasGap { throw .positionTooOld }
        return Watch(
            position: position, namespaces: namespaces,
            listener: try listen(to: namespaces ?? caller.readableNamespaces, caller))
    }

    /// Refuses a pattern of which the caller may read nothing, because that watch would stay silent for ever.
    func watchedNamespaces(_ pattern: String, _ caller: Caller) throws(OperationError) -> NamespaceSet? {
        if pattern == "*" { throw .invalid("'*' matches no other namespace; use ** to watch all") }
        let grant = Grant(.read, in: pattern)
        guard let namespaces = NamespaceSet(.read, by: [grant]) else { return nil }
        try check(Validation.namespacePattern(pattern), of: "namespace")
        if caller.readableNamespaces?.names.contains(where: namespaces.contains) == false {
            try caller.authorize(.read, in: grant.root)
        }
        return namespaces
    }

    /// A new or restored cluster gets its identity a few heartbeats after it has a leader.
    func waitForWatchedCluster(_ caller: Caller) async throws(OperationError) -> UInt64 {
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: 1_000))
        while watchedCluster == nil, ContinuousClock.now < deadline {
            guard await Task.pause(for: .milliseconds(10)) else { break }
        }
        if let watchedCluster { return watchedCluster }
        throw .unavailable("this node does not know the identity of its cluster yet")
    }
}
