/// The store's own time, as the nodes agree on it.
///
/// The time stands in the table `clock`, and limits how far a command may reach with a time of its own. Once a majority
/// has agreed on a time, no single node's clock may move it.
extension ApplyContext {
    func keepAgreedTime() throws(StoreError) {
        if try row("SELECT 1 FROM clock", [], { _ in true }) == nil {
            try insert(.clock, agreedTime.values)
        } else {
            try update(.clock, agreedTime.values)
        }
    }

    /// What destroys by time does not reach beyond the time that the nodes agree on.
    func isBelievable(cutOff: String) -> Bool {
        guard meta.keepsPromises, agreedTime.agreedRound > 0,
            let instant = Timestamp.parse(cutOff)
        else { return true }
        return Timestamp.difference(instant, logTime) <= AgreedTime.aheadNanosecondsMax
    }

    static func readAgreedTime(_ database: Database) throws(StoreError) -> AgreedTime {
        let statement = try database.statement("SELECT \(Table.clock.columns.joined(separator: ", ")) FROM clock")
        defer { statement.reset() }
        return try statement.step() ? AgreedTime(statement) : AgreedTime()
    }
}
