/// The move in which this shard takes part, as its source or its target.
public struct LocalMove: Hashable, Sendable, Codable {
    /// How far this shard is. Raw values are stored.
    public enum Phase: UInt8, Sendable, Codable {
        /// The source serves the subtree while it is copied.
        case copying = 1
        /// The source serves reads of the subtree, and refuses writes.
        case frozen = 2
        /// The source has given the subtree away, and removes its hidden rows.
        case released = 3
        /// The target takes hidden rows.
        case staging = 4
        /// The target has all rows, and waits for the release.
        case sealed = 5
        /// The target removes the hidden rows of an aborted move.
        case dropping = 6
        /// The target serves the subtree, and tells the feed of its memories.
        case active = 7
        /// The source has aborted the move, which is final.
        case aborted = 8
    }

    public var number: UInt64
    public var subtree: Subtree
    public var source: String
    public var target: String
    public var phase: Phase

    public init(number: UInt64, subtree: Subtree, source: String, target: String, phase: Phase) {
        self.number = number
        self.subtree = subtree
        self.source = source
        self.target = target
        self.phase = phase
    }
}

extension LocalMove: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(number)
        subtree.write(to: &writer)
        writer.text(source)
        writer.text(target)
        writer.byte(phase.rawValue)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        number = try reader.varint("move")
        subtree = try Subtree(from: &reader)
        source = try reader.shardName()
        target = try reader.shardName()
        guard let phase = Phase(rawValue: try reader.byte("phase")) else { throw reader.failure("phase: unknown") }
        self.phase = phase
    }
}
