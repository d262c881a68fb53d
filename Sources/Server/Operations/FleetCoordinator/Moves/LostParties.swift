// How the root ends a move whose source or target is lost.
//
// Silence decides nothing, because a silent party may have released or activated the subtree. The root ends a move only
// when one party proves how far it has come, or when both have been replaced.
//
// If the source is replaced while the target is silent, the root lists the source as vacant, and takes the new cluster
// in when the move has ended. A target whose source is silent or has forgotten the move asks the root.

extension LocalMove {
    var lostCopyWarning: String {
        "shard '\(target)' was replaced after the handover, and lacks the data of \(subtree)"
    }
}

extension FleetCoordinator {
    /// What has become of the running move before a party of it is replaced.
    enum Settlement {
        case ended
        /// The target is replaced, and the move goes on when its source answers.
        case awaitsSource(LocalMove)
        /// The source stays vacant, because the target may serve the subtree.
        case awaitsTarget(LocalMove)

        var warnings: [String] {
            switch self {
            case .ended: []
            case .awaitsSource(let move):
                ["move \(move.number) of \(move.subtree) cannot end until you start or replace shard '\(move.source)'"]
            case .awaitsTarget(let move):
                [
                    "shard '\(move.target)' may have taken over \(move.subtree) in move \(move.number), so the new "
                        + "cluster serves nothing until you start or replace that shard"
                ]
            }
        }

        /// Returns the identity to list in place of the lost cluster's.
        func listed(_ identity: UInt64) -> UInt64 { if case .awaitsTarget = self { Shard.vacancy } else { identity } }
    }

    /// Ends the running move if a shard that is about to be replaced is a party of it, and the other party allows that.
    /// - Parameter restored: The map of the new cluster, unless that is empty.
    func settleMove(beforeReplacing lost: String, by restored: FleetMap?) async throws(OperationError) -> Settlement {
        guard let plan = try await runningPlan(), plan.involves(lost), try await !endMoveOfFormerRoot(plan) else {
            return .ended
        }
        guard lost == plan.target else {
            // The driver tries again, and logs the error.
            do { try await settleWithoutSource(plan) } catch { return .awaitsTarget(plan) }
            return .ended
        }
        if restored?.epoch(of: lost) == plan.number {
            try await finish(plan)
        } else if try fleetView.requireFleet().shard(named: plan.source)?.isVacant == true {
            try await revoke(plan, because: "both of its shards were replaced")
        } else {
            // The move stays listed as waiting, and is settled again later.
            do { try await settleWithoutTarget(plan) } catch { return .awaitsSource(plan) }
        }
        return .ended
    }

    /// Finishes the move if the target has a complete copy, which is newer than any backup of the source.
    func settleWithoutSource(_ plan: LocalMove) async throws(OperationError) {
        let problem = "shard '\(plan.source)' was replaced"
        let target = try await part(of: plan.target, in: plan, after: [.activate, .abort([problem])])
        // A target that has not joined still could, as long as the former source is listed.
        let isVacant = try fleetView.requireFleet().shard(named: plan.source)?.isVacant == true
        guard target.map({ !$0.isUndecided }) ?? isVacant else {
            throw .unavailable(Self.cleaningText(plan.target))
        }
        try await target?.move.phase == .active ? finish(plan) : revoke(plan, because: problem)
    }

    /// Leaves the subtree with the source, unless that has begun to remove it.
    func settleWithoutTarget(_ plan: LocalMove) async throws(OperationError) {
        let problem = "shard '\(plan.target)' was replaced"
        guard let source = try await part(of: plan.source, in: plan, after: [.abort([problem])]) else {
            throw .unavailable(Self.cleaningText(plan.source))
        }
        guard source.move.phase == .released else { return try await finish(plan, problems: [problem]) }
        if source.hasWholeSubtree, try plan.revoked(in: fleetView.requireFleet().map) != nil {
            return try await revoke(plan, because: problem)
        }
        try await finish(plan, warnings: [plan.lostCopyWarning])
    }

    /// Aborts a move through its target. A source cannot release a subtree whose copy is never sealed.
    /// - Returns: False if the target has a complete copy, or cannot tell.
    func abortWithoutSource(_ plan: LocalMove, because problem: String) async throws(OperationError) -> Bool {
        // The caller reports the silence of the source, which is what an operator has to end.
        guard let target = try? await part(of: plan.target, in: plan, after: [.decline([problem])]),
            target.move.phase == .dropping
        else { return false }
        try await revoke(plan, because: problem)
        return true
    }

    /// Closes the record of a move that was running in this root's backup. Reconciliation ends the move itself.
    /// - Returns: False unless this root awaits shards.
    func endMoveOfFormerRoot(_ plan: LocalMove) async throws(OperationError) -> Bool {
        guard try !fleetView.requireFleet().recovery.awaited.isEmpty else { return false }
        try await finish(plan, problems: [Move.restoreProblem(of: fleetView.requireFleet().shardName)])
        return true
    }

    /// Lists the clusters that have waited for a move to end.
    /// - Returns: The warnings of a replacement and of these, and the shards that are pending after the last.
    func fillVacancies(after replacement: Stamped<[String]> = Stamped(value: [])) async -> Stamped<[String]> {
        var result = replacement
        for shard in service.fleet()?.shards ?? [] where shard.isVacant {
            do throws(OperationError) {
                guard try await runningPlan()?.source != shard.name else { continue }
                let taken = try await takeIn(shard.name, at: shard.addresses, isForced: false, .fleet)
                result = taken.with(result.value + taken.value)
            } catch {
                result = result.with(result.value + ["shard '\(shard.name)' has not been taken in: \(error.moveDelay)"])
            }
        }
        return result
    }

    /// Has a party join the move, so that it ignores late messages for it, and then take some steps.
    /// - Returns: Its part, or nil if an earlier move keeps it from joining.
    func part(
        of shard: String, in plan: LocalMove, after steps: [MoveStepCommand.Step]
    ) async throws(OperationError) -> MovePart? {
        let earlier = try await operations.movePart(of: shard)
        if earlier?.move.isSame(as: plan) != true {
            guard earlier?.yields(to: plan) != false else { return nil }
            try await take(.join(plan, fleetView.requireFleet().map), of: plan, on: shard)
        }
        for step in steps { try await take(step, of: plan, on: shard) }
        return try await operations.movePart(of: shard).flatMap { $0.move.isSame(as: plan) ? $0 : nil }
    }

    func finish(_ plan: LocalMove, problems: [String] = [], warnings: [String] = []) async throws(OperationError) {
        try await proposeMove(.move(.finish(move: plan.number, problems: problems, warnings: warnings)))
    }

    private func revoke(_ plan: LocalMove, because problem: String) async throws(OperationError) {
        try await proposeMove(.move(.revoke(move: plan.number, problems: [problem])))
    }

    private func runningPlan() async throws(OperationError) -> LocalMove? {
        try await operations.readMove(.fleet) { reader throws(StoreError) in try reader.runningMove()?.plan }
    }
}
