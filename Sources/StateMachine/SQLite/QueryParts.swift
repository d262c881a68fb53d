/// Builds the conditions of a WHERE clause together with their bound arguments.
///
/// The SQL consists of fixed fragments. Caller-supplied text is passed only as an argument, which prevents SQL
/// injection.
package struct QueryParts {
    package enum Argument {
        case text(String)
        case integer(Int64)
        case double(Double)
        /// The first argument of `filter_matches`.
        case filter(ValueFilter)
    }

    package private(set) var conditions: [String] = []
    package private(set) var arguments: [Argument] = []

    package init() {}

    /// Adds a condition.
    /// - Parameter condition: SQL with one `?` for each argument, in order.
    package mutating func require(_ condition: String, _ arguments: Argument...) { require(condition, with: arguments) }

    package mutating func require(_ condition: String, with arguments: [Argument]) {
        conditions.append(condition)
        self.arguments.append(contentsOf: arguments)
    }

    package mutating func append(_ others: QueryParts) {
        conditions.append(contentsOf: others.conditions)
        arguments.append(contentsOf: others.arguments)
    }

    package var whereClause: String { conditions.isEmpty ? "" : "WHERE " + conditions.joined(separator: " AND ") }

    /// A cache key that is equal for the same conditions with the same arguments.
    package var bytes: [[UInt8]] {
        let values = arguments.map { argument in
            switch argument {
            case .text(let value): value
            case .integer(let value): String(value)
            case .double(let value): String(value)
            case .filter(let filter): String(decoding: filter.json, as: UTF8.self)
            }
        }
        return ([whereClause] + values).map { Array($0.utf8) }
    }

    package mutating func requireLive(now: String) {
        require("(memories.expires_at IS NULL OR memories.expires_at > ?)", .text(now))
    }

    package mutating func requireNamespace(_ namespace: String?, orBelow: Bool, column: String = "memories.namespace") {
        guard let namespace else { return }
        guard orBelow else { return require("\(column) = ?", .text(namespace)) }
        // The descendants of a path sort between "path/" and "path0", because "0" follows "/" in ASCII.
        require(
            "(\(column) = ? OR (\(column) >= ? AND \(column) < ?))", .text(namespace),
            .text(namespace + "/"), .text(namespace + "0"))
    }

    /// Uses comparisons, because for `IN` SQLite builds a temporary table each time that the statement runs.
    package mutating func requireNamespace(among names: [String]) {
        let comparisons = names.map { _ in "memories.namespace = ?" }.joined(separator: " OR ")
        require(names.isEmpty ? "0" : "(\(comparisons))", with: names.map { .text($0) })
    }
}

extension Database {
    /// Reads all rows of a query whose arguments come from `QueryParts`.
    package func rows<Row>(
        _ sql: String, with arguments: [QueryParts.Argument], _ read: (Statement) throws(StoreError) -> Row
    ) throws(StoreError) -> [Row] {
        let statement = try statement(sql)
        defer { statement.reset() }
        try statement.bind(arguments)
        var found: [Row] = []
        while try statement.step() { found.append(try read(statement)) }
        return found
    }
}

extension Statement {
    /// Binds arguments from `position` on.
    package func bind(_ arguments: [QueryParts.Argument], from position: Int32 = 1) throws(StoreError) {
        var next = position
        for argument in arguments {
            switch argument {
            case .text(let value): try bind(next, value)
            case .integer(let value): try bind(next, value)
            case .double(let value): try bind(next, value)
            case .filter(let filter): try bind(next, filter)
            }
            next += 1
        }
    }
}
