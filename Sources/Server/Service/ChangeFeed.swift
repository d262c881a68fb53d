import MnemeStore
import Retry
import Synchronization

/// Tells the watchers of one node when to read the change stream.
///
/// The feed holds no changes. Each watcher reads the `changes` table at its own pace, so a slow one costs no memory.
/// While there are watchers, one task follows the stream and wakes those whose namespaces have changed, so an idle one
/// costs no reads.
public final class ChangeFeed: Sendable {
    /// What happened since a watcher's previous wait. It is valid only if the watcher has read the stream to its end
    /// after every wait that reported changes.
    public struct News: Sendable {
        /// The watcher has no unread change up to this change number, and may skip there.
        public var quietThrough: Int64
        public var hasChanges: Bool
    }

    /// One watcher's registration. It ends with its last reference, even if the watcher never waited.
    public final class Watcher: Sendable {
        private let feed: ChangeFeed
        private let id: UInt64
        private let wakes: AsyncStream<Void>

        fileprivate init(_ feed: ChangeFeed, id: UInt64, wakes: AsyncStream<Void>) {
            self.feed = feed
            self.id = id
            self.wakes = wakes
        }

        deinit { feed.state.withLock { $0.remove(id) } }

        /// Waits for a change in the watcher's namespaces. The first wait reports changes at once, and any wait may
        /// end early.
        /// - Parameter isDue: Ends the wait when it returns true. The feed calls it four times a second, so that an
        ///   idle watcher needs no timer.
        /// - Throws: If this node can no longer tell whether there are changes.
        public func wait(until isDue: @escaping @Sendable () -> Bool) async throws(ServiceError) -> News {
            feed.state.withLock { $0.entries[id]?.isDue = isDue }
            for await _ in wakes { break }
            return try feed.state.withLock { (state) throws(ServiceError) in try state.takeNews(of: id) }
        }
    }

    private typealias Wake = AsyncStream<Void>.Continuation

    private struct Entry {
        var agent: String
        var namespaces: NamespaceSet?
        var wake: Wake
        /// The change number after which the watcher may have unread changes, or nil if it has none.
        var unreadAfter: Int64? = 0
        var isDue: (@Sendable () -> Bool)?
        var failure: ServiceError?

        var names: [String] { namespaces?.names ?? [ChangeFeed.everywhere] }
    }

    private struct State {
        var entries: [UInt64: Entry] = [:]
        /// The watchers by the namespaces and subtree roots that they name.
        var idsByName: [String: Set<UInt64>] = [:]
        var countsByAgent: [String: Int] = [:]
        var lastID: UInt64 = 0
        /// The change number through which watchers have been woken, or nil before the first scan.
        var head: Int64?
        var running: (task: Task<Void, Never>, wake: Wake)?

        mutating func add(_ entry: Entry) -> UInt64 {
            lastID += 1
            entries[lastID] = entry
            for name in entry.names { idsByName[name, default: []].insert(lastID) }
            countsByAgent[entry.agent, default: 0] += 1
            return lastID
        }

        mutating func remove(_ id: UInt64) {
            guard let entry = entries.removeValue(forKey: id) else { return }
            for name in entry.names {
                idsByName[name]?.remove(id)
                if idsByName[name]?.isEmpty == true { idsByName[name] = nil }
            }
            countsByAgent[entry.agent]? -= 1
            if countsByAgent[entry.agent] == 0 { countsByAgent[entry.agent] = nil }
            guard entries.isEmpty else { return }
            running.take()?.task.cancel()
            head = nil
        }

        mutating func takeNews(of id: UInt64) throws(ServiceError) -> News {
            if let failure = entries[id]?.failure { throw failure }
            let unreadAfter = entries[id]?.unreadAfter
            entries[id]?.unreadAfter = nil
            entries[id]?.isDue = nil
            return News(quietThrough: unreadAfter ?? head ?? 0, hasChanges: unreadAfter != nil)
        }

        /// Records the changes after `head`, and returns the watchers to wake.
        /// - Parameter changed: The namespaces of those changes, or nil if they are unknown.
        mutating func advance(to number: Int64, changed: Set<String>?) -> [Wake] {
            let affected = changed.map { $0.flatMap(ids(watching:)) + (idsByName[everywhere] ?? []) }
            var wakes: [Wake] = []
            for id in affected ?? Array(entries.keys) {
                guard let entry = entries[id], entry.unreadAfter == nil else { continue }
                entries[id]?.unreadAfter = head ?? 0
                wakes.append(entry.wake)
            }
            head = number
            return wakes
        }

        private func ids(watching namespace: String) -> [UInt64] {
            let bytes = namespace.utf8
            let ends = bytes.indices.filter { bytes[$0] == UInt8(ascii: "/") } + [bytes.endIndex]
            return ends.flatMap { idsByName[String(decoding: bytes[..<$0], as: UTF8.self)] ?? [] }
                .filter { entries[$0]?.unreadAfter == nil && entries[$0]?.namespaces?.contains(namespace) == true }
        }
    }

    /// The name under which the watchers of all namespaces are listed. No namespace is empty.
    private static let everywhere = ""
    /// The pause after a scan. Each scan makes apply commit its open transaction.
    private static let scanPause = Duration.milliseconds(100)
    private static let dueCheckPause = Duration.milliseconds(250)
    private static let quorumCheckPause = Duration.seconds(1)
    /// Longer than an election, so that a change of leader ends no watch.
    private static let quorumTimeoutMilliseconds = 4_000

    private let service: any MemoryService
    private let limit: SharedLimit
    private let state = Mutex(State())

    public init(service: any MemoryService, watchersMax: Int) {
        self.service = service
        limit = SharedLimit(capacity: watchersMax)
        service.observeChanges { [weak self] in self?.state.withLock { $0.running?.wake }?.yield() }
    }

    /// Registers a watcher.
    /// - Parameter namespaces: The namespaces whose changes wake it, or nil for all changes.
    /// - Throws: `overloaded` if the agent's share of the watchers is in use.
    public func addWatcher(of namespaces: NamespaceSet?, for agent: String) throws(ServiceError) -> Watcher {
        let (wakes, wake) = Self.makeWakes()
        let id = try state.withLock { (state) throws(ServiceError) in
            guard limit.available(held: state.countsByAgent[agent] ?? 0, total: state.entries.count) > 0 else {
                throw .overloaded(
                    reason: """
                        this node allows at most \(limit.capacity) watchers, and this agent's share of them is in use; \
                        close some, or use another node
                        """)
            }
            if state.running == nil {
                let (changes, changed) = Self.makeWakes()
                state.running = (Task.detached { await self.run(changes) }, changed)
            }
            return state.add(Entry(agent: agent, namespaces: namespaces, wake: wake))
        }
        return Watcher(self, id: id, wakes: wakes)
    }

    /// Returns a signal that is initially set, and that remembers at most one wake.
    private static func makeWakes() -> (AsyncStream<Void>, Wake) {
        let (wakes, wake) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        wake.yield()
        return (wakes, wake)
    }

    // MARK: While there are watchers

    private func run(_ changes: AsyncStream<Void>) async {
        await withDiscardingTaskGroup { group in
            group.addTask {
                while await Task.pause(for: Self.dueCheckPause) {
                    self.wake { $0.entries.values.filter { $0.isDue?() == true }.map(\.wake) }
                }
            }
            group.addTask { while await Task.pause(for: Self.quorumCheckPause) { await self.checkQuorum() } }
            for await _ in changes {
                do throws(ServiceError) { while try await !scan(), !Task.isCancelled {} } catch { endWatches(error) }
                guard await Task.pause(for: Self.scanPause) else { return }
            }
        }
    }

    /// Reads the changes after `head` and wakes their watchers.
    /// - Returns: Whether the scan reached the end of the stream.
    private func scan() async throws(ServiceError) -> Bool {
        let head = state.withLock { $0.head }
        let (progress, changed) = try await service.read { (reader) throws(StoreError) -> (ChangeScan, Set<String>?) in
            // Nil wakes every watcher, which a move to or from this shard must do.
            var changed: Set<String>? = []
            let progress = try head.flatMap { (head) throws(StoreError) in
                try reader.scanChanges(after: head) { change in
                    if change.kind == .handover { changed = nil } else { changed?.formUnion(change.namespaces) }
                    return true
                }
            }
            guard let progress else { return (ChangeScan(toEndOf: reader), nil) }
            return (progress, changed)
        }
        wake { $0.advance(to: progress.through, changed: changed) }
        return progress.isComplete
    }

    /// Ends all watches if no majority confirms that this node is current. They would otherwise look merely quiet.
    private func checkQuorum() async {
        do {
            _ = try await service.readBarrier(.linearizable, timeoutMilliseconds: Self.quorumTimeoutMilliseconds)
        } catch {
            if case .overloaded = error { return }
            endWatches(error)
        }
    }

    private func endWatches(_ failure: ServiceError) {
        wake { state in
            for id in Array(state.entries.keys) { state.entries[id]?.failure = failure }
            return state.entries.values.map(\.wake)
        }
    }

    /// Changes the state and wakes the watchers that `body` returns. A cancelled task changes nothing, because the
    /// state may already belong to its successor.
    private func wake(_ body: (inout State) -> [Wake]) {
        for wake in state.withLock({ Task.isCancelled ? [] : body(&$0) }) { wake.yield() }
    }
}
