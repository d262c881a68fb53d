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

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.varint(version)
        writer.optional(expectedVersion) { $0.varint($1) }
        for text in [caller, pendingID, at] { writer.text(text) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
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
    /// The write that a revert comes to.
    package enum RevertWrite {
        case perform(GovernedCommand.Action, state: Memory)
        case restore
        case refuse(Outcome)
    }

    /// Whether the current store, update or restore brings back a version exactly, with its tier and expiry.
    var isReverting: Bool { entry.options.revertedVersion != nil && meta.has(.historyFixes) }

    /// Returns the version that is being brought back. The history may have dropped it during a wait for approval.
    func revertedState(of id: String) throws(StoreError) -> Memory? {
        guard let version = entry.options.revertedVersion else { return nil }
        return try database.version(version, of: id)
    }

    fileprivate func revert(_ command: RevertCommand) throws(StoreError) -> Outcome {
        let outcome: Outcome
        switch try prepare(command) {
        case .refuse(let refusal): return refusal
        case .restore: outcome = try restore(RestoreCommand(id: command.id, at: command.at))
        case .perform(let action, let old):
            // A store would replace that memory's text.
            if action.kind == .store, let holder = try titleHolder(old.namespace, old.title, at: command.at) {
                guard try canSee(holder) else {
                    return .denied(reason: "the title belongs to a memory that is not visible")
                }
                return .titleTaken(title: old.title, namespace: old.namespace, ownerID: holder.id)
            }
            outcome = try governed(
                GovernedCommand(action: action, caller: command.caller, pendingID: command.pendingID, at: command.at))
            if action.kind == .update { return outcome }
        }
        return try memory(id: command.id).map { .updated($0.memory) } ?? outcome
    }

    /// Chooses the write for a revert, and sets its `options`. It changes no row, so an undo plan uses it too.
    package func prepare(_ command: RevertCommand) throws(StoreError) -> RevertWrite {
        let missing = RevertWrite.refuse(.refused(.versionMissing, detail: String(command.version)))
        guard let kept = try database.version(command.version, of: command.id), try canSee(kept) else { return missing }
        if meta.has(.historyFixes) {
            entry.options.revertedVersion = kept.version
            entry.options.explicitExpiryIDs = try hadExplicitExpiry(kept) ? [kept.id] : []
        }
        let old = try withOwnSignatureOnly(placedOnThisShard(kept))
        if let live = try memory(id: command.id)?.memory {
            return .perform(.update(try update(of: live, to: old, command)), state: old)
        }
        if isReverting, let place = try lastPlace(of: command.id), try !canSee(place: place) { return missing }
        if let expected = command.expectedVersion, try database.lastWrite(of: command.id)?.version != expected {
            return .refuse(.refused(.changedSince, detail: command.id))
        }
        guard try isInArchive(kept), let archived = try archivedRow(command.id)?.memory else {
            if let refusal = try refusal(ofRelinking: command.id) { return .refuse(refusal) }
            return .perform(.store(StoreCommand(recreating: old, at: command.at)), state: old)
        }
        guard try canSee(archived) else { return .refuse(.notFound) }
        return try refusal(ofRestoring: archived, asPermanent: false).map { .refuse($0) } ?? .restore
    }

    /// Whether the archive has this state of a removed memory. A consolidation archives its sources, although it records
    /// their deletion.
    func isInArchive(_ state: Memory) throws(StoreError) -> Bool {
        if try database.archivedVersion(of: state.id)?.version == state.version { return true }
        return try isConsolidated(state)
    }

    /// Returns the update that restores `old`. Below feature level 13 it neither lowers the tier nor shortens the TTL.
    private func update(of live: Memory, to old: Memory, _ command: RevertCommand) throws(StoreError) -> UpdateCommand {
        var update = UpdateCommand(
            id: live.id, content: old.content, tags: old.tags, priority: old.priority, confidence: old.confidence,
            metadata: old.metadata, at: command.at, expectedVersion: command.expectedVersion)
        if !old.title.hasSameBytes(as: live.title) { update.title = try title(revertingTo: old, at: command.at) }
        if !old.namespace.hasSameBytes(as: live.namespace) { update.namespace = old.namespace }
        if isReverting {
            guard try !keepsLifetime(live, over: old, at: command.at) else { return update }
            if old.tier != live.tier { update.tier = old.tier }
            let expiry = old.renewedExpiry(at: command.at)
            if expiry != live.expiresAt { update.expiresAt = expiry ?? "" }
            return update
        }
        let hasExpired = try isExpired(live, at: command.at)
        let wasShortened = live.expiresAt.map { expiry in
            old.expiresAt.map { Timestamp.isLater($0, than: expiry) } ?? true
        }
        if hasExpired || wasShortened == true {
            update.expiresAt = old.renewedExpiry(at: command.at) ?? ""
        }
        return update
    }

    /// Whether the tier and expiry stay as they are. A standard is permanent, and a revert takes back writes, not what
    /// recalls have added to a default TTL.
    private func keepsLifetime(_ live: Memory, over old: Memory, at: String) throws(StoreError) -> Bool {
        if try isProtectedStandard(live) { return true }
        guard let end = old.expiresAt, entry.options.explicitExpiryIDs.isEmpty, live.expiresAfter(end),
            live.expiresAfter(at),
            try !hasExplicitExpiry(id: live.id, expiry: live.expiresAt)
        else { return false }
        if live.expiresAt != nil {
            return live.tier == old.tier && (live.accessCount > old.accessCount || !old.expiresAfter(at))
        }
        guard old.tier == .mid else { return false }
        let promotion = try changeNumbers(of: live.id, where: "detail = '\(Change.promotedByRecall)'").last
        return try promotion ?? 0 >= database.firstChange(of: live.id, fromVersion: old.version + 1)
    }

    /// Removes a signature that the caller could not send itself, because a revert is the caller's own write.
    private func withOwnSignatureOnly(_ memory: Memory) throws(StoreError) -> Memory {
        var metadata = memory.metadataObject
        if try denialReason(forSignatureOf: memory) != nil { metadata[MetadataKey.signature] = nil }
        var result = memory
        result.metadata = metadata.text
        return result
    }
}

extension Memory {
    /// Returns the expiry for a state that is brought back: its own if that has not passed, or else the same TTL again.
    func renewedExpiry(at: String) -> String? {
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
