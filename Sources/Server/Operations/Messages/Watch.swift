// Following the change stream: waiting for changes, and reading those that the caller may see.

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
            news = try await watcher.wait { [operations, caller] in isDue() || !operations.isAuthenticated(caller) }
        } catch {
            throw operations.failure(error, during: "watch")
        }
        try operations.reauthenticate(caller)
        return news
    }
}

/// An open watch, which returns every change after its position that the caller may see, in log order.
public struct Watch: Sendable {
    /// Encodes a change and the position after it. Without a change it encodes a progress report.
    public typealias Encoder = @Sendable (WatchPosition, Change?) -> [UInt8]

    /// A page ends once it has this size. A watcher that stops reading holds one page.
    private static let pageBytes = 16 << 10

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
        if isStopping() { throw OperationError(.service(.unavailable(reason: "this node is stopping"))) }
        var bytes = isBehind ? try await readPage(encode) : []
        if progressDue <= .now {
            lastProgress = .now
            bytes += encode(position, nil)
        }
        listener.caller.ticket?.spend(bytes: bytes.count)
        return bytes
    }

    private mutating func readPage(_ encode: @escaping Encoder) async throws(OperationError) -> [UInt8] {
        let (operations, caller, start, namespaces) = (listener.operations, listener.caller, position, namespaces)
        // There is no deadline, because a stream that has started can no longer be rejected.
        var context = ReadContext(client: caller.client, name: "watch")
        context.skipsOpenTransaction = true
        let page: (scan: ChangeScan?, bytes: [UInt8])
        do throws(ServiceError) {
            page = try await operations.service.read(context, in: nil) { (unconfined) throws(StoreError) in
                let reader = unconfined.viewed(from: caller.asAgent).restricted(to: caller.readableNamespaces)
                var bytes: [UInt8] = []
                let scan = try reader.scanChanges(after: start.number) { (change) throws(StoreError) in
                    if change.isWatched(in: namespaces), let seen = try reader.redacted(change),
                        seen.isWatched(in: namespaces)
                    {
                        bytes += encode(WatchPosition(cluster: start.cluster, number: change.number), seen)
                    }
                    return bytes.count < Self.pageBytes
                }
                return (scan, bytes)
            }
        } catch {
            throw operations.failure(error, during: "watch")
        }
        try operations.reauthenticate(caller)
        guard let scan = page.scan else { throw .positionTooOld }
        position.number = scan.through
        isBehind = !scan.isComplete
        return page.bytes
    }
}

extension Change {
    /// Changes to keys belong to the audit log, and those that exist only for federation peers change nothing here.
    fileprivate func isWatched(in watched: NamespaceSet?) -> Bool {
        guard kind != .key, kind != .signer, origin != Change.correction else { return false }
        if detail == Change.otherID { return false }
        return watched.map { namespaces.contains(where: $0.contains) } ?? true
    }
}

extension OperationError {
    fileprivate static let positionTooOld = lostPosition("the changes after this position are no longer retained")

    fileprivate static func lostPosition(_ cause: String) -> OperationError {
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
    private func watchedNamespaces(_ pattern: String, _ caller: Caller) throws(OperationError) -> NamespaceSet? {
        if pattern == "*" { throw .invalid("'*' matches no other namespace; use ** to watch all") }
        let grant = Grant(.read, in: pattern)
        guard let namespaces = NamespaceSet(.read, by: [grant]) else { return nil }
        try check(Validation.namespacePattern(pattern), of: "namespace")
        if caller.readableNamespaces?.names.contains(where: namespaces.contains) == false {
            try caller.authorize(.read, in: grant.root)
        }
        return namespaces
    }

    /// A new or restored cluster gets its identity and feature level a few heartbeats after it has a leader.
    func waitForWatchedCluster(_ caller: Caller) async throws(OperationError) -> UInt64 {
        let deadline = ContinuousClock.now + .milliseconds(caller.milliseconds(atMost: 1_000))
        while watchedCluster == nil, ContinuousClock.now < deadline {
            do { try await Task.sleep(for: .milliseconds(10)) } catch { break }
        }
        if let watchedCluster { return watchedCluster }
        let reason = """
            a watch needs feature level \(FeatureLevel.history), which the cluster reaches when all its members run \
            this release or a later one
            """
        throw OperationError(.service(.unavailable(reason: reason)))
    }
}
