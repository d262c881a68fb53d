// Storing one memory, or many with one command.

public struct StoredMemory: Sendable {
    public var id: String
    public var version: UInt64
    public var agentID: String
    /// false: it was merged into the memory that had its title.
    public var isNew: Bool
    /// The author of the row, which after a merge is not the caller. nil: it has none, or it was not read.
    public var authorID: String?
    /// The ids of memories with similar titles. nil: they could not be looked up, which costs a hint and not the write.
    public var similarIDs: [String]?
    /// nil when the write waited for no peers.
    public var quorum: QuorumStanding?
}

extension MemoryOperations {
    private static let bulkItemsMax = 1_000
    private static let similarTitlesMax = 5

    /// Stores a memory, or merges it into the one of the same namespace and title.
    public func store(
        _ input: CreateInput, readsAuthor: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<StoredMemory>> {
        let now = try await synchronizedNow()
        try check(input.invalidity(at: now))
        let agentID = try agentID(of: caller)
        try check(input.scope.flatMap(Validation.scope))
        let command = input.command(
            id: freshID(), at: now, timeToLive: options.timeToLive, agentID: agentID,
            scope: input.scope, caller)
        if input.signature != nil { try await requireSignatures(caller) }
        var terms = CommandTerms()
        (terms.setLives, terms.replacesRank) = (input.setsLife ? [command.id] : [], input.replacesRank)
        let committed = try await submit(
            try await governed(.store(command), by: agentID, caller, at: now), caller, at: now, terms: terms)
        guard case .stored(let id, let version, let isNew) = committed.outcome else {
            return try waiting(committed, .store)
        }
        // This node has applied the write and all before it, so it also finds what was just stored through another node.
        let needsRow = readsAuthor && !isNew
        let found = await readIfPossible("similar titles", caller, isBrief: true, isHint: !needsRow) {
            (reader) throws(StoreError) -> (similar: [String], author: String?) in
            let similar = try reader.similarTitles(
                title: input.title, namespace: input.namespace, limit: Self.similarTitlesMax + 1)
            return (similar, needsRow ? try reader.memory(id: id)?.metadataObject["agent_id"]?.stringValue : nil)
        }
        // A new row finds itself. A row that was merged into is named, as in v0.6.3.
        let others = found.map { Array($0.similar.filter { !isNew || $0 != id }.prefix(Self.similarTitlesMax)) }
        let stored = StoredMemory(
            id: id, version: version, agentID: agentID, isNew: isNew, authorID: isNew ? agentID : found?.author,
            similarIDs: others, quorum: committed.quorum)
        return committed.with(.done(stored))
    }

    /// Stores those that are valid, and names the others.
    public func storeAll(
        _ inputs: [CreateInput], _ caller: Caller
    ) async throws(OperationError) -> Stamped<(created: Int, errors: [String])> {
        if inputs.count > Self.bulkItemsMax { throw .invalid("bulk operations limited to \(Self.bulkItemsMax) items") }
        let now = try await synchronizedNow()
        var created = 0
        var errors = [String]()
        var commands = [StoreCommand]()
        var terms = CommandTerms()
        for input in inputs {
            if let reason = input.invalidity(at: now) {
                errors.append("\(input.title): \(reason)")
                continue
            }
            let id = freshID()
            if input.setsLife { terms.setLives.append(id) }
            commands.append(
                input.command(
                    id: id, at: now, timeToLive: options.timeToLive,
                    agentID: caller.permit?.key.agentID, scope: nil, caller))
        }
        if inputs.contains(where: { $0.signature != nil }) { try await requireSignatures(caller) }
        guard !commands.isEmpty else { return Stamped(value: (0, errors)) }
        let committed = try await submit(.storeBatch(commands), caller, at: now, mayMissQuorum: true, terms: terms)
        guard case .storedBatch(let outcomes) = committed.outcome else { throw refusal(committed) }
        for (position, outcome) in outcomes.enumerated() {
            if case .stored(let id, _, _) = outcome {
                created += 1
                if let quorum = committed.quorum, let reason = quorum.missReason {
                    errors.append("\(id): quorum not met (got \(quorum.got), need \(quorum.needed), reason \(reason))")
                }
                continue
            }
            // A retry answers with the outcomes of the first time, when other rows may have been past their expiry.
            let title = outcomes.count == commands.count ? "\(commands[position].title): " : ""
            errors.append(title + bulkReason(outcome))
        }
        return committed.with((created, errors))
    }

    private func bulkReason(_ outcome: Outcome) -> String {
        if case .idTaken(let id) = outcome { return "id \(id) already belongs to another memory" }
        if case .refused(.badSignature, let reason) = outcome { return "invalid signature: \(reason)" }
        if case .denied(let reason) = outcome { return "store denied by \(reason)" }
        options.logger.error("unexpected outcome in a batch", metadata: ["outcome": "\(outcome)"])
        return "internal server error"
    }

    /// The command that lets the policies judge an action. A new cluster has no policies until all its members were
    /// heard, and takes the plain command. A node that has just joined looks alike, so it catches up first.
    func governed(
        _ action: GovernedCommand.Action, by agentID: String, _ caller: Caller, at now: Moment
    ) async throws(OperationError) -> Command {
        if !service.hasBaseline() { try await barrier(.linearizable, caller) }
        switch action {
        case .store(let command) where !service.hasBaseline(): return .store(command)
        case .delete(let command) where !service.hasBaseline(): return .delete(command)
        default: return .governed(GovernedCommand(action: action, caller: agentID, pendingID: freshID(), at: now.text))
        }
    }

    /// The result of a governed write that was not carried out.
    func waiting<Value>(_ committed: Committed, _ action: ActionKind) throws(OperationError) -> Stamped<Governed<Value>>
    {
        switch committed.outcome {
        case .queued(let pendingID, let memoryID):
            committed.with(.waitsForApproval(pendingID: pendingID, memoryID: memoryID))
        case .denied(let reason):
            throw OperationError(.denied(by: reason, action: action.name + " "), at: committed.stamp)
        default: throw refusal(committed)
        }
    }
}
