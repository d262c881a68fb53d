/// Bounds one command of a forget, archive, purge or collection.
///
/// A command is one transaction and is committed before it is applied. One that outgrew the disk could be neither
/// applied nor taken back. So it stops at a size, and its proposer sends the next one.
public struct RemovalStep: CommandBody {
    /// Each row counts this much beside its texts, because it changes a page of several indexes.
    public static let rowBytes = 16 << 10

    /// The step ends with the row that reaches this.
    public var bytesMax: Int
    /// Where the step before has stopped; nil in the first one.
    public var place: RemovalPlace?

    public init(bytesMax: Int) { self.bytesMax = bytesMax }

    public var rowsMax: Int { max(1, bytesMax / Self.rowBytes) }

    func write(to writer: inout ByteWriter) {
        writer.signed(Int64(bytesMax))
        writer.optional(place) { $1.write(to: &$0) }
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        bytesMax = try reader.integer("bytes of a step")
        guard bytesMax > 0 else { throw reader.failure("bytes of a step: \(bytesMax) is not positive") }
        place = try reader.optional("place") { reader throws(CodecError) in try RemovalPlace(from: &reader) }
    }
}

/// How far a removal has come. Only apply looks inside.
public struct RemovalPlace: CommandBody {
    /// The entry of the first step. What was written after it stays.
    var firstIndex: UInt64
    /// A forget has looked at all rows up to this one.
    var row: Int64 = 0
    /// A purge has looked at all ids up to this one.
    var id = ""
    /// The latest time in the archive when a purge began.
    var archivedAt = ""

    init(firstIndex: UInt64) { self.firstIndex = firstIndex }

    func write(to writer: inout ByteWriter) {
        writer.varint(firstIndex)
        writer.signed(row)
        writer.text(id)
        writer.text(archivedAt)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        firstIndex = try reader.varint("first index")
        row = try reader.signed("row")
        id = try reader.text("id")
        archivedAt = try reader.text("archived_at")
    }
}
