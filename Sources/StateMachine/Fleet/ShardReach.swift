/// The namespaces that a read can see, which decide the shards that it asks.
public struct ShardReach: Sendable {
    /// Nil for all namespaces.
    private var ranges: [NamespaceRange]?

    /// A namespace with all below it, or all namespaces for nil.
    public static func subtree(_ prefix: String?) -> ShardReach { ShardReach(prefix, orBelow: true) }

    /// The same for `team`, `team/**` or `**`.
    public static func subtree(pattern: String?) -> ShardReach { ShardReach(NamespaceSet(subtree: pattern)) }

    /// Exactly these namespaces.
    public static func namespaces(_ names: [String]) -> ShardReach {
        union(names.map { ShardReach($0, orBelow: false) })
    }

    public static func union(_ reaches: [ShardReach]) -> ShardReach {
        ShardReach(ranges: reaches.contains { $0.ranges == nil } ? nil : reaches.flatMap { $0.ranges ?? [] })
    }

    package init(ranges: [NamespaceRange]?) { self.ranges = ranges }

    /// - Parameter namespace: nil stands for all namespaces.
    public init(_ namespace: String?, orBelow: Bool) {
        ranges = namespace.map { [NamespaceRange(root: $0, isSubtree: orBelow)] }
    }

    /// - Parameter namespaces: nil stands for all namespaces.
    public init(_ namespaces: NamespaceSet?) { ranges = namespaces?.ranges }

    /// The part of this reach that a key's grants cover.
    public func limited(to granted: NamespaceSet?) -> ShardReach {
        guard let granted else { return self }
        let composed = ranges?.map { NamespaceRange(root: ComposedText.of($0.root), isSubtree: $0.isSubtree) }
        return ShardReach(ranges: NamespaceRange.intersection(composed, granted.ranges))
    }

    /// The shards that own a part of this reach, ordered by name.
    public func owners(in map: FleetMap) -> [String] {
        guard let ranges else { return map.owners(within: nil) }
        return Set(ranges.flatMap { $0.isSubtree ? map.owners(within: $0.root) : [map.owner(of: $0.root)] }).sorted()
    }

    /// Whether a namespace can be both in this reach and in the subtree.
    public func overlaps(_ subtree: Subtree) -> Bool {
        ranges?.contains { range in
            subtree.contains(range.root)
                || (range.isSubtree
                    && Subtree(prefix: ComposedText.of(range.root), buckets: nil).contains(subtree.prefix))
        } ?? true
    }
}
