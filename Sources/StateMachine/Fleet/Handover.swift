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
    func write(to writer: inout ByteWriter) {
        writer.varint(move)
        subtree.write(to: &writer)
        writer.text(target)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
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

extension StoreReader {
    /// Returns the number of the change that marks a move, or nil if the stream does not have it.
    public func changeNumber(ofMove move: UInt64) throws(StoreError) -> Int64? {
        try handovers().first { $0.handover.move == move }?.change.number
    }

    /// Returns the marks of the moves to and from this shard that the stream still has.
    public func handovers() throws(StoreError) -> [(change: Change, handover: Handover)] {
        try database.rows(
            "SELECT \(database.changeColumns) FROM changes WHERE id = '' AND kind = ?1 ORDER BY number",
            [.integer(Int64(ChangeKind.handover.rawValue))]
        ) { statement throws(StoreError) -> (change: Change, handover: Handover)? in
            let change = try Change(statement)
            return try change.handover().map { (change, $0) }
        }.compactMap { $0 }
    }

    /// Whether a read by descending version continues from before a move, which gave its records higher versions.
    func isCursorOutdated(_ query: RecordQuery, isPageEmpty: Bool, at now: Int64) throws(StoreError) -> Bool {
        guard fleet != nil, query.order == .version, query.isDescending, let last = query.cursor.position else {
            return false
        }
        let record = try database.recordRow(last.space, last.key, at: now)?.record
        guard record?.version != last.version, record != nil || isPageEmpty,
            let move = try handovers().last(where: { $0.handover.subtree.contains(last.space.namespace) })
        else { return false }
        return isPageEmpty || record?.updatedNanoseconds ?? .max <= move.change.atNanoseconds
    }
}
