import Logging
import Raft
import RaftTCP
import Service
import TextFormats

/// Updates the replicated configuration when a member comes back at a different address.
///
/// Nodes that the moved member dials learn its new address directly. Two nodes that moved at the same time, and nodes
/// that join later, can learn it only from the configuration. A new address is trusted only after the member has
/// responded there.
struct AddressUpdateJob: Sendable {
    private static let pause = Duration.seconds(2)
    private static let timeoutNanoseconds: UInt64 = 5_000_000_000

    let node: RaftNode
    let transport: TCPTransport
    let logger: Logger

    /// Runs until the task is cancelled.
    func run(_ activity: Activity) async {
        let listener = activity.makeListener()
        while await listener.wait(atLeast: Self.pause, atMost: node.isSoleMember ? nil : .zero) {
            do {
                let moved = Self.moved(try await transport.reachableAddresses, in: node.status.configuration.members)
                if !moved.isEmpty { await propose(moved) }
            } catch {
                return
            }
        }
    }

    /// Returns the members that respond at an address other than their configured one. Every node reports them, not
    /// only the leader: if the leader and another node move at once, only a third node can reach both.
    static func moved(_ reached: [NodeID: PeerAddress], in members: [Member]) -> [MembershipChange.Location] {
        members.compactMap { member in
            guard let address = reached[member.id], "\(address)" != member.address else { return nil }
            return MembershipChange.Location(id: member.id, address: "\(address)")
        }
    }

    private func propose(_ moved: [MembershipChange.Location]) async {
        let change = MembershipChange(relocate: moved)
        let result = await withCheckedContinuation { continuation in
            node.changeMembership(change, timeoutNanoseconds: Self.timeoutNanoseconds) {
                continuation.resume(returning: $0)
            }
        }
        let words = moved.map { "node \($0.id.rawValue) is at \($0.address)" }.joined(separator: ", ")
        // Another change may be in progress, or another node proposed this one first. The next check finds out.
        guard case .applied = result else { return logger.debug("address change not committed yet: \(words)") }
        logger.notice("updated member addresses: \(words)")
    }
}
