/// The one rule of who sees what, for reads and writes alike.
///
/// From a position one sees what is `collective`, what lies in the position's own namespace, and what is shared with the
/// `team`, `unit` or `org` at or below the first, second or third ancestor. Names are compared byte by byte.
struct Visibility {
    fileprivate let own: String
    fileprivate let shared: [(scope: String, root: String)]

    init(from position: String) {
        own = position
        shared = zip(["team", "unit", "org"], NamespacePath.ancestors(position).dropFirst()).map { ($0, $1) }
    }

    /// The scopes that are visible in a namespace, one bit for each `RowScope`.
    func scopes(in namespace: String) -> UInt8 {
        if namespace.hasSameBytes(as: own) { return (1 << RowScope.other) - 1 }
        var visible: UInt8 = 1 << RowScope.number("collective")
        for (scope, root) in shared where namespace.utf8.starts(with: root.utf8) {
            let next = namespace.utf8.dropFirst(root.utf8.count).first
            if next == nil || next == UInt8(ascii: "/") { visible |= 1 << RowScope.number(scope) }
        }
        return visible
    }

    func shows(_ memory: Memory) -> Bool {
        let bit: UInt8 = 1 << RowScope.number(MetadataFields(metadata: memory.metadata).scope)
        return scopes(in: memory.namespace) & bit != 0
    }
}

/// What narrows a look at the store: the position that the caller chose, and the namespaces that its key may read.
struct Sight {
    var position: String?
    var namespaces: NamespaceSet?

    var isNarrow: Bool { position != nil || namespaces != nil }
}

extension QueryParts {
    /// Where a table has the scope and the namespace of the memory that a row is about.
    struct ScopeColumns {
        var scope: String
        var namespace: String
        /// A further namespace that the row names.
        var origin: String?

        static let memories = ScopeColumns(scope: "memories.scope", namespace: "memories.namespace")
        static let archive = ScopeColumns(
            scope: "coalesce(json_extract(archive.metadata, '$.scope'), 'private')", namespace: "archive.namespace")
        static let pending = ScopeColumns(
            scope: "coalesce(\(ofTarget("scope")), json_extract(pending.payload, '$.metadata.scope'), 'private')",
            namespace: "coalesce(\(ofTarget("namespace")), pending.namespace)", origin: "pending.namespace")

        private static func ofTarget(_ column: String) -> String {
            "(SELECT memories.\(column) FROM memories WHERE \(QueryParts.hasID("pending.memory_id")))"
        }
    }

    /// The first half finds through the index that ignores case, and the second decides.
    static func hasID(_ column: String) -> String {
        "memories.id COLLATE NOCASE = \(column) AND memories.id = \(column)"
    }

    /// The rule of `Visibility` as SQL. Without a position or a key everything is visible.
    mutating func requireVisible(from sight: Sight, in columns: ScopeColumns = .memories) {
        require(columns.namespace, within: sight.namespaces)
        if let origin = columns.origin { require(origin, within: sight.namespaces) }
        guard let position = sight.position else { return }
        let rule = Visibility(from: position)
        let scope = columns.scope
        let name = columns.namespace
        var condition = "\(scope) = 'collective' OR (\(name) = ? AND \(scope) IN ('private', 'team', 'unit', 'org'))"
        var texts = [rule.own]
        for (shared, root) in rule.shared {
            // What is below a path sorts between it with a slash and it with the character after the slash.
            condition += " OR (\(scope) = '\(shared)' AND (\(name) = ? OR (\(name) >= ? AND \(name) < ?)))"
            texts += [root, root + "/", root + "0"]
        }
        require("(\(condition))", with: texts.map { .text($0) })
    }

    /// The memories whose ids stand in these columns have to be visible.
    /// - Parameter orArchived: an id without a live memory is judged by its row in the archive.
    mutating func requireVisible(from sight: Sight, ids columns: [String], orArchived: Bool = false) {
        guard sight.isNarrow else { return }
        for column in columns {
            var inner = QueryParts()
            inner.require(Self.hasID(column))
            inner.requireVisible(from: sight)
            var condition = "EXISTS (SELECT 1 FROM memories \(inner.whereClause))"
            var archived = QueryParts()
            if orArchived {
                archived.require("archive.id = \(column)")
                archived.require("NOT EXISTS (SELECT 1 FROM memories WHERE \(Self.hasID(column)))")
                archived.requireVisible(from: sight, in: .archive)
                condition = "(\(condition) OR EXISTS (SELECT 1 FROM archive \(archived.whereClause)))"
            }
            require(condition, with: inner.arguments + archived.arguments)
        }
    }
}

extension StoreReader {
    /// The same state, in which only what is visible from the position exists.
    public func looking(from position: String?) -> StoreReader {
        var reader = self
        reader.position = position.map(spelled)
        return reader
    }

    var sight: Sight { Sight(position: position, namespaces: namespaces) }

    func sees(_ memory: Memory) -> Bool {
        reaches(memory.namespace) && (position.map { Visibility(from: $0).shows(memory) } ?? true)
    }
}

extension ApplyContext {
    func sees(_ memory: Memory) throws(StoreError) -> Bool {
        guard admission.namespaces?.contains(memory.namespace) ?? true else { return false }
        guard let position = terms.position else { return true }
        return Visibility(from: try spelled(position)).shows(memory)
    }

    func visibleMemory(id: String) throws(StoreError) -> MemoryRow? {
        guard let row = try memory(id: id), try sees(row.memory) else { return nil }
        return row
    }
}
