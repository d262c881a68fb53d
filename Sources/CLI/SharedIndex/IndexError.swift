/// A failure of the shared index, with a message for the operator.
package struct IndexError: Error, Sendable, CustomStringConvertible {
    package var description: String
    /// PostgreSQL's SQLSTATE, if it refused a statement.
    var sqlState: String?
    /// Whether the settings or the database can never work, so that retrying is pointless.
    package var isPermanent = false

    package init(_ description: String) { self.description = description }

    package static func permanent(_ description: String) -> IndexError {
        var error = IndexError(description)
        error.isPermanent = true
        return error
    }

    /// Whether the values of a row caused the error: bad data, a constraint, a size limit, or a trigger's exception.
    var concernsRow: Bool { ["22", "23", "54", "P0"].contains(sqlState?.prefix(2)) }
    var isLockTimeout: Bool { sqlState == "55P03" }
}
