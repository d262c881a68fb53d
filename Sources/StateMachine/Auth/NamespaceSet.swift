/// The namespaces in which a key has a permission. Wherever the set is optional, nil means all namespaces.
public struct NamespaceSet: Hashable, Sendable {
    private struct Pattern: Hashable, Sendable {
        var bytes: [UInt8]
        var isSubtree: Bool
    }

    /// The names as bytes, which are faster to compare than strings.
    private var patterns: [Pattern] = []
    public private(set) var names: [String] = []
    /// The namespaces whose descendants also belong to the set.
    package private(set) var roots: [String] = []

    /// Collects the namespaces in which `grants` allow `access`. Returns nil if they allow it everywhere.
    public init?(_ access: Access, by grants: [Grant]) {
        for grant in grants where grant.roles.implied.contains(access) {
            if grant.pattern == Grant.everywhere { return nil }
            // The store keeps a namespace as it was first typed, so match both its composed and decomposed Unicode
            // forms.
            let spellings = ComposedText.variants(of: grant.root)
            names += spellings
            for name in spellings { patterns.append(Pattern(bytes: Array(name.utf8), isSubtree: grant.isSubtree)) }
            if grant.isSubtree { roots += spellings }
        }
    }

    /// Returns a namespace and all below it, whether it is written `ops` or `ops/**`. It is nil for nil and for `**`.
    package init?(subtree pattern: String?) {
        guard let pattern, pattern != Grant.everywhere else { return nil }
        self.init(.read, by: [Grant(.read, in: Grant(.read, in: pattern).root + "/**")])
    }

    public var isEmpty: Bool { names.isEmpty }

    /// Returns the namespaces that are in both sets.
    package func intersection(_ other: NamespaceSet) -> NamespaceSet {
        var result = self
        result.patterns = []
        result.names = []
        result.roots = []
        for (own, limits) in [(self, other), (other, self)] {
            for (name, pattern) in zip(own.names, own.patterns) where limits.contains(name) {
                // The set has a whole subtree if it has a name in it that no pattern can spell.
                let isSubtree = pattern.isSubtree && limits.contains(name + "/ ")
                result.names.append(name)
                result.patterns.append(Pattern(bytes: pattern.bytes, isSubtree: isSubtree))
                if isSubtree { result.roots.append(name) }
            }
        }
        return result
    }

    /// The namespaces of the set. The ranges may overlap.
    package var ranges: [NamespaceRange] {
        zip(names, patterns).map { NamespaceRange(root: $0, isSubtree: $1.isSubtree) }
    }

    /// The spaces of records that the set covers, in no order.
    var recordRanges: [RecordRange] {
        patterns.map { pattern in
            let labels = pattern.bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            let space = RecordSpace(labels.map { String(decoding: $0, as: UTF8.self) })
            return RecordRange(space, isPrefix: pattern.isSubtree)
        }
    }

    /// Whether the namespace is in the set or below one of its subtree roots, compared byte by byte.
    public func contains(_ namespace: String) -> Bool {
        var text = namespace
        return text.withUTF8 { (name) -> Bool in
            for pattern in patterns where name.count >= pattern.bytes.count {
                let end = pattern.bytes.count
                let isBelow = pattern.isSubtree && name.count > end && name[end] == UInt8(ascii: "/")
                if isBelow || name.count == end, name.starts(with: pattern.bytes) { return true }
            }
            return false
        }
    }
}

extension NamespaceSet {
    /// `contains` as SQL, with a `?` for each of `bounds`.
    package func condition(on column: String) -> String {
        var choices: [String] = names.map { _ in "\(column) = ?" }
        for _ in roots { choices.append("(\(column) >= ? AND \(column) < ?)") }
        return choices.isEmpty ? "0" : "(\(choices.joined(separator: " OR ")))"
    }

    package var bounds: [String] {
        var texts = names
        for root in roots { texts += [root + "/", root + "0"] }
        return texts
    }

    /// Returns a subquery for the rows in the set. It has no ordering, so SQLite can use the namespace index.
    package func selecting(_ column: String, from table: String) -> String {
        "SELECT \(column) FROM \(table) WHERE \(condition(on: "namespace"))"
    }
}

extension QueryParts {
    package mutating func require(_ column: String, within set: NamespaceSet?) {
        guard let set else { return }
        // The unary plus stops SQLite from using an index for this condition, so a query has the same plan for every
        // key.
        require(set.condition(on: "+" + column), with: set.bounds.map { .text($0) })
    }
}
