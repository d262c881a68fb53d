import Logging
import Raft
import RaftTCP

/// Has the log know where a member is now that came back at another address.
///
/// Whoever it dials finds out by itself. Two nodes that moved at the same time, and those that join later, learn it
/// from the configuration. A new address is believed only after somebody has answered there.
struct AddressKeeper: Sendable {
    private static let pause = Duration.seconds(2)
    private static let patienceNanoseconds: UInt64 = 5_000_000_000

    let node: RaftNode
    let transport: TCPTransport
    let logger: Logger

    /// Until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            do {
                try await Task.sleep(for: Self.pause)
                let moved = Self.moved(try await transport.reached, in: node.status.configuration.members)
                if !moved.isEmpty { await tell(moved) }
            } catch {
                return
            }
        }
    }

    /// Members that answer somewhere else than the cluster knows them. Every node tells of those that it reaches: of two
    /// that moved at once one may lead, and neither finds the other until a third one says where both are.
    static func moved(_ reached: [NodeID: PeerAddress], in members: [Member]) -> [MembershipChange.Location] {
        members.compactMap { member in
            guard let address = reached[member.id], "\(address)" != member.address else { return nil }
            return MembershipChange.Location(id: member.id, address: "\(address)")
        }
    }

    private func tell(_ moved: [MembershipChange.Location]) async {
        let change = MembershipChange(relocate: moved)
        let result = await withCheckedContinuation { continuation in
            node.changeMembership(change, timeoutNanoseconds: Self.patienceNanoseconds) {
                continuation.resume(returning: $0)
            }
        }
        let words = moved.map { "node \($0.id.rawValue) is at \($0.address)" }.joined(separator: ", ")
        // Another change may be under way, or another node was quicker: the next look shows it.
        guard case .applied = result else { return logger.debug("not known to the cluster yet: \(words)") }
        logger.notice("the cluster knows now that \(words)")
    }
}
