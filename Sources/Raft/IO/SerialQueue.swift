/// Runs work items one at a time, in order. It is a thread or event loop in production, and an event source in the
/// simulator.
///
/// Each mutable object of a node is confined to one queue (core, log or apply). The same node code runs on real and
/// simulated queues, so a whole node can run on virtual time.
public protocol SerialQueue: AnyObject, Sendable {
    /// Runs `work` on the queue after all previously submitted work. Never runs it inline.
    func submit(_ work: @escaping @Sendable () -> Void)
    /// Stops the process (or the simulated node) unless the caller is on this queue.
    func assertCurrent()
    /// Like `submit`, but a caller on an event loop first finishes its current batch of work.
    func submitAfterTurn(_ work: @escaping @Sendable () -> Void)
}

extension SerialQueue {
    public func submitAfterTurn(_ work: @escaping @Sendable () -> Void) { submit(work) }
}

/// A source of monotonic and wall-clock time. The core uses neither directly; the node converts monotonic time to
/// ticks.
public protocol Clock: AnyObject, Sendable {
    func monotonicNanoseconds() -> UInt64
    /// Returns nanoseconds since 1970 UTC. Use it for display only, never for ordering.
    func wallNanoseconds() -> Int64
    /// Runs `work` on `queue` after at least `nanoseconds`.
    func after(nanoseconds: UInt64, on queue: any SerialQueue, _ work: @escaping @Sendable () -> Void)
}

/// Sends messages between nodes. Delivery is at most once and unordered, which is all that Raft requires.
public protocol Transport: AnyObject, Sendable {
    /// Never blocks. Drops the message when the peer is not reachable or its queue is full.
    func send(_ message: RaftMessage)
    /// Sends the messages buffered since the last flush. The node calls it after each batch of events that it handles.
    func flush()
    /// The peers with which this node cannot exchange messages, apart from brief interruptions. Read it only on the
    /// core queue.
    var disconnectedPeers: [NodeID] { get }
}

extension Transport {
    /// A transport without connections knows of no broken ones.
    public var disconnectedPeers: [NodeID] { [] }
}
