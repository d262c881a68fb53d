// Namespace queries: memory counts, the namespace tree and namespace standards.
//
// A standard is a memory that holds a namespace's standing instructions and its policy. These reads follow the
// inheritance chain of standards but enforce no policy. Policies are enforced when a command is applied.

/// A node of the namespace tree.
public struct NamespaceNode: Hashable, Sendable {
    public var namespace: String
    public var name: String
    /// The number of memories directly in this namespace.
    public var count: Int
    public var subtreeCount: Int
    /// Sorted by name.
    public var children: [NamespaceNode]
}

/// The namespace tree below a prefix, with memory counts.
public struct Taxonomy: Hashable, Sendable {
    public var root: NamespaceNode
    public var totalCount: Int
    /// Whether namespaces were omitted because of the limit.
    public var isTruncated: Bool

    /// Builds the tree from the counts of the namespaces at and below `prefix`, largest first.
    public init(_ counts: [StoreStats.NamespaceCount], prefix: String?, depth: Int, limit: Int) {
        var tree = TaxonomyTree(prefix: prefix ?? "")
        for group in counts.prefix(limit) { tree.add(group.namespace, count: group.count, depth: depth) }
        root = tree.node
        totalCount = counts.reduce(0) { $0 + $1.count }
        isTruncated = counts.count > limit
    }
}

/// The memory that is set as a namespace's standard.
public struct NamespaceStandard: Hashable, Sendable {
    public var namespace: String
    public var memoryID: String
    /// nil if the memory no longer exists.
    public var memory: Memory?
    /// For a pattern that spans shards, the only shard on which the standard holds.
    public var onlyShard: String?
}

extension StoreReader {
    /// Returns the number of live memories per namespace, largest first.
    /// - Parameter prefix: if set, only this namespace and those below it.
    public func namespaceCounts(prefix: String? = nil, now: String) throws(StoreError) -> [StoreStats.NamespaceCount] {
        try liveCounts(prefix: prefix, now: now)
    }

    /// Returns one page of the namespaces that have a live, visible memory, in byte order.
    /// - Parameter cursor: only later names are returned.
    public func namespaceNames(after cursor: String, limit: Int, now: String) throws(StoreError) -> [String] {
        var found: [String] = []
        let ranges: [NamespaceRange?] = namespaces?.ranges ?? [nil]
        for range in ranges {
            var last = cursor
            for _ in 0..<limit {
                guard let next = try firstNamespace(after: last, in: range, now: now) else { break }
                found.append(next)
                last = next
            }
        }
        found.sort { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        let distinct = found.indices.filter { $0 == 0 || !found[$0].hasSameBytes(as: found[$0 - 1]) }
        return distinct.prefix(limit).map { found[$0] }
    }

    /// Seeks the next name in the index, so that the other rows of a namespace are not read.
    private func firstNamespace(
        after last: String, in range: NamespaceRange?, now: String
    ) throws(StoreError) -> String? {
        var parts = QueryParts()
        if let range, last.utf8.lexicographicallyPrecedes(range.root.utf8) {
            parts.require("namespace >= ?", .text(range.root))
        } else {
            parts.require("namespace > ?", .text(last))
        }
        if let range { parts.require("namespace <= ?", .text(range.isSubtree ? range.root + "0" : range.root)) }
        parts.requireLive(now: now)
        parts.requireVisible(from: visibilityScope)
        let sql = """
            SELECT namespace FROM memories INDEXED BY memories_namespace_order \(parts.whereClause)
            ORDER BY namespace LIMIT 1
            """
        return try database.rows(sql, with: parts.arguments) { $0.text(0) }.first
    }

    /// Returns the number of live, visible memories in the descendants of a namespace, or 0 without a namespace.
    public func count(below namespace: String?, asAgent: String? = nil, now: String) throws(StoreError) -> Int {
        guard let namespace = namespace.map(storedSpelling) else { return 0 }
        return try viewed(from: viewingNamespace ?? asAgent).liveCounts(prefix: namespace, now: now)
            .filter { !$0.namespace.hasSameBytes(as: namespace) }.reduce(0) { $0 + $1.count }
    }

    /// Counts all rows and subtracts the expired ones. Both counts come from indexes, so the table itself is not
    /// scanned.
    private func liveCounts(prefix: String?, now: String) throws(StoreError) -> [StoreStats.NamespaceCount] {
        var counts =
            if let kept = cachedCounts(prefix: prefix) { kept } else { try self.counts(prefix: prefix, expiredAt: nil) }
        let expired = Dictionary(
            try self.counts(prefix: prefix, expiredAt: now).map { (Array($0.namespace.utf8), $0.count) },
            uniquingKeysWith: +)
        if !expired.isEmpty {
            for offset in counts.indices { counts[offset].count -= expired[Array(counts[offset].namespace.utf8)] ?? 0 }
        }
        counts.removeAll { $0.count == 0 }
        return counts.largestFirst
    }

    /// Returns the per-namespace counts from the in-memory recall index, which needs no scan.
    /// - Returns: nil if the recall index is not at this reader's applied index, or if visibility scopes must be
    ///   checked.
    private func cachedCounts(prefix: String?) -> [StoreStats.NamespaceCount]? {
        let (kept, keptIndex) = index.state.withLock { ($0.directory.namespaces, $0.appliedIndex) }
        guard viewingNamespace == nil, keptIndex == appliedIndex else { return nil }
        let subtree = prefix.map { [NamespaceRange(root: $0, isSubtree: true)] }
        let numbers =
            NamespaceRange.intersection(subtree, namespaces?.ranges).map(kept.numbers(in:))
            ?? (0..<kept.count).map { UInt32($0 + 1) }
        return numbers.compactMap { number in
            let entry = kept[number]
            guard entry.rows > 0, !hides(entry.name) else { return nil }
            return StoreStats.NamespaceCount(namespace: entry.name, count: entry.rows)
        }
    }

    /// - Parameter expiredAt: counts only rows that have expired at this time; nil counts all rows.
    private func counts(prefix: String?, expiredAt: String?) throws(StoreError) -> [StoreStats.NamespaceCount] {
        var parts = QueryParts()
        parts.requireVisible(from: visibilityScope)
        if let expiredAt { parts.require("expires_at <= ?", .text(expiredAt)) }
        parts.requireNamespace(prefix, orBelow: true)
        let index = expiredAt == nil ? "memories_namespace_order" : "memories_expiry"
        let few: String? = expiredAt == nil ? try restrictToFewRows(&parts) : nil
        let table = few ?? "memories INDEXED BY \(index)"
        let sql = "SELECT namespace, count(*) FROM \(table) \(parts.whereClause) GROUP BY namespace"
        return try database.rows(sql, with: parts.arguments) {
            StoreStats.NamespaceCount(namespace: $0.text(0), count: Int($0.int64(1)))
        }
    }

    /// Builds the namespace tree with the number of live memories in each node.
    /// - Parameters:
    ///   - prefix: the root of the tree; nil for all namespaces.
    ///   - depth: the number of levels shown below the root. Deeper namespaces count toward their deepest shown
    ///     ancestor.
    ///   - limit: the maximum number of namespaces to include, largest first.
    public func taxonomy(prefix: String?, depth: Int, limit: Int, now: String) throws(StoreError) -> Taxonomy {
        Taxonomy(try liveCounts(prefix: prefix, now: now), prefix: prefix, depth: depth, limit: limit)
    }

    // MARK: standards

    /// Returns the standard set on exactly this namespace, or nil if there is none or this reader may not see it.
    public func standard(of namespace: String) throws(StoreError) -> NamespaceStandard? {
        let namespace = storedSpelling(namespace)
        guard let binding = try binding(of: namespace), try canSeeStandard(of: namespace) else { return nil }
        let id = binding.memoryID
        let memory = binding.memory
        // A standard is visible from every namespace that inherits it, regardless of the memory's own scope.
        if let viewingNamespace, let memory, !canSee(memory),
            try !standardChain(of: viewingNamespace).contains(namespace)
        {
            return nil
        }
        let onlyShard = fleet?.map.span(of: namespace) == nil ? nil : fleet?.map.owner(of: namespace)
        return NamespaceStandard(namespace: namespace, memoryID: id, memory: memory, onlyShard: onlyShard)
    }

    func standardRow(_ namespace: String) throws(StoreError) -> (memoryID: String, parent: String?)? {
        guard !hides(namespace) else { return nil }
        let sql = "SELECT standard_id, parent_namespace FROM standards WHERE namespace = ?1"
        return try database.row(sql, [.text(namespace)]) { (memoryID: $0.text(0), parent: $0.optionalText(1)) }
    }

    /// Returns the namespaces from which `namespace` inherits standards, most general first: `*`, the explicit parents
    /// of the root segment, then each level of the path.
    public func standardChain(of namespace: String) throws(StoreError) -> [String] {
        let root = NamespacePath.ancestors(storedSpelling(namespace)).last ?? namespace
        return try fullChain(of: namespace, followsParents: canSeeStandard(of: root))
    }

    /// Like `standardChain`, but does not check whether the API key may see the root segment's standard.
    func fullChain(of namespace: String, followsParents: Bool = true) throws(StoreError) -> [String] {
        let everything = StandardRow.everyNamespace
        if namespace.hasSameBytes(as: everything) { return [everything] }
        let path = Array(NamespacePath.ancestors(storedSpelling(namespace)).reversed())
        var above: [String] = []
        var next = followsParents ? path.first : nil
        for _ in 0..<StoreReader.parentStepsMax {
            guard let current = next, let parent = try visibleParent(of: current) else { break }
            let isKnown = (path + above).contains { $0.hasSameBytes(as: parent) }
            if isKnown || parent.hasSameBytes(as: everything) { break }
            above.insert(parent, at: 0)
            next = parent
        }
        var chain = [everything]
        for level in above + path where !chain.contains(where: { $0.hasSameBytes(as: level) }) { chain.append(level) }
        return chain
    }
    private static var parentStepsMax: Int { 8 }

    /// Returns the standard of each namespace in `chain` that has one.
    public func standards(along chain: [String]) throws(StoreError) -> [NamespaceStandard] {
        var found: [NamespaceStandard] = []
        for level in chain { if let standard = try standard(of: level) { found.append(standard) } }
        return found
    }

    /// Returns the number of namespaces whose standard has a governance policy.
    public func policyCount() throws(StoreError) -> Int {
        // CROSS JOIN makes SQLite start from the standards instead of scanning the memories.
        return Int(
            try database.integer(
                """
                SELECT count(*) FROM standards CROSS JOIN memories
                ON memories.id COLLATE NOCASE = standards.standard_id AND memories.id = standards.standard_id
                WHERE json_extract(memories.metadata, '$.governance') IS NOT NULL
                """))
    }
}

/// Builds the namespace tree from a flat list of namespaces.
private struct TaxonomyTree {
    private let namespace: String
    private let name: String
    private var count = 0
    private var subtreeCount = 0
    private var children: [TaxonomyTree] = []
    /// Indexes into `children`, keyed by the UTF-8 bytes of the child's name.
    private var childIndexes: [[UInt8]: Int] = [:]

    init(prefix: String) {
        let segments = prefix.utf8.split(separator: UInt8(ascii: "/"))
        self.init(namespace: prefix, name: segments.last.map { String(decoding: Array($0), as: UTF8.self) } ?? "")
    }
    private init(namespace: String, name: String) {
        self.namespace = namespace
        self.name = name
    }

    /// - Parameter depth: the number of levels shown below this node.
    mutating func add(_ path: String, count: Int, depth: Int) {
        let below = namespace.isEmpty ? Array(path.utf8) : Array(path.utf8.dropFirst(namespace.utf8.count))
        let segments = below.split(separator: UInt8(ascii: "/")).map { Array($0) }
        if depth == 0 {
            subtreeCount += count
            self.count += count
        } else {
            add(segments[...], count: count, levelsLeft: depth)
        }
    }

    /// Memories below the depth limit are added to the `subtreeCount` of the deepest shown node, but not to any node's
    /// `count`.
    private mutating func add(_ segments: ArraySlice<[UInt8]>, count: Int, levelsLeft: Int) {
        subtreeCount += count
        guard let first = segments.first else {
            self.count += count
            return
        }
        guard levelsLeft > 0 else { return }
        let childIndex: Int
        if let known = childIndexes[first] {
            childIndex = known
        } else {
            let name = String(decoding: first, as: UTF8.self)
            childIndex = children.count
            childIndexes[first] = childIndex
            children.append(TaxonomyTree(namespace: namespace.isEmpty ? name : namespace + "/" + name, name: name))
        }
        children[childIndex].add(segments.dropFirst(), count: count, levelsLeft: levelsLeft - 1)
    }

    var node: NamespaceNode {
        NamespaceNode(
            namespace: namespace, name: name, count: count, subtreeCount: subtreeCount,
            children: children.map(\.node).sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) })
    }
}
