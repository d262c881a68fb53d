import Synchronization

/// What a write waits with, before its command exists.
public enum WriteSize: Sendable {
    case body(bytes: Int)
    /// One step of a forget or a purge, which may remove many rows or none.
    case removal

    /// A smaller body never waits. That covers leases, and most single memories.
    public static let waitingBytesMin = 4 << 10
}

/// The room that an admitted write has in its `WriteQueue`, until its first command is applied here and on every voter
/// that lags.
///
/// What the request waits for afterwards, such as a lease or a federation peer, therefore delays no other write.
public final class WriteTurn: Sendable {
    private let queue: WriteQueue
    private let bytes: Int
    /// The bytes of this write and of those that were in progress at its admission. They all complete in its time.
    private let backlogBytes: Int
    let start: ContinuousClock.Instant
    private let hasEnded = Atomic(false)

    init(queue: WriteQueue, bytes: Int, backlogBytes: Int, start: ContinuousClock.Instant = .now) {
        self.start = start
        self.queue = queue
        self.bytes = bytes
        self.backlogBytes = backlogBytes
    }

    /// Passes the room on to a turn that can outlast the request. This one then counts as ended.
    /// - Returns: Nil if the turn has already ended.
    public func detach() -> WriteTurn? {
        guard !hasEnded.exchange(true, ordering: .relaxed) else { return nil }
        return WriteTurn(queue: queue, bytes: bytes, backlogBytes: backlogBytes, start: start)
    }

    /// Frees the room of a write that has been applied, and measures its speed.
    public func end(appliedAt now: ContinuousClock.Instant) {
        // The share grows to at most twice what was tried, because this write may have been cheap for its size.
        let seconds = max((now - start) / .seconds(1), 0.5)
        end(bytesPerSecond: Int(Double(backlogBytes) / seconds))
    }

    /// Ends the turn of a write that has timed out, and may still be in the log.
    /// - Returns: A further turn that keeps the write's room until the caller ends it.
    public func endAfterTimeout() -> WriteTurn {
        defer { end(bytesPerSecond: 0) }
        return queue.occupy(bytes: bytes)
    }

    /// Frees the room, unless the turn has already ended.
    public func end() { end(bytesPerSecond: nil) }

    private func end(bytesPerSecond: Int?) {
        guard !hasEnded.exchange(true, ordering: .relaxed) else { return }
        queue.leave(bytes: bytes, bytesPerSecond: bytesPerSecond)
    }
}
