// The reads of a pass: the source reads a batch of items, the target compares their digests with those of its copies,
// and the source makes pages of what differs.

/// The items of the source in one range of keys, from one snapshot.
public struct MoveBatch: Sendable {
    /// Where a pass continues. The default is its beginning.
    public struct Position: Sendable {
        var after: ItemKey?
        public init() {}
    }

    public static let itemsMax = MovedItem.countMax
    private static let bytesMax = 4 << 20
    /// A page is smaller than a batch, because other writes of the target wait while it is applied.
    private static let pageItemsMax = 256
    private static let pageBytesMax = 512 << 10

    /// Where the next batch starts, or nil if this one is the last.
    public private(set) var next: Position?
    /// What keeps the subtree from moving.
    public private(set) var problems: [String] = []
    public var count: Int { items.count }
    private let move: UInt64
    private let counters: MoveCounters
    /// Whether the source has erased anything since the move began.
    private let hasErased: Bool
    private var items: [(item: MovedItem, bytes: Int)] = []
    fileprivate var comparison: Comparison

    fileprivate init(
        _ reader: StoreReader, _ part: MovePart, in fleet: FleetState, from start: Position, itemsMax: Int
    ) throws(StoreError) {
        let database = reader.database
        let scope = MoveScope(part.move.subtree, in: fleet, isOwned: true)
        move = part.move.number
        counters = try MoveCounters(database, appliedIndex: reader.appliedIndex)
        let erasureSQL = "SELECT 1 FROM erasures WHERE entry_index > ?1"
        hasErased = try database.row(erasureSQL, [.unsigned(part.firstIndex)]) { _ in true } ?? false
        comparison = Comparison(move: move, after: start.after)
        if start.after == nil {
            problems = try database.problems(around: scope, of: part.move, under: part.move.applied(to: fleet.map))
        }
        var bytes = 0
        let kinds = ItemKind.copied(from: database)
        let isLast = try database.walk(scope, after: start.after, kinds: kinds) { key throws(StoreError) in
            problems += try database.problems(of: key, in: scope)
            let item = try database.item(key)
            guard !item.isEmpty else { return true }
            let encoded = item.encoded
            if encoded.count > MovedItem.bytesMax {
                problems.append("'\(key.id)' and its links exceed \(MovedItem.bytesMax >> 20) MiB; remove some links")
            }
            items.append((item, encoded.count))
            comparison.entries.append(.init(key: key, digest: MovedItem.digest(of: encoded)))
            bytes += encoded.count
            return items.count < itemsMax && bytes < Self.bytesMax
        }
        problems = Move.limited(problems)
        guard !isLast else { return }
        comparison.through = items.last?.item.key
        next = Position()
        next?.after = comparison.through
    }

    /// The request for `StoreReader.differences(from:)` on the target.
    public var request: [UInt8] { comparison.encoded }

    /// Returns the pages that make the target's copies in this range equal to the items, in the order of sending.
    public func pages(for differences: MoveDifferences, itemsMax: Int) -> [MovePageCommand] {
        var pages = [MovePageCommand]()
        var bytes = 0
        func makeRoom(for size: Int) {
            let count = pages.last.map { $0.removals.count + $0.items.count } ?? .max
            if count >= min(itemsMax, Self.pageItemsMax) || bytes + size > Self.pageBytesMax {
                pages.append(
                    MovePageCommand(
                        move: move, earlierPages: differences.pages + UInt64(pages.count), counters: counters))
                bytes = 0
            }
            bytes += size
        }
        for key in differences.surplus {
            makeRoom(for: key.encoded.count)
            pages[pages.count - 1].removals.append(key)
        }
        for position in differences.wanted where items.indices.contains(position) {
            makeRoom(for: items[position].bytes)
            pages[pages.count - 1].items.append(items[position].item)
        }
        return pages
    }

    /// Returns the step that ends a pass over the frozen subtree.
    /// - Parameter pages: how many pages the target had taken when it last showed no differences.
    public func seal(afterPages pages: UInt64) -> MoveStepCommand {
        MoveStepCommand(move, .seal(MoveStepCommand.Seal(pages: pages, counters: counters, hasErased: hasErased)))
    }
}

/// The digests of all items of the source in a range of keys. A bound that is nil is open.
private struct Comparison: CommandBody {
    struct Entry: CommandBody {
        var key: ItemKey
        var digest: [UInt8]
    }

    var move: UInt64
    var after: ItemKey?
    var through: ItemKey?
    var entries: [Entry] = []

    func write(to writer: inout ByteWriter) {
        writer.varint(move)
        for bound in [after, through] { writer.optional(bound) { $1.write(to: &$0) } }
        writer.bodies(entries)
    }
}

extension Comparison {
    init(from reader: inout ByteReader) throws(CodecError) {
        try self.init(
            move: reader.varint("move"), after: reader.optionalKey(), through: reader.optionalKey(),
            entries: reader.bodies("entries", countMax: MoveBatch.itemsMax, as: Entry.self))
    }
}

extension Comparison.Entry {
    func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.blob(digest)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        try self.init(key: ItemKey(from: &reader), digest: reader.blob("digest", max: MovedItem.digestBytes))
    }
}

/// How the target's copies differ from a batch.
public struct MoveDifferences: Hashable, Sendable {
    /// The list of surplus copies ends at this size, and the next comparison continues it.
    fileprivate static let surplusBytesMax = 256 << 10

    /// How many pages the target had taken.
    public var pages: UInt64
    /// The positions of the items that it lacks or has in another state.
    var wanted: [Int] = []
    /// Its copies of items that the source no longer has.
    var surplus: [ItemKey] = []

    public var wantsItems: Bool { !wanted.isEmpty }
}

extension MoveDifferences: CommandBody {
    /// The encoding in which shards exchange it.
    public var bytes: [UInt8] { encoded }

    public init(bytes: [UInt8]) throws(CodecError) { try self.init(decoding: bytes) }

    package func write(to writer: inout ByteWriter) {
        writer.varint(pages)
        writer.varint(UInt64(wanted.count))
        for position in wanted { writer.signed(Int64(position)) }
        writer.bodies(surplus)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        self.init(pages: try reader.varint("pages"))
        for _ in 0..<(try reader.length("wanted", max: MoveBatch.itemsMax)) {
            wanted.append(try reader.integer("item"))
        }
        surplus = try reader.bodies("surplus", countMax: Self.surplusBytesMax, as: ItemKey.self)
    }
}

/// What a move would find at its source.
public struct MoveSurvey: Hashable, Sendable, Codable {
    public var memories = 0
    public var records = 0
    /// The number of items to compare, which include earlier versions.
    public var items = 0
    /// How long writes to the subtree would pause.
    public var pauseMilliseconds = 0
    public var problems: [String] = []
    public var warnings: [String] = []

    public init() {}
}

extension StoreReader {
    /// Returns the next items of the subtree that this shard is moving away, or nil if it is not in that phase.
    public func moveBatch(
        of move: LocalMove, from start: MoveBatch.Position, itemsMax: Int
    ) throws(StoreError) -> MoveBatch? {
        guard let fleet, let part = try movePart(), part.move == move else { return nil }
        return try MoveBatch(self, part, in: fleet, from: start, itemsMax: min(itemsMax, MoveBatch.itemsMax))
    }

    /// Returns the next items that a move would take. The batch names no move, so no target takes pages for it.
    /// - Parameter map: the root's map before the move.
    public func trialBatch(
        of move: LocalMove, under map: FleetMap, from start: MoveBatch.Position
    ) throws(StoreError) -> MoveBatch? {
        guard var fleet else { return nil }
        fleet.map = map
        let part = MovePart(starting: move, at: appliedIndex)
        var batch = try MoveBatch(self, part, in: fleet, from: start, itemsMax: MoveBatch.itemsMax)
        batch.comparison.move = 0
        return batch
    }

    /// Compares this shard's hidden copies with `MoveBatch.request`. Returns nil unless it takes pages of that move.
    public func differences(from request: [UInt8]) throws(StoreError) -> MoveDifferences? {
        let source = try Comparison(stored: request)
        guard let part = try movePart(), (part.move.number, part.move.phase) == (source.move, .staging) else {
            return nil
        }
        var differences = MoveDifferences(pages: part.pages)
        var positions: [[UInt8]: Int] = [:]
        for (position, entry) in source.entries.enumerated() { positions[entry.key.encoded] = position }
        var isEqual = source.entries.map { _ in false }
        var surplusBytes = 0
        func bound(_ key: ItemKey?, or kind: Int64) -> [Value] {
            key?.values ?? Array(repeating: .integer(kind), count: 5)
        }
        let columns = Table.stagedItems.key
        let isComplete = try database.scan(
            """
            SELECT \(columns), digest FROM staged_items WHERE (\(columns)) > (?1, ?2, ?3, ?4, ?5)
            AND (\(columns)) <= (?6, ?7, ?8, ?9, ?10) ORDER BY \(columns)
            """, bound(source.after, or: .min) + bound(source.through, or: .max)
        ) { row throws(StoreError) in
            let key = try ItemKey(row)
            let encoded = key.encoded
            if let position = positions[encoded] {
                isEqual[position] = source.entries[position].digest == row.blob(5)
            } else {
                differences.surplus.append(key)
                surplusBytes += encoded.count
            }
            return surplusBytes < MoveDifferences.surplusBytesMax
        }
        if isComplete { differences.wanted = isEqual.indices.filter { !isEqual[$0] } }
        return differences
    }

    /// Returns the id of a moving subscription that has events left to deliver, if there is one.
    public func undeliveredSubscription(of move: LocalMove) throws(StoreError) -> String? {
        guard let fleet else { return nil }
        let scope = MoveScope(move.subtree, in: fleet, isOwned: true)
        let cursors = try cursors()
        let moving = try database.rows("SELECT \(Subscription.columns) FROM subscriptions", []) { Subscription($0) }
            .filter { $0.namespaceFilter.map(scope.contains) ?? false }
        for subscription in moving {
            let isDelivered = try database.scan(
                """
                SELECT other, agent_id FROM changes WHERE number > max(?1, \(Table.streamStartSQL))
                AND detail = '\(Change.announced)' AND origin IS NOT '\(Change.leftBehind)'
                UNION ALL SELECT namespace, agent_id FROM deliveries WHERE subscription_id = ?2
                """, [.integer(cursors[subscription.id] ?? 0), .text(subscription.id)]
            ) { !subscription.wants(Subscription.storeEvent, namespace: $0.text(0), agent: $0.optionalText(1)) }
            if !isDelivered { return subscription.id }
        }
        return nil
    }

    /// Counts what a move would take from this shard, and lists its warnings.
    /// - Parameter map: the root's map before the move.
    public func survey(_ move: LocalMove, under map: FleetMap) throws(StoreError) -> MoveSurvey {
        guard var fleet else { return MoveSurvey() }
        fleet.map = map
        let scope = MoveScope(move.subtree, in: fleet, isOwned: true)
        let after = move.applied(to: map)
        var survey = MoveSurvey()
        for kind in ItemKind.copied(from: database) {
            let count = try database.countRows(of: kind, in: scope)
            if kind == .live { survey.memories = count }
            if kind == .record { survey.records = count }
            survey.items += count
        }
        let waiting = try undeliveredSubscription(of: move).map {
            "subscription \($0) has undelivered events; writes stay paused until its webhook has taken them"
        }
        survey.warnings = Move.limited((waiting.map { [$0] } ?? []) + (try database.warnings(of: move, under: after)))
        return survey
    }
}
