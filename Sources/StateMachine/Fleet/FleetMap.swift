/// Gives a subtree to a shard, except for the parts that a placement with a longer prefix covers.
public struct Placement: Hashable, Sendable, Codable {
    public var subtree: Subtree
    public var shard: String

    public init(subtree: Subtree, shard: String) {
        self.subtree = subtree
        self.shard = shard
    }
}

/// Says which shard owns each namespace. A map is replaced as a whole, and the higher version wins.
public struct FleetMap: Hashable, Sendable, Codable {
    public static let placementsMax = 4_096

    /// The number of the last move in this map.
    public var version: UInt64
    /// The shard that owns all that is not placed.
    public var root: String
    /// Ordered by the bytes of the prefix, then by bucket. The buckets of one prefix do not overlap.
    public let placements: [Placement]
    /// The number of the last move that each shard gave or took. A shard without an entry is at epoch 0.
    public var epochs: [String: UInt64]

    public init(version: UInt64 = 0, root: String, placements: [Placement] = [], epochs: [String: UInt64] = [:]) {
        self.version = version
        self.root = root
        self.placements = placements.sorted(by: Self.precedes)
        self.epochs = epochs
    }

    public func epoch(of shard: String) -> UInt64 { epochs[shard] ?? 0 }

    public func owner(of namespace: String) -> String { placement(of: namespace)?.shard ?? root }

    /// The placement with the longest prefix that contains the namespace, or nil if it is not placed.
    public func placement(of namespace: String) -> Placement? {
        guard !placements.isEmpty else { return nil }
        let name = Array(ComposedText.of(namespace).utf8)
        for end in name.indices.reversed().map({ $0 + 1 }) where end == name.count || name[end] == UInt8(ascii: "/") {
            if let found = placement(at: name[..<end], bucket: Subtree.bucket(ofRest: name[end...])) { return found }
        }
        return nil
    }

    /// The shards that own a part of the subtree at `prefix`, or of all namespaces for nil, ordered by name.
    public func owners(within prefix: String?) -> [String] {
        guard let prefix else { return Set(placements.map(\.shard) + [root]).sorted() }
        let subtree = Subtree(prefix: ComposedText.of(prefix), buckets: nil)
        return Set(sources(of: subtree) + placements(below: subtree).map(\.shard)).sorted()
    }

    /// The shards that own the subtree's buckets, ordered by name. Placements further down are not considered.
    public func sources(of subtree: Subtree) -> [String] { Set(parts(of: subtree).map(\.shard)).sorted() }

    /// Whether both maps have one version but differ, because a restored root has used a move's number again.
    public func conflicts(with other: FleetMap) -> Bool { version == other.version && self != other }

    /// Whether a shard loses a namespace that it owns in an earlier map.
    func takesSubtree(from shard: String, in old: FleetMap) -> Bool {
        old.placements.contains { $0.shard == shard && sources(of: $0.subtree) != [shard] }
            || placements.contains { $0.shard != shard && old.sources(of: $0.subtree).contains(shard) }
    }

    /// The map after a move. It takes all that the source owns in the subtree, also what is placed further down, and
    /// leaves what other shards own there. The source is the first of `sources(of:)` that is not the target.
    public func moving(_ subtree: Subtree, to target: String, move: UInt64) -> FleetMap {
        let source = sources(of: subtree).first { $0 != target } ?? target
        let range = subtree.bucketRange
        var next: [Placement] = []
        var inside = parts(of: subtree)
        for placement in placements {
            if placement.subtree.prefix.hasSameBytes(as: subtree.prefix) {
                next += [
                    placement.limited(from: 0, through: Int(range.lowerBound) - 1),
                    placement.limited(from: Int(range.upperBound) + 1, through: 255),
                ].compactMap { $0 }
            } else if subtree.contains(placement.subtree.prefix) {
                inside.append(placement)
            } else {
                next.append(placement)
            }
        }
        next += inside.map { $0.shard == source ? Placement(subtree: $0.subtree, shard: target) : $0 }
        return FleetMap(
            version: move, root: root, placements: Self.joined(next.sorted(by: Self.precedes)),
            epochs: epochs.merging([(source, move), (target, move)]) { $1 })
    }

    /// Divides the subtree's buckets among the placements at its prefix and the owner that they inherit otherwise.
    private func parts(of subtree: Subtree) -> [Placement] {
        let own = placements(at: subtree.prefix.utf8)
        let outer = FleetMap(root: root, placements: enclosing(subtree.prefix)).placement(of: subtree.prefix)
        let inherited = Placement(subtree: subtree, shard: outer?.shard ?? root)
        var parts: [Placement?] = []
        var next = 0
        for placement in own {
            let range = placement.subtree.bucketRange
            parts.append(inherited.limited(from: next, through: Int(range.lowerBound) - 1))
            parts.append(
                placement.limited(
                    from: Int(subtree.bucketRange.lowerBound), through: Int(subtree.bucketRange.upperBound)))
            next = Int(range.upperBound) + 1
        }
        return (parts + [inherited.limited(from: next, through: 255)]).compactMap { $0 }
    }

    private func enclosing(_ prefix: String) -> [Placement] {
        NamespacePath.ancestors(prefix).dropFirst().flatMap { placements(at: $0.utf8) }
    }

    private func placements(below subtree: Subtree) -> ArraySlice<Placement> {
        let start = Array(subtree.prefix.utf8) + [UInt8(ascii: "/")]
        return placements[firstIndex(from: start)...].prefix { $0.subtree.prefix.utf8.starts(with: start) }
    }

    private func placements(at prefix: some Collection<UInt8>) -> ArraySlice<Placement> {
        placements[firstIndex(from: prefix)...].prefix { $0.subtree.prefix.utf8.elementsEqual(prefix) }
    }

    /// - Parameter bucket: evaluated only if the prefix is placed by buckets, because it costs a hash.
    private func placement(at prefix: ArraySlice<UInt8>, bucket: @autoclosure () -> UInt8) -> Placement? {
        let candidates = placements(at: prefix)
        guard candidates.first?.subtree.buckets != nil else { return candidates.first }
        let wanted = bucket()
        return candidates.first { $0.subtree.bucketRange.contains(wanted) }
    }

    private func firstIndex(from prefix: some Collection<UInt8>) -> Int {
        var low = 0
        var high = placements.count
        while low < high {
            let middle = (low + high) / 2
            if placements[middle].subtree.prefix.utf8.lexicographicallyPrecedes(prefix) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    private static func precedes(_ left: Placement, _ right: Placement) -> Bool {
        let left = left.subtree
        let right = right.subtree
        guard left.prefix.hasSameBytes(as: right.prefix) else {
            return left.prefix.utf8.lexicographicallyPrecedes(right.prefix.utf8)
        }
        return left.bucketRange.lowerBound < right.bucketRange.lowerBound
    }

    /// Joins neighbouring ranges of buckets that have the same owner.
    private static func joined(_ ordered: [Placement]) -> [Placement] {
        ordered.reduce(into: []) { joined, next in
            guard let last = joined.last, last.shard == next.shard,
                last.subtree.prefix.hasSameBytes(as: next.subtree.prefix),
                Int(last.subtree.bucketRange.upperBound) + 1 == Int(next.subtree.bucketRange.lowerBound)
            else { return joined.append(next) }
            let buckets = last.subtree.bucketRange.lowerBound...next.subtree.bucketRange.upperBound
            joined[joined.count - 1].subtree = Subtree(prefix: last.subtree.prefix, buckets: buckets)
        }
    }
}

extension Placement: CommandBody {
    /// The part of this placement within a range of buckets, or nil if there is none.
    fileprivate func limited(from first: Int, through last: Int) -> Placement? {
        let low = max(first, Int(subtree.bucketRange.lowerBound))
        let high = min(last, Int(subtree.bucketRange.upperBound))
        guard low <= high else { return nil }
        let part = Subtree(prefix: subtree.prefix, buckets: UInt8(low)...UInt8(high))
        return Placement(subtree: part, shard: shard)
    }

    package func write(to writer: inout ByteWriter) {
        subtree.write(to: &writer)
        writer.text(shard)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        self.init(subtree: try Subtree(from: &reader), shard: try reader.shardName())
    }
}

extension FleetMap: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(version)
        writer.text(root)
        writer.bodies(placements)
        writer.varint(UInt64(epochs.count))
        for (shard, epoch) in epochs.sorted(by: { $0.key < $1.key }) {
            writer.text(shard)
            writer.varint(epoch)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let version = try reader.varint("map version")
        let root = try reader.shardName()
        let placements = try reader.bodies("placements", countMax: Self.placementsMax, as: Placement.self)
        guard zip(placements, placements.dropFirst()).allSatisfy({ Self.precedes($0, $1) }) else {
            throw reader.failure("placements: not in order")
        }
        var epochs: [String: UInt64] = [:]
        var previous = ""
        for _ in 0..<(try reader.length("epochs", max: Shard.countMax)) {
            let shard = try reader.shardName()
            guard previous < shard else { throw reader.failure("epochs: not in order") }
            epochs[shard] = try reader.varint("epoch")
            previous = shard
        }
        self.init(version: version, root: root, placements: placements, epochs: epochs)
    }
}
