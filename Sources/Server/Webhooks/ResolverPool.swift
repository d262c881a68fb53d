import NIOCore
import NIOPosix
import Synchronization

/// Resolves host names on dedicated threads, because the system resolver can block indefinitely.
///
/// A name never occupies more than one thread, and the number of queued lookups is bounded. Node shutdown does not wait
/// for a lookup.
public final class ResolverPool: Sendable {
    /// A blocking lookup that returns the addresses of a name, 4 or 16 bytes each.
    typealias Lookup = @Sendable (String) throws -> [[UInt8]]

    private struct Job {
        /// When the lookup started, or nil while it waits for a thread.
        var startedAt: NIODeadline?
        var waiters: [Int: EventLoopPromise<[[UInt8]]>]
    }

    private struct State {
        var jobs: [String: Job] = [:]
        var waitersCount = 0
        var isStopped = false
    }

    private static let stopping = WebhookTarget.Problem(description: "this node is stopping")

    private let pool: NIOThreadPool
    private let waitingMax: Int
    private let stuckAfter: TimeAmount
    private let lookup: Lookup
    private let state = Mutex(State())

    /// Creates a pool that uses the system resolver.
    public convenience init() { self.init { try SocketAddresses.resolve(host: $0) } }

    /// - Parameters:
    ///   - waitingMax: The maximum number of names that may wait for a thread.
    ///   - stuckAfter: The time after which a lookup's thread counts as stuck.
    init(
        threads: Int = 4, waitingMax: Int = 16, stuckAfter: TimeAmount = WebhookSender.timeout,
        lookup: @escaping Lookup
    ) {
        pool = NIOThreadPool(numberOfThreads: threads)
        self.waitingMax = waitingMax
        self.stuckAfter = stuckAfter
        self.lookup = lookup
        pool.start()
    }

    /// Resolves `host` into `promise`. Concurrent requests for the same name share one lookup.
    /// - Returns: A closure that cancels the wait and fails the promise.
    func resolve(host: String, _ promise: EventLoopPromise<[[UInt8]]>) -> @Sendable () -> Void {
        var isNew = false
        var number = 0
        let problem = state.withLock { state in
            isNew = state.jobs[host] == nil
            if let problem = refusal(state, isNew: isNew) { return problem as String? }
            state.waitersCount += 1
            number = state.waitersCount
            state.jobs[host, default: Job(waiters: [:])].waiters[number] = promise
            return nil
        }
        if let problem {
            promise.fail(WebhookTarget.Problem(description: "cannot resolve '\(host)': \(problem)"))
            return {}
        }
        if isNew { pool.submit { [self] in run(host, isActive: $0 == .active) } }
        return { [self, number] in
            let promise = state.withLock { $0.jobs[host]?.waiters.removeValue(forKey: number) }
            promise?.fail(WebhookTarget.Problem(description: "the lookup of '\(host)' was cancelled"))
        }
    }

    /// Returns the IP addresses of `host` as text. It waits for at most five seconds.
    public func addresses(of host: String, on loop: any EventLoop) async throws -> [String] {
        let promise = loop.makePromise(of: [[UInt8]].self)
        let cancel = resolve(host: host, promise)
        let deadline = loop.scheduleTask(in: .seconds(5), cancel)
        defer { deadline.cancel() }
        let found = try await withTaskCancellationHandler {
            try await promise.futureResult.get()
        } onCancel: {
            cancel()
        }
        return try found.compactMap { try SocketAddress(packedIPAddress: ByteBuffer(bytes: $0), port: 0).ipAddress }
    }

    private func refusal(_ state: State, isNew: Bool) -> String? {
        if state.isStopped { return "this node is stopping" }
        guard isNew else { return nil }
        let now = NIODeadline.now()
        let stuck = state.jobs.values.count { job in job.startedAt.map { now - $0 >= stuckAfter } ?? false }
        if stuck >= pool.numberOfThreads { return "all \(stuck) resolver threads are stuck resolving other names" }
        let waiting = state.jobs.values.count { $0.startedAt == nil }
        return waiting >= waitingMax ? "\(waiting) other names are waiting for a resolver thread" : nil
    }

    /// Performs one lookup on a pool thread.
    private func run(_ host: String, isActive: Bool) {
        // All waiters may have cancelled while the job was queued.
        let unwanted: Job? = state.withLock { state in
            guard isActive, state.jobs[host]?.waiters.isEmpty == false else {
                return state.jobs.removeValue(forKey: host) ?? Job(waiters: [:])
            }
            state.jobs[host]?.startedAt = .now()
            return nil
        }
        if let unwanted {
            for promise in unwanted.waiters.values { promise.fail(Self.stopping) }
            return
        }
        let result = Result { try lookup(host) }
        let waiters = state.withLock { $0.jobs.removeValue(forKey: host)?.waiters } ?? [:]
        for promise in waiters.values { promise.completeWith(result) }
    }

    /// Fails all pending lookups. Call it before their event loops shut down. A thread that is blocked in the system
    /// resolver exits when that call returns.
    public func stop() {
        let waiters = state.withLock { state in
            state.isStopped = true
            defer { state.jobs = [:] }
            return state.jobs.values.flatMap(\.waiters.values)
        }
        for promise in waiters { promise.fail(Self.stopping) }
        pool.shutdownGracefully { _ in }
    }
}
