/// Operations that read, update, promote or delete a single memory, identified by its id or a unique id prefix.
extension MemoryOperations {
    /// The link count at which a lookup becomes too expensive for a brief read, which runs on the calling thread.
    private static let briefLinksMax = 64

    /// Returns a memory and its links, read from the same snapshot.
    public func memory(
        id: String, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(memory: Memory, links: [Link])> {
        try check(Validation.id(id))
        try await requireHolder(of: .memory(id), caller)
        @Sendable func look(_ reader: StoreReader, isFirst: Bool) throws(StoreError) -> (MemoryLookup, links: [Link]?) {
            let found = try reader.lookup(id)
            guard case .found(let memory) = found else { return (found, []) }
            if isFirst { return (found, try reader.fewLinks(of: memory.id, limit: Self.briefLinksMax)) }
            return (found, try reader.links(of: memory.id))
        }
        // A prefix lookup is not brief for a restricted key, because it may skip any number of unreadable rows.
        let isBrief = caller.readableNamespaces == nil || IDGenerator.isFullID(id)
        var found = try await query("lookup", caller, isBrief: isBrief) { (reader, _) throws(StoreError) in
            try look(reader, isFirst: true)
        }
        try caller.checkPrefix(id, matching: found.value.0.ids)
        if found.value.links == nil {
            found = try await read("links", caller, after: found.stamp) { (reader) throws(StoreError) in
                try look(reader, isFirst: false)
            }
        }
        return found.with((try Self.single(found.value.0, id, at: found.stamp), found.value.links ?? []))
    }

    /// Changes the given fields of a memory, or queues the change if a policy requires approval.
    /// - Parameter expectedVersion: The required current version. Any other version is a conflict. Nil skips the check.
    public func update(
        id: String, _ input: UpdateInput, expectedVersion: UInt64?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<Memory>> {
        try check(Validation.id(id) ?? input.validationError)
        let lowestTier = caller.followsV2 && input.tier != .long ? input.tier : nil
        let target = try await target(id, looksUp: lowestTier != nil, writing: input.namespace, caller)
        if let lowestTier, let tier = target.subject?.tier, tier != lowestTier, tier != .short {
            throw .invalid("an update does not lower the tier \(tier.name); set an expiry, or store the memory again")
        }
        let now = try await synchronizedNow()
        let command = input.command(id: target.id, at: now.text, expectedVersion: expectedVersion, caller)
        var commandOptions = CommandOptions()
        if input.tier == .mid, let seconds = options.timeToLive.midSeconds {
            commandOptions.tierDefaultExpiry = Timestamp.text(
                nanoseconds: Timestamp.adding(seconds: seconds, to: now.ttlStartNanoseconds))
        }
        if let content = input.content {
            commandOptions.intent = WriteIntent()
            commandOptions.intent?.derivedTitle = DerivedTitle(of: content).text
        }
        // v0.6.3 ignores an invalid agent id in an update.
        let agentID = caller.effectiveAgentID ?? IDGenerator.anonymous(options.random())
        let committed = try await submit(
            governed(.update(command), by: agentID, at: now), caller, at: now,
            commandOptions: commandOptions)
        try target.checkOutcome(committed, expectedVersion: expectedVersion)
        guard case .updated(let memory) = committed.outcome else { return try pendingResult(committed, .update) }
        return committed.with(.done(memory))
    }

    /// Deletes a memory, or queues the deletion if the namespace's policy requires approval.
    public func delete(
        id: String, expectedVersion: UInt64?, asOwner: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<Void>> {
        let agentID: String
        do { agentID = try self.agentID(of: caller) } catch {
            // v0.6.3 looks up the memory before it validates the agent id, so "not found" takes precedence.
            _ = try await liveTarget(id, caller)
            throw error
        }
        let target = try await target(id, caller)
        let now = now()
        let command = DeleteCommand(id: target.id, expectedVersion: expectedVersion)
        let committed = try await submit(
            governed(.delete(command), by: agentID, at: now), caller, at: now,
            commandOptions: asOwner ? .undoingStore : CommandOptions())
        try target.checkOutcome(committed, expectedVersion: expectedVersion)
        guard case .deleted = committed.outcome else { return try pendingResult(committed, .delete) }
        return committed.with(.done(()))
    }

    /// Promotes a memory to the long tier, and returns its full id.
    /// - Parameter toNamespace: An ancestor of the memory's namespace. If set, the memory is copied there instead, and
    ///   the id of the copy is returned.
    public func promote(
        id: String, toNamespace: String? = nil, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<String>> {
        try check(Validation.id(id) ?? toNamespace.flatMap(Validation.namespace))
        let checksCopy = caller.followsV2 && toNamespace != nil
        let target = try await target(id, looksUp: checksCopy, writing: toNamespace, caller)
        if checksCopy, let source = target.subject, let current = try await successor(of: source, caller.afterBarrier) {
            throw OperationError(.conflict("memory \(source.id) has been corrected; copy \(current) instead"))
        }
        let now = now()
        let promotion = PromoteCommand(
            id: target.id, at: now.text, toNamespace: toNamespace, cloneID: toNamespace == nil ? "" : freshID())
        let command = GovernedCommand(
            action: .promote(promotion), caller: try agentID(of: caller), pendingID: freshID(), at: now.text)
        let committed = try await submit(.governed(command), caller, at: now)
        try target.checkOutcome(committed, expectedVersion: nil)
        if let toNamespace, case .refused(.notAnAncestor, let own) = committed.outcome {
            let text =
                toNamespace == own
                ? "to_namespace must be a proper ancestor of the memory's namespace (got self: \(own))"
                : "to_namespace '\(toNamespace)' is not an ancestor of '\(own)'"
            throw OperationError(.invalid(text), at: committed.stamp)
        }
        guard case .promoted(let id) = committed.outcome else { return try pendingResult(committed, .promote) }
        return committed.with(.done(id))
    }

    static func single(
        _ found: MemoryLookup, _ id: String, at stamp: StateStamp? = nil
    ) throws(OperationError) -> Memory {
        switch found {
        case .found(let memory): return memory
        case .notFound: throw .notFound(at: stamp)
        case .ambiguous(let ids): throw ambiguous(id, ids, at: stamp)
        }
    }

    static func ambiguous(_ prefix: String, _ ids: [String], at stamp: StateStamp?) -> OperationError {
        let text = "ambiguous ID prefix '\(prefix)': \(ids.count) matches\n\(ids.joined(separator: "\n"))"
        return OperationError(.invalid(text), at: stamp)
    }
}
