/// Lends readers. Each sees one committed state, which holds every entry that was answered before the call.
extension MemoryStore {
    /// Runs `body` on one consistent state. Blocks while all connections are lent or a transaction is committed for it,
    /// so call it on a thread for that.
    /// - Throws: also want of room, while entries that were answered do not fit on the disk.
    public func read<Result>(
        until interruption: ReadInterruption? = nil, _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        if let answered = turn.announceRead() { try commitForRead(through: answered) }
        return try read(with: try pool.borrow(), until: interruption, body)
    }

    /// Runs `body` at once if that needs neither a commit nor a wait for a connection; otherwise returns nil. For lookups
    /// of some microseconds, which may then run on an event loop: a hop to another thread costs more than they do.
    public func readIfIdle<Result>(
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        guard turn.announceRead() == nil, let loan = try pool.borrowIdle() else { return nil }
        return try read(with: loan, until: nil, body)
    }

    /// As `readIfIdle`, but an open transaction stays open. Only `StoreReader.similarTitles` sees into it, and only for a
    /// reader without a position.
    public func readHintIfIdle<Result>(
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result? {
        let texts = uncommittedTexts.withLock { $0 }
        guard let loan = try pool.borrowIdle() else { return nil }
        return try read(with: loan, until: nil) { (committed) throws(StoreError) in
            var reader = committed
            reader.uncommitted = texts
            return try body(reader)
        }
    }

    private func read<Result>(
        with loan: ReaderPool.Loan, until interruption: ReadInterruption?,
        _ body: (StoreReader) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        defer { pool.giveBack(loan) }
        let database = loan.reader.database
        try database.statement("BEGIN").run()
        do {
            var reader = try StoreReader(database, index: loan.index)
            reader.loan = loan
            let result = try reader.run(until: interruption, body)
            if !loan.reader.isPinned { try database.statement("COMMIT").run() }
            return result
        } catch {
            do {
                try database.statement("ROLLBACK").run()
            } catch let second {
                throw StoreError(
                    doing: error.doing, message: "\(error.message); then \(second)", sqliteCode: error.sqliteCode)
            }
            throw error
        }
    }
}
