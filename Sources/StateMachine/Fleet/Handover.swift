// The marks that a move leaves in the change streams of its source and its target.
//
// Every change of the subtree before the source's mark precedes every change after the target's. A watch can therefore
// follow the subtree from one stream to the other, in order and without a gap.

/// A move, as the change stream records it.
public struct Handover: Codable, Hashable, Sendable {
    public var move: UInt64
    public var subtree: Subtree
    public var target: String
}

extension Handover: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(move)
        subtree.write(to: &writer)
        writer.text(target)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        self.init(move: try reader.varint("move"), subtree: try Subtree(from: &reader), target: try reader.shardName())
    }
}

extension ApplyContext {
    /// Marks the entry in which this shard releases or activates a subtree.
    func recordHandover(_ move: LocalMove) throws(StoreError) {
        var writer = ByteWriter()
        Handover(move: move.number, subtree: move.subtree, target: move.target).write(to: &writer)
        try record(.handover, id: "", other: hexadecimal(writer.bytes))
    }
}

extension Change {
    /// The move that this change marks, or nil for other changes.
    public func handover() throws(StoreError) -> Handover? {
        guard kind == .handover else { return nil }
        var reader = ByteReader(other.flatMap { [UInt8](hexadecimal: $0, count: $0.utf8.count / 2) } ?? [])
        do throws(CodecError) { return try Handover(from: &reader) } catch {
            throw StoreError(doing: "read change \(number)", message: "the move cannot be decoded: \(error)")
        }
    }
}
