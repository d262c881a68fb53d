// For whom a read of the store is made, which decides when it runs and when it is given up.

/// One client of this node, as a surface knows it: a connection, say.
public protocol WaitingClient: AnyObject, Sendable {
    /// No two clients have the same number.
    var number: UInt64 { get }
    /// Nobody waits for an answer any more. Any thread may ask.
    var hasLeft: Bool { get }
}

public struct ReadTurn: Sendable {
    /// nil for the node's own work.
    public var client: (any WaitingClient)?
    /// A client's next read of this name is expected to cost what its last one did.
    public var name: String
    /// A read that has not begun by then is refused; with nil it waits as long as it takes.
    public var deadline: ContinuousClock.Instant?
    /// The work turns rows in memory into an answer. It frees that memory, so it goes before all but tiny reads.
    public var isFinishing = false

    public init(client: (any WaitingClient)? = nil, name: String = "", deadline: ContinuousClock.Instant? = nil) {
        self.client = client
        self.name = name
        self.deadline = deadline
    }
}
