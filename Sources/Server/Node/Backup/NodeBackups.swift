import BackupFormat
import Dispatch
import Logging
import Operations
import Raft
import Retry
import Synchronization
import Version

/// Creates the backups that this node serves, one at a time.
///
/// A backup is a snapshot like the one a follower receives, but always without the remains of deleted rows. It is
/// written to the node's disk first, so SQLite's write-ahead log grows only during that local write, however slowly the
/// client downloads.
final class NodeBackups: BackupSource {
    /// Two read handles on the same state: one writes the snapshot, the other digests the live tables.
    private struct BackupHandles: Sendable {
        var applied: AppliedState
        var reader: PinnedRead?
        var copy: @Sendable () -> Result<StoreSnapshot, StoreError>
    }

    private static let identityWait = Duration.seconds(2)

    private let store: MemoryStore
    private let applyQueue: any SerialQueue
    private let context: NodeContext
    private let logger: Logger
    private let isBusy = Atomic(false)
    /// Set when the current snapshot fails, usually at once on a full disk, so that the digest computation can stop.
    private let hasFailed = Atomic(false)

    init(store: MemoryStore, applyQueue: any SerialQueue, context: NodeContext, logger: Logger) {
        self.store = store
        self.applyQueue = applyQueue
        self.context = context
        self.logger = logger
    }

    func copy(for client: (any WaitingClient)?) async throws(ServiceError) -> any StateCopy {
        guard !isBusy.exchange(true, ordering: .acquiring) else {
            throw .overloaded(reason: "node \(context.nodeID) is busy with another backup")
        }
        let made: Copy?
        do throws(StoreError) { made = try await makeCopy(for: client) } catch {
            isBusy.store(false, ordering: .releasing)
            if client?.hasLeft != true { logger.warning("a backup failed: \(error)") }
            if error.isCorruption {
                context.stopSignal.exitImmediately(
                    "the database is damaged: \(error). mneme recover --from-peers rebuilds this node")
            }
            throw .unavailable(reason: "node \(context.nodeID) cannot make a backup: \(error)")
        }
        guard let made else {
            isBusy.store(false, ordering: .releasing)
            throw .overloaded(reason: "too many large responses are in progress")
        }
        logger.info("serving a backup at index \(made.manifest.index), \(made.manifest.stateBytes) bytes")
        return made
    }

    /// - Returns: Nil if the store cannot pin another read at the moment.
    private func makeCopy(for client: (any WaitingClient)?) async throws(StoreError) -> Copy? {
        try await waitForClusterIdentity()
        var manifest = BackupManifest()
        manifest.createdSeconds = context.clock.wallNanoseconds() / Timestamp.nanosecondsPerSecond
        guard
            var moment = try await Self.perform(
                on: applyQueue.submit, { [self] () throws(StoreError) in try pin(for: client) }
            )
            .get()
        else { return nil }
        let configuration = try Self.configuration(of: moment.applied)
        // A restored cluster inherits this level. The one that the store records can be lower.
        manifest.featureLevel = Int(configuration.featureLevel)
        if configuration.identity != 0 {
            manifest.clusterIdentity = withUnsafeBytes(of: configuration.identity.bigEndian) { hexadecimal($0) }
        }
        // Snapshot and digests run concurrently, because the write-ahead log grows until both have finished.
        let copy = moment.copy
        hasFailed.store(false, ordering: .relaxed)
        async let copied = Self.offload { [self] () throws(StoreError) -> StoreSnapshot in
            let result = copy()
            if case .failure = result { hasFailed.store(true, ordering: .relaxed) }
            return try result.get()
        }
        let digested = await Self.offload {
            [self, pinned = moment.reader.take()] () throws(StoreError) -> [TableDigest] in
            let interruption = ReadInterruption { self.hasFailed.load(ordering: .relaxed) || client?.hasLeft == true }
            return try pinned?.read(until: interruption) { reader throws(StoreError) in try reader.tableDigests() }
                ?? []
        }
        let snapshot = try await copied.get()
        do throws(StoreError) { manifest.tables = try digested.get().map(BackupManifest.Table.init) } catch {
            _ = await Self.offload { [store] in store.discardSnapshot(path: snapshot.path) }
            throw error
        }
        manifest.clusterName = context.clusterName
        manifest.nodeID = context.nodeID
        manifest.index = snapshot.index
        manifest.term = snapshot.term
        manifest.digest = hexadecimal(moment.applied.digest)
        manifest.version = productVersion
        manifest.schemaVersion = Int(snapshot.format)
        manifest.stateBytes = Int(snapshot.sizeBytes)
        manifest.stateSHA256 = hexadecimal(snapshot.sha256)
        return Copy(manifest: manifest, path: snapshot.path, owner: self)
    }

    /// A new or restored cluster gets its identity a moment after it begins to serve, and a backup without one is
    /// neither uploaded nor ever removed by `--keep`. The wait is limited, because a cluster without a leader
    /// gets no identity.
    private func waitForClusterIdentity() async throws(StoreError) {
        let deadline = ContinuousClock.now + Self.identityWait
        while try Self.configuration(of: store.applied()).identity == 0, ContinuousClock.now < deadline {
            guard await Task.pause(for: .milliseconds(10)) else { return }
        }
    }

    private static func configuration(of applied: AppliedState) throws(StoreError) -> Configuration {
        guard let stored = applied.configuration else { return .none }
        do throws(ConfigurationDecodingError) { return try Configuration.decode(stored.bytes) } catch {
            throw StoreError(doing: "read the configuration of index \(stored.index)", message: "\(error)")
        }
    }

    /// Pins the current state. Must run on the apply queue, so that no entry is applied between these steps.
    private func pin(for client: (any WaitingClient)?) throws(StoreError) -> BackupHandles? {
        // Pinning fails while a write transaction is open, which is nearly always the case under steady writes.
        if store.hasOpenTransaction { try store.endTransaction() }
        guard let reader = try store.pinAtAnyLevelIfIdle() else { return nil }
        return BackupHandles(
            applied: store.applied(), reader: reader,
            copy: try store.prepareSnapshot(isClean: true) { client?.hasLeft == true })
    }

    /// Runs blocking disk work on a global dispatch queue, to keep it off the event loops.
    private static func offload<Value: Sendable>(
        _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async -> Result<Value, StoreError> {
        await perform(on: { DispatchQueue.global().async(execute: $0) }, work)
    }

    private static func perform<Value: Sendable>(
        on submit: (@escaping @Sendable () -> Void) -> Void, _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async -> Result<Value, StoreError> {
        await withCheckedContinuation { done in submit { done.resume(returning: Result(catching: work)) } }
    }

    /// A snapshot file that is deleted with the last reference, whether or not the download succeeded. After a crash,
    /// the next start deletes it.
    private final class Copy: StateCopy {
        let manifest: BackupManifest
        private let path: String
        private let owner: NodeBackups

        init(manifest: BackupManifest, path: String, owner: NodeBackups) {
            self.manifest = manifest
            self.path = path
            self.owner = owner
        }

        deinit {
            DispatchQueue.global().async { [path, owner] in
                owner.store.discardSnapshot(path: path)
                owner.isBusy.store(false, ordering: .releasing)
            }
        }

        func read(atBytes offset: Int, count: Int) async throws(ServiceError) -> [UInt8] {
            let chunk = await NodeBackups.offload { [self] () throws(StoreError) in
                try owner.store.readSnapshot(path: path, atBytes: UInt64(offset), count: count)
            }
            return try chunk.mapError { ServiceError.storage("\($0)") }.get()
        }
    }
}

extension BackupManifest.Table {
    init(_ table: TableDigest) { self.init(name: table.table, rows: table.rows, digest: hexadecimal(table.digest)) }
}
