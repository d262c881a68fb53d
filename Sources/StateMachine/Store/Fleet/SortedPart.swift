// Merges what several shards return of one sorted list, in the order that one store would give.

/// The next rows of a sorted list, without gaps.
public struct SortedPart<Row: Sendable>: Sendable {
    public var rows: [Row]
    /// Whether further rows may follow.
    public var hasMore: Bool

    public init(rows: [Row], hasMore: Bool) {
        self.rows = rows
        self.hasMore = hasMore
    }

    /// Merges parts that start at the same position. The result ends with the first part that has more, because the
    /// next row of that part may precede any later one.
    public init(merging parts: [SortedPart], by precedes: (Row, Row) -> Bool) {
        let unfinished = parts.filter(\.hasMore)
        hasMore = !unfinished.isEmpty
        rows = unfinished.contains(where: \.rows.isEmpty) ? [] : parts.flatMap(\.rows).sorted(by: precedes)
        if let end = unfinished.compactMap(\.rows.last).min(by: precedes) { rows.removeAll { precedes(end, $0) } }
    }
}

extension SortedPart: Codable where Row: Codable {}

extension String {
    /// Whether this text sorts first in SQLite, which compares bytes.
    public func precedesInBytes(_ other: String) -> Bool { utf8.lexicographicallyPrecedes(other.utf8) }
}

extension TimePosition {
    /// Whether this row comes first in a list by time. Ties are broken by id.
    public func precedes(_ other: TimePosition, newestFirst: Bool) -> Bool {
        time.hasSameBytes(as: other.time)
            ? id.precedesInBytes(other.id) : time.precedesInBytes(other.time) != newestFirst
    }
}

extension ListOrder {
    /// Whether a store lists `left` before `right`.
    public func precedes(_ left: Memory, _ right: Memory) -> Bool {
        if self == .priority, left.priority != right.priority { return left.priority > right.priority }
        return position(of: left).precedes(position(of: right), newestFirst: self != .expiry)
    }

    fileprivate func position(of memory: Memory) -> TimePosition {
        TimePosition(time: self == .expiry ? memory.expiresAt ?? "" : memory.updatedAt, id: memory.id)
    }
}

extension ListQuery {
    /// Sets the cursor to the row after `memory`.
    public mutating func resume(after memory: Memory) {
        if order == .priority {
            after = ListPosition(priority: memory.priority, updatedAt: memory.updatedAt, id: memory.id)
        } else {
            afterTime = order.position(of: memory)
        }
    }
}

extension [StoreStats.NamespaceCount] {
    /// Sorts by descending count, then by name.
    public var largestFirst: Self {
        sorted { $0.count == $1.count ? $0.namespace.precedesInBytes($1.namespace) : $0.count > $1.count }
    }
}

extension [StoreStats.TierCount] {
    /// Sorts by descending count, then by name, and omits empty tiers.
    var largestFirst: Self {
        filter { $0.count > 0 }.sorted { $0.count == $1.count ? $0.tier.name < $1.tier.name : $0.count > $1.count }
    }
}

extension StoreStats {
    /// Adds up the statistics of shards, which have no namespace in common.
    public init(adding parts: [StoreStats]) {
        func sum<Number: AdditiveArithmetic>(_ field: (StoreStats) -> Number) -> Number {
            parts.map(field).reduce(.zero, +)
        }
        let tiers = Tier.allCases.map { tier in
            TierCount(tier: tier, count: sum { $0.byTier.first { $0.tier == tier }?.count ?? 0 })
        }
        self.init(
            byNamespace: parts.flatMap(\.byNamespace).largestFirst, byTier: tiers.largestFirst,
            databaseSizeBytes: sum(\.databaseSizeBytes), expiringSoon: sum(\.expiringSoon),
            linksCount: sum(\.linksCount), total: sum(\.total))
    }
}
