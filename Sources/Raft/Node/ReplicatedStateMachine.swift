// The interface between Raft and the replicated state machine. Commands, outcomes and snapshots are opaque bytes.
//
// Apply must be deterministic: on every node, the same entries must produce identical replicated tables, outcomes and
// digests.

/// The last entry that a state machine has applied, with its digest and configuration at that point.
public struct AppliedPosition: Hashable, Sendable {
    public var position: LogPosition
    /// Rolling digest of everything applied so far; equal on any two nodes at the same index.
    public var digest: [UInt8]
    /// The position of the last installed snapshot, or zero if there was none. It can be beyond the end of the log if
    /// the node stopped between installing the snapshot and resetting the log.
    public var installed: LogPosition
    /// The last applied configuration entry, or nil if there was none. It is part of the replicated state: it is
    /// written in its entry's transaction and included in snapshots.
    public var configuration: AppliedConfiguration?
    public init(
        position: LogPosition, digest: [UInt8], installed: LogPosition = .zero,
        configuration: AppliedConfiguration? = nil
    ) {
        self.position = position
        self.digest = digest
        self.installed = installed
        self.configuration = configuration
    }
}

extension AppliedPosition {
    /// Decodes the last applied configuration, or returns nil if there is none.
    func loggedConfiguration() throws(ConfigurationDecodingError) -> LoggedConfiguration? {
        guard let configuration else { return nil }
        return LoggedConfiguration(
            index: configuration.index, configuration: try Configuration.decode(configuration.bytes))
    }
}

/// The bytes of an applied entry of kind `configuration`.
public struct AppliedConfiguration: Hashable, Sendable {
    public var index: LogIndex
    public var bytes: [UInt8]
    public init(index: LogIndex, bytes: [UInt8]) {
        self.index = index
        self.bytes = bytes
    }
}

/// A committed command, decompressed. For an entry of kind `configuration` it is the configuration's
/// bytes; for a no-op it is empty.
public struct CommittedCommand: Hashable, Sendable {
    public var position: LogPosition
    public var kind: EntryKind
    public var command: [UInt8]
    public init(position: LogPosition, kind: EntryKind, command: [UInt8]) {
        self.position = position
        self.kind = kind
        self.command = command
    }

    /// Converts a log entry, decompressing its payload if it is a command.
    init(_ entry: Entry, commandBytesMax: Int) throws(StateMachineError) {
        var command: [UInt8] = []
        switch entry.kind {
        case .noop: break
        case .configuration: command = entry.payload
        case .command:
            do throws(EntryCompressionError) {
                command = try EntryCompression.decompress(entry.payload, rawBytesMax: commandBytesMax)
            } catch {
                throw StateMachineError("entry \(entry.index) of \(entry.term) cannot be decompressed: \(error)")
            }
        }
        self.init(position: entry.position, kind: entry.kind, command: command)
    }
}

/// A finished snapshot, ready to be sent.
public struct SnapshotFile: Hashable, Sendable {
    public var position: LogPosition
    /// Identifies the file to the state machine that created it.
    public var path: String
    public var sizeBytes: UInt64
    /// SHA-256 of its bytes.
    public var digest: [UInt8]
    /// The format version of the file, as defined by the state machine.
    public var format: UInt16
    public init(position: LogPosition, path: String, sizeBytes: UInt64, digest: [UInt8], format: UInt16 = 1) {
        self.position = position
        self.path = path
        self.sizeBytes = sizeBytes
        self.digest = digest
        self.format = format
    }
}

/// Identifies the content of a snapshot being received. Transfers with equal values carry the same bytes.
public struct IncomingSnapshot: Hashable, Sendable {
    public var position: LogPosition
    public var totalBytes: UInt64
    /// SHA-256 of the whole file.
    public var digest: [UInt8]
    public var format: UInt16
    public init(position: LogPosition, totalBytes: UInt64, digest: [UInt8], format: UInt16 = 1) {
        self.position = position
        self.totalBytes = totalBytes
        self.digest = digest
        self.format = format
    }
}

/// A failure of the state machine.
public struct StateMachineError: Error, Sendable, CustomStringConvertible {
    public var description: String
    /// Whether the state may be damaged, because an installation failed partway or a copy found corruption. The node
    /// then stops.
    public var leavesStateInDoubt: Bool
    /// Whether the disk was full. Nothing was changed, and the call may be retried.
    public var isDiskFull: Bool
    /// The state machine's own error, for callers that need the cause of a failure that cannot be retried.
    public var underlyingError: (any Error)?
    public init(
        _ description: String, leavesStateInDoubt: Bool = false, isDiskFull: Bool = false,
        underlyingError: (any Error)? = nil
    ) {
        self.description = description
        self.leavesStateInDoubt = leavesStateInDoubt
        self.isDiskFull = isDiskFull
        self.underlyingError = underlyingError
    }
}

/// The free space on the state machine's disk, which may differ from the log's disk.
public struct StateMachineDiskSpace: Hashable, Sendable {
    /// nil if the file system does not report it.
    public var freeBytes: UInt64?
    /// A message for operators if the state machine is currently running in a degraded mode.
    public var problem: String?
    public init(freeBytes: UInt64? = nil, problem: String? = nil) {
        self.freeBytes = freeBytes
        self.problem = problem
    }
}

/// A deterministic state machine that Raft replicates by applying commands and transferring snapshots.
public protocol ReplicatedStateMachine: AnyObject, Sendable {
    /// Returns the current applied position. At startup it must come from the database itself, not from a file or
    /// directory name (bug 53 in Tests/bug-catalogue.md). Thread-safe.
    func appliedPosition() -> AppliedPosition
    /// Returns the digest after the entry at `index`, or nil if it is not available. Thread-safe.
    func digest(at index: LogIndex) -> [UInt8]?
    /// Returns the free space on the state machine's disk. Thread-safe.
    func diskSpace() -> StateMachineDiskSpace

    // Called only on the apply queue.

    /// Applies `commands`, which directly follow the applied position, in one transaction and returns one outcome each.
    /// After an error, no part of the batch may be visible. Every error except a full disk is fatal for the node.
    func apply(_ commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]]
    /// Like `apply`, but may stop after one or more commands, because a small command can write a lot. It may also
    /// leave its transaction open for further commands. The outcomes are final, and every later read must see their
    /// effects.
    func applyFirst(of commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]]
    /// Whether `applyFirst` has left something for `endTransaction` to write.
    var hasOpenTransaction: Bool { get }
    /// Commits the transaction that `applyFirst` left open. It may be retried after a disk-full error.
    func endTransaction() throws(StateMachineError)
    /// Does one bounded step of housekeeping that does not change the replicated state. Called while the node is idle.
    /// - Returns: whether disk space was freed, in which case the log should be compacted too.
    func runHousekeeping() throws(StateMachineError) -> Bool
    /// Whether `runHousekeeping` should also be called while the node is busy.
    var isHousekeepingUrgent: Bool { get }
    /// Makes the applied state durable and returns the position up to which the log may be compacted. That may be less
    /// than the applied position if the disk is full.
    func checkpoint() throws(StateMachineError) -> LogPosition
    /// Pins the current state and returns a closure that copies it. The closure runs on another queue and must not
    /// block later applies.
    func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError>
    /// Verifies a received snapshot against `digest` (SHA-256), then atomically and durably replaces the whole state
    /// with it. If it throws, the old state is intact unless the error sets `leavesStateInDoubt`.
    func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError)

    /// The snapshot formats this build can install.
    var snapshotFormatsRead: ClosedRange<UInt16> { get }

    // Called only on the background queue.

    /// Starts or resumes receiving a snapshot under `identifier`. Data already stored for the same content is kept,
    /// even from before a restart. All other incoming data is removed.
    /// - Returns: the number of bytes already stored durably, which is the offset of the next chunk.
    func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64
    func readSnapshot(_ file: SnapshotFile, atBytes offset: UInt64, count: Int) throws(StateMachineError) -> [UInt8]
    func discardSnapshot(_ file: SnapshotFile)
    /// Stores a chunk of an incoming snapshot. Offset 0 restarts the file.
    func writeIncoming(identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]) throws(StateMachineError)
    func discardIncoming(identifier: UInt64)
    /// Removes the files of all interrupted transfers, including those from before a restart.
    func discardAllIncoming()
}

extension ReplicatedStateMachine {
    public func applyFirst(of commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        try apply(commands)
    }
    public var hasOpenTransaction: Bool { false }
    public func endTransaction() {}
    public func runHousekeeping() -> Bool { false }
    public var isHousekeepingUrgent: Bool { false }
    public func diskSpace() -> StateMachineDiskSpace { StateMachineDiskSpace() }
    public func discardAllIncoming() {}

    public func digest(at index: LogIndex) -> [UInt8]? {
        let applied = appliedPosition()
        return applied.position.index == index ? applied.digest : nil
    }

    public var snapshotFormatsRead: ClosedRange<UInt16> { 1...1 }

    /// By default, interrupted transfers restart from the beginning.
    public func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64 { 0 }
}
