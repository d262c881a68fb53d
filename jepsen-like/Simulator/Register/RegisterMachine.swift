import Raft
import SimulationCheckers

/// The simulator's fast state machine: registers, lists and exactly-once sessions over a few keys.
///
/// After a crash its storage reverts to the last checkpoint, like a database that does not sync every transaction. A
/// node must not see another node's memory, so the machine reports to the canonical log but never reads it.
public final class RegisterMachine: ReplicatedStateMachine, @unchecked Sendable {
    // Sendable: only used on the simulation thread.

    /// The state that survives a crash.
    public final class Storage: @unchecked Sendable {
        // Sendable: only used on the simulation thread.
        fileprivate var durable: RegisterState?
        fileprivate let incoming = IncomingSnapshotStore()
        public init() {}
        /// Returns a copy that excludes partially received snapshots.
        public func copy() -> Storage {
            let copy = Storage()
            copy.durable = durable
            return copy
        }
    }
    /// The result of reading one key.
    public struct Reading: Hashable, Sendable {
        public var applied: LogPosition
        public var isRetired: Bool
        public var value: UInt32
        public var list: [UInt32]
    }

    public let limits: RegisterLimits
    private let storage: Storage
    private let node: NodeID
    private let log: CanonicalLog?
    /// The highest feature level that the simulated build supports.
    private let featureLevelMax: UInt16
    private var state: RegisterState
    private var snapshots: [String: [UInt8]] = [:]
    private var snapshotCount = 0
    private var appliedCount = 0

    /// Opens the state machine from the durable state in `storage`.
    /// - Parameters:
    ///   - storage: The state that survives crashes.
    ///   - limits: The limits on keys, lists and sessions.
    ///   - node: The node named in violation reports.
    ///   - log: Receives every applied entry. All state machines of a run share it.
    ///   - featureLevelMax: Applying a command that needs a higher feature level throws.
    public init(
        storage: Storage, limits: RegisterLimits, node: NodeID, log: CanonicalLog?, featureLevelMax: UInt16 = 1
    ) {
        self.featureLevelMax = featureLevelMax
        self.storage = storage
        self.limits = limits
        self.node = node
        self.log = log
        self.state = storage.durable ?? RegisterState(limits: limits)
        storage.incoming.restart()
    }

    /// Simulates a database after a process kill: all applied entries survive, even those after the last checkpoint.
    public func surviveKill() { storage.durable = state }

    public var position: LogPosition { state.position }
    /// The rolling digest of all applied entries. Reading it takes constant time.
    public var digestValue: UInt64 { state.digest.value }
    public var sessionCount: Int { state.sessions.count }
    /// Computes a hash of the whole replicated state from scratch.
    public func stateHash() -> UInt64 { state.stateHash() }

    public func read(key: UInt32) -> Reading {
        let stored = state.keys[Int(key % UInt32(state.keys.count))]
        let isPresent = stored.number == key
        return Reading(
            applied: state.position, isRetired: stored.number > key, value: isPresent ? stored.value : 0,
            list: isPresent ? stored.list : [])
    }

    // MARK: ReplicatedStateMachine

    public func appliedPosition() -> AppliedPosition {
        AppliedPosition(
            position: state.position, digest: state.digest.bytes, installed: state.installed,
            configuration: state.configuration)
    }

    public func apply(_ commands: [CommittedCommand]) throws(StateMachineError) -> [[UInt8]] {
        var outcomes: [[UInt8]] = []
        outcomes.reserveCapacity(commands.count)
        for command in commands {
            guard command.position.index == state.position.index.next else {
                throw StateMachineError("index \(command.position.index) after \(state.position.index)")
            }
            let isReadable = try isReadable(command)
            appliedCount += 1
            let outcome = state.apply(command, isReadable: isReadable, limits: limits)
            outcomes.append(RegisterCommand.encode(outcome))
            log?.applied(command, outcome: outcome, digest: state.digest.value, by: node)
            if command.position.index.rawValue % CanonicalLog.hashEvery == 0 {
                log?.reached(command.position, stateHash: state.stateHash(), by: node)
            }
        }
        return outcomes
    }

    private func isReadable(_ command: CommittedCommand) throws(StateMachineError) -> Bool {
        guard command.kind == .command, RegisterCommand.featureLevel(command.command) > featureLevelMax else {
            return true
        }
        throw StateMachineError("the command at \(command.position.index) needs a newer build")
    }

    public func checkpoint() throws(StateMachineError) -> LogPosition {
        storage.durable = state
        return state.position
    }

    public func prepareSnapshot() throws(StateMachineError) -> @Sendable () -> Result<SnapshotFile, StateMachineError> {
        let pinned = state
        log?.reached(pinned.position, stateHash: pinned.stateHash(), by: node)
        snapshotCount += 1
        let path = "snapshot-\(snapshotCount)"
        return { [self] in
            let image = pinned.image()
            snapshots[path] = image
            return .success(
                SnapshotFile(
                    position: pinned.position, path: path, sizeBytes: UInt64(image.count),
                    digest: Self.digest(of: image)))
        }
    }

    public func installIncoming(
        identifier: UInt64, totalBytes: UInt64, digest: [UInt8], position: LogPosition
    ) throws(StateMachineError) {
        guard let image = storage.incoming.take(identifier: identifier), UInt64(image.count) == totalBytes,
            Self.digest(of: image) == digest, var received = RegisterState.decode(image, limits: limits),
            received.position == position
        else { throw StateMachineError("snapshot \(identifier) is damaged") }
        received.installed = position
        log?.installed(position, digest: received.digest.value, stateHash: received.stateHash(), by: node)
        storage.durable = received
        state = received
    }

    public func readSnapshot(
        _ file: SnapshotFile, atBytes offset: UInt64, count: Int
    ) throws(StateMachineError) -> [UInt8] {
        guard let image = snapshots[file.path], count >= 0, Int(offset) + count <= image.count else {
            throw StateMachineError("no bytes \(offset)+\(count) in \(file.path)")
        }
        return Array(image[Int(offset)..<Int(offset) + count])
    }

    public func discardSnapshot(_ file: SnapshotFile) { snapshots[file.path] = nil }

    public func beginIncoming(identifier: UInt64, content: IncomingSnapshot) throws(StateMachineError) -> UInt64 {
        storage.incoming.begin(identifier: identifier, content: content)
    }

    public func writeIncoming(
        identifier: UInt64, atBytes offset: UInt64, bytes: [UInt8]
    ) throws(StateMachineError) {
        try storage.incoming.write(identifier: identifier, atBytes: offset, bytes: bytes)
    }

    public func discardIncoming(identifier: UInt64) { storage.incoming.discard(identifier: identifier) }

    private static func digest(of image: [UInt8]) -> [UInt8] {
        var digest = RollingDigest()
        digest.fold(image)
        return digest.bytes
    }
}
