import Raft
import SimulationCheckers

/// The interface through which a workload's clients reach the nodes.
///
/// All calls happen on the simulation thread. Clients are co-located with the nodes, so a request takes no time and is
/// never lost in transit. Only nodes fail.
public protocol WorkloadCluster: AnyObject {
    /// The nodes that clients may contact now, whether running or not. It is never empty. If only some nodes have been
    /// healed, it lists those.
    var workloadNodes: [NodeID] { get }
    /// The current virtual time.
    var nowNanoseconds: UInt64 { get }
    /// The wall clock of `node`, which may be wrong. It is recorded in the commands proposed on that node.
    func wallNanoseconds(on node: NodeID) -> Int64
    /// The feature level that `node` knows to be committed. Commands proposed there must be readable at that level.
    func featureLevel(on node: NodeID) -> UInt16
    /// Proposes a command on `node`. `done` runs at most once, and never if the node crashes before it knows the
    /// result. A node that is down refuses.
    func propose(
        _ command: [UInt8], on node: NodeID, timeoutNanoseconds: UInt64,
        done: @escaping @Sendable (ProposalResult) -> Void)
    /// Reads `key` from the state machine of `node` as soon as the consistency level is met. `done` behaves as in
    /// `propose`.
    func read(
        _ key: UInt32, on node: NodeID, consistency: ReadConsistency, timeoutNanoseconds: UInt64,
        done: @escaping @Sendable (WorkloadRead) -> Void)
    func schedule(afterNanoseconds: UInt64, _ work: @escaping @Sendable () -> Void)
}

/// The result of a client's read.
public enum WorkloadRead: Sendable {
    /// The read succeeded. `ageNanoseconds` is the node's upper bound on the age of its state, and is used only for
    /// stale reads.
    case ready(RegisterMachine.Reading, ageNanoseconds: UInt64)
    case refused
    case timedOut
}
