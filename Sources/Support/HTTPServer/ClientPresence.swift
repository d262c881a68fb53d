import Synchronization

/// Tells a handler which connection a request came by, and whether anybody still waits for the answer.
public final class ClientPresence: Sendable {
    private static let lastNumber = Atomic<UInt64>(0)

    /// Connections are counted from 1.
    public let number = lastNumber.add(1, ordering: .relaxed).newValue
    private let isGone = Atomic(false)
    private let isStopping = Atomic(false)

    public var hasLeft: Bool { isGone.load(ordering: .relaxed) }

    /// The server waits for its answers to stop, so a stream without an end of its own should end now.
    public var isEnding: Bool { isStopping.load(ordering: .relaxed) }

    func end() { isStopping.store(true, ordering: .relaxed) }
    func leave() { isGone.store(true, ordering: .relaxed) }
}
