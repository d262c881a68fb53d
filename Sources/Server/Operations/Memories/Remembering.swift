// The operations behind the agent tools: storing and forgetting a bare text, and reading the memories that are current.

import JSON

/// The memory that has a remembered text, and what its writer should know.
public struct Remembered: Sendable {
    public var id: String
    public var isNew: Bool
    /// Similar current memories, which the text may replace.
    public var related: [Memory] = []
    public var warning: String?
}

/// A bare text to store.
public struct RememberInput: Sendable {
    public var text: String
    public var namespace: String
    public var source: String
    /// Whether the memory gets the highest priority, so that lists begin with it.
    public var pins = false
    public var metadata: JSONValue = [:]
    public var tags: [String] = []
    public var ttlSeconds: Int64?
    /// The date of a fact of the past. Only the same date gives the same memory.
    public var statedAt: String?
    /// Whether a text that has been corrected is left as it is, because the caller only repeats it.
    public var skipsCorrected = false
    /// Whether to search for similar memories. That needs the text's vectors, so the command carries them, and the
    /// leader need not compute them again.
    public var findsRelated = true

    public init(_ text: String, in namespace: String, source: String) {
        self.text = text
        self.namespace = namespace
        self.source = source
    }

    /// The fields of the memory, without its title.
    fileprivate var creation: CreateInput {
        var input = CreateInput()
        input.content = MemoryOperations.withoutBlankEnds(text)
        input.namespace = namespace
        input.source = source
        input.tier = .long
        if pins { input.priority = RememberCommand.pinnedPriority }
        input.metadata = metadata
        input.tags = tags
        input.ttlSeconds = ttlSeconds
        return input
    }

    fileprivate var intent: WriteIntent? {
        guard skipsCorrected || statedAt != nil else { return nil }
        var intent = WriteIntent(skipsCorrected ? .skipsCorrected : [])
        intent.statedAt = statedAt
        return intent
    }

    fileprivate func dateProblem(at now: Int64) -> String? {
        guard let statedAt else { return nil }
        if ttlSeconds != nil { return "created_at excludes ttl_secs; set expires_at with an update" }
        // A date alone is midnight in UTC, which is still to come where that day has begun.
        let latest = Timestamp.adding(seconds: 86_400, to: now)
        return Timestamp.parse(statedAt) ?? .max > latest ? "created_at must not be in the future" : nil
    }
}

extension MemoryOperations {
    /// The cost of a list of current memories grows with its offset.
    private static let currentOffsetMax = 10_000

    /// Stores a text. It replaces no other text, and the same text, metadata and tags again give the same memory.
    public func remember(
        _ fact: RememberInput, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<Remembered>> {
        var input = fact.creation
        let trimmed = input.content
        try check(Validation.content(trimmed) ?? Validation.metadata(fact.metadata))
        try caller.authorize(.write)
        try fleetView.requireWriter(of: [fact.namespace], caller)
        let findsRelated = fact.findsRelated && caller.permissions.contains(.read)
        // One barrier serves the searches for another spelling and for related memories.
        if findsRelated { _ = try await barrier(.linearizable, caller) }
        let reader = findsRelated ? caller.afterBarrier : caller
        input.content = try await storedSpelling(of: input, in: fact.namespace, orCorrected: fact.intent != nil, reader)
        input.deriveTitle()
        let agentID = try self.agentID(of: caller)
        try check(input.validationError(at: self.now()) ?? fact.dateProblem(at: self.now().nanoseconds))
        if let named = fact.metadata[MetadataKey.author], named != .string(agentID) {
            throw .invalid("metadata.agent_id is reserved for the writer; send agent_id, or use another member")
        }
        let embedded = findsRelated ? await embedBeforeWriting(input, caller) : nil
        let now = try await synchronizedNow()
        let store = input.command(
            id: freshID(), at: now, timeToLive: TimeToLive(), agentID: agentID, scope: nil, caller)
        var commandOptions = CommandOptions()
        commandOptions.explicitExpiryIDs = input.hasExplicitExpiry && input.content == trimmed ? [store.id] : []
        commandOptions.intent = fact.intent
        let command = RememberCommand(store: store, caller: agentID, pendingID: freshID())
        let vectors = attachment(embedded, to: command.expectedText(statedAt: fact.statedAt))
        let stored = input
        // The search runs while the write waits for the disk and the other nodes.
        async let nearest = findsRelated ? related(to: stored, isEmbedded: embedded != nil, reader) : nil
        let committed = try await submit(
            .remember(command), caller, at: now, vectors: vectors, commandOptions: commandOptions)
        var memory: Remembered
        switch committed.outcome {
        case .stored(let id, _, let isNew): memory = Remembered(id: id, isNew: isNew)
        case .promoted(let id): memory = Remembered(id: id, isNew: false)
        default: return try pendingResult(committed, .store)
        }
        var warnings = TextWarnings.all(for: fact.text, storedAs: store.content, id: memory.id)
        if !memory.isNew, let expiry = store.expiresAt {
            warnings += await lifetimeWarnings(of: memory.id, requested: expiry, caller)
        }
        memory.warning = warnings.joined(separator: " ").nonEmpty
        memory.related = await nearest?.others(than: memory.id) ?? []
        return committed.with(.done(memory))
    }

    private func attachment(_ embedded: EmbeddedPassages?, to text: TextDigest) -> TextVectors? {
        guard let embedded, !embedded.vectors.isEmpty else { return nil }
        return TextVectors(
            model: embedded.model, entries: embedded.vectors.map { .init(text: text, vector: VectorBytes.bytes($0)) })
    }

    /// Says if a known text has kept a longer lifetime than the requested one, or has lost it.
    private func lifetimeWarnings(of id: String, requested: String, _ caller: Caller) async -> [String] {
        let versions = await readIfPossible("lifetime", caller.afterBarrier) { (reader) throws(StoreError) in
            try reader.history(of: id, before: nil, limit: 2)?.versions.map(\.memory) ?? []
        }
        guard let present = versions?.first else { return [] }
        guard let expiry = present.expiresAt, !present.expiresAfter(requested) else {
            return ["The text was already remembered for longer, by another writer or in another spelling, and stays."]
        }
        let wasLonger = versions?.dropFirst().first?.expiresAfter(expiry) ?? true
        return wasLonger ? ["The text was already remembered, and now expires at \(expiry)."] : []
    }

    /// Archives a memory with the texts that it has replaced, or queues that for approval.
    /// - Returns: its whole id.
    public func forget(
        _ target: WriteTarget, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<String>> {
        var commandOptions = CommandOptions()
        commandOptions.variant = .archiving(reason: "forget")
        let now = now()
        let command = try governed(.delete(DeleteCommand(id: target.id)), by: agentID(of: caller), at: now)
        let committed = try await submit(command, caller, at: now, commandOptions: commandOptions)
        try target.checkOutcome(committed, expectedVersion: nil)
        guard case .archived(let ids, _) = committed.outcome else { return try pendingResult(committed, .delete) }
        return committed.with(.done(ids.first ?? target.id))
    }

    /// Trims a text, except for the indentation of the first of several lines, which may be part of code.
    public static func withoutBlankEnds(_ text: String) -> String {
        let trimmed = WrittenText.trimmed(text)
        guard trimmed.contains(where: \.isNewline) else { return trimmed }
        let indentation = text.prefix(while: \.isWhitespace).reversed().prefix { !$0.isNewline }.reversed()
        return String(indentation) + trimmed
    }

    /// Returns the id of the current memory, if this one is superseded.
    public func successor(of memory: Memory, _ caller: Caller) async throws(OperationError) -> String? {
        try await successors(of: memory, caller).last
    }

    /// Returns the ids of the memories that supersede this one in turn.
    public func successors(of memory: Memory, _ caller: Caller) async throws(OperationError) -> [String] {
        try await query("successor", caller) { (reader, now) throws(StoreError) in
            try reader.successors(of: memory, now: now.text)
        }.value
    }

    /// Returns some important and new memories of a namespace, its ancestors and `global`, in no particular order.
    public func sample(
        ofProject namespace: String, limit: Int, _ caller: Caller
    ) async throws(OperationError) -> [Memory] {
        try await read(within: ShardReach(project: namespace), caller) { (caller) throws(OperationError) in
            try await query("list", caller) { (reader, now) throws(StoreError) in
                try reader.sample(ofProject: namespace, limit: limit, now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherCurrent(inProject: namespace, 0..<limit, filter: nil, caller)
        }.value
    }

    /// Lists the memories of a namespace, its ancestors and `global` that are not superseded.
    public func current(
        inProject namespace: String, shared: [String]? = nil, offset: Int, limit: Int, filter: ValueFilter? = nil,
        isNewestFirst: Bool = false,
        _ caller: Caller
    ) async throws(OperationError) -> Stamped<[Memory]> {
        guard (0...Self.currentOffsetMax).contains(offset) else {
            throw .invalid("offset must be 0 to \(Self.currentOffsetMax); use recall to find older memories")
        }
        let range = offset..<offset + min(max(0, limit), PageLimits.rowsMax)
        let reach = ShardReach(project: namespace, shared: shared)
        return try await read(within: reach, caller) { (caller) throws(OperationError) in
            try await query("list", caller) { (reader, now) throws(StoreError) in
                try reader.current(
                    inProject: namespace, shared: shared, range, filter: filter, isNewestFirst: isNewestFirst,
                    now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherCurrent(
                inProject: namespace, shared: shared, range, filter: filter, isNewestFirst: isNewestFirst, caller)
        }
    }
}
