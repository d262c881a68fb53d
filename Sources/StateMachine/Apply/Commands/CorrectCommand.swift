import JSON

/// Stores a new memory next to an existing one, and links it as that memory's successor. Both happen or neither.
///
/// The correction displaces the memory in recall, so policies treat it as an edit of that memory.
public struct CorrectCommand: CommandDefinition {
    static let number: UInt8 = 103
    static let featureLevel = FeatureLevel.history
    /// The number of Unicode scalars kept of a title that needs a suffix.
    fileprivate static let titleScalarsMax = 200

    /// The memory to supersede.
    public var id: String
    /// The correction. Its namespace is ignored.
    public var store: StoreCommand
    public var caller: String
    /// Whether apply gives the correction the tags of the old memory, from feature level 16 on.
    public private(set) var inheritsTags = false
    /// The same for the members of its metadata that the caller has set (`FactDetails`).
    public private(set) var inheritsDetails = false

    public init(id: String, store: StoreCommand, caller: String) {
        self.id = id
        self.store = store
        self.caller = caller
    }

    var requiredLevel: UInt16 { inheritsTags || inheritsDetails ? FeatureLevel.portableJSON : Self.featureLevel }

    /// Removes what the correction has copied from the old memory, and has apply copy it instead. The entry then holds
    /// nothing of that memory, which may be erased before the entry reaches the log.
    public mutating func inherit(tags: Bool, details: Bool) {
        inheritsTags = tags
        inheritsDetails = details
        if tags { store.tags = [] }
        guard details, var metadata = MetadataFields.object(store.metadata) else { return }
        for member in FactDetails(metadata: metadata, tags: []).metadata.members { metadata[member.key] = nil }
        store.metadata = metadata.text
    }

    /// Returns the correction with the fields that it inherits.
    fileprivate func completed(correcting old: Memory) -> StoreCommand {
        var sent = store
        sent.namespace = old.namespace
        if inheritsTags { sent.tags = old.tags }
        guard inheritsDetails else { return sent }
        var metadata = MetadataFields.object(store.metadata) ?? JSONObject()
        for member in FactDetails(old).metadata.members { metadata[member.key] = member.value }
        sent.metadata = metadata.text
        return sent
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        store.write(to: &writer)
        writer.text(caller)
        // Earlier levels end here.
        if inheritsTags || inheritsDetails { writer.byte((inheritsTags ? 1 : 0) | (inheritsDetails ? 2 : 0)) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        store = try StoreCommand(from: &reader)
        caller = try reader.text("caller")
        guard reader.remaining > 0 else { return }
        let flags = try reader.byte("inherited fields")
        guard (1...3).contains(flags) else { throw reader.failure("inherited fields: \(flags) is unknown") }
        inheritsTags = flags & 1 != 0
        inheritsDetails = flags & 2 != 0
    }

    /// - Returns: `updated` with the new memory, `queued`, or a refusal.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.correct(self) }
}

extension ApplyContext {
    fileprivate func correct(_ command: CorrectCommand) throws(StoreError) -> Outcome {
        entry.caller = command.caller
        guard let old = try visibleMemory(id: command.id)?.memory, try !isExpired(old, at: command.store.at) else {
            return .notFound
        }
        let sent = command.completed(correcting: old)
        let titled = try withFreeTitle(sent)
        let decision =
            try meta.has(.historyFixes)
            ? evaluate(superseding: old)
            : evaluate(titled, in: old.namespace, by: callerName).and(evaluate(overwriting: old, by: callerName))
        if decision.needsApproval, !meta.has(.historyFixes) {
            return .denied(
                reason: "governance: this needs approval, which a correction cannot wait for; update the memory instead"
            )
        }
        if case .deny(let reason) = decision { return .denied(reason: reason) }
        if let refusal = try refusal(ofSigning: titled, isSent: true) { return refusal }
        if try titleHolder(titled.namespace, titled.title, at: sent.at) != nil { return .idTaken(id: sent.id) }
        if let refusal = try refusal(ofSuperseded: old, at: sent.at) { return refusal }
        guard decision.needsApproval else { return try store(titled, superseding: old.id) }
        entry.options.variant = .correction(of: old.id)
        // An approval gives the memory a new id, so the request can have this one.
        let request = GovernedCommand(action: .store(sent), caller: callerName, pendingID: sent.id, at: sent.at)
        return try queue(request, namespace: old.namespace, target: old)
    }

    /// A store under a title that is in use would replace that memory's text.
    func withFreeTitle(_ sent: StoreCommand) throws(StoreError) -> StoreCommand {
        guard try titleHolder(sent.namespace, sent.title, at: sent.at) != nil else { return sent }
        var store = sent
        store.title = "\(String(sent.title.unicodeScalars.prefix(CorrectCommand.titleScalarsMax))) (\(sent.id))"
        return store
    }

    func store(_ sent: StoreCommand, superseding id: String) throws(StoreError) -> Outcome {
        let copies = try currentCopies(of: id, at: sent.at)
        var correction = sent
        if copies.contains(where: { $0.priority == RememberCommand.pinnedPriority }) {
            correction.priority = RememberCommand.pinnedPriority
        }
        let outcome =
            if let merged = try merge(correction, superseding: id) { merged } else {
                try storeAndNotify(withFindableTitle(correction), caller: callerName)
            }
        guard case .stored(let newID, _, let isNew) = outcome else { return outcome }
        let targets = [id] + copies.map(\.id).filter { !$0.hasSameBytes(as: newID) }
        if meta.has(.revertTakesBackLinks), !isNew, let reused = try memory(id: newID)?.memory,
            reused.version == version
        {
            for target in targets { try link(written: reused, superseding: target) }
            return .updated(reused)
        }
        for target in targets {
            let key = LinkKey(sourceID: newID, targetID: target, relation: SuccessorChains.relation)
            _ = try link(LinkCommand(key: key, at: correction.at))
        }
        return try memory(id: newID).map { .updated($0.memory) } ?? outcome
    }

    /// Replaces the id in a derived title by a suffix under which `remember` finds the fact.
    private func withFindableTitle(_ correction: StoreCommand) throws(StoreError) -> StoreCommand {
        var store = correction.withoutIDInTitle
        guard meta.has(.detailsSeparateFacts), store != correction, !correction.metadata.mayHoldSignature,
            MetadataFields.object(correction.metadata)?[MetadataKey.derivedTitle] != nil,
            let title = try lookUp(textAndDetailsOf: store).freeTitle
        else { return correction }
        store.title = title
        return store
    }

    /// From feature level 13 on, a correction without a title of its own reuses a memory that already has its text.
    /// - Returns: nil if there is none, or if it cannot take the correction's other fields.
    private func merge(_ correction: StoreCommand, superseding id: String) throws(StoreError) -> Outcome? {
        guard meta.has(.historyFixes), let sent = MetadataFields.object(correction.metadata),
            sent[MetadataKey.derivedTitle] != nil
        else { return nil }
        guard let known = try memory(reusedBy: correction.withoutIDInTitle, of: id), !known.id.hasSameBytes(as: id),
            known.metadataObject[MetadataKey.scope] == sent[MetadataKey.scope], !correction.metadata.mayHoldSignature
        else { return nil }
        var metadata = known.metadataObject
        for member in sent.members where member.key != MetadataKey.author {
            // The new text was said on its own occasion.
            if meta.has(.correctionReachesCopies), MetadataKey.namesOccasion(member.key), metadata[member.key] != nil {
                continue
            }
            guard metadata[member.key] ?? member.value == member.value else { return nil }
            metadata[member.key] = member.value
        }
        var update = UpdateCommand(id: known.id, at: correction.at)
        if metadata != known.metadataObject { update.metadata = metadata.text }
        if correction.priority > known.priority { update.priority = correction.priority }
        if !correction.tags.allSatisfy(known.tags.contains) { update.tags = correction.tags }
        guard update.tags == nil || known.tags.isEmpty, metadata.text.utf8.count <= ApplyLimits.metadataBytesMax
        else { return nil }
        if try allowsAtOnce(update, of: known) {
            guard case .updated = try self.update(update) else { return nil }
        } else if update != UpdateCommand(id: known.id, at: correction.at) {
            return nil
        }
        return .stored(id: known.id, version: version, created: false)
    }

    /// Checks a correction again, because its memory or the policies may have changed while it waited.
    func refusal(ofApproving row: PendingRow, correcting id: String, at: String) throws(StoreError) -> Outcome? {
        guard let old = try memory(id: id)?.memory, try !isExpired(old, at: at) else {
            return .refused(.memoryMissing, detail: id)
        }
        guard old.namespace.hasSameBytes(as: row.namespace) else { return .refused(.outdatedRequest, detail: id) }
        if case .deny(let reason) = try reevaluate(row) { return .denied(reason: reason) }
        return try refusal(ofSuperseded: old, at: at)
    }

    /// A second correction of one memory would leave two current versions.
    private func refusal(ofSuperseded old: Memory, at: String) throws(StoreError) -> Outcome? {
        try successors(of: old, at: at).last.map { .refused(.superseded, detail: $0.id) }
    }
}

extension StoreCommand {
    fileprivate var withoutIDInTitle: Self {
        var plain = self
        let suffix = " (\(id))".utf8
        if title.utf8.reversed().starts(with: suffix.reversed()) {
            plain.title = String(decoding: title.utf8.dropLast(suffix.count), as: UTF8.self)
        }
        return plain
    }
}
