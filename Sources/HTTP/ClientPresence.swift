import Synchronization

/// Tells a handler which connection a request came by, and whether anybody still waits for the answer.
public final class ClientPresence: Sendable {
    private static let lastNumber = Atomic<UInt64>(0)

    /// Connections are counted from 1.
    public let number = lastNumber.add(1, ordering: .relaxed).newValue
    private let isGone = Atomic(false)

    public var hasLeft: Bool { isGone.load(ordering: .relaxed) }

    func leave() { isGone.store(true, ordering: .relaxed) }
}
