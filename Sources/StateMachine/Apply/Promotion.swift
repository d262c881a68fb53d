/// This action of a `GovernedCommand` makes a memory permanent, or clones it into an ancestor namespace.
public struct PromoteCommand: CommandBody {
    public var id: String
    public var at: String
    /// An ancestor namespace to clone the memory into, leaving the original unchanged. If nil, the memory moves to the
    /// long tier and loses its expiry.
    public var toNamespace: String?
    /// A generated id for the clone, or empty if `toNamespace` is nil.
    public var cloneID: String
    public init(id: String, at: String, toNamespace: String? = nil, cloneID: String = "") {
        self.id = id
        self.at = at
        self.toNamespace = toNamespace
        self.cloneID = cloneID
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.text(at)
        writer.optionalText(toNamespace)
        writer.text(cloneID)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        at = try reader.text("at")
        toNamespace = try reader.optionalText("to_namespace")
        cloneID = try reader.text("clone id")
    }
}

extension ApplyContext {
    func promote(_ command: PromoteCommand) throws(StoreError) -> Outcome {
        guard let existing = try memory(id: command.id) else { return .notFound }
        if let target = command.toNamespace { return try clone(existing.memory, into: target, command) }
        var memory = existing.memory
        memory.tier = .long
        memory.expiresAt = nil
        memory.updatedAt = later(command.at, than: existing.memory.updatedAt)
        if meta.has(.historyFixes) { memory.keepDate(of: existing.memory) }
        noteSharing(of: &memory, over: existing.memory, isConfirmed: true)
        memory.version = version
        try write(memory, over: existing)
        return .promoted(id: memory.id)
    }

    /// Copies a memory into an ancestor namespace, merging it into any memory of the same title there. The source is
    /// not changed.
    private func clone(
        _ memory: Memory, into target: String, _ command: PromoteCommand
    ) throws(StoreError) -> Outcome {
        let ancestors = NamespacePath.ancestors(memory.namespace).dropFirst()
        guard ancestors.contains(where: { $0.hasSameBytes(as: target) }) else {
            return .refused(.notAnAncestor, detail: memory.namespace)
        }
        if let refusal = try refusal(ofUnsignedIn: target) { return refusal }
        if try hasExplicitExpiry(id: memory.id, expiry: memory.expiresAt) {
            entry.options.explicitExpiryIDs = [command.cloneID]
        }
        let outcome = try store(
            StoreCommand(
                id: command.cloneID, tier: memory.tier, namespace: target, title: memory.title,
                content: memory.content, tags: memory.tags, priority: memory.priority, confidence: memory.confidence,
                source: memory.source, at: command.at, expiresAt: memory.expiresAt, metadata: memory.metadata),
            isCopy: true)
        guard case .stored(let id, _, _) = outcome else { return outcome }
        _ = try linkIfAbsent(
            ImportedLink(
                key: LinkKey(sourceID: id, targetID: memory.id, relation: "derived_from"), createdAt: command.at,
                validFrom: command.at), at: command.at)
        return .promoted(id: id)
    }
}
