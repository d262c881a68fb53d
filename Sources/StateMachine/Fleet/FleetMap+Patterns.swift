// A standard or subscription for `team/**` is stored on the owner of that name, and takes effect only there.

extension FleetMap {
    /// The shards that own a part of `**`, `team/**` or one namespace, ordered by name.
    public func owners(matching pattern: String) -> [String] {
        ShardReach(NamespaceSet(.read, by: [Grant(.read, in: pattern)])).owners(in: self)
    }

    /// Why no shard can hold a standard under this name, or nil if one can.
    public func problem(ofStandardFor name: String) -> String? {
        span(of: name).map {
            "\($0), but a standard holds on only one; set its policy with 'mneme subtrees set' (PUT /api/v2/subtrees)"
        }
    }

    /// Why no shard can serve a subscription with this filter, or nil if one can.
    public func problem(ofFilter filter: String) -> String? {
        span(of: filter).map {
            "\($0), but a subscription hears of only one; subscribe to each shard's subtrees, or to each shard "
                + "without a filter"
        }
    }

    /// The subtrees that several shards share, as empty rules.
    public var dividedSubtrees: [SubtreeRule] {
        Set(placements.flatMap { SubtreeRule.prefixes(around: $0.subtree.prefix) }).sorted()
            .map(SubtreeRule.init(prefix:)).filter { $0.owners(in: self).count > 1 }
    }

    package func span(of pattern: String) -> String? {
        let shards = owners(matching: pattern)
        return shards.count > 1 ? "'\(pattern)' spans the shards \(shards.joined(separator: ", "))" : nil
    }
}
