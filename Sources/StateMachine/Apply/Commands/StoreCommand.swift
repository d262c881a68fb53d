import JSON

/// Stores a memory, or merges it into the existing one with the same title and namespace.
public struct StoreCommand: CommandDefinition {
    static let number: UInt8 = 1
    static let featureLevel = FeatureLevel.initial

    /// A generated id, used only if no row has this title and namespace.
    public var id: String
    public var tier: Tier
    public var namespace: String
    public var title: String
    public var content: String
    public var tags: [String]
    public var priority: Int
    public var confidence: Double
    public var source: String
    /// The `updated_at` of the row, and also its `created_at` if it is new.
    public var at: String
    public var expiresAt: String?
    /// Canonical JSON text.
    public var metadata: String
    public init(
        id: String, tier: Tier, namespace: String, title: String, content: String, tags: [String], priority: Int,
        confidence: Double, source: String, at: String, expiresAt: String?, metadata: String
    ) {
        self.id = id
        self.tier = tier
        self.namespace = namespace
        self.title = title
        self.content = content
        self.tags = tags
        self.priority = priority
        self.confidence = confidence
        self.source = source
        self.at = at
        self.expiresAt = expiresAt
        self.metadata = metadata
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.byte(tier.rawValue)
        writer.text(namespace)
        writer.text(title)
        writer.text(content)
        writer.texts(tags)
        writer.signed(Int64(priority))
        writer.double(confidence)
        writer.text(source)
        writer.text(at)
        writer.optional(expiresAt) { $0.text($1) }
        writer.text(metadata)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        tier = try reader.tier("tier")
        namespace = try reader.text("namespace")
        title = try reader.text("title")
        content = try reader.text("content")
        tags = try reader.tags()
        priority = try reader.integer("priority")
        confidence = try reader.finite("confidence")
        source = try reader.text("source")
        at = try reader.text("at")
        expiresAt = try reader.optionalText("expires_at")
        metadata = try reader.text("metadata")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        namespace = try context.storedSpelling(namespace)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.storeWithoutQueuing(self) }
}

extension ApplyContext {
    /// Applies a store that is not wrapped in a `GovernedCommand`, as in a batch or from an earlier build. The policy
    /// still applies, to the envelope's caller or the memory's author. A store that needs approval is denied, because
    /// it has no pending id.
    func storeWithoutQueuing(_ command: StoreCommand) throws(StoreError) -> Outcome {
        if denialReason(forWritingIn: command.namespace) == nil,
            let refusal = try refusal(ofSigning: command, isSent: true)
        {
            return refusal
        }
        guard hasPolicies || needsAuthorization else { return try store(command) }
        let author = MetadataFields(metadata: command.metadata).agentID
        let agent = (meta.has(.policyEnforcement) ? entry.caller ?? author : author ?? entry.caller) ?? ""
        switch try evaluate(command, in: command.namespace, by: agent) {
        case .allow: return try store(author == nil ? withCallerAsAuthor(command) : command)
        case .deny(let reason): return .denied(reason: reason)
        case .queue:
            return .denied(
                reason: meta.has(.changeStream)
                    ? "governance: what needs approval has to be stored by itself"
                    : "governance: approval needs a newer build on the node that was asked")
        }
    }

    /// Sets the caller as the author if the namespace has a policy. A bulk store names no author, and a policy cannot
    /// protect a memory without one.
    private func withCallerAsAuthor(_ sent: StoreCommand) throws(StoreError) -> StoreCommand {
        guard meta.has(.policyEnforcement), let caller = entry.caller, try !policies(over: sent.namespace).isEmpty
        else { return sent }
        var command = sent
        var metadata = MetadataFields.object(sent.metadata) ?? JSONObject()
        metadata[MetadataKey.author] = .string(caller)
        command.metadata = metadata.text
        return command.metadata.utf8.count <= ApplyLimits.metadataBytesMax ? command : sent
    }

    /// Upsert on (title, namespace).
    /// - Parameter isCopy: whether the text comes from another memory or store, and so is no newer than a correction.
    func store(_ command: StoreCommand, isCopy: Bool = false) throws(StoreError) -> Outcome {
        var command = command
        var held = try memory(equivalentTo: command.namespace, command.title)
        if meta.has(.policyEnforcement), let old = held?.memory {
            let hasExpired = try isExpired(old, at: command.at)
            if hasExpired || MessageRow.isInbox(command.namespace), try row(id: command.id) == nil {
                try freeTitle(command.namespace, command.title, at: command.at)
                if !hasExpired { command = MessageRow.withUniqueTitle(command) }
                held = try memory(equivalentTo: command.namespace, command.title)
            }
        }
        if let held { return try store(command, over: held, isCopy: isCopy) }
        guard try row(id: command.id) == nil else { return .idTaken(id: command.id) }
        var memory = command.memory(version: version)
        if let date = entry.options.intent?.statedAt {
            memory.createdAt = date
            memory.updatedAt = date
        }
        // A revert stores a deleted memory under its own id.
        if meta.has(.history) { try revive(memory.id) }
        try insert(memory)
        if entry.options.hasExplicitExpiry(of: command.id) { try recordExplicitExpiry(memory) }
        return .stored(id: memory.id, version: memory.version, created: true)
    }

    private func store(_ command: StoreCommand, over existing: MemoryRow, isCopy: Bool) throws(StoreError) -> Outcome {
        var merged = merge(command, into: existing.memory)
        if meta.has(.policyEnforcement) { merged.expiresAt = try expiryAfterStore(command, over: existing.memory) }
        if entry.options.replacesRank {
            merged.priority = command.priority
            merged.confidence = command.confidence
            merged.source = existing.memory.source
        }
        if intends(.setsFields) {
            merged.priority = command.priority
            merged.confidence = command.confidence
            if try lowersTier(command, of: existing.memory) { merged.tier = command.tier }
        }
        let setsExpiry = entry.options.hasExplicitExpiry(of: command.id)
        if isCopy {
            try write(merged, over: existing)
        } else {
            try write(current: &merged, over: existing, at: command.at, setsExpiry: setsExpiry)
        }
        if setsExpiry { try recordExplicitExpiry(merged) }
        return .stored(id: merged.id, version: merged.version, created: false)
    }

    func merge(_ command: StoreCommand, into existing: Memory) -> Memory {
        var merged = existing
        merged.content = command.content
        merged.tags = command.tags
        merged.source = command.source
        merged.priority = max(existing.priority, command.priority)
        merged.confidence = max(existing.confidence, command.confidence)
        merged.tier = Tier.merged(existing: existing.tier, incoming: command.tier)
        let eitherLong = existing.tier == .long || command.tier == .long
        merged.expiresAt = eitherLong ? nil : command.expiresAt ?? existing.expiresAt
        if meta.has(.changeStream), command.expiresAt == nil, let over = existing.expiresAt,
            !Timestamp.isLater(over, than: command.at)
        {
            // Do not carry over an expiry that has already passed, or the new content would never be visible.
            merged.expiresAt = nil
        }
        merged.metadata = MetadataFields.keepingAgent(of: existing.metadata, in: command.metadata)
        if meta.has(.changeStream) {
            merged.metadata = MetadataFields.keepingPolicy(of: existing.metadata, in: merged.metadata)
        }
        merged.version = version
        if meta.has(.policyEnforcement) {
            let writer = entry.caller ?? MetadataFields(metadata: command.metadata).agentID
            merged.metadata = Authorship.metadata(of: merged, over: existing, by: writer)
        }
        // Writing an identical row, as a repeated import does, keeps `updated_at`, so that peers do not see a change.
        let isSame =
            merged.content.hasSameBytes(as: existing.content) && merged.source.hasSameBytes(as: existing.source)
            && merged.metadata.hasSameBytes(as: existing.metadata)
            && TagsText.encode(merged.tags).hasSameBytes(as: TagsText.encode(existing.tags))
        merged.updatedAt =
            isSame && command.at.hasSameBytes(as: existing.updatedAt)
            ? command.at : later(command.at, than: existing.updatedAt)
        return merged
    }

    private func row(id: String) throws(StoreError) -> Int64? {
        let statement = statements.rowByID
        defer { statement.reset() }
        try statement.bind(1, id)
        return try statement.step() ? statement.int64(0) : nil
    }
}

extension StoreCommand {
    /// Returns the memory that this command creates if the title is not in use.
    func memory(version: UInt64) -> Memory {
        Memory(
            id: id, tier: tier, namespace: namespace, title: title, content: content, tags: tags, priority: priority,
            confidence: confidence, source: source, accessCount: 0, createdAt: at, updatedAt: at, lastAccessedAt: nil,
            expiresAt: expiresAt, metadata: metadata, version: version)
    }
}
