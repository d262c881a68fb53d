// The calls by which the root, the source and the target of a move reach each other. All of them may be repeated.

/// Returns a shard's part in the last move that it has joined.
struct MovePartCall: ShardCall {
    static let name = "move-part"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.movePart().map { WireBytes($0.bytes) }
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
        case .fleet(.moveStep(let step)): return try await operations.proposeMove(.moveStep(step))
        case .fleet(.movePage(let page)): return try await operations.proposeMove(.movePage(page))
        default: throw .invalid("this call takes only the steps and pages of a move")
        }
    }
}

/// Compares a batch of the source with the target's copies. The reply is nil unless the target takes pages of that move.
struct MoveCompareCall: ShardCall {
    static let name = "move-compare"
    var batch: WireBytes

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> WireBytes? {
        try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.differences(from: batch.bytes).map { WireBytes($0.bytes) }
        }
    }
}

/// Asks the source what a move would find there.
struct MoveSurveyCall: ShardCall {
    static let name = "move-survey"
    var move: LocalMove
    var map: FleetMap

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> MoveSurvey {
        try await operations.readMove(caller) { reader throws(StoreError) in try reader.survey(move, under: map) }
    }
}

extension MemoryOperations {
    func readMove<Value: Sendable>(
        _ caller: Caller, _ body: @escaping Read<Value>
    ) async throws(OperationError) -> Value {
        try await query("move", caller, needs: .admin) { reader, _ throws(StoreError) in try body(reader) }.value
    }

    /// Proposes one of the commands that nodes send without a key.
    /// - Returns: Whether it had an effect.
    @discardableResult
    func proposeMove(_ command: FleetCommand) async throws(OperationError) -> Bool {
        try requireListed()
        let envelope = CommandEnvelope(timeNanoseconds: now().nanoseconds, command: .fleet(command))
        let committed: Committed
        do throws(ServiceError) {
            committed = try await service.submit(envelope, timeoutMilliseconds: options.writeTimeoutMilliseconds)
        } catch {
            throw failure(error, during: "move")
        }
        guard case .counted(let count) = committed.outcome else { throw refusal(committed) }
        return count > 0
    }

    func movePart(of shard: String) async throws(OperationError) -> MovePart? {
        guard let reply = try await ask(shard, MovePartCall(), as: .fleet) else { return nil }
        return try decoded { () throws(CodecError) in try MovePart(bytes: reply.bytes) }
    }

    func differences(from batch: MoveBatch, on shard: String) async throws(OperationError) -> MoveDifferences? {
        let call = MoveCompareCall(batch: WireBytes(batch.request))
        guard let reply = try await ask(shard, call, as: .fleet) else { return nil }
        return try decoded { () throws(CodecError) in try MoveDifferences(bytes: reply.bytes) }
    }

    /// - Returns: Whether the step had an effect.
    @discardableResult
    func take(_ step: MoveStepCommand.Step, of move: LocalMove, on shard: String) async throws(OperationError) -> Bool {
        try await ask(shard, MoveCommandCall(.moveStep(MoveStepCommand(move.number, step))), as: .fleet)
    }
}

private func decoded<Value>(_ decode: () throws(CodecError) -> Value) throws(OperationError) -> Value {
    do { return try decode() } catch {
        throw .unavailable("a message of a move could not be read (\(error)); finish upgrading the nodes of the fleet")
    }
}
