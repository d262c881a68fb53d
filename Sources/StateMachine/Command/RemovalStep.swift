/// Limits how much one forget, archive, purge or collect command removes.
///
/// A command is committed before it is applied, and is applied in one transaction. A command that needed more disk
/// space than is free could be neither applied nor withdrawn. So each command stops at a size limit, and the proposer
/// sends another one to continue.
public struct RemovalStep: CommandBody {
    /// The cost charged for each row in addition to its text, because removing it changes a page in several indexes.
    public static let rowBytes = 16 << 10

    /// The step ends with the row that brings its total cost to this limit. A memory costs `rowBytes` plus twice its
    /// texts. The proposer sets the limit to 1/64 of its disk's capacity, between 4 and 8 MiB.
    public var bytesMax: Int
    /// The position at which the previous step stopped, or nil for the first step.
    public var cursor: RemovalCursor?

    public init(bytesMax: Int) { self.bytesMax = bytesMax }

    public var rowsMax: Int { max(1, bytesMax / Self.rowBytes) }

    package func write(to writer: inout ByteWriter) {
        writer.signed(Int64(bytesMax))
        writer.optional(cursor) { $1.write(to: &$0) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        bytesMax = try reader.integer("step size")
        guard bytesMax > 0 else { throw reader.failure("step size: \(bytesMax) is not positive") }
        cursor = try reader.optional("cursor") { reader throws(CodecError) in try RemovalCursor(from: &reader) }
    }
}

/// The position at which a stepwise removal continues. It is opaque outside of apply.
public struct RemovalCursor: CommandBody {
    /// The log index of the first step. Rows written after it are not removed.
    var firstIndex: UInt64
    /// The last row number that a forget has examined.
    package var row: Int64 = 0
    /// The last id that a purge has examined.
    var id = ""
    /// The latest `archived_at` in the archive when the purge began.
    var archivedAt = ""

    package init(firstIndex: UInt64) { self.firstIndex = firstIndex }

    package func write(to writer: inout ByteWriter) {
        writer.varint(firstIndex)
        writer.signed(row)
        writer.text(id)
        writer.text(archivedAt)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        firstIndex = try reader.varint("first index")
        row = try reader.signed("row")
        id = try reader.text("id")
        archivedAt = try reader.text("archived_at")
    }
}
