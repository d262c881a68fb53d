/// Every `Table` is written through these functions.
///
/// They add every row change to the digest. One statement must never change several rows
/// (docs/internals/state-machine.md).
extension ApplyContext {
    /// - Parameter values: all columns, the key first.
    func insert(_ table: Table, _ values: [Value]) throws(StoreError) {
        try run(table.insertSQL, on: table, values)
        digest.add(.rowWritten, table, values)
        let isLink = table.number == Table.links.number || table.number == Table.archivedLinks.number
        if isLink, values[2].asText == SuccessorChains.relation { changes.append(.superseded(id: values[1].asText)) }
    }

    /// Updates a row, which must already exist.
    func update(_ table: Table, _ values: [Value]) throws(StoreError) {
        try run(table.updateSQL, on: table, values)
        digest.add(.rowWritten, table, values)
    }

    func remove(_ table: Table, key: [Value]) throws(StoreError) {
        try run(table.removeSQL, on: table, key)
        digest.add(.rowRemoved, table, key)
    }

    package func has(_ table: Table, key: [Value]) throws(StoreError) -> Bool {
        try row(table.existsSQL, key) { _ in true } ?? false
    }

    /// Inserts the row, or replaces the one with its key.
    func put(_ table: Table, _ values: [Value]) throws(StoreError) {
        try removeIfPresent(table, key: Array(values.prefix(table.keyCount)))
        try insert(table, values)
    }

    func removeIfPresent(_ table: Table, key: [Value]) throws(StoreError) {
        if try has(table, key: key) { try remove(table, key: key) }
    }

    private func run(_ sql: String, on table: Table, _ values: [Value]) throws(StoreError) {
        written.add(table: table)
        if table.number == Table.links.number { lastLinkVersion = version }
        let statement = try database.statement(sql)
        defer { statement.reset() }
        try statement.bind(values)
        try statement.run()
    }

    /// Reads all rows of a query into an array, so that the caller can modify the table while iterating.
    func rows<Row>(
        _ sql: String, _ values: [Value], _ read: (Statement) throws(StoreError) -> Row
    ) throws(StoreError) -> [Row] {
        try database.rows(sql, values, read)
    }

    func row<Row>(
        _ sql: String, _ values: [Value], _ read: (Statement) throws(StoreError) -> Row
    ) throws(StoreError) -> Row? {
        try database.row(sql, values, read)
    }
}

extension Database {
    /// Visits the rows of a query until `visit` returns false.
    /// - Returns: whether all rows were visited.
    @discardableResult
    package func scan(
        _ sql: String, _ values: [Value], _ visit: (Statement) throws(StoreError) -> Bool
    ) throws(StoreError) -> Bool {
        let statement = try statement(sql)
        defer { statement.reset() }
        try statement.bind(values)
        while try statement.step() {
            guard try visit(statement) else { return false }
        }
        return true
    }

    package func rows<Row>(
        _ sql: String, _ values: [Value], _ read: (Statement) throws(StoreError) -> Row
    ) throws(StoreError) -> [Row] {
        let statement = try statement(sql)
        defer { statement.reset() }
        try statement.bind(values)
        var found: [Row] = []
        while try statement.step() { found.append(try read(statement)) }
        return found
    }

    package func row<Row>(
        _ sql: String, _ values: [Value], _ read: (Statement) throws(StoreError) -> Row
    ) throws(StoreError) -> Row? {
        let statement = try statement(sql)
        defer { statement.reset() }
        try statement.bind(values)
        return try statement.step() ? try read(statement) : nil
    }
}
