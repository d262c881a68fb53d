import Synchronization

/// The replicated memory store of one node: applies the log to SQLite, serves reads, makes and installs snapshots.
///
/// The store holds its directory and connections, and knows nothing of leaders, clocks or the network.
public final class MemoryStore: @unchecked Sendable {
    // Sendable: `writer`, `uncommitted`, `failure`, `outgoing` and `outgoingAttempts` are used only by who has the `turn`.
    // `appliedState` is a lock, `pool` and `keeper` lock themselves, the rest never changes.
    let directory: StoreDirectory
    var files: any StoreFiles { directory.files }
    let options: StoreOptions
    let pool: ReaderPool
    private let appliedState: Mutex<AppliedState>
    private let level: Mutex<UInt16>
    private let migrating: Mutex<Bool>
    private let peers: Watched<PeerStanding>
    private let time: Watched<AgreedTime>
    private let models: Mutex<ModelStanding>
    private let recent = Mutex(RecentDigests())
    let keys = PublishedKeys()
    /// nil: there is nothing to keep, or no thread to do it.
    let keeper: VectorKeeper?
    let vectorNote: Mutex<String?>
    private let installedPosition: Mutex<InstalledPosition>
    /// The incoming snapshot that was begun last.
    let incoming = Mutex<IncomingState?>(nil)
    let turn: WriterTurn
    var writer: Writer?
    /// Entries that were answered and are not committed. After a rollback for want of room they are applied again.
    var uncommitted: [LogCommand] = []
    let uncommittedTexts = Mutex(UncommittedTexts())
    /// What stopped the store while a reader committed, kept for the apply lane to report.
    var failure: StoreError?
    var writerForTests: Writer? { writer }
    private var outgoingAttempts: UInt64 = 0
    /// The state that was pinned last for a snapshot.
    private(set) weak var outgoing: PinnedState?
    let diskProblem = Mutex<String?>(nil)
    /// Tests stop an install at each of its steps with this.
    var installStep: ((InstallStep) throws(StoreError) -> Void)?

    private init(
        directory: StoreDirectory, options: StoreOptions, writer: Writer, installed: InstalledPosition,
        contents: RecallContents, keeper: VectorKeeper?
    ) {
        let index = MemoryStore.recallIndex(contents, keeper: keeper)
        self.keeper = keeper
        self.vectorNote = Mutex(contents.note)
        self.installedPosition = Mutex(installed)
        self.directory = directory
        self.options = options
        self.writer = writer
        self.turn = WriterTurn(committedIndex: writer.context.meta.applied.index)
        self.pool = ReaderPool(generation: writer.generation, index: index, options: options)
        self.appliedState = Mutex(writer.context.meta.applied)
        self.level = Mutex(writer.context.meta.featureLevel)
        self.migrating = Mutex(writer.context.isMigrating)
        self.peers = Watched(writer.context.peerStanding)
        self.time = Watched(writer.context.agreedTime)
        self.models = Mutex(writer.context.models)
        keys.advance(to: writer.context.keys)
        let applied = writer.context.meta.applied
        recent.withLock { $0.add(.init(index: applied.index, digest: applied.digest)) }
    }

    /// Opens the store in `directory`, making it when there is none.
    /// - Parameter chooseModels: takes the place of `options.vectorModel`.
    /// - Throws: when the directory holds something else, another schema version, or a `CURRENT` that names nothing.
    public static func open(
        directory path: String, options: StoreOptions, files: any StoreFiles = PosixStoreFiles(),
        chooseModels: ModelChooser? = nil
    ) throws(StoreError) -> MemoryStore {
        let directory = try StoreDirectory(path: path, files: files)
        let number: UInt64
        if let current = try directory.current() {
            number = current
            // Pages whose sums were lost would otherwise stay unguarded until somebody reads them.
            try files.takePageSums(directory.databasePath(number))
        } else {
            number = try create(in: directory, options: options)
        }
        try directory.removeLeftovers(keeping: number)
        let generation = Generation(number: number, directory: directory)
        let writer = try Writer(generation: generation, options: options)
        try writer.waitForOtherWriters()
        try directory.removeStaleIncoming(appliedIndex: writer.context.meta.applied.index)
        let installed = try InstalledPosition.read(
            generationPath: directory.generationPath(number), files: files)
        var models = options.vectorModel.map { [$0] } ?? []
        if let chooseModels { models = chooseModels(writer.context.models, try writer.database.storedModels()) }
        let contents = try recallContents(writer, models: models)
        let hasKeeper = (chooseModels != nil || !models.isEmpty) && !files.isSingleThreaded
        let keeper = hasKeeper ? VectorKeeper(options: options.vectorKeeper, growth: directory.growth) : nil
        try keeper?.start()
        return MemoryStore(
            directory: directory, options: options, writer: writer, installed: installed, contents: contents,
            keeper: keeper)
    }

    private static func create(in directory: StoreDirectory, options: StoreOptions) throws(StoreError) -> UInt64 {
        // A crash while creating leaves a generation in which nothing was ever applied. Anything else without CURRENT
        // is a damaged directory, and its data must not be thrown away.
        for number in try directory.generations() where try directory.files.exists(directory.databasePath(number)) {
            let path = directory.databasePath(number)
            let database = try Database(
                path: path, files: directory.files, mode: .readWrite, cacheBytes: 1 << 20)
            let tables = try database.integer("SELECT count(*) FROM sqlite_master WHERE name = 'meta'")
            let applied = tables == 0 ? 0 : try database.integer("SELECT applied_index FROM meta")
            guard applied == 0 else {
                throw StoreError(
                    doing: "open \(directory.path)",
                    message: "there is no CURRENT, but \(path) holds data; refusing to start empty")
            }
        }
        let number: UInt64 = 1
        try directory.makeGeneration(number)
        do {
            let database = try Database(
                path: directory.databasePath(number), files: directory.files, mode: .readWrite,
                cacheBytes: options.cacheBytes)
            try Schema.create(in: database, options: options)
            // The whole of it goes into the one file that is synced next.
            try database.setCheckpointsOnClose(true)
        }
        try directory.files.syncFile(directory.databasePath(number))
        try directory.files.syncDirectory(directory.generationPath(number))
        try directory.setCurrent(number)
        return number
    }

    // MARK: the apply lane

    /// What is applied now. Any thread.
    public func applied() -> AppliedState { appliedState.withLock { $0 } }

    /// The level of the commands that can follow what is applied. Any thread.
    public func featureLevel() -> UInt16 { level.withLock { $0 } }

    /// The keys, at least as new as any row that was read before. Any thread.
    public func keyRing() -> KeyRing { keys.ring }

    /// The cluster's embedding model, as of what is applied. Any thread.
    public func modelStanding() -> ModelStanding { models.withLock { $0 } }

    /// Whether stored rows are yet to be brought to that level, step by step (`MigrateRowsCommand`). Any thread.
    public func isMigrating() -> Bool { migrating.withLock { $0 } }

    /// How far other stores have been told, as of what is applied. Any thread.
    public func peerStanding() -> PeerStanding { peers.value }

    /// - Parameter observer: told of this and every further standing, on the apply lane; must return at once.
    public func observePeers(_ observer: @escaping @Sendable (PeerStanding) -> Void) { peers.observe(observer) }

    /// What the nodes' clocks agree on, as of what is applied. Any thread.
    public func agreedTime() -> AgreedTime { time.value }

    /// - Parameter observer: told of this and every further state, on the apply lane; must return at once.
    public func observeTime(_ observer: @escaping @Sendable (AgreedTime) -> Void) { time.observe(observer) }

    /// The digests after each of the last entries, ascending. Any thread.
    public func recentDigests() -> [RecentDigests.Entry] { recent.withLock { $0.entries } }
    public func recentDigest(at index: UInt64) -> [UInt8]? { recent.withLock { $0.digest(at: index) } }

    /// Where the state was last replaced by a snapshot; zeros when never. Any thread.
    public func installed() -> (index: UInt64, term: UInt64) {
        installedPosition.withLock { ($0.index, $0.term) }
    }

    /// Whether `apply` still works: false after a failure that only reopening heals, and after `close`. Apply lane only.
    public var isUsable: Bool { turn.take { writer != nil } }

    func openWriter(_ doing: String) throws(StoreError) -> Writer {
        guard let writer else {
            throw failure ?? StoreError(doing: doing, message: "the store is closed, or an earlier failure stopped it")
        }
        return writer
    }

    /// Closes the store. Reads at work finish; later calls throw. An open transaction is left to the log.
    public func close() {
        pool.close()
        turn.take { writer = nil }
        keeper?.stop()
    }

    deinit { keeper?.stop() }

    /// What recall keeps in memory. Any thread.
    var index: RecallIndex { pool.index }

    /// Tells what the entries so far have led to. Their rows may not be committed yet; a read sees to that.
    func publish(_ writer: Writer) {
        let context = writer.context
        let applied = context.meta.applied
        turn.noteAnswered(applied.index)
        let featureLevel = context.meta.featureLevel
        let digests = context.takeDigests()
        recent.withLock { recent in
            for entry in digests { recent.add(entry) }
            if digests.isEmpty, applied.index > 0 { recent.add(.init(index: applied.index, digest: applied.digest)) }
        }
        let standing = context.models
        models.withLock { $0 = standing }
        appliedState.withLock { $0 = applied }
        level.withLock { $0 = featureLevel }
        let isMigrating = context.isMigrating
        migrating.withLock { $0 = isMigrating }
        peers.publish(context.peerStanding)
        time.publish(context.agreedTime)
    }

    // MARK: snapshots

    /// Pins the state as it is now. The returned work, run once on any thread, copies it to a file.
    public func prepareSnapshot() throws(StoreError) -> @Sendable () -> Result<StoreSnapshot, StoreError> {
        let pinned = try turn.take { () throws(StoreError) in
            let writer = try committedWriter("prepare a snapshot")
            outgoingAttempts += 1
            let applied = writer.context.meta.applied
            let path = directory.outgoingPath(index: applied.index, attempt: outgoingAttempts)
            let pinned = try PinnedState(generation: writer.generation, path: path, applied: applied)
            outgoing = pinned
            return pinned
        }
        return { [options, directory] in pinned.copy { options.snapshotMarginBytes + directory.growth.pendingBytes } }
    }

    /// Where an incoming snapshot may be written; on the same file system as the store.
    public func incomingSnapshotPath(identifier: UInt64) -> String { directory.incomingPath(identifier) }

    /// Removes a snapshot file, made here or received. One that is gone is fine; a failure costs only space, which the
    /// next open gives back.
    public func discardSnapshot(path: String) {
        guard directory.isSnapshotPath(path) else { return }
        do {
            try files.remove(path)
            try files.remove(path + directory.incomingStateSuffix)
        } catch {
            return
        }
    }

    /// Replaces the whole state by a snapshot file whose bytes the caller has verified. The file is consumed.
    /// A crash leaves either the old state or the new one, whole.
    /// - Throws: when the file does not hold what is said, or would go back. The node must stop unless the store still
    ///   answers `apply`: a refusal before anything was changed leaves it usable.
    public func install(snapshotPath: String, index: UInt64, term: UInt64) throws(StoreError) {
        try turn.take { () throws(StoreError) in
            try install(snapshotPath, index: index, term: term, over: try committedWriter("install a snapshot"))
        }
    }

    private func install(_ snapshotPath: String, index: UInt64, term: UInt64, over old: Writer) throws(StoreError) {
        let applied = applied()
        guard index > applied.index else {
            throw StoreError(
                doing: "install a snapshot",
                message: "it is at index \(index), the store already at \(applied.index)")
        }
        let next = old.generation.number + 1
        let install = SnapshotInstall(directory: directory, options: options, step: installStep)
        try install.verify(snapshotPath, index: index, term: term)
        let fresh: Writer
        do {
            fresh = try install.run(
                snapshotPath: snapshotPath, installed: InstalledPosition(index: index, term: term), generation: next)
        } catch {
            // Past the switch or not, memory and disk may disagree: only a reopen tells.
            writer = nil
            if error.isWantOfRoom, try directory.current() == old.generation.number {
                try files.removeDirectory(directory.generationPath(next))
                writer = old
            }
            throw error
        }
        // Consumed; what was known of it goes too.
        discardSnapshot(path: snapshotPath)
        writer = fresh
        keys.advance(to: fresh.context.keys)
        do {
            let index = try replacedIndex(fresh, appliedBefore: old.context.meta.applied.index)
            // Rows and what recall knows of them change together: a reader has both of one state.
            old.generation.markReplaced()
            pool.replace(fresh.generation, index)
        } catch {
            // The state is the new one, and what recall has in memory is not: only a reopen brings them together.
            writer = nil
            throw error
        }
        // What was received was synced before it took the old state's place.
        self.index.noteDurable(index)
        installedPosition.withLock { $0 = InstalledPosition(index: index, term: term) }
        noteCommitted(through: index)
        publish(fresh)
    }
}
