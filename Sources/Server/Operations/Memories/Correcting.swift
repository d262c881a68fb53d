// Storing a correction together with the link to the memory that it supersedes.

import JSON

/// The fields of a correction. It has the namespace and the scope of the corrected memory.
public struct CorrectionInput: Sendable {
    public var content: String
    /// If nil, the beginning of the content.
    public var title: String?
    /// Tier, tags, priority and metadata default to those of the corrected memory.
    public var tier: Tier?
    public var tags: [String]?
    public var priority: Int?
    public var source: String?
    public var metadata: JSONValue?
    public var signature: MemorySignature?

    public init(content: String) { self.content = content }

    fileprivate func creation(correcting old: Memory) -> CreateInput {
        var input = CreateInput()
        input.content = content
        input.namespace = old.namespace
        input.tier = tier ?? old.tier
        input.tags = tags ?? old.tags
        input.priority = priority ?? old.priority
        input.source = source ?? input.source
        // A filter that found the old memory must find the correction too.
        input.metadata = metadata ?? .object(FactDetails(old).metadata)
        input.signature = signature
        if let title = title?.nonBlank { input.title = title } else { input.deriveTitle() }
        return input
    }
}

/// A stored correction, and what its writer should know.
public struct Correction: Sendable {
    public var memory: Memory
    /// The memories that say nearly the same as the corrected one, and are still current.
    public var copies: [Memory]
    public var warning: String?
}

extension MemoryOperations {
    /// Stores a memory that supersedes another, or queues it for approval. A title that is in use gets
    /// the new id as a suffix.
    /// - Parameter id: The id, or a unique prefix, of a memory that is not superseded yet.
    public func correct(
        id: String, _ correction: CorrectionInput, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<Correction>> {
        try check(Validation.id(id) ?? Validation.content(correction.content))
        let target = try await target(id, looksUp: true, caller)
        guard let old = target.match else { return try await firstOutcome(of: correction, caller) }
        let sent = correction.content
        var correction = correction
        if correction.title == nil, correction.signature == nil {
            correction.content = try await storedSpelling(
                of: correction.creation(correcting: old), in: old.namespace, except: old.id, caller.afterBarrier)
        }
        let input = correction.creation(correcting: old)
        let now = try await synchronizedNow()
        try check(input.validationError(at: now))
        let agentID = try agentID(of: caller)
        var store = input.command(
            id: freshID(), at: now, timeToLive: options.timeToLive, agentID: agentID,
            scope: old.metadataObject[MetadataKey.scope]?.stringValue, caller)
        // The old memory would be current again if it outlived its correction.
        if correction.tier == nil, let expiry = store.expiresAt {
            store.expiresAt = old.expiresAt.map { max($0, expiry) }
        }
        // A text that was remembered for a limited time does not become permanent by a correction.
        var commandOptions = CommandOptions()
        if correction.tier == nil, old.tier == .long, let expiry = old.expiresAt, ShownMemory(old).hasDerivedTitle {
            store.expiresAt = expiry
            commandOptions.explicitExpiryIDs = [store.id]
        }
        if correction.tier == .long, store.expiresAt == nil { commandOptions.explicitExpiryIDs = [store.id] }
        var command = CorrectCommand(id: target.id, store: store, caller: agentID)
        command.inherit(tags: correction.tags == nil, details: correction.metadata == nil)
        let committed = try await submit(.correct(command), caller, at: now, commandOptions: commandOptions)
        guard case .updated(let memory) = committed.outcome else { return try pendingResult(committed, .update) }
        // The prefix of a retry may match a newer memory, about which there is nothing to advise.
        if target.subject == nil, try await successor(of: old, caller.afterBarrier) == nil {
            return committed.with(.done(Correction(memory: memory, copies: [])))
        }
        var warnings = TextWarnings.all(for: sent, storedAs: memory.content, id: memory.id)
        if let end = memory.expiresAt, old.expiresAfter(end) {
            warnings.append("The correction expires at \(end), and the old text is then current again.")
        }
        if TextWarnings.dropsMost(of: old.content, for: memory.content) {
            warnings.append(
                "The old text said much more, and all of it now counts as outdated. "
                    + "Get \(old.id), and remember what is still true.")
        }
        let copies = await copies(of: old, correctedBy: memory, caller)
        return committed.with(
            .done(Correction(memory: memory, copies: copies, warning: warnings.joined(separator: " ").nonEmpty)))
    }

    /// Answers a retry whose id no longer names one memory. The command has an empty id, so it can write nothing.
    private func firstOutcome(
        of correction: CorrectionInput, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Governed<Correction>> {
        var input = CreateInput()
        input.content = correction.content
        input.deriveTitle()
        let agentID = try agentID(of: caller)
        let now = try await synchronizedNow()
        let store = input.command(
            id: freshID(), at: now, timeToLive: options.timeToLive, agentID: agentID, scope: nil, caller)
        let command = CorrectCommand(id: "", store: store, caller: agentID)
        let committed = try await submit(.correct(command), caller, at: now)
        guard case .updated(let memory) = committed.outcome else { return try pendingResult(committed, .update) }
        return committed.with(.done(Correction(memory: memory, copies: [])))
    }
}
