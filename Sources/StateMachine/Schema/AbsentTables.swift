/// A new node is read, and may apply writes of memories, before its log has brought the tables of schema 3. Until then
/// those tables read as empty, so that no query has to ask whether they are there.
extension Database {
    func hasStandIn(for table: Table) -> Bool {
        schemaVersion < BaselineSchema.version && Table.ofBaseline.contains { $0.number == table.number }
    }

    /// Puts an empty stand-in before a `SELECT` for each absent table that it names. Nothing is created, so the file and
    /// its snapshots stay as they are, and a write to such a table still fails.
    func withAbsentTablesEmpty(_ sql: String) -> String {
        guard schemaVersion < BaselineSchema.version, sql.hasPrefix("SELECT") else { return sql }
        let words = sql.split { !$0.isLetter && $0 != "_" }
        let standIns = Table.ofBaseline.filter { words.contains($0.name[...]) }.map { table in
            let columns = (table.columns + ["rowid"]).map { "NULL AS \($0)" }.joined(separator: ", ")
            return "\(table.name) AS (SELECT \(columns) WHERE 0)"
        }
        return standIns.isEmpty ? sql : "WITH \(standIns.joined(separator: ", ")) \(sql)"
    }
}
