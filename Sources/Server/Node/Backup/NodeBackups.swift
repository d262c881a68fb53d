import BackupFormat
import Dispatch
import Logging
import Operations
import Raft
import Synchronization
import Version

/// Makes the copies that this node hands out as backups, one at a time.
///
/// A copy is a snapshot, as a follower would get it. It goes to the node's disk first, so that SQLite's write-ahead file
/// grows only while that disk is written, however slowly the client reads.
final class NodeBackups: BackupSource {
    /// One state, held twice: to be copied, and to have its tables digested where they live.
    private struct Moment: Sendable {
        var applied: AppliedState
        var reader: PinnedRead?
        var copy: @Sendable () -> Result<StoreSnapshot, StoreError>
    }

    private let store: MemoryStore
    private let applyLane: any Lane
    private let facts: NodeFacts
    private let logger: Logger
    private let isBusy = Atomic(false)
    /// The copy under way has failed, usually at once and for want of room, so its digests are of no use.
    private let hasFailed = Atomic(false)

    init(store: MemoryStore, applyLane: any Lane, facts: NodeFacts, logger: Logger) {
        self.store = store
        self.applyLane = applyLane
        self.facts = facts
        self.logger = logger
    }

    func copy(for client: (any WaitingClient)?) async throws(ServiceError) -> any StateCopy {
        guard !isBusy.exchange(true, ordering: .acquiring) else {
            throw .overloaded(reason: "node \(facts.nodeID) is busy with another backup")
        }
        let made: Copy?
        do throws(StoreError) { made = try await makeCopy(for: client) } catch {
            isBusy.store(false, ordering: .releasing)
            if client?.hasLeft != true { logger.warning("a backup failed: \(error)") }
            if error.isDamage {
                facts.ending.stopAtOnce(
                    "the database is damaged: \(error). mneme recover --from-peers rebuilds this node")
            }
            throw .unavailable(reason: "node \(facts.nodeID) cannot make a backup: \(error)")
        }
        guard let made else {
            isBusy.store(false, ordering: .releasing)
            throw .overloaded(reason: "too many large answers are under way")
        }
        logger.info("a backup of index \(made.manifest.index) is handed out, \(made.manifest.stateBytes) bytes")
        return made
    }

    /// - Returns: nil when no further state can be held now.
    private func makeCopy(for client: (any WaitingClient)?) async throws(StoreError) -> Copy? {
        var manifest = BackupManifest()
        manifest.createdSeconds = facts.clock.wallNanoseconds() / Timestamp.nanosecondsPerSecond
        guard
            var moment = try await Self.perform(on: applyLane.submit, { [self] () throws(StoreError) in try pin() })
                .get()
        else { return nil }
        manifest.featureLevel = Int(try Self.featureLevel(of: moment.applied))
        // Side by side, because the write-ahead file grows until both have ended.
        let copy = moment.copy
        hasFailed.store(false, ordering: .relaxed)
        async let copied = Self.aside { [self] () throws(StoreError) -> StoreSnapshot in
            let result = copy()
            if case .failure = result { hasFailed.store(true, ordering: .relaxed) }
            return try result.get()
        }
        let digested = await Self.aside {
            [self, pinned = moment.reader.take()] () throws(StoreError) -> [TableDigest] in
            let interruption = ReadInterruption { self.hasFailed.load(ordering: .relaxed) || client?.hasLeft == true }
            return try pinned?.read(until: interruption) { reader throws(StoreError) in try reader.tableDigests() }
                ?? []
        }
        let snapshot = try await copied.get()
        do throws(StoreError) { manifest.tables = try digested.get().map(BackupManifest.Table.init) } catch {
            _ = await Self.aside { [store] in store.discardSnapshot(path: snapshot.path) }
            throw error
        }
        (manifest.clusterName, manifest.nodeID) = (facts.clusterName, facts.nodeID)
        (manifest.index, manifest.term) = (snapshot.index, snapshot.term)
        manifest.digest = hexadecimal(moment.applied.digest)
        manifest.version = productVersion
        manifest.schemaVersion = Int(snapshot.format)
        (manifest.stateBytes, manifest.stateSHA256) = (Int(snapshot.sizeBytes), hexadecimal(snapshot.sha256))
        return Copy(manifest: manifest, path: snapshot.path, owner: self)
    }

    /// That of the cluster, which a restore takes over. It may be above what the store has tables for.
    private static func featureLevel(of applied: AppliedState) throws(StoreError) -> UInt16 {
        guard let stored = applied.configuration else { return 0 }
        do throws(ConfigurationDecodingError) { return try Configuration.decode(stored.bytes).featureLevel } catch {
            throw StoreError(doing: "read the configuration of index \(stored.index)", message: "\(error)")
        }
    }

    /// Apply lane only: no entry can come between these steps there.
    private func pin() throws(StoreError) -> Moment? {
        // No reader is idle while a transaction is open, and under steady writes one nearly always is.
        if store.hasOpenTransaction { try store.endTransaction() }
        guard case let reader?? = try store.readIfIdle({ reader throws(StoreError) in try reader.pin() }) else {
            return nil
        }
        return Moment(
            applied: store.applied(), reader: reader,
            copy: try store.prepareSnapshot())
    }

    /// For work that waits for the disk, which an event loop must not.
    private static func aside<Value: Sendable>(
        _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async -> Result<Value, StoreError> {
        await perform(on: { DispatchQueue.global().async(execute: $0) }, work)
    }

    private static func perform<Value: Sendable>(
        on submit: (@escaping @Sendable () -> Void) -> Void, _ work: @escaping @Sendable () throws(StoreError) -> Value
    ) async -> Result<Value, StoreError> {
        await withCheckedContinuation { done in submit { done.resume(returning: Result(catching: work)) } }
    }

    /// The file goes with the last reference, however the answer ends. After a crash the next start removes it.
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
            let piece = await NodeBackups.aside { [self] () throws(StoreError) in
                try owner.store.readSnapshot(path: path, atBytes: UInt64(offset), count: count)
            }
            return try piece.mapError { ServiceError.storage("\($0)") }.get()
        }
    }
}

extension BackupManifest.Table {
    init(_ table: TableDigest) { self.init(name: table.table, rows: table.rows, digest: hexadecimal(table.digest)) }
}
