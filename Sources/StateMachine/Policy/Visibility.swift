/// The visibility rule, which applies to both reads and writes.
///
/// From a viewing namespace (a request's `as_agent`), a caller sees memories with the scope `collective`, all memories
/// in that namespace, and memories with the scope `team`, `unit` or `org` at or below its first, second or third
/// ancestor, respectively. Names are compared byte by byte.
package struct Visibility {
    package let own: String
    package let shared: [(scope: String, root: String)]

    package init(from viewingNamespace: String) {
        own = viewingNamespace
        shared = zip(["team", "unit", "org"], NamespacePath.ancestors(viewingNamespace).dropFirst()).map { ($0, $1) }
    }

    /// The scopes that are visible in a namespace, one bit for each `RowScope`.
    package func scopes(in namespace: String) -> UInt8 {
        if namespace.hasSameBytes(as: own) { return (1 << RowScope.other) - 1 }
        var visible: UInt8 = 1 << RowScope.number("collective")
        for (scope, root) in shared where namespace.utf8.starts(with: root.utf8) {
            let next = namespace.utf8.dropFirst(root.utf8.count).first
            if next == nil || next == UInt8(ascii: "/") { visible |= 1 << RowScope.number(scope) }
        }
        return visible
    }

    package func includes(_ memory: Memory) -> Bool {
        let bit: UInt8 = 1 << RowScope.number(MetadataFields(metadata: memory.metadata).scope)
        return scopes(in: memory.namespace) & bit != 0
    }
}

/// Restricts which memories a request can see, by the caller's viewing namespace and the namespaces that its key may
/// read.
package struct VisibilityScope {
    package var viewingNamespace: String?
    package var namespaces: NamespaceSet?
    /// Whether the store may have rows of another shard.
    package var hidesUnowned: Bool

    package init(viewingNamespace: String? = nil, namespaces: NamespaceSet? = nil, hidesUnowned: Bool = false) {
        self.viewingNamespace = viewingNamespace
        self.namespaces = namespaces
        self.hidesUnowned = hidesUnowned
    }

    /// Whether the caller sees less than an administrator does.
    package var isRestricted: Bool { viewingNamespace != nil || namespaces != nil }
    package var hidesRows: Bool { isRestricted || hidesUnowned }
}

extension QueryParts {
    /// The SQL expressions for the scope and namespace of the memory that a table's row refers to.
    package struct ScopeColumns {
        package var scope: String
        package var namespace: String
        /// A second namespace in the row, which the key must also be able to read.
        var origin: String?

        package init(scope: String, namespace: String, origin: String? = nil) {
            self.scope = scope
            self.namespace = namespace
            self.origin = origin
        }

        package static let memories = ScopeColumns(scope: "memories.scope", namespace: "memories.namespace")
        package static let archive = ScopeColumns(
            scope: "coalesce(member_text(archive.metadata, '$.scope'), 'private')", namespace: "archive.namespace")
        package static let pending = ScopeColumns(
            scope: "coalesce(\(ofTarget("scope")), member_text(pending.payload, '$.metadata.scope'), 'private')",
            namespace: "coalesce(\(ofTarget("namespace")), pending.namespace)", origin: "pending.namespace")

        private static func ofTarget(_ column: String) -> String {
            "(SELECT memories.\(column) FROM memories WHERE \(QueryParts.hasID("pending.memory_id")))"
        }
    }

    /// Returns an SQL condition that matches an id exactly. The first comparison uses the case-insensitive index, and
    /// the second checks the case.
    package static func hasID(_ column: String) -> String {
        "memories.id COLLATE NOCASE = \(column) AND memories.id = \(column)"
    }

    /// Adds the rule of `Visibility` as an SQL condition. Without a viewing namespace or a key, everything is visible.
    package mutating func requireVisible(from visibility: VisibilityScope, in columns: ScopeColumns = .memories) {
        require(columns.namespace, within: visibility.namespaces)
        if let origin = columns.origin { require(origin, within: visibility.namespaces) }
        if visibility.hidesUnowned { require(OwnershipFunction.isServed(columns.origin ?? columns.namespace)) }
        guard let position = visibility.viewingNamespace else { return }
        let rule = Visibility(from: position)
        let scope = columns.scope
        let name = columns.namespace
        // For a longer list, SQLite builds a temporary table each time that the statement runs.
        let isKnown = "\(scope) IN ('private', 'team') OR \(scope) IN ('unit', 'org')"
        var condition = "\(scope) = 'collective' OR (\(name) = ? AND (\(isKnown)))"
        var texts = [rule.own]
        for (shared, root) in rule.shared {
            // The descendants of a path sort between `path/` and `path0`, because `0` follows `/` in ASCII.
            condition += " OR (\(scope) = '\(shared)' AND (\(name) = ? OR (\(name) >= ? AND \(name) < ?)))"
            texts += [root, root + "/", root + "0"]
        }
        require("(\(condition))", with: texts.map { .text($0) })
    }

    /// Adds conditions that the memories whose ids are in these columns are visible.
    /// - Parameter orArchived: an id without a live memory is checked against its archived row.
    package mutating func requireVisible(
        from visibility: VisibilityScope, ids columns: [String], orArchived: Bool = false
    ) {
        guard visibility.hidesRows else { return }
        for column in columns {
            var inner = QueryParts()
            inner.require(Self.hasID(column))
            inner.requireVisible(from: visibility)
            var condition = "EXISTS (SELECT 1 FROM memories \(inner.whereClause))"
            var archived = QueryParts()
            if orArchived {
                archived.require("archive.id = \(column)")
                archived.require("NOT EXISTS (SELECT 1 FROM memories WHERE \(Self.hasID(column)))")
                archived.requireVisible(from: visibility, in: .archive)
                condition = "(\(condition) OR EXISTS (SELECT 1 FROM archive \(archived.whereClause)))"
            }
            require(condition, with: inner.arguments + archived.arguments)
        }
    }
}

extension ApplyContext {
    func canSee(_ memory: Memory) throws(StoreError) -> Bool {
        guard entry.auth.namespaces?.contains(memory.namespace) ?? true else { return false }
        guard let position = entry.options.viewingNamespace else { return true }
        return Visibility(from: try storedSpelling(position)).includes(memory)
    }

    func visibleMemory(id: String) throws(StoreError) -> MemoryRow? {
        guard let row = try memory(id: id), try canSee(row.memory) else { return nil }
        return row
    }
}

/// Numbers the visibility scopes of memories, for use as bit positions in a mask.
package enum RowScope {
    static let names = ["private", "team", "unit", "org", "collective"]
    /// The number for any unknown scope. Such rows are visible only to queries that do not check scopes (`asAgent` is
    /// nil).
    package static let other = UInt8(names.count)

    package static func number(_ scope: String) -> UInt8 { scope.withRawBytes(number(bytes:)) }

    package static func number(bytes: UnsafeRawBufferPointer) -> UInt8 {
        names.firstIndex { $0.withRawBytes { $0.elementsEqual(bytes) } }.map { UInt8($0) } ?? other
    }
}
