import Synchronization

/// The replicated memory store of one node: applies the log to SQLite, serves reads, makes and installs snapshots.
///
/// The store owns its directory and connections. Its data is in one generation, a subdirectory that installing a
/// snapshot replaces as a whole. It does not depend on leadership, clocks or the network.
public final class MemoryStore: @unchecked Sendable {
    // Sendable: `writer`, `uncommitted`, `failure`, `rewrite`, `outgoing` and `outgoingAttempts` are accessed only
    // while holding `writerLock`. `appliedState` is a mutex, `pool` and `indexingJob` synchronize internally, and the
    // rest is immutable.
    let directory: StoreDirectory
    var files: any StoreFiles { directory.files }
    let options: StoreOptions
    let pool: ReaderPool
    private let appliedState: Mutex<AppliedState>
    private let level: Mutex<UInt16>
    private let migrating: Mutex<Bool>
    private let readable: Atomic<Bool>
    private let peers: ObservedValue<PeerProgress>
    private let time: ObservedValue<AgreedTime>
    /// The last index that is both published and committed to SQLite.
    let visibleIndex = ObservedValue<UInt64>(0)
    private let leaseChange: Atomic<UInt64>
    private let linkVersion: Atomic<UInt64>
    private let evicted = Mutex(Evictions())
    private let models: Mutex<ModelState>
    private let nodeSites: Mutex<Sites>
    private let recent = Mutex(RecentDigests())
    let keys = PublishedKeys()
    let publishedFleet = PublishedFleet()
    /// nil if no vectors are kept in memory, or if the store is single-threaded.
    let indexingJob: VectorIndexingJob?
    let vectorWarning: Mutex<String?>
    let installedPosition: Mutex<InstalledPosition>
    /// The most recently started incoming snapshot.
    let incoming = Mutex<IncomingState?>(nil)
    let writerLock: WriterLock
    var writer: Writer?
    /// Entries that were acknowledged but are not yet committed to SQLite. They are reapplied after a disk-full
    /// rollback.
    var uncommitted: [LogCommand] = []
    let titleLookups: TitleLookups
    /// The error that stopped the store during a commit by a reader. It is saved for the apply queue to report.
    var failure: StoreError?
    var rewrite: Rewrite?
    var writerForTests: Writer? { writer }
    private var outgoingAttempts: UInt64 = 0
    /// The state that was most recently pinned for an outgoing snapshot.
    private(set) weak var outgoing: PinnedState?
    let diskProblem = Mutex<String?>(nil)
    /// A test hook that is called at each step of a snapshot install, and can abort it.
    var installStep: ((InstallStep) throws(StoreError) -> Void)?

    private init(
        directory: StoreDirectory, options: StoreOptions, writer: Writer, installed: InstalledPosition,
        contents: RecallContents, indexingJob: VectorIndexingJob?
    ) {
        let index = MemoryStore.recallIndex(contents, options, indexingJob: indexingJob)
        self.indexingJob = indexingJob
        self.vectorWarning = Mutex(contents.warning)
        self.installedPosition = Mutex(installed)
        self.directory = directory
        self.options = options
        self.writer = writer
        self.titleLookups = TitleLookups(allocatedRowCount: writer.context.meta.nextRow - 1)
        self.writerLock = WriterLock(committedIndex: writer.context.meta.applied.index)
        self.pool = ReaderPool(generation: writer.generation, index: index, options: options)
        self.appliedState = Mutex(writer.context.meta.applied)
        self.level = Mutex(writer.context.meta.featureLevel)
        self.migrating = Mutex(writer.context.isMigrating)
        self.readable = Atomic(writer.isReadable)
        self.peers = ObservedValue(writer.context.peerProgress)
        self.time = ObservedValue(writer.context.agreedTime)
        self.leaseChange = Atomic(writer.context.lastLeaseChange)
        self.linkVersion = Atomic(writer.context.lastLinkVersion)
        self.models = Mutex(writer.context.models)
        nodeSites = Mutex(writer.context.sites)
        keys.advance(to: writer.context.keys)
        publishedFleet.advance(to: writer.context.savedFleet)
        let applied = writer.context.meta.applied
        recent.withLock { $0.add(.init(index: applied.index, digest: applied.digest)) }
    }

    /// Opens the store in `directory`, creating it if it does not exist.
    /// - Parameter chooseModels: if given, overrides `options.vectorModel`.
    /// - Throws: if the directory contains other data, an unsupported schema version, or a `CURRENT` file that names a
    ///   missing generation.
    public static func open(
        directory path: String, options: StoreOptions, files: any StoreFiles = PosixStoreFiles(),
        chooseModels: ModelChooser? = nil
    ) throws(StoreError) -> MemoryStore {
        let directory = try StoreDirectory(path: path, files: files)
        let number: UInt64
        if let current = try directory.current() {
            number = current
            // Compute any missing page checksums now. Otherwise those pages would be unprotected until they are first
            // read.
            try files.computePageChecksums(directory.databasePath(number))
        } else {
            number = try create(in: directory, options: options)
        }
        try directory.removeLeftovers(keeping: number)
        let generation = Generation(number: number, directory: directory)
        let writer = try Writer(generation: generation, options: options)
        try writer.waitForOtherWriters()
        try writer.takeOverWriteAheadFile()
        try directory.removeStaleIncoming(appliedIndex: writer.context.meta.applied.index)
        let installed = try InstalledPosition.read(
            generationPath: directory.generationPath(number), files: files)
        var models = options.vectorModel.map { [$0] } ?? []
        if let chooseModels { models = chooseModels(writer.context.models, try writer.database.storedModels()) }
        let needsIndexingJob = (chooseModels != nil || !models.isEmpty) && !files.isSingleThreaded
        let indexingJob =
            needsIndexingJob ? VectorIndexingJob(options: options.vectorIndexing, growth: directory.growth) : nil
        let contents = try recallContents(writer, models: models, job: indexingJob)
        try indexingJob?.start()
        return MemoryStore(
            directory: directory, options: options, writer: writer, installed: installed, contents: contents,
            indexingJob: indexingJob)
    }

    private static func create(in directory: StoreDirectory, options: StoreOptions) throws(StoreError) -> UInt64 {
        // A crash during creation leaves a generation with no applied entries. Any other generation without CURRENT
        // means that the directory is damaged, and its data must not be discarded.
        for number in try directory.generations() where try directory.files.exists(directory.databasePath(number)) {
            let path = directory.databasePath(number)
            let database = try Database(
                path: path, files: directory.files, mode: .readWrite, cacheBytes: 1 << 20)
            let tables = try database.integer("SELECT count(*) FROM sqlite_master WHERE name = 'meta'")
            let applied = tables == 0 ? 0 : try database.integer("SELECT applied_index FROM meta")
            guard applied == 0 else {
                throw StoreError(
                    doing: "open \(directory.path)",
                    message: "CURRENT is missing, but \(path) contains data; refusing to start with an empty store")
            }
        }
        let number: UInt64 = 1
        try directory.makeGeneration(number)
        do {
            let database = try Database(
                path: directory.databasePath(number), files: directory.files, mode: .readWrite,
                cacheBytes: options.cacheBytes)
            try Schema.create(in: database, options: options.apply)
            // Checkpoint on close, so that all data is in the database file that is synced next.
            try database.setCheckpointsOnClose(true)
        }
        try directory.files.syncFile(directory.databasePath(number))
        try directory.files.syncDirectory(directory.generationPath(number))
        try directory.setCurrent(number)
        return number
    }

    // MARK: the apply queue

    /// The position and digest of the last applied entry. Thread-safe.
    public func applied() -> AppliedState { appliedState.withLock { $0 } }

    /// The applied feature level, which determines the commands that can be applied next. Thread-safe.
    public func featureLevel() -> UInt16 { level.withLock { $0 } }

    /// The API keys, at least as recent as any row read before this call. Thread-safe.
    public func keyRing() -> KeyRing { keys.ring }

    /// What this shard knows about its fleet, at least as recent as any row read before this call, or nil outside a
    /// fleet. Thread-safe.
    public func fleet() -> FleetState? { publishedFleet.state }

    /// The cluster's embedding model, as of the applied index. Thread-safe.
    public func modelState() -> ModelState { models.withLock { $0 } }

    /// Where the cluster's nodes run, as of the applied index. Thread-safe.
    public func sites() -> Sites { nodeSites.withLock { $0 } }

    /// Whether stored rows are still being migrated to the current feature level (`MigrateRowsCommand`). Thread-safe.
    public func isMigrating() -> Bool { migrating.withLock { $0 } }

    /// Whether the committed state has `FeatureLevel.min` and its rows are migrated. Once it is true, it stays true, and
    /// every later read sees such a state. It changes before `observeCommits` reports the entry. Thread-safe.
    public func isReadable() -> Bool { readable.load(ordering: .acquiring) }

    /// The progress of replication to federation peers, as of the applied index. Thread-safe.
    public func peerProgress() -> PeerProgress { peers.value }

    /// Registers an observer of the peer replication state.
    /// - Parameter observer: called with the current value, then on the apply queue after each change. It must not
    ///   block.
    public func observePeers(_ observer: @escaping @Sendable (PeerProgress) -> Void) { peers.observe(observer) }

    /// The time agreed between the nodes' clocks, as of the applied index. Thread-safe.
    public func agreedTime() -> AgreedTime { time.value }

    /// Calls `observer` whenever more entries have become visible to all reads and indexes. It must not block.
    public func observeCommits(_ observer: @escaping @Sendable () -> Void) { visibleIndex.observe { _ in observer() } }

    /// A log index at or after the last change to any lease. Thread-safe.
    public func lastLeaseChange() -> UInt64 { leaseChange.load(ordering: .acquiring) }

    /// A version at or after that of the last entry that wrote a link. Thread-safe.
    public func lastLinkVersion() -> UInt64 { linkVersion.load(ordering: .acquiring) }

    /// What the size limits have removed, for metrics. Thread-safe.
    public func evictions() -> Evictions { evicted.withLock { $0 } }

    /// Registers an observer of the agreed time.
    /// - Parameter observer: called with the current value, then on the apply queue after each change. It must not
    ///   block.
    public func observeTime(_ observer: @escaping @Sendable (AgreedTime) -> Void) { time.observe(observer) }

    /// The state digests after each of the most recent entries, in ascending index order. Thread-safe.
    public func recentDigests() -> [RecentDigests.Entry] { recent.withLock { $0.entries } }
    /// Returns the state digest recorded at a log index, or nil if none is retained.
    public func recentDigest(at index: UInt64) -> [UInt8]? { recent.withLock { $0.digest(at: index) } }

    /// The log position of the last installed snapshot or rewrite, or zeros if there was none. Thread-safe.
    public func installed() -> (index: UInt64, term: UInt64) {
        installedPosition.withLock { ($0.index, $0.term) }
    }

    /// Whether `apply` can still be called. It is false after `close` and after a failure that requires reopening the
    /// store. Thread-safe.
    public var isUsable: Bool { writerLock.withLock { writer != nil } }

    /// Calls `body` with the path of the current database, which the store does not remove meanwhile. Thread-safe.
    public func withDatabasePath(_ body: (String) -> Void) {
        guard let generation = pool.currentGeneration else { return }
        withExtendedLifetime(generation) { body(generation.databasePath) }
    }

    func openWriter(_ doing: String) throws(StoreError) -> Writer {
        guard let writer else {
            throw failure ?? StoreError(doing: doing, message: "the store is closed, or an earlier failure stopped it")
        }
        return writer
    }

    /// Closes the store. Running reads finish, and later calls throw. An open transaction is discarded; its entries are
    /// replayed from the log.
    public func close() {
        pool.close()
        writerLock.withLock { writer = nil }
        indexingJob?.stop()
    }

    deinit { indexingJob?.stop() }

    /// The in-memory recall index, which is empty until the store is readable. Thread-safe.
    var index: RecallIndex { pool.index }

    /// Publishes the applied state to other threads. Its rows may not be committed yet; the next read commits them.
    func publish(_ writer: Writer) {
        let context = writer.context
        let applied = context.meta.applied
        // An entry that raises the level or migrates rows never stays in an open transaction.
        readable.store(writer.isReadable, ordering: .releasing)
        writerLock.recordAcknowledged(applied.index)
        let featureLevel = context.meta.featureLevel
        let digests = context.takeDigests()
        recent.withLock { recent in
            for entry in digests { recent.add(entry) }
            if digests.isEmpty, applied.index > 0 { recent.add(.init(index: applied.index, digest: applied.digest)) }
        }
        let modelState = context.models
        models.withLock { $0 = modelState }
        let sites = context.sites
        nodeSites.withLock { $0 = sites }
        appliedState.withLock { $0 = applied }
        level.withLock { $0 = featureLevel }
        let isMigrating = context.isMigrating
        migrating.withLock { $0 = isMigrating }
        peers.publish(context.peerProgress)
        time.publish(context.agreedTime)
        leaseChange.store(context.lastLeaseChange, ordering: .releasing)
        linkVersion.store(context.lastLinkVersion, ordering: .releasing)
        let evictions = context.evictions
        evicted.withLock { $0 = evictions }
        if uncommitted.isEmpty { visibleIndex.publish(applied.index) }
    }

    // MARK: snapshots

    /// Pins the current state for a snapshot. The returned closure copies it to a file; call it once, on any thread.
    /// - Parameters:
    ///   - isClean: whether the copy must contain nothing of deleted rows (`CleanCopy`), which takes longer. It never
    ///     contains erased text.
    ///   - isCancelled: polled during the copy, which fails once it returns true.
    public func prepareSnapshot(
        isClean: Bool = false, isCancelled: @escaping @Sendable () -> Bool = { false }
    ) throws(StoreError) -> @Sendable () -> Result<StoreSnapshot, StoreError> {
        let pinned = try writerLock.withLock { () throws(StoreError) in
            let writer = try committedWriter("prepare a snapshot")
            let erasure = try writer.database.lastErasure()
            return try pinState(writer, isClean: isClean || needsRewrite(for: erasure), isCancelled: isCancelled)
        }
        return { [options, directory] in pinned.copy { options.snapshotMarginBytes + directory.growth.pendingBytes } }
    }

    /// Pins the writer's committed state. Call it with the writer lock held.
    func pinState(
        _ writer: Writer, isClean: Bool, isCancelled: @escaping @Sendable () -> Bool = { false }
    ) throws(StoreError) -> PinnedState {
        outgoingAttempts += 1
        let context = writer.context
        let pinned = try PinnedState(
            generation: writer.generation,
            path: directory.outgoingPath(index: context.meta.applied.index, attempt: outgoingAttempts),
            applied: context.meta.applied, isClean: isClean && context.meta.hasWordIndex && !context.isMigrating,
            isCancelled: isCancelled)
        outgoing = pinned
        return pinned
    }

    /// The path to which an incoming snapshot is written. It is on the same file system as the store.
    public func incomingSnapshotPath(identifier: UInt64) -> String { directory.incomingPath(identifier) }

    /// Removes an outgoing or incoming snapshot file. Errors are ignored: they only waste disk space, which the next
    /// open reclaims.
    public func discardSnapshot(path: String) {
        guard directory.isSnapshotPath(path) else { return }
        do {
            try files.remove(path)
            try files.remove(path + directory.incomingStateSuffix)
        } catch {
            return
        }
    }

    /// Verifies the files of the vectors in the background. Call it after the start, which needs the disk itself.
    public func startVerifyingVectors() { indexingJob?.allowVerification() }

    /// Replaces the whole state with a snapshot file whose checksum the caller has verified. The file is consumed. A
    /// crash leaves either the complete old state or the complete new one.
    /// - Throws: if the file is not at `index` and `term`, or is not newer than the applied state. The store stays
    ///   usable if it rejected the snapshot before changing anything. Otherwise (`isUsable` is false) the node must
    ///   stop.
    public func install(snapshotPath: String, index: UInt64, term: UInt64) throws(StoreError) {
        try writerLock.withLock { () throws(StoreError) in
            try install(snapshotPath, index: index, term: term, over: try committedWriter("install a snapshot"))
        }
        // The snapshot is installed even if this fails. A recall then counts the words, and reports the error.
        try? countCommonWords()
    }

    private func install(_ snapshotPath: String, index: UInt64, term: UInt64, over old: Writer) throws(StoreError) {
        let applied = applied()
        guard index > applied.index else {
            throw StoreError(
                doing: "install a snapshot",
                message: "the snapshot is at index \(index), but the store has already applied index \(applied.index)")
        }
        let next = max(old.generation.number, rewrite?.generation ?? 0) + 1
        let install = SnapshotInstall(directory: directory, options: options, step: installStep)
        try install.verify(snapshotPath, index: index, term: term)
        let fresh: Writer
        do {
            fresh = try install.run(
                snapshotPath: snapshotPath, installed: InstalledPosition(index: index, term: term), generation: next)
        } catch {
            // CURRENT may or may not have been switched, so memory and disk may disagree until the store is reopened.
            writer = nil
            if error.isDiskFull, try directory.current() == old.generation.number {
                try files.removeDirectory(directory.generationPath(next))
                writer = old
            }
            throw error
        }
        // The snapshot file was moved into the generation. This removes its state file.
        discardSnapshot(path: snapshotPath)
        writer = fresh
        keys.advance(to: fresh.context.keys)
        publishedFleet.advance(to: fresh.context.savedFleet)
        do {
            let index = try replacedIndex(fresh, appliedBefore: old.context.meta.applied.index)
            // Switch the database and the recall index together, so that a reader gets both from the same generation.
            old.generation.markReplaced()
            pool.replace(fresh.generation, index)
            titleLookups.reset(allocatedRowCount: fresh.context.meta.nextRow - 1)
        } catch {
            // The database has the new state but the recall index does not, so the store must be reopened.
            writer = nil
            throw error
        }
        installedPosition.withLock { $0 = InstalledPosition(index: index, term: term) }
        recordCommit(through: index)
        publish(fresh)
    }
}
