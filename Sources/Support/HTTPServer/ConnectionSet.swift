import Logging
import NIOCore
import Synchronization

/// The state that all connections of one listener share: the connection limit, the memory budget, the timeout timer and
/// shutdown.
///
/// It is the handler of the listening channel, and is confined to that channel's event loop.
final class ConnectionSet: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    /// One timer checks all deadlines, because a timer per request costs more than parsing the request.
    private static let sweepInterval = TimeAmount.milliseconds(500)
    private static let warningInterval = TimeAmount.minutes(1)

    let options: HTTPServerOptions
    let handler: HTTPServer.Handler
    let executor: EventLoopTaskExecutor
    let logger: Logger
    var dates = HTTPDateCache()
    private(set) var isStopping = false
    private(set) var heldBytes = 0

    private let loop: any EventLoop
    private var members: [ObjectIdentifier: ServerConnection] = [:]
    private var holdings: [ObjectIdentifier: Int] = [:]
    private var listener: ChannelHandlerContext?
    private var isAcceptWithheld = false
    /// The connections that may make room, the longest idle last. Listed at most once per sweep, because that sorts them.
    private var idle: [(key: ObjectIdentifier, since: NIODeadline)] = []
    private var mayListIdle = true
    private var nextWarning = NIODeadline.distantPast
    private var timer: Scheduled<Void>?
    private var waiters: [EventLoopPromise<Void>] = []

    init(options: HTTPServerOptions, loop: any EventLoop, logger: Logger, handler: @escaping HTTPServer.Handler) {
        self.options = options
        self.loop = loop
        self.logger = logger
        self.handler = handler
        executor = EventLoopTaskExecutor(loop)
    }

    var count: Int { members.count }

    // MARK: Listener

    func channelActive(context: ChannelHandlerContext) {
        listener = context
        context.fireChannelActive()
        if isStopping { context.close(promise: nil) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        listener = nil
        stop(isGraceful: true)
        context.fireChannelInactive()
    }

    func read(context: ChannelHandlerContext) {
        let room = options.connectionsMax - members.count
        isAcceptWithheld = room < 0 || (room == 0 && longestIdle() == nil)
        if !isAcceptWithheld { context.read() }
    }

    // MARK: Connections

    func add(_ connection: ServerConnection) {
        members[ObjectIdentifier(connection)] = connection
        if timer == nil { scheduleSweep() }
        options.counters.openCount.add(1, ordering: .relaxed)
        if members.count >= options.connectionsMax { warnOfLimit() }
        if members.count > options.connectionsMax { evictLongestIdle() }
    }

    private func evictLongestIdle() {
        guard let oldest = longestIdle() else { return }
        options.counters.evictedCount.add(1, ordering: .relaxed)
        oldest.close()
    }

    /// A connection counts as idle only after `stallMilliseconds`, so that a new one has time to send its request.
    private func longestIdle() -> ServerConnection? {
        while let (key, since) = idle.last {
            if let connection = members[key], connection.isIdle, connection.lastProgress == since { return connection }
            idle.removeLast()
        }
        guard mayListIdle else { return nil }
        mayListIdle = false
        let limit = NIODeadline.now() - .milliseconds(options.stallMilliseconds)
        idle = members.compactMap {
            $0.value.isIdle && $0.value.lastProgress < limit ? ($0.key, $0.value.lastProgress) : nil
        }
        idle.sort { $0.since > $1.since }
        return longestIdle()
    }

    private func warnOfLimit() {
        guard nextWarning <= .now() else { return }
        nextWarning = .now() + Self.warningInterval
        logger.warning(
            """
            all \(options.connectionsMax) connections are in use: a new one replaces the longest idle one, or waits if \
            none is idle. To allow more clients, raise --max-connections and the open file limit
            """
        )
    }

    func remove(_ connection: ServerConnection) {
        hold(0, for: connection)
        if members.removeValue(forKey: ObjectIdentifier(connection)) != nil {
            options.counters.openCount.subtract(1, ordering: .relaxed)
        }
        if isAcceptWithheld, let listener { read(context: listener) }
        notifyIfEnded()
    }

    private func scheduleSweep() {
        timer = loop.assumeIsolated().scheduleTask(in: Self.sweepInterval) {
            let now = NIODeadline.now()
            for connection in self.members.values where connection.deadline < now { connection.close() }
            self.mayListIdle = true
            // The listener accepts a few connections at a time, so it can exceed the limit slightly.
            for _ in 0..<max(0, self.members.count - self.options.connectionsMax) { self.evictLongestIdle() }
            if self.isAcceptWithheld, let listener = self.listener { self.read(context: listener) }
            self.timer = nil
            if !self.members.isEmpty { self.scheduleSweep() }
        }
    }

    // MARK: Memory

    /// Records how many bytes a connection now holds. If that exceeds the memory budget, it closes the connections that
    /// have been stalled longest.
    /// - Returns: False if the total still exceeds the budget.
    @discardableResult func hold(_ bytes: Int, for connection: ServerConnection) -> Bool {
        let key = ObjectIdentifier(connection)
        if !holdings.isEmpty { heldBytes -= holdings.removeValue(forKey: key) ?? 0 }
        guard bytes > ServerConnection.smallBytesMax else { return true }
        if heldBytes + bytes > options.heldBytesMax { closeStalled(toFit: bytes) }
        holdings[key] = bytes
        heldBytes += bytes
        return heldBytes <= options.heldBytesMax || holdings.count == 1
    }

    private func closeStalled(toFit bytes: Int) {
        let limit = NIODeadline.now() - .milliseconds(options.stallMilliseconds)
        let stalled = holdings.keys.compactMap { members[$0] }.filter { $0.waitsForClient && $0.lastProgress < limit }
        for connection in stalled.sorted(by: { $0.lastProgress < $1.lastProgress })
        where heldBytes + bytes > options.heldBytesMax {
            connection.close()
        }
    }

    // MARK: Shutdown

    /// - Parameter isGraceful: Whether requests in progress get their responses before their connections close.
    func stop(isGraceful: Bool) {
        isStopping = true
        listener?.close(promise: nil)
        for connection in members.values { connection.presence.end() }
        for connection in members.values where !isGraceful || connection.isIdle { connection.close() }
        notifyIfEnded()
    }

    /// Succeeds when the listener and all connections are closed.
    func ended() -> EventLoopFuture<Void> {
        let promise = loop.makePromise(of: Void.self)
        waiters.append(promise)
        notifyIfEnded()
        return promise.futureResult
    }

    private func notifyIfEnded() {
        guard isStopping, listener == nil, members.isEmpty else { return }
        timer?.cancel()
        while let waiter = waiters.popLast() { waiter.succeed() }
    }
}
