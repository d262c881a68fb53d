import Raft

/// How a simulated process ends.
public enum CrashKind: Sendable, Equatable {
    /// Like `kill -9`: all written data stays readable, whether or not it was synced.
    case kill
    /// The machine loses power. An `UnsyncedFate` determines whether unsynced data is lost, torn or kept.
    case powerLoss
}

/// Owns the storage of a node's state machine, which survives restarts of the node's process.
public protocol StateMachineHost: AnyObject {
    /// Opens the state machine as a newly started process would.
    /// - Parameter featureLevelMax: The highest feature level that the starting build supports.
    /// - Throws: Any error that would prevent a real node from starting.
    func open(featureLevelMax: UInt16) throws -> any ReplicatedStateMachine
    /// Simulates the end of the process that opened the state machine.
    func end(_ end: CrashKind)
    /// Simulates the loss of the data directory.
    func wipe()
    /// Copies the state that is not stored on the node's simulated disk. Call it only while the node is down.
    /// - Returns: A closure that restores the copy. It can be called more than once.
    func copy() -> () -> Void
}
