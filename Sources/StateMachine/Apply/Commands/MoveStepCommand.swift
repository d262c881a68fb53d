/// Takes the source or the target of a move from one phase to the next.
///
/// A step names its move and applies in one phase only, so it has no effect when it is late or repeated. The outcome
/// counts 1 if it had an effect, and else 0.
public struct MoveStepCommand: CommandDefinition {
    static let number: UInt8 = 161
    static let featureLevel = FeatureLevel.fleet

    /// The steps, in their order.
    public enum Step: Hashable, Sendable {
        /// Makes this shard the source or the target of the move, under the root's map before it.
        case join(LocalMove, FleetMap)
        /// Makes the source refuse writes to the subtree.
        case freeze(deadlineNanoseconds: Int64)
        case seal(Seal)
        /// Makes the source give the subtree away. From here on the move can only finish.
        case release
        /// Makes the target serve the subtree. It may be sent only after the release has been committed.
        case activate
        /// Ends the move on a source that has not released it, or on a target whose source has aborted.
        case abort([String])
        /// Does a bounded part of the work that follows the release, the activation or an abort. On a restored shard it
        /// removes the rows that have moved away since the backup, whichever move it names.
        case clean
        /// Ends the move on a target that has not sealed its copy, whatever the source has done.
        case decline([String])
        /// Ends the move on a sealed target or a released source whose hidden rows may be the only copy. They stay until an
        /// operator discards them.
        case keep
    }

    /// Says that the target's copies equal the frozen subtree, so that it takes no more pages.
    public struct Seal: Hashable, Sendable {
        package var pages: UInt64
        package var counters: MoveCounters
        package var hasErased: Bool

        package init(pages: UInt64, counters: MoveCounters, hasErased: Bool) {
            self.pages = pages
            self.counters = counters
            self.hasErased = hasErased
        }
    }

    public var move: UInt64
    public var step: Step

    public init(_ move: UInt64, _ step: Step) {
        self.move = move
        self.step = step
    }

    var requiredLevel: UInt16 {
        switch step {
        case .decline, .keep: FeatureLevel.historyFixes
        default: Self.featureLevel
        }
    }

    package func write(to writer: inout ByteWriter) {
        writer.varint(move)
        switch step {
        case .join(let move, let map):
            writer.byte(1)
            move.write(to: &writer)
            map.write(to: &writer)
        case .freeze(let deadline):
            writer.byte(2)
            writer.signed(deadline)
        case .seal(let seal):
            writer.byte(3)
            writer.varint(seal.pages)
            seal.counters.write(to: &writer)
            writer.byte(seal.hasErased ? 1 : 0)
        case .release: writer.byte(4)
        case .activate: writer.byte(5)
        case .abort(let problems):
            writer.byte(6)
            writer.texts(problems)
        case .clean: writer.byte(7)
        case .decline(let problems):
            writer.byte(8)
            writer.texts(problems)
        case .keep: writer.byte(9)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        move = try reader.varint("move")
        switch try reader.byte("step") {
        case 1: step = try .join(LocalMove(from: &reader), FleetMap(from: &reader))
        case 2: step = .freeze(deadlineNanoseconds: try reader.signed("deadline"))
        case 3:
            step = try .seal(
                Seal(
                    pages: reader.varint("pages"), counters: MoveCounters(from: &reader),
                    hasErased: reader.bool("erased")))
        case 4: step = .release
        case 5: step = .activate
        case 6: step = .abort(try reader.lines())
        case 7: step = .clean
        case 8: step = .decline(try reader.lines())
        case 9: step = .keep
        case let other: throw reader.failure("step: \(other) is unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard let fleet = context.fleet else { return .counted(0) }
        if case .join(let move, let map) = step { return .counted(try context.join(move, under: map, fleet) ? 1 : 0) }
        if fleet.hasStrayRows {
            guard step == .clean, !fleet.recovery.keepsStrayRows else { return .counted(0) }
            try context.removeStrayRows(fleet)
            return .counted(1)
        }
        guard var part = try context.database.movePart(), part.move.number == move, !part.isFinished else {
            return .counted(0)
        }
        var map: FleetMap?
        switch (step, part.move.phase) {
        case (.freeze(let deadline), .copying):
            part.move.phase = .frozen
            part.deadlineNanoseconds = deadline
        case (.seal(let seal), .staging) where seal.pages == part.pages:
            try context.raiseCounters(to: seal.counters)
            part.move.phase = .sealed
            part.needsScrub = seal.hasErased && part.pages > 0
        case (.release, .frozen), (.activate, .sealed):
            part.move.phase = step == .release ? .released : .active
            map = part.move.applied(to: fleet.map)
            try context.recordHandover(part.move)
        case (.abort(let problems), .copying), (.abort(let problems), .frozen), (.abort(let problems), .staging),
            (.abort(let problems), .sealed), (.decline(let problems), .staging):
            part.abort(because: problems)
        case (.keep, .sealed), (.keep, .released): try context.keepRows(of: &part, fleet)
        case (.clean, .released), (.clean, .active), (.clean, .dropping): try context.clean(&part, fleet)
        default: return .counted(0)
        }
        try context.save(part, adopting: map)
        return .counted(1)
    }
}

extension MovePart {
    /// Whether this shard has neither given away nor taken over the subtree, and still may.
    public var isUndecided: Bool { [.copying, .frozen, .staging, .sealed].contains(move.phase) }

    mutating func abort(because problems: [String]) {
        let isSource = move.phase == .copying || move.phase == .frozen
        move.phase = isSource ? .aborted : .dropping
        isFinished = isSource
        needsScrub = pages > 0
        // The root tells an aborted move from a finished one by its problems.
        self.problems = problems.isEmpty ? ["the move was aborted"] : Move.limited(problems)
    }
}

extension ApplyContext {
    fileprivate func join(_ plan: LocalMove, under map: FleetMap, _ fleet: FleetState) throws(StoreError) -> Bool {
        let isSource = plan.source == fleet.shardName
        guard isSource || plan.target == fleet.shardName, plan.number > fleet.map.version, !fleet.hasStrayRows else {
            return false
        }
        if var earlier = try database.movePart() {
            guard earlier.move.number < plan.number else { return false }
            // The root begins a move only after the one before has ended, so an undecided one was aborted.
            if earlier.isUndecided {
                earlier.abort(because: ["move \(plan.number) has begun since"])
                try save(earlier)
            }
            guard earlier.isFinished else { return false }
        }
        var part = MovePart(starting: plan, at: index)
        part.move.phase = isSource ? .copying : .staging
        let after = plan.applied(to: map)
        if isSource { part.warnings = Move.limited(try database.warnings(of: plan, under: after)) }
        let problems = try database.problems(ofSubtreeStandardsOver: plan, under: after)
        if !problems.isEmpty { part.abort(because: problems) }
        try save(part, adopting: map)
        return true
    }

    fileprivate func clean(_ part: inout MovePart, _ fleet: FleetState) throws(StoreError) {
        if part.move.phase == .released {
            let scope = MoveScope(part.move.subtree, in: fleet, isOwned: false)
            part.removedThrough = try removeItems(in: scope, after: part.removedThrough)
            part.isFinished = part.removedThrough == nil
            part.needsScrub = part.needsScrub || !part.isFinished
        } else {
            for key in try firstStagedKeys() where entry.stepBytes < MovePart.stepBytesMax {
                if part.move.phase == .dropping { try unstage(key) } else { try recordArrival(of: key) }
            }
            part.isFinished = try row("SELECT 1 FROM staged_items", []) { _ in true } == nil
        }
        // An erasure reaches only the owner, so the other party removes the texts from its files now.
        if part.isFinished, part.needsScrub, !isMigrating { _ = try addErasure(of: Erasure.moveID) }
    }

    fileprivate func keepRows(of part: inout MovePart, _ fleet: FleetState) throws(StoreError) {
        if part.isUndecided { part.abort(because: [Move.restoreProblem(of: part.move.source)]) }
        part.isFinished = true
        part.removedThrough = nil
        var state = fleet
        state.hasStrayRows = true
        state.lastStrayItem = nil
        try keepStrayRows(of: &state)
        try save(state)
    }

    /// Leaves it to an operator to discard the rows that this shard does not own, if there are any.
    func keepStrayRows(of fleet: inout FleetState) throws(StoreError) {
        let scope = MoveScope(nil, in: fleet, isOwned: false)
        _ = try database.walk(scope, after: nil, kinds: ItemKind.removed) { _ in
            fleet.recovery.keepsStrayRows = true
            return false
        }
    }

    /// Ends the move that the backup of a restored shard was part of, and removes what the shard does not own.
    fileprivate func removeStrayRows(_ fleet: FleetState) throws(StoreError) {
        if var part = try database.movePart(), !part.isFinished {
            if part.isUndecided { part.abort(because: [Move.restoreProblem(of: fleet.shardName)]) }
            part.isFinished = true
            if meta.has(.historyFixes) { part.removedThrough = nil }
            return try save(part)
        }
        let staged = try firstStagedKeys()
        for key in staged { try remove(.stagedItems, key: key.values) }
        guard staged.isEmpty else { return }
        var state = fleet
        state.lastStrayItem = try removeItems(in: MoveScope(nil, in: fleet, isOwned: false), after: fleet.lastStrayItem)
        state.hasStrayRows = state.lastStrayItem != nil
        if !state.hasStrayRows, fleet.lastStrayItem != nil, !isMigrating { _ = try addErasure(of: Erasure.moveID) }
        try save(state)
    }

    func firstStagedKeys() throws(StoreError) -> [ItemKey] {
        let columns = Table.stagedItems.key
        return try rows(
            "SELECT \(columns) FROM staged_items ORDER BY \(columns) LIMIT ?1", [.count(MovePart.stepItemsMax)]
        ) {
            row throws(StoreError) in try ItemKey(row)
        }
    }

    private func recordArrival(of key: ItemKey) throws(StoreError) {
        try remove(.stagedItems, key: key.values)
        // The tombstone keeps an import from bringing a deleted memory back.
        if meta.has(.historyFixes), key.kind.isOfMemory, key.isVersion, try !hasTombstone(key.id),
            let last = try database.lastWrite(of: key.id), last.kind == .deleted
        {
            try addTombstone(key.id)
            try recordRemovedID(key.id, in: last.namespace)
        }
        guard key.kind == .live, !key.isVersion, let live = try memory(id: key.id) else { return }
        if meta.has(.historyFixes) { try removeTombstone(key.id) }
        var arrival = Change(number: 0, kind: .movedIn, id: key.id)
        arrival.place = Change.Place(of: live.memory)
        try append(arrival)
    }
}
