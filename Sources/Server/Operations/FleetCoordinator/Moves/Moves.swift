// The operations by which an administrator starts, follows and aborts moves. The root serves all of them.

/// Names a subtree and the shard that is to own it.
public struct MoveRequest: Sendable {
    public var pattern: String
    /// A bucket or a range of buckets, such as `0-127`.
    public var buckets: String?
    public var target: String

    public init(pattern: String, buckets: String? = nil, to target: String) {
        self.pattern = pattern
        self.buckets = buckets
        self.target = target
    }

    public func subtree() throws(OperationError) -> Subtree {
        var range: ClosedRange<UInt8>?
        if let buckets {
            let ends = buckets.split(separator: "-", omittingEmptySubsequences: false)
                .map { UInt8(WrittenText.trimmed(String($0))) }
            guard ends.count <= 2, let first = ends.first ?? nil, let last = ends.last ?? nil, first <= last else {
                throw .invalid("buckets must be a number or an ascending range from 0 to 255, such as 0-127")
            }
            range = first...last
        }
        do throws(Subtree.Invalid) { return try Subtree(pattern: pattern, buckets: range) } catch {
            throw .invalid(error.description)
        }
    }
}

/// A move, and how far it has come while it runs.
public struct MoveReport: Sendable {
    public var move: Move
    /// The source's phase. It is nil unless the move is running and its source has joined and answers.
    public var phase: LocalMove.Phase?
    /// How many items the target has taken, including those that were sent again.
    public var copiedItems: UInt64?
}

extension FleetCoordinator {
    public static let holdSecondsMax = 3_600

    /// Begins a move, which the shards then carry out by themselves.
    /// - Returns: Nil if the target owns the subtree already.
    public func beginMove(_ request: MoveRequest, _ caller: Caller) async throws(OperationError) -> Move? {
        let fleet = try await rootFleet(caller)
        let subtree = try request.subtree()
        if fleet.map.sources(of: subtree) != [request.target] {
            let plan = try await plan(moving: subtree, to: request.target, in: fleet)
            // A move from a silent source would only keep other moves from beginning.
            _ = try await operations.movePart(of: plan.source)
        }
        let command = MoveCommand.begin(subtree, target: request.target)
        let number = try await operations.submitCounting(
            .fleet(.move(command)), caller, needs: .admin, at: operations.now()
        ).value
        guard number != 0 else { return nil }
        var move = try await recordedMove(UInt64(number), caller)
        if move.state == .running { move.warnings += await retentionWarnings(of: move.plan) }
        return move
    }

    /// Returns what a move would take and find, and changes nothing.
    public func surveyMove(
        _ request: MoveRequest, _ caller: Caller
    ) async throws(OperationError) -> (source: String, survey: MoveSurvey) {
        let fleet = try await rootFleet(caller)
        let subtree = try request.subtree()
        guard fleet.map.sources(of: subtree) != [request.target] else { return (request.target, MoveSurvey()) }
        let plan = try await plan(moving: subtree, to: request.target, in: fleet)
        let survey = try await operations.ask(plan.source, MoveSurveyCall(move: plan, map: fleet.map), as: .fleet)
        return (plan.source, survey)
    }

    /// Returns one of the last `Move.keptMax` moves.
    public func move(_ number: UInt64, _ caller: Caller) async throws(OperationError) -> MoveReport {
        _ = try await rootFleet(caller)
        var report = MoveReport(move: try await recordedMove(number, caller))
        guard report.move.state == .running else { return report }
        let plan = report.move.plan
        do throws(OperationError) {
            for shard in [plan.source, plan.target] {
                guard let part = try await operations.movePart(of: shard) else { break }
                guard part.move.isSame(as: plan) else {
                    if !part.isFinished { report.move.warnings.append(Self.cleaningText(shard)) }
                    break
                }
                if shard == plan.target { report.copiedItems = part.items }
                if shard == plan.source {
                    report.phase = part.move.phase
                    report.move.warnings = part.warnings
                }
            }
        } catch {
            report.move.warnings.append("the move is delayed: \(error.moveDelay)")
        }
        return report
    }

    /// Aborts a move that its source has not released. The target then removes its copies by itself.
    public func abortMove(_ number: UInt64, _ caller: Caller) async throws(OperationError) -> Move {
        _ = try await rootFleet(caller)
        let move = try await recordedMove(number, caller)
        let plan = move.plan
        let tooLate = OperationError(.conflict("move \(number) has handed the subtree over; move it back to undo that"))
        if move.state == .done { throw tooLate }
        if move.state == .aborted { return move }
        if try await endMoveOfFormerRoot(plan) { try await requireRecovered() }
        let problem = "an administrator aborted the move"
        var (source, delay): (MovePart?, String) = (nil, Self.cleaningText(plan.source))
        do { source = try await part(of: plan.source, in: plan, after: [.abort([problem])]) } catch {
            delay = error.moveDelay
        }
        if let source {
            guard source.move.phase == .aborted else { throw tooLate }
            try await finish(plan, problems: source.problems, warnings: source.warnings)
        } else if try await !abortWithoutSource(plan, because: problem) {
            throw .unavailable(
                "move \(number) may have handed the subtree over, and \(delay). "
                    + "If its shards are lost, `mneme fleet replace` ends the move")
        }
        let ended = try await recordedMove(number, caller)
        guard ended.state == .aborted else { throw tooLate }
        return ended
    }

    static func cleaningText(_ shard: String) -> String {
        "shard '\(shard)' is still cleaning up after an earlier move"
    }

    /// Keeps moves from beginning for a time, or renews such a hold.
    /// - Returns: When the hold ends, and the number of a move that began before it and is still running.
    public func holdMoves(
        named name: String, seconds: Int, _ caller: Caller
    ) async throws(OperationError) -> (untilNanoseconds: Int64, runningMove: UInt64?) {
        guard (1...Self.holdSecondsMax).contains(seconds) else {
            throw .invalid("ttl_seconds must be between 1 and \(Self.holdSecondsMax)")
        }
        let until = Timestamp.adding(seconds: Int64(seconds), to: operations.now().nanoseconds)
        _ = try await setHold(named: name, until: until, caller)
        return (
            until,
            try await operations.readMove(caller) { reader throws(StoreError) in try reader.runningMove()?.plan.number }
        )
    }

    /// Ends a hold, and returns whether there was one.
    public func releaseHold(named name: String, _ caller: Caller) async throws(OperationError) -> Bool {
        try await setHold(named: name, until: nil, caller)
    }

    private func setHold(named name: String, until: Int64?, _ caller: Caller) async throws(OperationError) -> Bool {
        _ = try await rootFleet(caller)
        guard (1...MoveCommand.holdNameBytesMax).contains(name.utf8.count), name.utf8.allSatisfy(ASCII.isVisible) else {
            throw .invalid("a hold's name must have 1 to \(MoveCommand.holdNameBytesMax) visible ASCII characters")
        }
        let command = MoveCommand.hold(name: name, untilNanoseconds: until)
        return try await operations.submitCounting(.fleet(.move(command)), caller, needs: .admin, at: operations.now())
            .value > 0
    }

    /// Returns the fleet's current state if this shard is its root, and else has the request forwarded.
    private func rootFleet(_ caller: Caller) async throws(OperationError) -> FleetState {
        try caller.authorize(.admin)
        try fleetView.requireRoot(caller)
        guard let fleet = try await operations.readMove(caller, { $0.fleet }) else {
            throw OperationError(.conflict(FleetState.absenceText))
        }
        return fleet
    }

    private func recordedMove(_ number: UInt64, _ caller: Caller) async throws(OperationError) -> Move {
        guard let move = try await operations.readMove(caller, { reader throws(StoreError) in try reader.move(number) })
        else {
            throw OperationError(.notFound("there is no move \(number) among the last \(Move.keptMax) of this fleet"))
        }
        return move
    }

    private func plan(
        moving subtree: Subtree, to target: String, in fleet: FleetState
    ) async throws(OperationError) -> LocalMove {
        let plan: LocalMove
        do throws(MoveRefusal) {
            plan = try fleet.plan(moving: subtree, to: target, number: fleet.map.version + 1)
        } catch {
            throw OperationError(.conflict(error.message))
        }
        let parties = [plan.source, target]
        let clusters = try await requireRecovered(and: parties)
        for name in parties { try clusters[name]?.requireSupported("shard '\(name)'") }
        try await operations.requireResidency(on: target, under: plan.applied(to: fleet.map))
        return plan
    }
}

extension OperationError {
    /// Why a step of a move has failed, in words for an operator.
    var moveDelay: String {
        if case .service(.storage(let text)) = reason { text } else { unavailability ?? description }
    }
}
