// The client, name and deadline of a store read, which determine when it runs and when it is cancelled.

import MnemeStore

/// A client that is waiting for a response from this node, such as an HTTP connection.
public protocol WaitingClient: AnyObject, Sendable {
    /// An id that is unique among this node's clients.
    var number: UInt64 { get }
    /// Whether the client has disconnected. Safe to read from any thread.
    var hasLeft: Bool { get }
    /// Whether the node is stopping, and waits for the response to end. Safe to read from any thread.
    var isEnding: Bool { get }
}

/// The information that `ReadScheduler` needs to schedule one read.
public struct ReadContext: Sendable {
    /// The requesting client, or nil for the node's internal work.
    public var client: (any WaitingClient)?
    /// The kind of read. A client's next read with this name is expected to cost as much as its last one.
    public var name: String
    /// The read is rejected if it has not started by this time. Nil waits indefinitely.
    public var deadline: ContinuousClock.Instant?
    /// The longest that the client waits for a store that is not readable yet, if it has set a limit.
    public var waitMillisecondsMax = Int.max
    /// Whether the job encodes already loaded rows into a response. That frees their memory, so it runs before all but
    /// tiny reads.
    public var isEncoding = false
    /// Whether the read asks for few rows. It goes ahead of all but tiny reads.
    public var isSmall = false
    /// Whether the read may omit writes whose SQLite transaction is still open, instead of forcing their commit. It
    /// still sees everything that any earlier read saw.
    public var skipsOpenTransaction = false
    /// The reach of a read that only recalls. Writes outside it need no commit.
    public var reach: RecallReach?

    public init(client: (any WaitingClient)? = nil, name: String = "", deadline: ContinuousClock.Instant? = nil) {
        self.client = client
        self.name = name
        self.deadline = deadline
    }
}
