import Raft
import RaftAdapter
import Simulator

/// Records the entry that the nodes applied at each index. Every store is checked against this log at the end of a run.
///
/// The ledger only records. The wrapped state machines do all the work.
public final class StoreLedger {
    public private(set) var entries: [CommittedCommand] = []
    public private(set) var findings: [String] = []
    public private(set) var counts: [Count: Int] = [:]

    /// An event that a store run counts, to show which paths it covered.
    public enum Count: String, CaseIterable, Sendable {
        case applied, checkpoints, snapshotsMade, snapshotsInstalled, installsFailed, starts, powerCuts, kills, faults
        case acknowledged, readsOfOpenTransactions, commitsWithoutRoom, compactions
    }

    public init() {}

    public func count(_ event: Count) { counts[event, default: 0] += 1 }

    /// Checks State Machine Safety (Raft paper, figure 3): no two nodes apply different entries at the same index.
    func applied(_ command: CommittedCommand, on node: NodeID) {
        let offset = Int(command.position.index.rawValue) - 1
        if offset < entries.count {
            if entries[offset] != command { recordFinding("\(node) applies another entry at \(command.position)") }
        } else if offset == entries.count {
            entries.append(command)
        } else {
            recordFinding("\(node) applies \(command.position), but nobody applied \(entries.count + 1)")
        }
    }

    public func recordFinding(_ text: String) {
        if findings.count < 20 { findings.append(text) }
    }
}

/// A host whose state machine reports to the ledger.
final class LedgerHost: StateMachineHost {
    let store: MemoryStoreHost
    private let node: NodeID
    private let ledger: StoreLedger

    init(node: NodeID, store: MemoryStoreHost, ledger: StoreLedger) {
        self.node = node
        self.store = store
        self.ledger = ledger
    }

    func open(featureLevelMax: UInt16) throws -> any ReplicatedStateMachine {
        let machine = try store.openStore()
        ledger.count(.starts)
        return LedgerMachine(machine, node: node, ledger: ledger)
    }
    func end(_ end: CrashKind) { store.end(end) }
    func wipe() { store.wipe() }
    func copy() -> () -> Void { store.copy() }
}

/// Wraps the real state machine and records its calls in the ledger.
final class LedgerMachine: ReplicatedStateMachine, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    let machine: MemoryMachine
    private let node: NodeID
    private let ledger: StoreLedger

    init(_ machine: MemoryMachine, node: NodeID, ledger: StoreLedger) {
        self.machine = machine
        self.node = node
        self.ledger = ledger
    }

    func appliedPosition() -> AppliedPosition { machine.appliedPosition() }
    func digest(at index: LogIndex) -> [UInt8]? { machine.digest(at: index) }

    func apply(_ commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        try apply(commands, mayEndEarly: false)
    }

    func applyFirst(of commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        try apply(commands, mayEndEarly: true)
    }

    private func apply(_ commands: [CommittedCommand], mayEndEarly: Bool) throws(StateMachineError) -> [[UInt8]] {
        // Record first, because a batch stays committed even if the checkpoint after it fails.
        for command in commands { ledger.applied(command, on: node) }
        let outcomes = try mayEndEarly ? machine.applyFirst(of: commands) : machine.apply(commands)
        ledger.count(.applied)
        return outcomes
    }

    var hasOpenTransaction: Bool { machine.hasOpenTransaction }

    func endTransaction() throws(StateMachineError) {
        do { try machine.endTransaction() } catch {
            if error.isDiskFull { ledger.count(.commitsWithoutRoom) }
            throw error
        }
    }

    var isHousekeepingUrgent: Bool { machine.isHousekeepingUrgent }

    func runHousekeeping() throws(StateMachineError) -> Bool {
        let hasCompacted = try machine.runHousekeeping()
        if hasCompacted { ledger.count(.compactions) }
        return hasCompacted
    }

    func checkpoint() throws(StateMachineError) -> LogPosition {
        let position = try machine.checkpoint()
        if hasOpenTransaction, position == appliedPosition().position {
            ledger.recordFinding("\(node): a checkpoint names \(position), which is not committed")
        }
        ledger.count(.checkpoints)
        return position
    }

    func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError> {
        let work = try machine.prepareSnapshot()
        ledger.count(.snapshotsMade)
        return work
    }

    func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        do {
            try machine.installIncoming(
                identifier: identifier, totalBytes: totalBytes, digest: digest, position: position)
        } catch {
            ledger.count(.installsFailed)
            throw error
        }
        ledger.count(.snapshotsInstalled)
    }

    var snapshotFormatsRead: ClosedRange<UInt16> { machine.snapshotFormatsRead }

    func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64 {
        try machine.beginIncoming(identifier: identifier, content: content)
    }
    func readSnapshot(
        _ file: SnapshotFile, atBytes offset: UInt64, count: Int
    ) throws(StateMachineError) -> [UInt8] {
        try machine.readSnapshot(file, atBytes: offset, count: count)
    }
    func discardSnapshot(_ file: SnapshotFile) { machine.discardSnapshot(file) }
    func writeIncoming(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StateMachineError) {
        try machine.writeIncoming(identifier: identifier, atBytes: offset, bytes: bytes)
    }
    func diskSpace() -> StateMachineDiskSpace { machine.diskSpace() }
    func discardAllIncoming() { machine.discardAllIncoming() }
    func discardIncoming(identifier: UInt64) { machine.discardIncoming(identifier: identifier) }
}
