/// Decides what an undo does with each memory. It checks every step with the code that will apply it, so that a step
/// which would be refused is skipped with that reason.
struct UndoPlanner {
    /// How many steps can wait for each other's titles.
    private static let chainMax = 32

    private let reader: StoreReader
    private let query: UndoQuery
    private let context: ApplyContext
    private let executor: UndoQuery.Executor
    /// The results of `step(for:)`, by id.
    private var known: [[UInt8]: UndoStep?] = [:]
    /// The titles that planned reverts take, each as namespace and title.
    private var claimedTitles = Set<[String]>()
    /// The steps that change something, each after the one that frees its title.
    private(set) var order: [[UInt8]: Int] = [:]

    init(_ query: UndoQuery, for executor: UndoQuery.Executor, _ reader: StoreReader) throws(StoreError) {
        self.reader = reader
        self.query = query
        self.executor = executor
        context = try ApplyContext(evaluatingOn: reader.database)
        context.entry.caller = executor.agentID
        context.entry.auth.permit = executor.permit
        context.entry.auth.namespaces = reader.namespaces
        context.entry.auth.registration.agent = executor.agentID
        context.entry.auth.registration.isRegistered = executor.isRegistered
    }

    var hasMissedRegistration: Bool { context.entry.auth.registration.wasMissed }

    /// - Returns: nil if the memory is hidden from the reader, or there is nothing to undo.
    mutating func step(for id: String, depth: Int = 0) throws(StoreError) -> UndoStep? {
        let key = Array(id.utf8)
        if let step = known[key] { return step }
        // This entry ends a cycle of memories that have taken each other's titles.
        known.updateValue(nil, forKey: key)
        guard try !reader.hidesHistory(of: id), let (intended, earlier) = try intendedStep(for: id) else { return nil }
        var step = intended
        if !step.isSkipped {
            var decision = try evaluate(step)
            if step.action == .delete, decision != .allow {
                let asOwner = try evaluate(step, with: .undoingStore)
                step.isAsOwner = asOwner != decision
                decision = asOwner
            }
            if case .deny(let reason) = decision {
                step.action = .skip(reason: reason)
            } else if step.action == .delete, let source = try unrestoredSource(ofSummary: id) {
                step.action = .skip(reason: "it summarizes memory \(source), which this undo does not bring back")
            } else if let earlier, try !claimTitle(of: earlier, depth: depth) {
                step.action = .skip(reason: "another memory has its title")
            } else {
                step.needsApproval = decision.needsApproval
                step.warning = try context.warning(ofReverting: id, to: earlier?.version, for: reader)
                order[key] = order.count
            }
        }
        known[key] = step
        return step
    }

    /// Whether a change of a link or alias shares the result of a memory's step, and so needs no mention of its own.
    mutating func covers(_ change: Change) throws(StoreError) -> Bool {
        guard [.linked, .unlinked, .invalidated, .aliased].contains(change.kind) else { return false }
        if change.origin == Change.cascade { return true }
        if try step(for: change.id)?.action == .delete { return true }
        guard change.kind != .aliased, let target = change.other else { return false }
        let key = LinkKey(sourceID: change.id, targetID: target, relation: change.detail ?? "")
        if case .revert = try step(for: change.id)?.action, try context.isMadeByWrite(key) { return true }
        return try step(for: target)?.action == .delete
    }

    private func evaluate(_ step: UndoStep, with options: CommandOptions = .init()) throws(StoreError) -> PolicyDecision
    {
        context.entry.options = options
        context.entry.options.viewingNamespace = reader.viewingNamespace
        let id = step.last.id
        let current = step.last.version
        var action = GovernedCommand.Action.delete(DeleteCommand(id: id, expectedVersion: current))
        var refusal: Outcome?
        if case .revert(let version) = step.action {
            let command = RevertCommand(
                id: id, version: version, expectedVersion: current, caller: executor.agentID, pendingID: "",
                at: executor.now)
            switch try context.prepare(command) {
            case .restore: return .allow
            case .refuse(let outcome): refusal = outcome
            case .perform(let write, let state):
                action = write
                let live = try context.memory(id: id)?.memory
                if let reason = try context.denialReason(forUnsigned: state, over: live) { return .deny(reason) }
            }
        }
        if case .denied(let reason) = refusal { return .deny(reason) }
        if case .refused(.frozen, _) = refusal { return .deny("a linked memory is moving; undo again after the move") }
        guard refusal == nil, let result = try context.evaluate(action) else { return .deny(Self.notKept) }
        return result.decision
    }

    /// Returns a consolidated memory that would be left with no live text if its summary were deleted. Those that the
    /// agent created do not count.
    private func unrestoredSource(ofSummary id: String) throws(StoreError) -> String? {
        guard let sources = try reader.memory(id: id)?.metadataObject[MetadataKey.derivedFrom]?.arrayValue else {
            return nil
        }
        let consolidation = try writes(of: id).first?.change.version
        for source in sources.compactMap(\.stringValue) {
            guard let last = try reader.database.lastWrite(of: source), last.kind == .deleted,
                last.version == consolidation
            else { continue }
            if let first = try writes(of: source).first, first.change.kind == .stored, first.hadNoState { continue }
            guard let (step, _) = try intendedStep(for: source), !step.isSkipped else { return source }
            if case .deny = try evaluate(step) { return source }
        }
        return nil
    }

    private static let notKept = "its earlier text is no longer kept"

    /// - Returns: whether the title is free once the steps before this one are done.
    private mutating func claimTitle(of earlier: Memory, depth: Int) throws(StoreError) -> Bool {
        if let holder = try context.titleHolder(earlier.namespace, earlier.title, at: executor.now),
            !holder.id.hasSameBytes(as: earlier.id)
        {
            guard depth < Self.chainMax, let freeing = try step(for: holder.id, depth: depth + 1), !freeing.isSkipped,
                !freeing.needsApproval
            else { return false }
        }
        return claimedTitles.insert([earlier.namespace, earlier.title]).inserted
    }

    /// Returns the step that the memory's changes call for, and the state to which it reverts.
    private func intendedStep(for id: String) throws(StoreError) -> (UndoStep, Memory?)? {
        let writes = try writes(of: id)
        guard let (first, hadNoState) = writes.first, let seen = try reader.redacted(first),
            let newest = writes.last?.change
        else { return nil }
        guard var last = try reader.redacted(newest),
            reader.canSee(newest.place) || !reader.visibilityScope.isRestricted
        else { return (UndoStep(last: seen, action: .skip(reason: "it was moved since")), nil) }
        last.before = nil
        func skip(_ reason: String) -> (UndoStep, Memory?) {
            (UndoStep(last: last, action: .skip(reason: reason)), nil)
        }
        let live = try reader.memory(id: id)
        let previous = try reader.database.lastWrite(of: id, through: first.version - 1)
        let isInserted = first.kind == .stored && hadNoState
        let isRestored = first.kind == .restored || (isInserted && previous?.kind == .archived)
        if isInserted, !isRestored, live == nil {
            return try context.isArchived(id) ? skip("the agent created it, and it stays in the archive") : nil
        }
        if let other = writes.last(where: { $0.change.kind != .expired && !query.selects($0.change.agentID) }) {
            return skip("\(other.change.agentID ?? "another caller") changed it since")
        }
        if try !context.namespaces(withStandard: id).isEmpty {
            return skip("it is a standard, and standards are not undone")
        }
        if isRestored { return skip("it was restored from the archive; archive it again") }
        if isInserted { return (UndoStep(last: last, action: .delete), nil) }
        for (change, _) in writes where change.kind != .stored {
            guard try reader.database.clearedStandard(withRemoval: change.number) || change.detail == Change.wasStandard
            else { continue }
            return skip("it was a standard, and standards are not undone; revert it and set it again")
        }
        var earlier = first.before
        if first.kind == .archived { earlier = try reader.database.version((previous ?? first).version, of: id) }
        guard let earlier, reader.canSeeVersion(earlier) else { return skip(Self.notKept) }
        if writes.contains(where: \.change.isUnmarkedRemoval) {
            return skip(
                "an earlier release moved it, so it may have been a standard; revert it, and set it again if so")
        }
        let placed = try context.placedOnThisShard(earlier)
        guard context.fleet?.ownership(of: placed.namespace) ?? .owned == .owned else {
            return skip("its earlier namespace is moving, or on another shard")
        }
        // A revert would start the TTL again.
        guard earlier.expiresAfter(Timestamp.text(nanoseconds: first.atNanoseconds)) else {
            return skip("it had expired before the agent changed it")
        }
        let hasExpired = newest.kind == .expired || live?.expiresAfter(executor.now) == false
        if hasExpired, !earlier.expiresAfter(executor.now) { return skip("it expired since") }
        return (UndoStep(last: last, action: .revert(to: earlier.version)), placed)
    }

    /// Returns the writes of a memory from the agent's first in the period on. Only that one has its `before`.
    private func writes(of id: String) throws(StoreError) -> [(change: Change, hadNoState: Bool)] {
        let selected = query.writes
        let sql = "SELECT number FROM changes \(selected.whereClause) AND id = ? ORDER BY number LIMIT 1"
        guard let first = try reader.rows(sql, selected.arguments + [.text(id)]).first else { return [] }
        return try reader.database.rows(
            """
            SELECT \(reader.database.changeColumns(before: "CASE WHEN number = ?2 THEN before END")), before IS NULL
            FROM changes WHERE id = ?1 AND number >= ?2 AND \(Change.isWriteSQL) ORDER BY number
            """, [.text(id), .integer(first)]
        ) { row throws(StoreError) in (try Change(row), row.int64(Int32(row.columnCount - 1)) == 1) }
    }
}

extension Change {
    /// The `detail` of a moved removal of a standard. The change that cleared the standard stays on the source.
    public static let wasStandard = "was_standard"
    /// The `detail` of any other moved removal.
    public static let wasOrdinary = "was_ordinary"

    /// Whether this is a removal that version 0.2.0 has moved, which does not say whether it cleared a standard.
    fileprivate var isUnmarkedRemoval: Bool {
        origin == Self.copied && detail == nil && (kind == .deleted || kind == .archived)
    }
}

extension Database {
    func clearedStandard(withRemoval number: Int64) throws(StoreError) -> Bool {
        try row(
            "SELECT 1 FROM changes WHERE \(Change.cascadesSQL) AND kind = \(ChangeKind.standardCleared.rawValue)",
            [.integer(number)]
        ) { _ in true } ?? false
    }
}
