// The requests and results of reading records.

/// One read of records.
public struct RecordQuery: Sendable, Codable {
    /// The order of the results.
    public enum Order: String, Sendable, CaseIterable, Codable {
        /// By space, and within a space by key.
        case key
        case version
    }

    public var selection: RecordSelection
    /// The key of the one record to read from `selection.space`.
    public var key: String?
    public var order = Order.key
    public var isDescending = false
    /// Replaces the order by the rank of the records' texts, and omits the records without one.
    public var search: TextQuery?
    /// Replaces the order by the cosine between this one vector and the records' own, and omits those without any.
    public var vector: OwnVectors?
    public var filter: ValueFilter?
    public var limit = 100
    /// Where the results start.
    public var cursor = RecordCursor()
    /// Whether to restart the time to live of the results.
    public var renews = false
    public var includesValues = true
    public var includesVectors = false

    /// Whether the results are ordered by score.
    public var isRanked: Bool { search != nil || vector != nil }

    public init(_ selection: RecordSelection, key: String? = nil) {
        self.selection = selection
        self.key = key
    }

    /// Returns where the read continues after its first results.
    func continuation(after records: [StoredRecord]) -> RecordCursor {
        guard let last = records.last else { return cursor }
        guard !isRanked else { return RecordCursor(skip: cursor.skip + records.count) }
        return RecordCursor(.init(space: last.space, key: last.key, version: last.version))
    }
}

/// A search for the distinct spaces that have records.
public struct SpaceQuery: Sendable, Codable {
    /// The labels that a space must start and end with. nil matches any one label.
    public var prefix: [String?] = []
    public var suffix: [String?] = []
    /// The number of labels to which matching spaces are cut.
    public var depth = Int.max
    public var limit = 1_000
    public var cursor = RecordCursor()
    public var includesCounts = true

    public init() {}
}

/// The results of one read, and where it continues if there are more.
public struct RecordPage<Item: Sendable>: Sendable {
    public var items: [Item] = []
    public var cursor: RecordCursor?
    /// Set if the read has a query.
    public var ranking: RankingReport?
    /// Set instead of any results if the read's vector does not fit a selected space.
    public var mismatch: DimensionMismatch?
    /// Set if the read's cursor is from before a move, so that the results may be incomplete.
    public var isCursorOutdated: Bool?
}

extension RecordPage: Codable where Item: Codable {}

/// A space whose vectors have another dimension than that of a read.
public struct DimensionMismatch: Sendable, Codable {
    public var space: RecordSpace
    public var dimension: Int
}

/// A position in the results of a read. It names a record, so writes between two pages do not shift it.
public struct RecordCursor: Hashable, Sendable, Codable {
    struct Position: Hashable, Codable {
        var space: RecordSpace
        var key = ""
        var version: Int64 = 0
    }

    /// The last record that was returned, or the next space.
    var position: Position?
    /// The number of results to pass over, after the position.
    var skip: Int

    /// Whether the cursor only counts results, as it must in a read with a query, whose scores change with every write.
    public var isOffset: Bool { position == nil }

    /// Creates the cursor that starts after the first `skip` results.
    public init(skip: Int = 0) { self.skip = skip }

    init(_ position: Position) {
        self.position = position
        skip = 0
    }

    /// Decodes `bytes`, or returns nil if they are not a cursor.
    public init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        do throws(CodecError) {
            skip = try reader.integer("skip")
            position = try reader.optional("position") { reader throws(CodecError) in
                try Position(
                    space: RecordSpace(from: &reader), key: reader.text("key"), version: reader.signed("version"))
            }
            try reader.finish()
        } catch {
            return nil
        }
        guard skip >= 0 else { return nil }
    }

    public var bytes: [UInt8] {
        var writer = ByteWriter()
        writer.signed(Int64(skip))
        writer.optional(position) { writer, position in
            position.space.write(to: &writer)
            writer.text(position.key)
            writer.signed(position.version)
        }
        return writer.bytes
    }
}

/// The room that is left in a response.
struct ResponseRoom {
    /// An upper bound on the member names, numbers and times of one result.
    private static let itemBytes = 320
    /// An upper bound on the text of one number of a vector, with its comma and its share of the brackets.
    private static let componentBytes = 20

    private var count = 0
    /// Every read gets a result, for which room is reserved.
    private var bytes = 64 * RecordLimits.countMax
    /// Whether a result did not fit. No later one is accepted, so that a client continues in order.
    private(set) var isFull = false
    private let bytesMax: Int

    init(bytesMax: Int = RecordLimits.responseBytesMax) { self.bytesMax = bytesMax }

    /// Takes the room for one result, which always succeeds for the first.
    mutating func take(_ space: RecordSpace, _ record: StoredRecord? = nil) -> Bool {
        // A name may also appear in a cursor, which is base64.
        var size = Self.itemBytes + 2 * (space.path.count + (record?.key.utf8.count ?? 0))
        size += Self.escapedSize(space.path) + Self.escapedSize((record?.key ?? "").utf8)
        if let record, let value = record.value {
            size += (record.isJSON ? value.count : value.count / 3 * 4) + Self.escapedSize((record.text ?? "").utf8)
        }
        size += (record?.vectors?.byteCount ?? 0) / 4 * Self.componentBytes
        isFull = isFull || count == RecordLimits.countMax || (count > 0 && bytes + size > bytesMax)
        count += 1
        bytes += size
        return !isFull
    }

    private static func escapedSize(_ text: some Sequence<UInt8>) -> Int {
        text.reduce(0) { $0 + ($1 < 0x20 ? 6 : $1 == UInt8(ascii: "\"") || $1 == UInt8(ascii: "\\") ? 2 : 1) }
    }
}
