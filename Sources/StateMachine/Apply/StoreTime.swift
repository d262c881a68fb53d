/// Persists the agreed time in the `clock` table, and checks commands' cutoff times against it.
///
/// Once a majority has agreed on a time, a single node's clock can no longer move the store's time.
extension ApplyContext {
    func saveAgreedTime() throws(StoreError) {
        if try row("SELECT 1 FROM clock", [], { _ in true }) == nil {
            try insert(.clock, agreedTime.values)
        } else {
            try update(.clock, agreedTime.values)
        }
    }

    /// Whether data may be removed up to this cutoff. It must not be more than an hour ahead of the agreed time.
    func isPlausible(cutoff: String) -> Bool {
        guard meta.has(.changeStream), agreedTime.agreedRound > 0,
            let instant = Timestamp.parse(cutoff)
        else { return true }
        return Timestamp.difference(instant, logTime) <= AgreedTime.aheadNanosecondsMax
    }

    static func readAgreedTime(_ database: Database) throws(StoreError) -> AgreedTime {
        let statement = try database.statement("SELECT \(Table.clock.columns.joined(separator: ", ")) FROM clock")
        defer { statement.reset() }
        return try statement.step() ? AgreedTime(statement) : AgreedTime()
    }
}
