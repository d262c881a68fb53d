/// Begins or finishes a move in the root's log, or keeps moves from beginning.
///
/// The root numbers the moves, and runs one at a time.
public enum MoveCommand: CommandDefinition {
    static let number: UInt8 = 160
    static let featureLevel = FeatureLevel.fleet
    public static let holdsMax = 64
    public static let holdNameBytesMax = 128

    /// The outcome counts the number of the move, or 0 if the target owns the subtree already.
    case begin(Subtree, target: String)
    /// Records how the source and the target have ended a move. It was aborted if there are problems.
    case finish(move: UInt64, problems: [String], warnings: [String])
    /// Sets or renews a hold. Nil ends it, and the outcome then counts whether it existed.
    case hold(name: String, untilNanoseconds: Int64?)
    /// Aborts a move that its source may have released, with a map that overrules the one of that release.
    case revoke(move: UInt64, problems: [String])

    var requiredLevel: UInt16 { if case .revoke = self { FeatureLevel.historyFixes } else { Self.featureLevel } }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .begin(let subtree, let target):
            writer.byte(1)
            subtree.write(to: &writer)
            writer.text(target)
        case .finish(let move, let problems, let warnings):
            writer.byte(2)
            writer.varint(move)
            writer.texts(problems)
            writer.texts(warnings)
        case .hold(let name, let until):
            writer.byte(3)
            writer.text(name)
            writer.optional(until) { $0.signed($1) }
        case .revoke(let move, let problems):
            writer.byte(4)
            writer.varint(move)
            writer.texts(problems)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("action") {
        case 1: self = try .begin(Subtree(from: &reader), target: reader.shardName())
        case 2: self = try .finish(move: reader.varint("move"), problems: reader.lines(), warnings: reader.lines())
        case 3:
            self = try .hold(
                name: reader.text("name", max: Self.holdNameBytesMax), untilNanoseconds: reader.optionalNumber("end"))
        case 4: self = try .revoke(move: reader.varint("move"), problems: reader.lines())
        case let other: throw reader.failure("action: \(other) is unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard let fleet = context.fleet, fleet.isRoot else {
            return .refused(.fleetConflict, detail: "only the root shard of a fleet records moves")
        }
        switch self {
        case .begin(let subtree, let target): return try context.begin(subtree, to: target, in: fleet)
        case .hold(let name, let until): return try context.hold(name, until: until)
        case .finish(let number, let problems, let warnings):
            return try context.end(number, problems, warnings, in: fleet) {
                problems.isEmpty ? $0.applied(to: fleet.map) : nil
            }
        case .revoke(let number, let problems):
            return try context.end(number, problems, [], in: fleet) { $0.revoked(in: fleet.map) }
        }
    }
}

/// Why the root does not begin a move.
public struct MoveRefusal: Error, Hashable, Sendable {
    public let message: String
}

extension FleetState {
    /// Returns the move that would give a subtree to a shard.
    public func plan(moving subtree: Subtree, to target: String, number: UInt64) throws(MoveRefusal) -> LocalMove {
        guard shard(named: target) != nil else {
            throw MoveRefusal(message: "the fleet has no shard '\(target)'; `mneme fleet status` lists its shards")
        }
        let sources = map.sources(of: subtree).filter { $0 != target }
        guard let source = sources.first else {
            throw MoveRefusal(message: "shard '\(target)' already owns \(subtree)")
        }
        guard sources.count == 1 else {
            throw MoveRefusal(
                message: "\(subtree) is spread over the shards \(sources.joined(separator: ", ")); "
                    + "move the buckets of one shard at a time")
        }
        let plan = LocalMove(number: number, subtree: subtree, source: source, target: target, phase: .copying)
        guard plan.applied(to: map).placements.count <= FleetMap.placementsMax else {
            throw MoveRefusal(
                message: "a fleet has at most \(FleetMap.placementsMax) placements; place a larger subtree by buckets")
        }
        return plan
    }
}

extension ApplyContext {
    fileprivate func begin(_ subtree: Subtree, to target: String, in fleet: FleetState) throws(StoreError) -> Outcome {
        func refusal(_ message: String) -> Outcome { .refused(.fleetConflict, detail: message) }
        if fleet.map.sources(of: subtree) == [target] { return .counted(0) }
        let last = try database.move(nil)
        if let last, last.state == .running {
            return refusal(
                "move \(last.plan.number) of \(last.plan.subtree) is still running; wait for it, or abort it")
        }
        if let hold = try holds().first {
            let end = Timestamp.text(nanoseconds: hold.until)
            return refusal("the hold '\(hold.name)' keeps moves from starting until \(end); wait for it, or end it")
        }
        let number = max(last?.plan.number ?? 0, fleet.map.version) + 1
        let plan: LocalMove
        do throws(MoveRefusal) { plan = try fleet.plan(moving: subtree, to: target, number: number) } catch {
            return refusal(error.message)
        }
        try insert(.moves, [.unsigned(number), Move(plan: plan, startedNanoseconds: entry.time).stored])
        if number > Move.keptMax { try removeIfPresent(.moves, key: [.unsigned(number - Move.keptMax)]) }
        return .counted(Int(number))
    }

    fileprivate func end(
        _ number: UInt64, _ problems: [String], _ warnings: [String], in fleet: FleetState,
        newMap: (LocalMove) -> FleetMap?
    ) throws(StoreError) -> Outcome {
        guard var move = try database.move(number), move.state == .running else { return .counted(0) }
        move.state = problems.isEmpty ? .done : .aborted
        move.problems = problems
        move.warnings = warnings
        move.endedNanoseconds = entry.time
        try update(.moves, [.unsigned(number), move.stored])
        var state = fleet
        state.map = newMap(move.plan) ?? fleet.map
        if state != fleet { try save(state) }
        return .counted(1)
    }

    private func holds(expired: Bool = false) throws(StoreError) -> [(name: String, until: Int64)] {
        try rows("SELECT name, until FROM move_holds ORDER BY name", []) { (name: $0.text(0), until: $0.int64(1)) }
            .filter { ($0.until <= entry.time) == expired }
    }

    fileprivate func hold(_ name: String, until: Int64?) throws(StoreError) -> Outcome {
        let running = try holds()
        let existed = running.contains { $0.name.hasSameBytes(as: name) }
        guard until == nil || existed || running.count < MoveCommand.holdsMax else {
            return .refused(.fleetConflict, detail: "moves have \(running.count) holds already; end one first")
        }
        for old in try holds(expired: true).map(\.name) + [name] { try removeIfPresent(.moveHolds, key: [.text(old)]) }
        if let until { try insert(.moveHolds, [.text(name), .integer(until)]) }
        return .counted(existed ? 1 : 0)
    }
}
