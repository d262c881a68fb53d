import Synchronization

/// Identifies the connection of a request, and lets the handler check whether the client is still waiting.
public final class ClientPresence: Sendable {
    private static let lastNumber = Atomic<UInt64>(0)

    /// The connection's number, counted from 1.
    public let number = lastNumber.add(1, ordering: .relaxed).newValue
    private let isGone = Atomic(false)
    private let isStopping = Atomic(false)

    public var hasLeft: Bool { isGone.load(ordering: .relaxed) }

    /// Whether the server is shutting down. It waits for responses to finish, so an open-ended stream should end now.
    public var isEnding: Bool { isStopping.load(ordering: .relaxed) }

    func end() { isStopping.store(true, ordering: .relaxed) }
    func leave() { isGone.store(true, ordering: .relaxed) }
}
