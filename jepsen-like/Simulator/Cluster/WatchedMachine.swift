import Raft

/// An event on a node that can trigger a crash, be traced, or be counted.
public enum NodeMoment: UInt8, Sendable, CaseIterable {
    case grantedVote, becameLeader, lostLeadership, firstAppendOfTerm, appended, truncated, committed, applied
    case checkpointed, snapshotPinned, snapshotCopied, snapshotPieceRead, snapshotPieceStored, snapshotInstalling
    case snapshotInstalled, logCut, configurationAppended, configurationCommitted, timeoutNowSent
}

/// Wraps a node's state machine and reports the calls made to it.
///
/// Every call is forwarded unchanged and without delay.
final class WatchedMachine: ReplicatedStateMachine, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private let machine: any ReplicatedStateMachine
    var tell: (NodeMoment) -> Void = { _ in }
    /// Called with the position and digest after every applied batch and every snapshot install.
    var changed: (AppliedPosition) -> Void = { _ in }

    init(_ machine: any ReplicatedStateMachine) { self.machine = machine }

    func appliedPosition() -> AppliedPosition { machine.appliedPosition() }
    func digest(at index: LogIndex) -> [UInt8]? { machine.digest(at: index) }

    func apply(_ commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        try apply(commands, mayEndEarly: false)
    }

    func applyFirst(of commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        try apply(commands, mayEndEarly: true)
    }

    private func apply(_ commands: [CommittedCommand], mayEndEarly: Bool) throws(StateMachineError) -> [[UInt8]] {
        let outcomes = try mayEndEarly ? machine.applyFirst(of: commands) : machine.apply(commands)
        changed(machine.appliedPosition())
        tell(.applied)
        return outcomes
    }

    var hasOpenTransaction: Bool { machine.hasOpenTransaction }
    func endTransaction() throws(StateMachineError) { try machine.endTransaction() }
    func tidy() throws(StateMachineError) -> Bool { try machine.tidy() }

    func checkpoint() throws(StateMachineError) -> LogPosition {
        let position = try machine.checkpoint()
        tell(.checkpointed)
        return position
    }

    func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError> {
        let work = try machine.prepareSnapshot()
        tell(.snapshotPinned)
        return { [self] in
            let result = work()
            tell(.snapshotCopied)
            return result
        }
    }

    func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        tell(.snapshotInstalling)
        try machine.installIncoming(
            identifier: identifier, totalBytes: totalBytes, digest: digest, position: position)
        changed(machine.appliedPosition())
        tell(.snapshotInstalled)
    }

    var snapshotFormatsRead: ClosedRange<UInt16> { machine.snapshotFormatsRead }

    func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64 {
        try machine.beginIncoming(identifier: identifier, content: content)
    }

    func readSnapshot(
        _ file: SnapshotFile, atBytes offset: UInt64, count: Int
    ) throws(StateMachineError) -> [UInt8] {
        tell(.snapshotPieceRead)
        return try machine.readSnapshot(file, atBytes: offset, count: count)
    }

    func discardSnapshot(_ file: SnapshotFile) { machine.discardSnapshot(file) }

    func writeIncoming(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StateMachineError) {
        try machine.writeIncoming(identifier: identifier, atBytes: offset, bytes: bytes)
        tell(.snapshotPieceStored)
    }

    func room() -> StateRoom { machine.room() }
    func discardAllIncoming() { machine.discardAllIncoming() }
    func discardIncoming(identifier: UInt64) { machine.discardIncoming(identifier: identifier) }
}
