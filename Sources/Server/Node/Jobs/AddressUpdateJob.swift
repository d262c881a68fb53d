import Logging
import Raft
import RaftTCP
import Service

/// Updates the replicated configuration when members come back at different addresses. `AddressBook` decides how.
///
/// Nodes that a moved member dials learn its new address directly. Two nodes that moved at the same time, and nodes
/// that join later, can learn it only from the configuration.
struct AddressUpdateJob: Sendable {
    private static let pause = Duration.seconds(1)
    private static let timeoutNanoseconds: UInt64 = 5_000_000_000

    let node: RaftNode
    let transport: TCPTransport
    let logger: Logger

    /// Runs until the task is cancelled.
    func run(_ activity: Activity) async {
        let listener = activity.makeListener()
        while await listener.wait(atLeast: Self.pause, atMost: node.isSoleMember ? nil : .zero) {
            let status = node.status
            let isSettledLeader = status.role == .leader && status.commit >= status.lastTermStart
            do {
                let moved = try await transport.relocations(in: status.configuration, isSettledLeader: isSettledLeader)
                if !moved.isEmpty { await propose(moved) }
            } catch {
                return
            }
        }
    }

    private func propose(_ moved: [MembershipChange.Location]) async {
        let change = MembershipChange(relocate: moved)
        let result = await withCheckedContinuation { continuation in
            node.changeMembership(change, timeoutNanoseconds: Self.timeoutNanoseconds) {
                continuation.resume(returning: $0)
            }
        }
        let words = moved.map {
            "node \($0.id.rawValue) is at \($0.address.isEmpty ? "an unknown address" : $0.address)"
        }
        .joined(separator: ", ")
        // Another change may be in progress, or another node proposed this one first. The next check finds out.
        guard case .applied = result else { return logger.debug("address change not committed yet: \(words)") }
        logger.notice("updated member addresses: \(words)")
    }
}
