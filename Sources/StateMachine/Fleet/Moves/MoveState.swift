// What the root records about a move, and what each of its two parties does.

/// A move as the root records it.
public struct Move: Hashable, Sendable {
    /// Whether the move has ended, and how. Raw values are stored.
    public enum State: UInt8, Sendable {
        case running = 1
        case done = 2
        case aborted = 3
    }

    /// The number of moves that the root remembers.
    public static let keptMax: UInt64 = 1_000
    /// The limit on problems, and on warnings.
    public static let linesMax = 20

    /// The move, in the phase in which its source begins.
    public var plan: LocalMove
    public var state = State.running
    public var startedNanoseconds: Int64
    public var endedNanoseconds: Int64?
    /// Why the move was aborted.
    public var problems: [String] = []
    public var warnings: [String] = []

    /// The problem of a move that was running in a backup. It says nothing about what the former cluster did next.
    public static func restoreProblem(of shard: String) -> String { "shard '\(shard)' was restored from a backup" }

    /// Shortens a list to `linesMax` lines, the last of which then says that there are more.
    public static func limited(_ lines: [String]) -> [String] {
        lines.count <= linesMax ? lines : lines.prefix(linesMax - 1) + ["there are more than those listed"]
    }
}

/// A shard's part in the last move that it has joined.
public struct MovePart: Hashable, Sendable {
    /// The limits of one step of cleaning up.
    static let stepItemsMax = 512
    static let stepBytesMax = 8 << 20

    public var move: LocalMove
    /// Whether nothing is left to do. `FleetState.move` is nil from then on.
    public var isFinished = false
    /// How many pages a target has taken, and how many items they held.
    public var pages: UInt64 = 0
    public var items: UInt64 = 0
    /// When a frozen source gives up, in nanoseconds since 1970.
    public var deadlineNanoseconds: Int64 = 0
    public var problems: [String] = []
    public var warnings: [String] = []
    /// The log index at which this shard joined.
    package var firstIndex: UInt64
    /// The last item that a source has removed.
    var removedThrough: ItemKey?
    /// Whether the files may hold a text that the other party has erased, or will be asked to erase.
    var needsScrub = false

    /// Whether a source that has released the subtree has not begun to remove it.
    public var hasWholeSubtree: Bool { move.phase == .released && !isFinished && removedThrough == nil }

    /// Whether a later move may end this one. A sealed copy may be the only one, so its own driver decides about it.
    public func yields(to plan: LocalMove) -> Bool {
        move.number < plan.number && (isFinished || (isUndecided && move.phase != .sealed))
    }

    /// Whether this shard has or awaits rows that the other party owns, or has yet to begin scrubbing them.
    public var holdsCopies: Bool {
        !isFinished
            && (needsScrub || [.released, .staging].contains(move.phase) || (pages > 0 && move.phase != .active))
    }
}

extension LocalMove {
    /// Whether both describe one move, in whichever phase.
    public func isSame(as other: LocalMove) -> Bool {
        (number, subtree, source, target) == (other.number, other.subtree, other.source, other.target)
    }

    public func involves(_ shard: String) -> Bool { shard == source || shard == target }

    /// Returns a map that is newer than this move's, and that leaves the subtree with the source.
    /// - Returns: Nil if `map` includes the move, and so no longer tells what the target owned before.
    public func revoked(in map: FleetMap) -> FleetMap? {
        var next = map
        next.version = number &+ 1
        return map.version < number ? next : nil
    }

    /// Returns the map after this move, which is `map` itself if that includes it.
    public func applied(to map: FleetMap) -> FleetMap {
        map.version < number ? map.moving(subtree, to: target, move: number) : map
    }
}

extension Move: CommandBody {
    package func write(to writer: inout ByteWriter) {
        plan.write(to: &writer)
        writer.byte(state.rawValue)
        writer.signed(startedNanoseconds)
        writer.optional(endedNanoseconds) { $0.signed($1) }
        writer.texts(problems)
        writer.texts(warnings)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let plan = try LocalMove(from: &reader)
        guard let state = State(rawValue: try reader.byte("state")) else { throw reader.failure("state: unknown") }
        try self.init(
            plan: plan, state: state, startedNanoseconds: reader.signed("start"),
            endedNanoseconds: reader.optionalNumber("end"), problems: reader.lines(), warnings: reader.lines())
    }
}

extension MovePart: CommandBody {
    package init(starting move: LocalMove, at index: UInt64) { self.init(move: move, firstIndex: index) }

    /// The encoding in which shards exchange it.
    public var bytes: [UInt8] { encoded }

    public init(bytes: [UInt8]) throws(CodecError) { try self.init(decoding: bytes) }

    package func write(to writer: inout ByteWriter) {
        move.write(to: &writer)
        writer.byte(isFinished ? 1 : 0)
        writer.varint(pages)
        writer.varint(items)
        writer.signed(deadlineNanoseconds)
        writer.texts(problems)
        writer.texts(warnings)
        writer.varint(firstIndex)
        writer.optional(removedThrough) { $1.write(to: &$0) }
        writer.byte(needsScrub ? 1 : 0)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        try self.init(
            move: LocalMove(from: &reader), isFinished: reader.bool("finished"), pages: reader.varint("pages"),
            items: reader.varint("items"), deadlineNanoseconds: reader.signed("deadline"), problems: reader.lines(),
            warnings: reader.lines(), firstIndex: reader.varint("first index"), removedThrough: reader.optionalKey(),
            needsScrub: reader.bool("needs scrub"))
    }
}

extension ByteReader {
    mutating func lines() throws(CodecError) -> [String] {
        try texts("lines", countMax: Move.linesMax, bytesMax: CommandLimits.textBytesMax)
    }

    package mutating func optionalKey() throws(CodecError) -> ItemKey? {
        try bool("key") ? try ItemKey(from: &self) : nil
    }
}

extension Database {
    package func movePart() throws(StoreError) -> MovePart? {
        try row("SELECT body FROM move_part", []) { row throws(StoreError) in try MovePart(stored: row.blob(0)) }
    }

    /// - Parameter number: nil for the latest move.
    package func move(_ number: UInt64?) throws(StoreError) -> Move? {
        let sql = "SELECT body FROM moves WHERE number = coalesce(?1, (SELECT max(number) FROM moves))"
        return try row(sql, [number.map(Value.unsigned) ?? .null]) { row throws(StoreError) in
            try Move(stored: row.blob(0))
        }
    }
}

extension ApplyContext {
    /// Saves this shard's part together with the fleet's state, which fences and hides by it.
    /// - Parameter map: replaces the shard's map if it is newer.
    func save(_ part: MovePart, adopting map: FleetMap? = nil) throws(StoreError) {
        try put(.movePart, [.integer(1), .unsigned(versionOffset), part.stored])
        guard var state = fleet else { return }
        state.move = part.isFinished ? nil : part.move
        if let map, map.version > state.map.version { state.map = map }
        if state != fleet { try save(state) }
    }
}
