// Storing a single memory, or a batch of memories in one command.

/// The result of storing one memory.
public struct StoredMemory: Sendable {
    public var id: String
    public var version: UInt64
    public var agentID: String
    /// False if the input was merged into an existing memory with the same title.
    public var isNew: Bool
    /// The author of the stored row, which after a merge may differ from the caller. Nil if the row has no author or
    /// was not read.
    public var authorID: String?
    /// The tier of the row that the input was merged into, which a merge never lowers. Nil if that row was not read.
    public var tier: Tier?
    /// The ids of memories with similar titles. Nil if that lookup failed, which does not affect the write.
    public var similarIDs: [String]?
    /// The federation quorum status, or nil if the write did not wait for peers.
    public var quorum: QuorumStatus?
}

extension MemoryOperations {
    private static let bulkItemsMax = 1_000
    private static let similarTitlesMax = 5

    /// Stores a memory, or merges it into the existing memory with the same namespace and title.
    public func store(
        _ input: CreateInput, readsAuthor: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<StoredMemory>> {
        try fleetView.requireWriter(of: [input.namespace], caller)
        let now = try await synchronizedNow()
        try check(input.validationError(at: now))
        let agentID = try agentID(of: caller)
        try check(input.scope.flatMap(Validation.scope))
        let command = input.command(
            id: freshID(), at: now, timeToLive: options.timeToLive, agentID: agentID,
            scope: input.scope, caller)
        var commandOptions = CommandOptions()
        commandOptions.explicitExpiryIDs = input.hasExplicitExpiry ? [command.id] : []
        commandOptions.replacesRank = input.replacesRank
        commandOptions.titleCondition = input.condition
        if let kept = input.keptFields {
            var intent = WriteIntent(kept.union(.setsFields))
            intent.shortSeconds = options.timeToLive.shortSeconds
            intent.midSeconds = options.timeToLive.midSeconds
            commandOptions.intent = intent
        }
        let committed = try await submit(command, by: agentID, commandOptions, caller, at: now)
        guard case .stored(let id, let version, let isNew) = committed.outcome else {
            return try pendingResult(committed, .store)
        }
        // This node has applied the write and all earlier ones, so the lookup also sees recent writes made through
        // other nodes.
        let similar = await similarTitles(to: input, caller)
        var row: Memory?
        if readsAuthor, !isNew {
            let found = await readIfPossible("merged row", caller, isBrief: true) { (reader) throws(StoreError) in
                try reader.memory(id: id)
            }
            row = found ?? nil
        }
        // A new row matches itself and is filtered out. A row that was merged into stays in the list, as in v0.6.3.
        let others = similar.map { Array($0.filter { !isNew || $0 != id }.prefix(Self.similarTitlesMax)) }
        let stored = StoredMemory(
            id: id, version: version, agentID: agentID, isNew: isNew,
            authorID: isNew ? agentID : row?.metadataObject[MetadataKey.author]?.stringValue, tier: row?.tier,
            similarIDs: others, quorum: committed.quorum)
        return committed.with(.done(stored))
    }

    /// Returns the ids of the memories that are similar to a stored one, or nil if the lookup fails.
    private func similarTitles(to input: CreateInput, _ caller: Caller) async -> [String]? {
        var query = SimilarTitlesQuery(title: input.title, namespace: input.namespace, limit: Self.similarTitlesMax + 1)
        query.viewingNamespace = caller.asAgent
        query.namespaces = caller.readableNamespaces
        do throws(ServiceError) {
            let ids = try await service.similarTitles(query, readContext("similar titles", caller, isSmall: true))
            // The caller may have been authenticated against an older state than the one just read.
            return authenticator.isAuthenticated(caller) ? ids : nil
        } catch {
            _ = failure(error, during: "similar titles")
            return nil
        }
    }

    /// Submits a store, and throws if its condition does not hold.
    private func submit(
        _ store: StoreCommand, by agentID: String, _ commandOptions: CommandOptions, _ caller: Caller, at now: Moment
    ) async throws(OperationError) -> Committed {
        let condition = commandOptions.titleCondition
        let command = governed(.store(store), by: agentID, at: now)
        let committed: Committed
        do throws(OperationError) {
            committed = try await submit(command, caller, at: now, commandOptions: commandOptions)
        } catch {
            guard let condition, error.cause == .memoryNotFound else { throw error }
            // The key may write the memory with this title, but not read it.
            throw OperationError(.conflict("\(condition.text) does not hold for this title"), at: error.stamp)
        }
        switch (condition, committed.outcome) {
        case (.version(let expected), .versionConflict(let current)):
            throw OperationError(.versionConflict(current: current, expected: expected), at: committed.stamp)
        case (.absent, .versionConflict(let current)):
            throw OperationError(.versionConflict(current: current, expected: 0), at: committed.stamp)
        case (.some, .notFound):
            let reason = "no memory in this namespace has this title; store it without If-Match to create it"
            throw OperationError(.conflict(reason), at: committed.stamp)
        default: return committed
        }
    }

    /// Stores the valid inputs in one command, and returns an error message for each input that was not stored.
    public func storeAll(
        _ inputs: [CreateInput], _ caller: Caller
    ) async throws(OperationError) -> Stamped<(created: Int, errors: [String])> {
        if inputs.count > Self.bulkItemsMax { throw .invalid("bulk operations limited to \(Self.bulkItemsMax) items") }
        try fleetView.requireWriter(of: inputs.map(\.namespace).filter { Validation.namespace($0) == nil }, caller)
        let now = try await synchronizedNow()
        var created = 0
        var errors = [String]()
        var commands = [StoreCommand]()
        var commandOptions = CommandOptions()
        for input in inputs {
            if let reason = input.validationError(at: now) {
                errors.append("\(input.title): \(reason)")
                continue
            }
            let id = freshID()
            if input.hasExplicitExpiry { commandOptions.explicitExpiryIDs.append(id) }
            commands.append(
                input.command(
                    id: id, at: now, timeToLive: options.timeToLive,
                    agentID: caller.permit?.key.agentID, scope: nil, caller))
        }
        guard !commands.isEmpty else { return Stamped(value: (0, errors)) }
        let committed = try await submit(
            .storeBatch(commands), caller, at: now, mayMissQuorum: true, commandOptions: commandOptions)
        guard case .storedBatch(let outcomes) = committed.outcome else { throw refusal(committed) }
        for (position, outcome) in outcomes.enumerated() {
            if case .stored(let id, _, _) = outcome {
                created += 1
                if let quorum = committed.quorum, let reason = quorum.missReason {
                    errors.append("\(id): quorum not met (got \(quorum.got), need \(quorum.needed), reason \(reason))")
                }
                continue
            }
            // A retry returns the outcomes of the first attempt. They may not line up with `commands`, because an
            // input's `expires_at` may have passed in between, which makes that input invalid.
            let title = outcomes.count == commands.count ? "\(commands[position].title): " : ""
            errors.append(title + bulkReason(outcome))
        }
        return committed.with((created, errors))
    }

    private func bulkReason(_ outcome: Outcome) -> String {
        if case .idTaken(let id) = outcome { return "id \(id) already belongs to another memory" }
        if case .refused(.badSignature, let reason) = outcome { return "invalid signature: \(reason)" }
        if case .denied(let reason) = outcome { return "store denied by \(OutcomeText.shown(reason))" }
        options.logger.error("unexpected outcome in a batch", metadata: ["outcome": "\(outcome)"])
        return "internal server error"
    }

    /// Wraps an action in a command that is checked against namespace policies.
    func governed(_ action: GovernedCommand.Action, by agentID: String, at now: Moment) -> Command {
        .governed(GovernedCommand(action: action, caller: agentID, pendingID: freshID(), at: now.text))
    }

    /// Returns the pending result of a governed write that was queued for approval. Throws for any other outcome.
    func pendingResult<Value>(
        _ committed: Committed, _ action: ActionKind
    ) throws(OperationError) -> Stamped<Governed<Value>> {
        switch committed.outcome {
        case .queued(let pendingID, let memoryID):
            committed.with(.waitsForApproval(pendingID: pendingID, memoryID: memoryID))
        case .denied(let reason) where action != .update:
            throw OperationError(.denied(by: reason, action: action.name + " "), at: committed.stamp)
        default: throw refusal(committed)
        }
    }
}
