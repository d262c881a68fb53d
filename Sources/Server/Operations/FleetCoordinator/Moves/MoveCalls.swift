// The calls by which the root, the source and the target of a move reach each other. All of them may be repeated.

/// Returns a shard's part in the last move that it has joined.
struct MovePartCall: ShardCall {
    static let name = "move-part"
    var timeoutMilliseconds: Int?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.movePart().map { WireBytes($0.bytes) }
        }
    }
}

/// Asks the root how a move has ended.
struct MoveEndCall: ShardCall {
    static let name = "move-end"

    enum Reply: String, Codable {
        case undecided, done, aborted
        /// The move was one of a former root, or its target was lost after the handover.
        case unknown
    }

    var move: LocalMove

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Reply {
        let recorded = try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.move(move.number)
        }
        let fleet = try operations.fleetView.requireFleet()
        guard let recorded, recorded.plan.isSame(as: move),
            recorded.problems != [Move.restoreProblem(of: fleet.shardName)]
        else { return fleet.recovery.awaited.isEmpty ? .unknown : .undecided }
        return switch recorded.state {
        case .running: .undecided
        case .done: recorded.warnings == [move.lostCopyWarning] ? .unknown : .done
        case .aborted: .aborted
        }
    }
}

/// Proposes a step or a page in a shard's log, and returns whether it had an effect.
struct MoveCommandCall: ShardCall {
    static let name = "move-command"
    var command: WireBytes

    init(_ command: FleetCommand) {
        self.command = WireBytes(CommandCodec.encode(CommandEnvelope(timeNanoseconds: 0, command: .fleet(command))))
    }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Bool {
        try caller.authorize(.admin)
        switch try decoded({ () throws(CodecError) in try CommandCodec.decode(command.bytes).command }) {
        case .fleet(.moveStep(let step)): return try await FleetCoordinator(operations).proposeMove(.moveStep(step))
        case .fleet(.movePage(let page)): return try await FleetCoordinator(operations).proposeMove(.movePage(page))
        default: throw .invalid("this call takes only the steps and pages of a move")
        }
    }
}

/// Compares a batch of the source with the target's copies. The reply is nil unless the target takes pages of that move.
struct MoveCompareCall: ShardCall {
    static let name = "move-compare"
    /// A target keeps this much above its low-water mark, or a quarter of its database if that is more. A full disk
    /// would stop its own writes, and the removal of the copies too.
    private static let reserveBytesMin: UInt64 = 48 << 20

    var batch: WireBytes

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        let differences = try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.differences(from: batch.bytes)
        }
        if differences?.wantsItems != false { try await requireDiskSpace(on: operations) }
        return differences.map { WireBytes($0.bytes) }
    }

    private func requireDiskSpace(on operations: MemoryOperations) async throws(OperationError) {
        let status = await operations.service.status()
        guard let storage = status.storage, let free = storage.freeBytes else { return }
        let needed = storage.minimumFreeBytes + max(Self.reserveBytesMin, (storage.bytes[.database] ?? 0) / 4)
        guard free < needed else { return }
        throw OperationError(
            .conflict(
                "node \(status.nodeID) of shard '\(operations.fleetView.shardName ?? "")' has \(free >> 20) MiB of "
                    + "disk space left, and must keep \(needed >> 20) MiB; enlarge its disk, or move fewer buckets"))
    }
}

/// Asks the source what a move would find there, and how long writes would pause.
///
/// The source rehearses the last pass: it reads the batches and sends their digests to the target, which keeps nothing.
struct MoveSurveyCall: ShardCall {
    static let name = "move-survey"
    /// The rehearsal ends after this time, and the rest of the pass is extrapolated.
    private static let sampleTime = Duration.seconds(3)
    /// Besides its pass, a pause consists of this many calls to the target and of four commits.
    private static let calls = 6
    private static let commitsTime = Duration.milliseconds(20)

    var move: LocalMove
    var map: FleetMap

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> MoveSurvey {
        var survey = try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.survey(move, under: map)
        }
        survey.problems += try await FleetCoordinator(operations).retentionProblems(of: move)
        survey.warnings = Move.limited(await FleetCoordinator(operations).retentionWarnings(of: move) + survey.warnings)
        let callStart = ContinuousClock.now
        _ = try await operations.movePart(of: move.target)
        let start = ContinuousClock.now
        var (next, sampled): (MoveBatch.Position?, Int) = (MoveBatch.Position(), 0)
        while let position = next, ContinuousClock.now < start + Self.sampleTime {
            let batch = try await operations.read("move", caller) { reader throws(StoreError) in
                try reader.trialBatch(of: move, under: map, from: position)
            }.value
            guard let batch else { break }
            var problems = batch.problems
            do throws(OperationError) {
                if batch.count > 0 {
                    _ = try await FleetCoordinator(operations).differences(from: batch, on: move.target)
                }
            } catch {
                guard case .conflict(let problem) = error.reason else { throw error }
                if !survey.problems.contains(problem) { problems.append(problem) }
            }
            survey.problems = Move.limited(survey.problems + problems)
            next = batch.next
            sampled = sampled + batch.count
        }
        survey.items = next == nil ? sampled : max(sampled, survey.items)
        if next != nil {
            let partial = "only \(sampled) of \(survey.items) items were checked for problems; the move checks all"
            survey.warnings = Move.limited([partial] + survey.warnings)
        }
        let pass = (ContinuousClock.now - start) * (Double(survey.items) / Double(max(sampled, 1)))
        survey.pauseMilliseconds = Int((pass + (start - callStart) * Self.calls + Self.commitsTime) / .milliseconds(1))
        return survey
    }
}

extension FleetCoordinator {
    /// Proposes one of the commands that nodes send without a key.
    /// - Returns: Whether it had an effect.
    @discardableResult
    func proposeMove(_ command: FleetCommand) async throws(OperationError) -> Bool {
        try fleetView.requireListed()
        let envelope = CommandEnvelope(timeNanoseconds: operations.now().nanoseconds, command: .fleet(command))
        let committed: Committed
        do throws(ServiceError) {
            committed = try await service.submit(envelope, timeoutMilliseconds: options.writeTimeoutMilliseconds)
        } catch {
            throw operations.failure(error, during: "move")
        }
        guard case .counted(let count) = committed.outcome else { throw operations.refusal(committed) }
        return count > 0
    }

    func differences(from batch: MoveBatch, on shard: String) async throws(OperationError) -> MoveDifferences? {
        let call = MoveCompareCall(batch: WireBytes(batch.request))
        guard let reply = try await operations.ask(shard, call, as: .fleet) else { return nil }
        return try decoded { () throws(CodecError) in try MoveDifferences(bytes: reply.bytes) }
    }

    /// - Returns: Whether the step had an effect.
    @discardableResult
    func take(_ step: MoveStepCommand.Step, of move: LocalMove, on shard: String) async throws(OperationError) -> Bool {
        try await operations.ask(shard, MoveCommandCall(.moveStep(MoveStepCommand(move.number, step))), as: .fleet)
    }
}
