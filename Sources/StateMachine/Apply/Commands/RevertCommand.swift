import JSON

/// Gives a memory the state of one of its earlier versions, as an ordinary update, store or restore by the caller.
///
/// Apply looks the version up itself, so that a revert cannot bring back a text that an earlier entry has erased.
public struct RevertCommand: CommandDefinition {
    static let number: UInt8 = 62
    static let featureLevel = FeatureLevel.history

    public var id: String
    public var version: UInt64
    /// If set, the revert is refused unless this is the version of the memory or, if it is not live, of its removal.
    public var expectedVersion: UInt64?
    /// The caller, the id for an approval request, and the time, as in a `GovernedCommand`.
    public var caller: String
    public var pendingID: String
    public var at: String

    public init(id: String, version: UInt64, expectedVersion: UInt64?, caller: String, pendingID: String, at: String) {
        self.id = id
        self.version = version
        self.expectedVersion = expectedVersion
        self.caller = caller
        self.pendingID = pendingID
        self.at = at
    }

    func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.varint(version)
        writer.optional(expectedVersion) { $0.varint($1) }
        for text in [caller, pendingID, at] { writer.text(text) }
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        version = try reader.varint("version")
        expectedVersion = try reader.expectedVersion()
        caller = try reader.text("caller")
        pendingID = try reader.text("pending id")
        at = try reader.text("at")
    }

    /// - Returns: `updated` with the new state, `queued`, or the refusal of the underlying write.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.revert(self) }
}

extension ApplyContext {
    fileprivate func revert(_ command: RevertCommand) throws(StoreError) -> Outcome {
        guard let kept = try database.version(command.version, of: command.id), try canSee(kept) else {
            return .refused(.versionMissing, detail: String(command.version))
        }
        let old = try withOwnSignatureOnly(kept)
        func perform(_ action: GovernedCommand.Action) throws(StoreError) -> Outcome {
            try governed(
                GovernedCommand(action: action, caller: command.caller, pendingID: command.pendingID, at: command.at))
        }
        if let live = try memory(id: command.id)?.memory {
            return try perform(.update(update(of: live, to: old, command)))
        }
        if let expected = command.expectedVersion, try database.lastWrite(of: command.id)?.version != expected {
            return .refused(.changedSince, detail: command.id)
        }
        let outcome: Outcome
        if try isInArchive(kept) {
            let restoring = RestoreCommand(id: command.id, at: command.at)
            if let refusal = try authorize(.restore(restoring)) { return refusal }
            outcome = try restore(restoring)
        } else if let holder = try titleHolder(old.namespace, old.title, at: command.at) {
            // A store would replace that memory's text.
            guard try canSee(holder) else {
                return .denied(reason: "the title belongs to a memory that is not visible")
            }
            return .titleTaken(title: old.title, namespace: old.namespace, ownerID: holder.id)
        } else {
            outcome = try perform(.store(StoreCommand(recreating: old, at: command.at)))
        }
        return try memory(id: command.id).map { .updated($0.memory) } ?? outcome
    }

    /// Whether the archive has this state of a removed memory. A consolidation archives its sources, although it records
    /// their deletion.
    private func isInArchive(_ state: Memory) throws(StoreError) -> Bool {
        if try database.archivedVersion(of: state.id)?.version == state.version { return true }
        guard let archived = try archivedRow(state.id) else { return false }
        return archived.reason == ArchiveInfo.consolidatedReason && archived.memory.updatedAt == state.updatedAt
    }

    /// Returns the update that restores the text and rank of `old`. A tier is never lowered, and an expiry is never
    /// brought forward.
    private func update(of live: Memory, to old: Memory, _ command: RevertCommand) throws(StoreError) -> UpdateCommand {
        var update = UpdateCommand(
            id: live.id, content: old.content, tags: old.tags, priority: old.priority, confidence: old.confidence,
            metadata: old.metadata, at: command.at, expectedVersion: command.expectedVersion)
        if !old.title.hasSameBytes(as: live.title) { update.title = old.title }
        if !old.namespace.hasSameBytes(as: live.namespace) { update.namespace = old.namespace }
        let hasExpired = try isExpired(live, at: command.at)
        let wasShortened = live.expiresAt.map { expiry in
            old.expiresAt.map { Timestamp.isLater($0, than: expiry) } ?? true
        }
        if hasExpired || wasShortened == true {
            update.expiresAt = old.renewedExpiry(at: command.at) ?? ""
        }
        return update
    }

    /// Removes a signature that the caller could not send itself, because a revert is the caller's own write.
    private func withOwnSignatureOnly(_ memory: Memory) throws(StoreError) -> Memory {
        var metadata = memory.metadataObject
        if try denialReason(forSignatureOf: memory) != nil { metadata[MemorySignature.metadataKey] = nil }
        var result = memory
        result.metadata = metadata.text
        return result
    }
}

extension Memory {
    /// Returns the expiry for a state that is brought back: its own if that has not passed, or else the same TTL again.
    fileprivate func renewedExpiry(at: String) -> String? {
        guard let text = expiresAt, !Timestamp.isLater(text, than: at), let expiry = Timestamp.parse(text),
            let written = Timestamp.parse(updatedAt), let now = Timestamp.parse(at)
        else { return expiresAt }
        let seconds = max(Timestamp.difference(expiry, written) / 1_000_000_000, 3_600)
        return Timestamp.text(nanoseconds: Timestamp.adding(seconds: seconds, to: now))
    }
}

extension StoreCommand {
    fileprivate init(recreating old: Memory, at: String) {
        self.init(
            id: old.id, tier: old.tier, namespace: old.namespace, title: old.title, content: old.content,
            tags: old.tags, priority: old.priority, confidence: old.confidence, source: old.source, at: at,
            expiresAt: old.renewedExpiry(at: at), metadata: old.metadata)
    }
}
