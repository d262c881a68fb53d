import Raft

/// An event on a node that can trigger a crash, be traced, or be counted.
public enum ProtocolEvent: UInt8, Sendable, CaseIterable {
    case grantedVote, becameLeader, lostLeadership, firstAppendOfTerm, appended, truncated, committed, applied
    case checkpointed, snapshotPinned, snapshotCopied, snapshotPieceRead, snapshotPieceStored, snapshotInstalling
    case snapshotInstalled, logCut, configurationAppended, configurationCommitted, timeoutNowSent
}

/// Wraps a node's state machine and reports the calls made to it.
///
/// Every call is forwarded unchanged and without delay.
final class ObservedStateMachine: ReplicatedStateMachine, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private let machine: any ReplicatedStateMachine
    var onEvent: (ProtocolEvent) -> Void = { _ in }
    /// Called with the position and digest after every applied batch and every snapshot install.
    var onPositionChange: (AppliedPosition) -> Void = { _ in }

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
        onPositionChange(machine.appliedPosition())
        onEvent(.applied)
        return outcomes
    }

    var hasOpenTransaction: Bool { machine.hasOpenTransaction }
    func endTransaction() throws(StateMachineError) { try machine.endTransaction() }
    var isHousekeepingUrgent: Bool { machine.isHousekeepingUrgent }
    func runHousekeeping() throws(StateMachineError) -> Bool { try machine.runHousekeeping() }

    func checkpoint() throws(StateMachineError) -> LogPosition {
        let position = try machine.checkpoint()
        onEvent(.checkpointed)
        return position
    }

    func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError> {
        let work = try machine.prepareSnapshot()
        onEvent(.snapshotPinned)
        return { [self] in
            let result = work()
            onEvent(.snapshotCopied)
            return result
        }
    }

    func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        onEvent(.snapshotInstalling)
        try machine.installIncoming(
            identifier: identifier, totalBytes: totalBytes, digest: digest, position: position)
        onPositionChange(machine.appliedPosition())
        onEvent(.snapshotInstalled)
    }

    var snapshotFormatsRead: ClosedRange<UInt16> { machine.snapshotFormatsRead }

    func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64 {
        try machine.beginIncoming(identifier: identifier, content: content)
    }

    func readSnapshot(
        _ file: SnapshotFile, atBytes offset: UInt64, count: Int
    ) throws(StateMachineError) -> [UInt8] {
        onEvent(.snapshotPieceRead)
        return try machine.readSnapshot(file, atBytes: offset, count: count)
    }

    func discardSnapshot(_ file: SnapshotFile) { machine.discardSnapshot(file) }

    func writeIncoming(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StateMachineError) {
        try machine.writeIncoming(identifier: identifier, atBytes: offset, bytes: bytes)
        onEvent(.snapshotPieceStored)
    }

    func diskSpace() -> StateMachineDiskSpace { machine.diskSpace() }
    func discardAllIncoming() { machine.discardAllIncoming() }
    func discardIncoming(identifier: UInt64) { machine.discardIncoming(identifier: identifier) }
}
