import JSON

/// Changes fields of one memory. Fields that are nil keep their value. The id must be exact, because the proposer
/// resolves prefixes.
public struct UpdateCommand: CommandDefinition {
    static let number: UInt8 = 3
    static let featureLevel = FeatureLevel.initial

    public var id: String
    public var title: String?
    public var content: String?
    public var tier: Tier?
    public var namespace: String?
    public var tags: [String]?
    public var priority: Int?
    public var confidence: Double?
    public var expiresAt: String?
    public var metadata: String?
    /// The new `updated_at`.
    public var at: String
    /// If set, the update is refused unless the row has exactly this version.
    public var expectedVersion: UInt64?
    public init(
        id: String, title: String? = nil, content: String? = nil, tier: Tier? = nil, namespace: String? = nil,
        tags: [String]? = nil, priority: Int? = nil, confidence: Double? = nil, expiresAt: String? = nil,
        metadata: String? = nil, at: String, expectedVersion: UInt64? = nil
    ) {
        self.id = id
        self.title = title
        self.content = content
        self.tier = tier
        self.namespace = namespace
        self.tags = tags
        self.priority = priority
        self.confidence = confidence
        self.expiresAt = expiresAt
        self.metadata = metadata
        self.at = at
        self.expectedVersion = expectedVersion
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.optional(title) { $0.text($1) }
        writer.optional(content) { $0.text($1) }
        writer.optional(tier) { $0.byte($1.rawValue) }
        writer.optional(namespace) { $0.text($1) }
        writer.optional(tags) { $0.texts($1) }
        writer.optional(priority) { $0.signed(Int64($1)) }
        writer.optional(confidence) { $0.double($1) }
        writer.optional(expiresAt) { $0.text($1) }
        writer.optional(metadata) { $0.text($1) }
        writer.text(at)
        writer.optional(expectedVersion) { $0.varint($1) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        title = try reader.optionalText("title")
        content = try reader.optionalText("content")
        tier = try reader.optional("tier") { reader throws(CodecError) in try reader.tier("tier") }
        namespace = try reader.optionalText("namespace")
        tags = try reader.optional("tags") { reader throws(CodecError) in try reader.tags() }
        priority = try reader.optional("priority") { reader throws(CodecError) in
            try reader.integer("priority")
        }
        confidence = try reader.optional("confidence") { reader throws(CodecError) in
            try reader.finite("confidence")
        }
        expiresAt = try reader.optionalText("expires_at")
        metadata = try reader.optionalText("metadata")
        at = try reader.text("at")
        expectedVersion = try reader.expectedVersion()
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        if let typed = namespace { namespace = try context.storedSpelling(typed) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.update(self) }

    /// The id and the changed fields, named as in a request's body. A null expiry removes the expiry.
    var jsonObject: JSONObject {
        var object = JSONObject([("id", .string(id))])
        object["title"] = title.map { .string($0) }
        object["content"] = content.map { .string($0) }
        object["tier"] = tier.map { .string($0.name) }
        object["namespace"] = namespace.map { .string($0) }
        object["tags"] = tags.map { .array($0.map { .string($0) }) }
        object["priority"] = priority.map { .integer(Int64($0)) }
        object["confidence"] = confidence.map { .double($0) }
        object["expires_at"] = expiresAt.map { $0.isEmpty ? .null : .string($0) }
        object["signature"] = signature?.value.json
        if signature?.keepsMetadata != true, var fields = metadata.flatMap(MetadataFields.object) {
            fields[MetadataKey.signature] = nil
            object["metadata"] = .object(fields)
        }
        return object
    }
}

extension ApplyContext {
    func update(_ command: UpdateCommand) throws(StoreError) -> Outcome {
        guard let existing = try memory(id: command.id) else { return .notFound }
        if let expected = command.expectedVersion, expected != existing.memory.version {
            return .versionConflict(current: existing.memory)
        }
        var updated = existing.memory
        updated.title = command.title ?? updated.title
        updated.namespace = command.namespace ?? updated.namespace
        if command.title != nil || command.namespace != nil {
            try freeTitle(updated.namespace, updated.title, at: command.at, sparing: [updated.id])
        }
        if let owner = try owner(namespace: updated.namespace, title: updated.title), owner.row != existing.row {
            return .titleTaken(title: updated.title, namespace: updated.namespace, ownerID: owner.id)
        }
        // Check Unicode-equivalent titles only on a rename, because two such memories that already exist may coexist.
        if command.title != nil || command.namespace != nil,
            let other = try memory(equivalentTo: updated.namespace, updated.title), other.row != existing.row
        {
            return .titleTaken(title: updated.title, namespace: updated.namespace, ownerID: other.memory.id)
        }
        if !meta.has(.history), let refusal = try refusal(ofMoving: existing.memory, to: updated.namespace) {
            return refusal
        }
        updated.content = command.content ?? updated.content
        updated.tags = command.tags ?? updated.tags
        updated.priority = command.priority ?? updated.priority
        updated.confidence = command.confidence ?? updated.confidence
        if let tier = command.tier { updated.tier = Tier.raised(from: updated.tier, to: tier) }
        let signature = meta.has(.accessKeys) ? command.signature : nil
        if let refusal = try sign(&updated, with: signature?.value, over: existing.memory) { return refusal }
        var isExpiryExplicit = false
        // The memory may have become a standard while a revert waited for approval.
        let isExact = isReverting ? try !isProtectedStandard(updated) : false
        if isExact {
            try applyRevertedFields(of: command, to: &updated)
            isExpiryExplicit = !entry.options.explicitExpiryIDs.isEmpty
        } else if !isReverting, let expiry = command.expiresAt, try !echoesExpiry(command, of: existing.memory) {
            updated.expiresAt = expiry.isEmpty || expiry.hasSameBytes(as: "null") ? nil : expiry
            if meta.has(.historyFixes) { isExpiryExplicit = true } else { try recordExplicitExpiry(updated) }
        } else if meta.has(.policyEnforcement), let tier = command.tier,
            tier == .long || updated.tier != existing.memory.tier
        {
            let extended = try extendedExpiry(of: existing.memory, defaultExpiry: entry.options.tierDefaultExpiry)
            updated.expiresAt = promotes(command, existing.memory) ? nil : extended
        }
        if !isExact, let metadata = command.metadata, signature?.keepsMetadata != true {
            let merged = MetadataFields.keepingAgent(of: updated.metadata, in: metadata)
            updated.metadata =
                meta.has(.changeStream) ? MetadataFields.keepingPolicy(of: updated.metadata, in: merged) : merged
        }
        try deriveTitle(of: &updated, over: existing.memory, by: command)
        if meta.has(.policyEnforcement) {
            updated.metadata = Authorship.metadata(of: updated, over: existing.memory, by: entry.caller)
        }
        return .updated(try finish(command, updated, over: existing, isExpiryExplicit: isExpiryExplicit))
    }

    /// Dates and writes a memory that has the fields of an update.
    private func finish(
        _ command: UpdateCommand, _ changed: Memory, over existing: MemoryRow, isExpiryExplicit: Bool
    ) throws(StoreError) -> Memory {
        var updated = changed
        updated.updatedAt = later(command.at, than: existing.memory.updatedAt)
        if meta.has(.historyFixes), !isReverting, !command.restates { updated.keepDate(of: existing.memory) }
        if command.title != nil, meta.has(.titleReplacesMinedTitle), !isReverting { updated.removeMinedTitle() }
        noteSharing(
            of: &updated, over: existing.memory,
            isConfirmed: command.restates || updated.priority > existing.memory.priority)
        updated.version = version
        updated = try sealed(updated, over: existing.memory)
        let takenBack = try takeBackLinks(of: updated.id, at: command.at)
        if command.rewrites(existing.memory) {
            try write(current: &updated, over: existing, at: command.at, setsExpiry: isExpiryExplicit)
        } else {
            try write(updated, over: existing)
        }
        try keep(takenBack, withLastWriteOf: updated.id)
        try restoreLinks(ofReverted: updated)
        if !updated.namespace.hasSameBytes(as: existing.memory.namespace) { try detachArchivedText(from: updated) }
        // This follows the write, whose change records whether the earlier expiry was explicit.
        if isExpiryExplicit { try recordExplicitExpiry(updated) }
        return updated
    }

    /// Sets the fields that an ordinary update cannot take back.
    private func applyRevertedFields(of command: UpdateCommand, to memory: inout Memory) throws(StoreError) {
        memory.tier = command.tier ?? memory.tier
        if let old = try revertedState(of: memory.id) {
            memory.source = old.source
            memory.createdAt = old.createdAt
        }
        memory.metadata = command.metadata ?? memory.metadata
        if let expiry = command.expiresAt { memory.expiresAt = expiry.isEmpty ? nil : expiry }
    }

    /// Whether the client sent back the default expiry that it read, which does not set an explicit one.
    func echoesExpiry(_ command: UpdateCommand, of memory: Memory) throws(StoreError) -> Bool {
        guard meta.has(.policyEnforcement), command.expiresAt.hasSameBytes(as: memory.expiresAt) else { return false }
        return try !hasExplicitExpiry(id: memory.id, expiry: memory.expiresAt)
    }

    /// Checks the version, title and signature of an update that waits for approval, without changing anything.
    func refusal(ofDeferring command: UpdateCommand, on memory: Memory) throws(StoreError) -> Outcome? {
        if let expected = command.expectedVersion, expected != memory.version {
            return .versionConflict(current: memory)
        }
        var updated = memory
        updated.title = command.title ?? memory.title
        updated.namespace = command.namespace ?? memory.namespace
        updated.content = command.content ?? memory.content
        updated.tags = command.tags ?? memory.tags
        if let holder = try titleHolder(updated.namespace, updated.title, at: command.at),
            !holder.id.hasSameBytes(as: memory.id)
        {
            return .titleTaken(title: updated.title, namespace: updated.namespace, ownerID: holder.id)
        }
        return try sign(&updated, with: command.signature?.value, over: memory)
    }

    /// Checks a move to another namespace as a store there. Below feature level 9 an update cannot be queued, so a move
    /// that needs approval is denied.
    private func refusal(ofMoving memory: Memory, to namespace: String) throws(StoreError) -> Outcome? {
        guard meta.has(.changeStream), hasPolicies,
            !namespace.hasSameBytes(as: memory.namespace)
        else { return nil }
        let author = entry.caller ?? MetadataFields(metadata: memory.metadata).agentID ?? ""
        switch try evaluate(.store, in: namespace, caller: author, target: nil) {
        case .allow: return nil
        case .deny(let reason): return .denied(reason: reason)
        case .queue: return .denied(reason: "governance: what needs approval has to be stored there, not moved")
        }
    }

    private func owner(namespace: String, title: String) throws(StoreError) -> (row: Int64, id: String)? {
        let statement = statements.ownerByTitle
        defer { statement.reset() }
        try statement.bind(1, namespace)
        try statement.bind(2, title)
        return try statement.step() ? (statement.int64(0), statement.text(1)) : nil
    }
}

extension Tier {
    /// Returns the tier after an update. Tiers are never lowered, and a request to lower one is silently ignored.
    static func raised(from current: Tier, to requested: Tier) -> Tier {
        switch (current, requested) {
        case (.long, _), (.mid, .short): current
        case (.mid, .mid), (.mid, .long), (.short, _): requested
        }
    }
}
