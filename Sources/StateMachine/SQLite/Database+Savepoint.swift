/// The savepoint of a command that can be refused after its first change.
///
/// Before SQLite 3.50.2, rolling back pages that have spilled from the cache to the WAL can leave the following frames
/// without checksums. Recovery then discards their commits. So no page spills while a savepoint is open.
extension Database {
    func beginSavepoint() throws(StoreError) {
        // `OFF` has no effect inside a transaction. The pragma acts when it is prepared, so its statement is not cached.
        try execute("PRAGMA cache_spill = 2147483647")
        try statement("SAVEPOINT command").run()
    }

    func endSavepoint(rollsBack: Bool) throws(StoreError) {
        if rollsBack { try statement("ROLLBACK TO command").run() }
        try statement("RELEASE command").run()
        // The threshold is the larger of this and the cache's size.
        try execute("PRAGMA cache_spill = 1")
    }
}
