import Synchronization

/// Posts events from the log writer and the applier to the node that owns them. This is a reference cycle, which the
/// node breaks when it stops. A weak reference would slow down every other reference to the node.
final class CoreEventSink: Sendable {
    private let mailbox: Mailbox
    private let node = Mutex<RaftNode?>(nil)

    init(mailbox: Mailbox) { self.mailbox = mailbox }

    func attach(_ node: RaftNode) { self.node.withLock { $0 = node } }
    func close() { node.withLock { $0 = nil } }

    /// - Parameter canWait: Whether the event may wait for the core's next turn, which the next tick causes at the latest.
    func put(_ event: NodeEvent, canWait: Bool = false) {
        if canWait { return mailbox.add(event) }
        guard mailbox.put({ $0.events.append(event) }) else { return }
        node.withLock { $0 }?.wake()
    }
}
