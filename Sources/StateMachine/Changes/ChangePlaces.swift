// Where each change happened.
//
// From feature level 9 on, a change records the namespace and scope of its subject. It therefore stays in that
// namespace's audit log after the subject has been moved or removed.

extension Change {
    /// The namespace and visibility scope of a change's subject.
    public struct Place: Hashable, Sendable, Codable {
        public var namespace: String
        /// The scope that `as_agent` is checked against, or nil if the subject is visible from every namespace.
        public var scope: String?

        public init(namespace: String, scope: String? = nil) {
            self.namespace = namespace
            self.scope = scope
        }

        package init(of memory: Memory) {
            self.init(namespace: memory.namespace, scope: MetadataFields(metadata: memory.metadata).scope)
        }

        /// Reads a namespace column and the scope column after it. It is nil if the namespace is null.
        init?(_ statement: Statement, at column: Int32) {
            guard let namespace = statement.optionalText(column) else { return nil }
            self.init(namespace: namespace, scope: statement.optionalText(column + 1))
        }

        static func values(_ place: Place?) -> [Value] { [.optional(place?.namespace), .optional(place?.scope)] }
    }
}

extension Change.Place {
    /// Gives the changes from before level 9 the places that can still be determined. The numbers are `ChangeKind`s.
    static let backfillSQL: String = {
        func live(_ column: String, of id: String) -> String {
            "(SELECT memories.\(column) FROM memories WHERE \(QueryParts.hasID("changes.\(id)")))"
        }
        return """
            UPDATE changes SET
                namespace = CASE WHEN kind IN (6, 7, 8, 15) THEN \(live("namespace", of: "id"))
                    WHEN kind IN (12, 13) THEN id WHEN kind <= 11 THEN other END,
                scope = CASE WHEN kind NOT IN (12, 13) THEN coalesce(\(live("scope", of: "id")), 'private') END,
                other_namespace = CASE WHEN kind IN (6, 7, 8, 12) THEN \(live("namespace", of: "other")) END,
                other_scope = CASE WHEN kind IN (6, 7, 8, 12) THEN \(live("scope", of: "other")) END
            """
    }()
}

extension Database {
    /// The columns that `Change.init(_:)` reads, at any feature level.
    package var changeColumns: String { changeColumns(before: "before") }

    /// - Parameter before: the SQL expression to select instead of the previous memory, which may be large.
    package func changeColumns(before: String) -> String {
        let places = Table.placeColumns.map { has(.history) ? $0 : "NULL" }
        return (Table.changes.columns.dropLast() + [before] + places + [has(.fleet) ? "version" : "NULL"])
            .joined(separator: ", ")
    }

    /// Fills in a change's title and places from the current rows.
    /// - Parameter subject: the changed memory, if the caller has it or it has already been removed.
    package func locate(_ change: inout Change, subject: Memory? = nil) throws(StoreError) {
        switch change.kind {
        case .stored, .restored, .deleted, .archived, .expired, .purged, .erased, .aliased:
            // This id is a federation peer's, and was merged into a local memory. Only peers are told of its changes.
            guard change.detail != Change.otherID else { return }
            let found: (title: String, place: Change.Place)? =
                if let subject { (subject.title, .init(of: subject)) } else { try titleAndPlace(of: change.id) }
            change.place = found?.place
            if change.kind != .purged, change.kind != .erased { change.title = found?.title }
            guard let before = change.before, subject == nil || change.kind == .stored else { return }
            let isSame = subject.map { $0.metadata.hasSameBytes(as: before.metadata) } ?? false
            let previous = Change.Place(
                namespace: before.namespace, scope: isSame ? change.place?.scope : Change.Place(of: before).scope)
            if previous != change.place { change.otherPlace = previous }
        case .linked, .unlinked, .invalidated:
            let source = try titleAndPlace(of: change.id)
            change.title = source?.title
            change.place = source?.place
            change.otherPlace = try titleAndPlace(of: change.other ?? "")?.place
        case .queued, .voted, .decided:
            let scope = try row(
                "SELECT \(QueryParts.ScopeColumns.pending.scope) FROM pending WHERE id = ?1 AND \(hasReadablePayload)",
                [.text(change.id)]
            ) { $0.text(0) }
            change.place = change.other.map { Change.Place(namespace: $0, scope: scope ?? RowScope.names[0]) }
        case .standardSet, .standardCleared:
            change.place = Change.Place(namespace: change.id)
            change.otherPlace = try titleAndPlace(of: change.other ?? "")?.place
        case .key, .signer, .recordPut, .recordDeleted, .recalled, .movedIn, .movedOut, .handover: break
        }
    }

    private func titleAndPlace(of id: String) throws(StoreError) -> (title: String, place: Change.Place)? {
        try row(
            """
            SELECT title, namespace, scope FROM memories WHERE \(ApplyStatements.exactID)
            UNION ALL SELECT title, namespace, \(QueryParts.ScopeColumns.archive.scope) FROM archive WHERE id = ?1
            """, [.text(id)]
        ) { ($0.text(0), Change.Place(namespace: $0.text(1), scope: $0.text(2))) }
    }
}
