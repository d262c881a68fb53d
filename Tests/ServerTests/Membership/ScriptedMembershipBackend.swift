import Raft
import Synchronization

@testable import Server

/// A fake backend for `MembershipService`. Tests set its configuration and queue its results.
///
/// Its clock advances at every pause, so it never waits in real time.
final class ScriptedMembershipBackend: MembershipBackend {
    private struct State {
        var membership: MembershipState
        var now: UInt64 = 1_000
        var barriers: [ReadResult] = []
        var changes: [ProposalResult] = []
        var proposed: [MembershipChange] = []
        var transfers: [NodeID?] = []
        var pauses = 0
        var onPause: (@Sendable (Int, inout MembershipState) -> Void)?
    }
    private let state: Mutex<State>
    /// The simulated duration of one pause.
    static let pauseMilliseconds: UInt64 = 20

    init(_ configuration: Configuration, leader: UInt64? = 1, term: UInt64 = 3) {
        state = Mutex(
            State(
                membership: MembershipState(
                    configuration: configuration, term: term, leaderID: leader, lastIndex: 100,
                    progress: [MembershipState.Progress(id: 2, matchIndex: 90, silentMilliseconds: 40)])))
    }

    // MARK: Scripting and inspection

    /// Queues the results of the next calls. Once a queue is empty, barriers succeed and changes are applied at once.
    func queueBarrierResults(_ results: [ReadResult]) { state.withLock { $0.barriers = results } }
    func queueChangeResults(_ results: [ProposalResult]) { state.withLock { $0.changes = results } }
    /// Runs `body` at every pause, with the number of the pause, starting at 1.
    func onPause(_ body: @escaping @Sendable (Int, inout MembershipState) -> Void) {
        state.withLock { $0.onPause = body }
    }
    func set(_ configuration: Configuration) { state.withLock { $0.membership.configuration = configuration } }
    var configuration: Configuration { state.withLock { $0.membership.configuration } }
    var proposed: [MembershipChange] { state.withLock { $0.proposed } }
    var transfers: [NodeID?] { state.withLock { $0.transfers } }
    var elapsedMilliseconds: UInt64 { state.withLock { $0.now - 1_000 } }

    // MARK: MembershipBackend

    func membershipState() async -> MembershipState { state.withLock { $0.membership } }

    func barrier(timeoutMilliseconds: Int) async -> ReadResult {
        state.withLock { $0.barriers.isEmpty ? .ready(applied: LogIndex(100)) : $0.barriers.removeFirst() }
    }

    var electionTimeoutMilliseconds: UInt64 { 500 }

    func change(_ change: MembershipChange, timeoutMilliseconds: Int) async -> ProposalResult {
        state.withLock { state in
            state.proposed.append(change)
            if !state.changes.isEmpty { return state.changes.removeFirst() }
            do {
                state.membership.configuration = try state.membership.configuration.applying(change)
                return .applied(index: LogIndex(101), outcome: [])
            } catch {
                return .refused(.invalidChange)
            }
        }
    }

    func transfer(to target: NodeID?) { state.withLock { $0.transfers.append(target) } }
    func nowMilliseconds() -> UInt64 { state.withLock { $0.now } }

    func pause() async {
        state.withLock { state in
            state.now += Self.pauseMilliseconds
            state.pauses += 1
            if let body = state.onPause { body(state.pauses, &state.membership) }
        }
    }
}

/// Returns a configuration of three voters with addresses.
func threeVoters() -> Configuration {
    let members = (1...3).map { Member(id: NodeID($0), address: "10.0.0.\($0):9177", incarnation: $0) }
    return Configuration(members: members, voters: members.map(\.id))
}
