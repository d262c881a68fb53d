/// Makes the tables of feature level 2 (`Table.ofBaseline`) read as empty until they exist, so that queries need not
/// check for them. A log may have memory writes before the entry that creates those tables.
extension Database {
    package func hasStandIn(for table: Table) -> Bool {
        !has(.baseline) && Table.ofBaseline.contains { $0.number == table.number }
    }

    /// Prefixes a `SELECT` with an empty common table expression for each absent table that it names. Nothing is
    /// created, so the file and its snapshots stay unchanged, and a write to such a table still fails.
    func withAbsentTablesEmpty(_ sql: String) -> String {
        guard !has(.baseline), sql.hasPrefix("SELECT") else { return sql }
        let words = sql.split { !$0.isLetter && $0 != "_" }
        let standIns = Table.ofBaseline.filter { words.contains($0.name[...]) }.map { table in
            let columns = (table.columns + ["rowid"]).map { "NULL AS \($0)" }.joined(separator: ", ")
            return "\(table.name) AS (SELECT \(columns) WHERE 0)"
        }
        return standIns.isEmpty ? sql : "WITH \(standIns.joined(separator: ", ")) \(sql)"
    }
}
