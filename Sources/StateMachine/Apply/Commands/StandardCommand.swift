import JSON

/// Binds a namespace to its standard, the memory that holds its conventions and, optionally, its governance policy.
public struct StandardCommand: CommandDefinition {
    static let number: UInt8 = 22
    static let featureLevel = FeatureLevel.baseline

    public var namespace: String
    /// The standard's memory. If nil, the namespace's first memory tagged as a standard is used, or a placeholder is
    /// created.
    public var memoryID: String?
    /// A generated id, used only if a placeholder is created.
    public var placeholderID: String
    /// The parent namespace. If nil, it is derived from the namespace's name.
    public var parent: String?
    /// A validated policy as canonical JSON text, or nil to leave the memory's policy unchanged.
    public var policy: String?
    public var at: String
    public init(
        namespace: String, memoryID: String?, placeholderID: String, parent: String?, policy: String?, at: String
    ) {
        self.namespace = namespace
        self.memoryID = memoryID
        self.placeholderID = placeholderID
        self.parent = parent
        self.policy = policy
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(namespace)
        writer.optionalText(memoryID)
        writer.text(placeholderID)
        writer.optionalText(parent)
        writer.optionalText(policy)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        namespace = try reader.text("namespace")
        memoryID = try reader.optionalText("standard_id")
        placeholderID = try reader.text("placeholder id")
        parent = try reader.optionalText("parent")
        policy = try reader.optionalText("governance")
        at = try reader.text("at")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        namespace = try context.storedSpelling(namespace)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.setStandard(self) }
}

extension ApplyContext {
    /// Fills in the memory, parent and policy that the request omits from the existing standard, so that they stay
    /// unchanged.
    private func completed(_ sent: StandardCommand) throws(StoreError) -> StandardCommand {
        guard meta.has(.policyEnforcement), let existing = try standard(of: sent.namespace) else { return sent }
        var command = sent
        command.memoryID = sent.memoryID ?? existing.memoryID
        command.parent = sent.parent ?? existing.parent
        if sent.policy == nil, let id = sent.memoryID,
            try memory(id: id)?.memory.metadataObject[MetadataKey.governance] == nil
        {
            command.policy = try policy(of: sent.namespace)?.rules.json.text
        }
        return command
    }

    func setStandard(_ sent: StandardCommand) throws(StoreError) -> Outcome {
        let command = try completed(sent)
        let wasOpen = try policy(of: command.namespace) == nil
        if let parent = command.parent, parent.hasSameBytes(as: command.namespace) {
            return .refused(.ownParent, detail: "")
        }
        // Check every reason to refuse before making the first change.
        let memory: Memory
        if let id = command.memoryID {
            guard let found = try self.memory(id: id)?.memory else { return .refused(.memoryMissing, detail: id) }
            memory = found
        } else if let tagged = try taggedStandard(command) {
            if let refusal = refusal(ofAdopting: tagged) { return refusal }
            memory = tagged
        } else {
            let placeholder = placeholder(command)
            let existing = try self.memory(namespace: placeholder.namespace, title: placeholder.title)?.memory
            if let existing, let refusal = refusal(ofAdopting: existing) { return refusal }
            if let existing, let refusal = try refusal(ofMaking: existing, standardBy: command) { return refusal }
            let metadata = existing.map {
                MetadataFields.keepingAgent(of: $0.metadata, in: placeholder.metadata)
            }
            if let refusal = try policyRefusal(command, over: metadata ?? placeholder.metadata) { return refusal }
            guard case .stored(let id, _, _) = try store(placeholder), let made = try self.memory(id: id)?.memory
            else { return .idTaken(id: command.placeholderID) }
            memory = made
        }
        if let refusal = try policyRefusal(command, over: memory.metadata) { return refusal }
        if let refusal = try refusal(ofMaking: memory, standardBy: command) { return refusal }
        try setPolicy(command, on: memory.id)
        var parent = command.parent
        if parent == nil { parent = try detectedParent(of: command.namespace) }
        if meta.has(.changeStream), let row = try self.memory(id: memory.id) {
            try makePermanent(row, at: command.at)
        }
        try bindStandard(command.namespace, to: memory.id, parent: parent, at: command.at)
        if meta.has(.policyEnforcement), wasOpen {
            try removeIfPresent(.policySetters, key: [.text(command.namespace)])
            if let caller = entry.caller { try insert(.policySetters, [.text(command.namespace), .text(caller)]) }
        }
        // Recording the parent makes its standard visible to this namespace's readers even after this key has ended, so
        // it needs the admin permission in the parent; read permission is not enough.
        if let named = sent.parent, entry.auth.permit?.may(.admin, in: named) ?? true {
            try recordNamedParent(named, of: command.namespace)
        }
        return .standardSet(id: memory.id, parent: parent)
    }

    /// - Returns: a refusal if adding the policy would make the metadata too large, otherwise nil.
    private func policyRefusal(_ command: StandardCommand, over metadata: String) throws(StoreError) -> Outcome? {
        guard let merged = try mergedMetadata(metadata, with: command.policy),
            merged.utf8.count > ApplyLimits.metadataBytesMax
        else { return nil }
        return .refused(.metadataTooLarge, detail: "\(merged.utf8.count)")
    }

    private func setPolicy(_ command: StandardCommand, on id: String) throws(StoreError) {
        guard let existing = try memory(id: id),
            let merged = try mergedMetadata(existing.memory.metadata, with: command.policy)
        else { return }
        var memory = existing.memory
        memory.metadata = merged
        memory.updatedAt = later(command.at, than: memory.updatedAt)
        memory.version = version
        try write(memory, over: existing)
    }

    /// Returns the namespace's first live memory that is tagged as a standard, in list order. It searches the full-text
    /// index, because most namespaces have no such memory and scanning their rows would be slow.
    private func taggedStandard(_ command: StandardCommand) throws(StoreError) -> Memory? {
        // Flush this batch's pending text to the index first, so that the matches do not depend on batch boundaries.
        try flushTextIndex()
        let isLegacy = !meta.has(.portableJSON)
        let candidates = try rows(
            """
            SELECT id, tags FROM memories
            WHERE row IN (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?4)
            AND namespace = ?1 AND (expires_at IS NULL OR expires_at > ?2)
            AND \(isLegacy ? LegacyJSON.hasTag : "instr(tags, ?3)") ORDER BY priority DESC, updated_at DESC, id
            """, [.text(command.namespace), .text(command.at), .text(StandardRow.tag), .text(StandardRow.tagWords)]
        ) { (id: $0.text(0), tags: TagsText.decode($0.text(1))) }
        let first = candidates.first { isLegacy || $0.tags.contains { $0.hasSameBytes(as: StandardRow.tag) } }
        guard let first else { return nil }
        return try memory(id: first.id)?.memory
    }

    private func placeholder(_ command: StandardCommand) -> StoreCommand {
        StoreCommand(
            id: command.placeholderID, tier: .long, namespace: command.namespace,
            title: StandardRow.title(command.namespace), content: StandardRow.placeholderText(command.namespace),
            tags: [StandardRow.tag], priority: 5, confidence: 1, source: "api", at: command.at, expiresAt: nil,
            metadata: JSONObject([("agent_id", .string(StandardRow.owner))]).text)
    }

    /// - Returns: nil without a policy.
    private func mergedMetadata(_ text: String, with policyText: String?) throws(StoreError) -> String? {
        guard let policyText else { return nil }
        let policy: JSONValue
        do {
            policy = try JSONValue.parse(policyText)
        } catch {
            throw StoreError(doing: "apply index \(index)", message: "its policy is not valid JSON: \(error)")
        }
        var merged = MetadataFields.object(text) ?? JSONObject()
        merged[MetadataKey.governance] = policy
        return merged.text
    }
}
