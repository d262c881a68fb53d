/// How much of a store a follower of the feed has copied. It is valid on every node of the cluster, and clients treat
/// its text as opaque.
public struct FeedPosition: Hashable, Sendable, CustomStringConvertible {
    /// A pass over all rows, which makes the first copy and repairs a later one.
    enum Walk: Hashable {
        case memories(afterRow: Int64)
        case links(after: LinkKey?)
    }

    /// A place in the order in which vectors were written.
    struct VectorKey: Hashable, Comparable {
        var changedIndex: Int64 = 0
        var row: Int64 = 0

        static func < (left: Self, right: Self) -> Bool {
            (left.changedIndex, left.row) < (right.changedIndex, right.row)
        }
    }

    private static let format: UInt8 = 1
    private static let checksumBytes = 4

    public var cluster: UInt64
    /// The log index of the state from which the last page was read.
    public var index: UInt64
    /// A hash of the namespaces and scopes that the follower may see.
    var reach: UInt64
    /// The latest time against which a page has judged expiry, so that a slower clock brings no memory back.
    var nanoseconds: Int64
    /// The number of the last change that was delivered.
    var change: Int64
    /// The last expiry that was delivered, in the order of time and row.
    var expiryTime: String
    var expiryRow = Int64.max
    var walk: Walk?
    /// A hash of the model whose vectors were delivered, and the last of those.
    var model: UInt64 = 0
    var vector = VectorKey()

    public var description: String {
        var writer = ByteWriter()
        writer.byte(Self.format)
        for value in [cluster, reach, model] { writer.fixed64(value) }
        writer.varint(index)
        for value in [nanoseconds, change, expiryRow, vector.changedIndex, vector.row] { writer.signed(value) }
        writer.text(expiryTime)
        switch walk {
        case nil: writer.byte(0)
        case .memories(let row):
            writer.byte(1)
            writer.signed(row)
        case .links(let key):
            writer.byte(2)
            writer.optional(key) { $1.write(to: &$0) }
        }
        return hexadecimal(writer.bytes + SHA256Digest.of(writer.bytes).prefix(Self.checksumBytes))
    }

    static func hash(_ texts: [String]) -> UInt64 {
        var writer = ByteWriter()
        writer.texts(texts)
        return SHA256Digest.of(writer.bytes).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension FeedPosition {
    /// Returns nil unless the text is the whole, unchanged `description` of a position.
    public init?(_ text: String) {
        guard let bytes = [UInt8](hexadecimal: text, count: text.utf8.count / 2) else { return nil }
        let body = Array(bytes.dropLast(Self.checksumBytes))
        guard SHA256Digest.of(body).prefix(Self.checksumBytes) == bytes.suffix(Self.checksumBytes) else { return nil }
        var reader = ByteReader(body)
        // The caller reports an invalid position.
        do { try self.init(from: &reader) } catch { return nil }
    }

    private init(from reader: inout ByteReader) throws(CodecError) {
        guard try reader.byte("format") == Self.format else { throw reader.failure("format: unknown") }
        cluster = try reader.fixed64("cluster")
        reach = try reader.fixed64("reach")
        model = try reader.fixed64("model")
        index = try reader.varint("index")
        nanoseconds = try reader.signed("time")
        change = try reader.signed("change")
        expiryRow = try reader.signed("expiry row")
        vector = VectorKey(changedIndex: try reader.signed("vector index"), row: try reader.signed("vector row"))
        expiryTime = try reader.text("expiry time")
        switch try reader.byte("walk") {
        case 0: walk = nil
        case 1: walk = .memories(afterRow: try reader.signed("walk row"))
        case 2: walk = .links(after: try reader.bool("has link") ? try LinkKey(from: &reader) : nil)
        default: throw reader.failure("walk: unknown")
        }
        try reader.finish()
    }
}
