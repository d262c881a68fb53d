import CSQLite

/// Runs reads. Each read sees one committed state, which includes every entry acknowledged before the call.
///
/// **Reads assume `FeatureLevel.min`, and throw until the store `isReadable`.** No cache is loaded before then, so none
/// holds rows that a migration changes.
extension MemoryStore {
    /// Runs `body` on one consistent state. It blocks while all connections are in use or while an open transaction is
    /// being committed, so call it on a thread that may block.
    /// - Throws: the error of `body`, or a disk-full error if acknowledged entries cannot be committed.
    public func read<Result>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        if let acknowledged = writerLock.announceRead() { try commitForRead(through: acknowledged) }
        return try read(with: try borrow(), until: interruption, body)
    }

    /// Like `read`, for a `body` that only recalls. It commits an open transaction only if the recall depends on it.
    /// - Parameter reach: nil if `body` may read anything.
    public func read<Result>(
        within reach: RecallReach?, until interruption: ReadInterruption? = nil,
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        guard let reach else { return try read(until: interruption, body) }
        let (acknowledged, needsCommit) = writerLock.announceRecall(within: reach)
        if needsCommit { try commitForRead(through: acknowledged) }
        if let result = try recall(with: try borrow(), through: acknowledged, until: interruption, body) {
            return result
        }
        return try read(until: interruption, body)
    }

    /// Like `read(within:)`, but returns nil instead of waiting for a commit or a connection.
    public func readIfIdle<Result>(
        within reach: RecallReach, until interruption: ReadInterruption? = nil,
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        let (acknowledged, needsCommit) = writerLock.announceRecall(within: reach)
        guard !needsCommit, let loan = try borrowIdle() else { return nil }
        return try recall(with: loan, through: acknowledged, until: interruption, body)
    }

    /// - Returns: nil if the word counts at the index `acknowledged` are not known without a commit.
    private func recall<Result>(
        with loan: ReaderPool.Loan, through acknowledged: UInt64, until interruption: ReadInterruption?,
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        try read(with: loan, until: interruption, mayNeedNoSQL: true) { (snapshot) throws(StoreError) -> Result? in
            // Scores depend on the word counts of all namespaces.
            guard var reader = snapshot.countingEntries(through: acknowledged) else { return .none }
            reader.reflectedIndex = max(reader.appliedIndex, acknowledged)
            return .some(try body(reader))
        }
    }

    /// Like `read`, but leaves an open transaction uncommitted, and so may not see the latest acknowledged entries.
    public func readCommitted<Result>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        try read(with: try borrow(), until: interruption, body)
    }

    /// Runs `body` immediately if that requires neither a commit nor waiting for a connection, and returns nil
    /// otherwise. This lets lookups of a few microseconds run on an event loop, where a thread hop would cost more than
    /// the lookup.
    public func readIfIdle<Result>(
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        guard writerLock.announceRead() == nil, let loan = try borrowIdle() else { return nil }
        return try read(with: loan, until: nil, body)
    }

    /// Like `readIfIdle`, but leaves an open transaction uncommitted, and so may not see the latest entries.
    public func readCommittedIfIdle<Result>(
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        guard let loan = try borrowIdle() else { return nil }
        return try read(with: loan, until: nil, body)
    }

    /// Like `read`, but also on a store that is not readable, such as a backup that is being restored. `body` may then
    /// use only `tableDigests`, `rowDigests`, `count`, `namespaceCounts`, `peers`, `subscriptions` and `usesLeases`.
    public func readAtAnyLevel<Result>(
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        if let acknowledged = writerLock.announceRead() { try commitForRead(through: acknowledged) }
        return try read(with: try pool.borrow(after: writerLock.committedIndex), until: nil, body)
    }

    /// Pins the current state for the reads that `readAtAnyLevel` allows.
    /// - Returns: nil if that requires a commit or waiting for a connection, or if no further read can be pinned.
    public func pinAtAnyLevelIfIdle() throws(StoreError) -> PinnedRead? {
        guard writerLock.announceRead() == nil, let loan = try pool.borrowIdle(after: writerLock.committedIndex) else {
            return nil
        }
        return try read(with: loan, until: nil) { (reader) throws(StoreError) in try reader.pin() }
    }

    private func requireReadable() throws(StoreError) {
        guard isReadable() else {
            throw StoreError(
                doing: "read", message: "the store has not finished its upgrade to feature level \(FeatureLevel.min)")
        }
    }

    private func borrow() throws(StoreError) -> ReaderPool.Loan {
        try requireReadable()
        return try pool.borrow(after: writerLock.committedIndex)
    }

    private func borrowIdle() throws(StoreError) -> ReaderPool.Loan? {
        try requireReadable()
        return try pool.borrowIdle(after: writerLock.committedIndex)
    }

    /// - Parameter mayNeedNoSQL: whether to begin the transaction only when `body` needs it. `body` then runs again if
    ///   there has been a commit in the meantime.
    private func read<Result>(
        with loan: ReaderPool.Loan, until interruption: ReadInterruption?, mayNeedNoSQL: Bool = false,
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        defer { pool.checkIn(loan) }
        let connection = loan.connection
        func run(at meta: Meta) throws(StoreError) -> Result {
            guard meta.applied.index >= loan.committedIndex else {
                throw StoreError(
                    doing: "read \(connection.database.path)",
                    message: "it is at index \(meta.applied.index), although \(loan.committedIndex) was committed",
                    sqliteCode: SQLITE_CORRUPT)
            }
            var reader = try StoreReader(connection, meta: meta, index: loan.index, published: publishedFleet)
            reader.loan = loan
            return try reader.run(until: interruption, body)
        }
        let known = loan.index.state.withLock { mayNeedNoSQL && $0.appliedIndex >= loan.committedIndex ? $0.meta : nil }
        let result = try connection.inTransaction(expecting: known, run)
        continueLoading(loan.index.statistics)
        return result
    }
}
