/// Restores one archived memory as a permanent memory.
public struct RestoreCommand: CommandDefinition {
    static let number: UInt8 = 26
    static let featureLevel = FeatureLevel.baseline

    public var id: String
    public var at: String
    public init(id: String, at: String) {
        self.id = id
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.restore(self) }
}

extension ApplyContext {
    func refusal(ofRestoring memory: Memory, asPermanent: Bool) throws(StoreError) -> Outcome? {
        if let refusal = try evaluateWithOwnerOverride(.store, in: memory.namespace, target: nil).refusal {
            return refusal
        }
        if meta.has(.historyFixes), asPermanent, memory.tier != .long || memory.expiresAt != nil,
            let reason = try evaluateWithOwnerOverride(.promote, in: memory.namespace, target: memory).denialReason
        {
            return .denied(reason: reason + "; a restore promotes the memory, whereas a revert keeps its tier")
        }
        guard memory.attestedBy == nil else { return nil }
        return try denialReason(forUnsigned: memory, over: nil).map { .denied(reason: $0) }
    }

    /// Restores the memory, to the long tier without an expiry unless this is a revert. If it was a namespace's standard
    /// (its instructions and policy), it does not become that again.
    func restore(_ command: RestoreCommand) throws(StoreError) -> Outcome {
        guard let archived = try archivedRow(command.id) else { return .notFound }
        let others = try texts(forgottenWith: archived)
        let isExplicit = !entry.options.explicitExpiryIDs.isEmpty
        let outcome = try restore(archived.memory, at: command.at, isExpiryExplicit: isExplicit)
        guard case .promoted = outcome else { return outcome }
        // A text whose title is in use again stays in the archive.
        for other in others where try refusal(ofRestoring: other, asPermanent: !isReverting) == nil {
            let isExplicit = try hasExplicitExpiry(id: other.id, expiry: other.expiresAt)
            _ = try restore(other, at: command.at, isExpiryExplicit: isExplicit)
        }
        return outcome
    }

    private func restore(_ archived: Memory, at: String, isExpiryExplicit: Bool) throws(StoreError) -> Outcome {
        var memory = archived
        if try self.memory(id: memory.id) != nil { return .refused(.stillThere, detail: memory.id) }
        try freeTitle(memory.namespace, memory.title, at: at)
        if let owner = try self.memory(namespace: memory.namespace, title: memory.title)?.memory {
            return .titleTaken(title: memory.title, namespace: memory.namespace, ownerID: owner.id)
        }
        if !isReverting { memory.tier = .long }
        memory.expiresAt = isReverting ? memory.renewedExpiry(at: at) : nil
        memory.updatedAt = later(at, than: memory.updatedAt)
        memory.version = version
        try revive(memory.id)
        try insert(memory, as: .restored)
        if isReverting, isExpiryExplicit { try recordExplicitExpiry(memory) }
        try remove(.archive, key: [.text(memory.id)])
        try restoreLinks(of: memory.id, at: at)
        return .promoted(id: memory.id)
    }
}
