import MnemeStore
import Raft
import Retry

/// The node operations that `MembershipService` needs, as a protocol so that the service can be tested without a node.
///
/// `NodeMembershipBackend` must only forward calls, because those tests would not cover any logic in it.
protocol MembershipBackend: Sendable {
    var electionTimeoutMilliseconds: UInt64 { get }
    func membershipState() async -> MembershipState
    /// Waits until this node has applied every entry that was committed before the call.
    func barrier(timeoutMilliseconds: Int) async -> ReadResult
    func change(_ change: MembershipChange, timeoutMilliseconds: Int) async -> ProposalResult
    func transfer(to target: NodeID?)
    func nowMilliseconds() -> UInt64
    /// Sleeps between two polls. A cancelled task may return early.
    func pause() async
}

struct NodeMembershipBackend: MembershipBackend {
    let node: RaftNode
    let store: MemoryStore
    let clock: any Clock
    let tickMilliseconds: UInt64
    let electionTimeoutMilliseconds: UInt64
    let addressBook: AddressBook
    /// The polling interval: much shorter than an election, and much longer than reading the Raft core's status.
    private static let pauseNanoseconds: UInt64 = 20_000_000

    func membershipState() async -> MembershipState {
        let core = await node.currentStatus()
        var state = MembershipState(core, tickMilliseconds: tickMilliseconds, sites: store.sites())
        state.hasCurrentAddresses = addressBook.isCurrent(core.configuration)
        return state
    }

    func barrier(timeoutMilliseconds: Int) async -> ReadResult {
        await withCheckedContinuation { continuation in
            node.readBarrier(timeoutNanoseconds: Self.nanoseconds(timeoutMilliseconds)) {
                continuation.resume(returning: $0)
            }
        }
    }

    func change(_ change: MembershipChange, timeoutMilliseconds: Int) async -> ProposalResult {
        await withCheckedContinuation { continuation in
            node.changeMembership(change, timeoutNanoseconds: Self.nanoseconds(timeoutMilliseconds)) {
                continuation.resume(returning: $0)
            }
        }
    }

    func transfer(to target: NodeID?) { node.transferLeadership(to: target) }

    func nowMilliseconds() -> UInt64 { clock.monotonicNanoseconds() / 1_000_000 }

    func pause() async {
        guard await Task.pause(for: .nanoseconds(Self.pauseNanoseconds)) else { return }
    }

    private static func nanoseconds(_ milliseconds: Int) -> UInt64 { UInt64(max(0, milliseconds)) * 1_000_000 }
}

extension MembershipState {
    init(_ core: CoreStatus, tickMilliseconds: UInt64, sites: Sites = Sites()) {
        self.init(
            configuration: core.configuration, term: core.term.rawValue, leaderID: core.leader?.rawValue,
            lastIndex: core.lastIndex.rawValue,
            progress: core.peers.map {
                Progress(
                    id: $0.peer.rawValue, matchIndex: $0.match.rawValue,
                    silentMilliseconds: UInt64(max(0, $0.silentTicks)) * tickMilliseconds)
            }, silent: core.silentMembers, stalled: core.stalledMembers, disconnected: core.disconnectedPairs,
            isBootstrapping: core.configuration.isBootstrapping,
            ownStall: core.stall ?? core.stalledMembers.first { $0.id == core.nodeID }?.cause, sites: sites)
    }
}
