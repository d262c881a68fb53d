// Authenticates a command's credential and checks its key's permissions, using the keys at the command's log index. A
// revocation therefore affects every later entry, however far behind the node that received the request was.
//
// Visibility checks hide the namespaces that a key cannot read, and policy evaluation denies writes where it cannot
// write. This file checks the remaining permissions.

/// The result of authenticating the command being applied.
package struct AuthContext {
    var credential: Credential?
    /// The permissions of the caller's key, or nil if no key restricts the command.
    package var permit: Permit?
    /// The namespaces that are visible to the command, or nil for all.
    package var namespaces: NamespaceSet?
    /// Whether the command only adds rows, in which case the `notify` permission is enough to write to an inbox.
    var isSending = false
    /// Whether the action being evaluated is a step of an undo: a revert, or a deletion with `as_owner`.
    var isUndoing = false
    package var registration = RemoteRegistration()
}

extension Command {
    /// Whether nodes propose this command themselves, without a credential.
    public var isProposedByNodes: Bool {
        switch self {
        case .touch, .collect, .settleDeliveries, .setVectors, .push, .recordProgress, .requestTime, .reportTime,
            .migrateRows:
            true
        case .setPassages, .model(.step), .reportScrub, .trimHistory: true
        case .ageLeases, .endLeases: true
        case .renewRecords, .collectRecords, .setRecordPassages: true
        case .purge(let purge): purge.countMax != nil
        case .fleet(let command): command.isProposedByNodes
        case .store, .storeBatch, .update, .delete, .setRegister, .governed, .decide, .link, .unlink, .invalidate,
            .registerEntity, .setStandard, .clearStandard, .registerAgent, .archive, .restore, .forget, .consolidate,
            .importRows, .subscribe, .unsubscribe, .mergeRows, .fullImport, .key, .signer, .signedLink, .signedImport,
            .lease, .retention, .capacity, .revert, .correct, .remember, .removeRequest, .erase, .writeRecords,
            .eraseRecords, .importRecords, .model(.use), .model(.choice):
            false
        }
    }
}

extension ApplyContext {
    /// Checks the envelope's credential against the current keys, and sets `entry.auth` and `entry.caller` from it.
    /// - Returns: false if authentication fails.
    func authenticate(_ envelope: CommandEnvelope) -> Bool {
        entry.auth.credential = envelope.credential
        entry.auth.registration = RemoteRegistration(
            agent: envelope.caller, isRegistered: envelope.credential?.isRegistered)
        switch envelope.credential?.kind {
        case nil: return keys.mode != .required || envelope.command.isProposedByNodes
        case .keyless: return keys.mode != .required
        case .shared: return true
        case .peer: if case .push = envelope.command { return true } else { return false }
        case .key:
            let found = envelope.credential.flatMap(keys.permit(for:))
            guard let permit = found, permit.key.isActive(at: entry.time) else { return false }
            entry.auth.permit = permit
            entry.auth.namespaces = permit.namespaces(for: .read)
            entry.caller = permit.key.agentID
            switch envelope.command {
            case .push where permit.permissions.contains(.sync):
                entry.auth.permit = nil
                entry.auth.namespaces = nil
            case .forget, .purge: entry.auth.namespaces = permit.namespaces(for: .write)
            case .decide, .removeRequest: entry.auth.namespaces = permit.namespaces(for: .approve)
            case .storeBatch: entry.auth.isSending = true
            default: break
            }
            return true
        }
    }

    func denialReason(forWritingIn namespace: String) -> String? {
        entry.auth.permit?.denialReason(
            for: entry.auth.isSending && MessageRow.isInbox(namespace) ? .notify : .write, in: namespace)
    }

    /// Checks the key's permission for a command. The switch has no default case, so a new command cannot be added
    /// without deciding which permission it needs.
    func denialReason(of permit: Permit, for command: Command) throws(StoreError) -> String? {
        func everywhere(_ role: Access) -> String? { permit.denialReason(for: role, in: Grant.everywhere) }
        switch command {
        case .link(let link): return try denialReason(forChanging: link.key.sourceID)
        case .signedLink(let signed): return try denialReason(forChanging: signed.link.key.sourceID)
        case .unlink(let link): return try denialReason(forChanging: link.sourceID)
        case .invalidate(let invalidation): return try denialReason(forChanging: invalidation.key.sourceID)
        case .registerEntity(let entity): return denialReason(forWritingIn: entity.namespace)
        case .forget(let forget): return forget.namespace.flatMap(denialReason(forWritingIn:))
        case .purge(let purge):
            return purge.countMax == nil
                ? entry.options.namespace.flatMap(denialReason(forWritingIn:)) : everywhere(.admin)
        case .setRegister(let register): return denialReason(forWritingIn: Permit.namespace(ofRegister: register.key))
        case .lease(let lease): return denialReason(forWritingIn: lease.name)
        case .ageLeases, .endLeases: return everywhere(.admin)
        case .importRecords(let rows): return rows.denialReason(of: permit)
        case .writeRecords(let write): return write.denialReason(of: permit)
        case .renewRecords, .collectRecords, .setRecordPassages: return everywhere(.admin)
        case .setStandard(let standard): return try denialReason(of: permit, forSetting: standard)
        case .clearStandard(let clear): return permit.denialReason(for: .admin, in: clear.namespace)
        case .subscribe where permit.token != nil:
            return Permit.denialPrefix + "a subscription would outlive this token; use a stored key, or a watch"
        case .subscribe(let hook): return permit.denialReason(for: .read, in: hook.namespaceFilter ?? Grant.everywhere)
        case .registerAgent(let agent): return denialReason(forActingAs: agent.agentID)
        case .signer(let signer): return denialReason(forActingAs: MemorySignature.agent(ofSigner: signer.name))
        case .collect: return everywhere(.write)
        case .push: return everywhere(.sync)
        // The erasure checks the namespace of its memory.
        case .erase where meta.has(.subtreeAdminErases) && permit.administersOnlySubtrees: return nil
        case .eraseRecords(let erase) where meta.has(.subtreeAdminErases):
            return permit.denialReason(for: .admin, inAllOf: erase.selection)
        case .erase, .eraseRecords, .reportScrub: return everywhere(.admin)
        case .model, .setPassages, .retention, .capacity, .trimHistory, .fleet:
            return everywhere(.admin)
        // Only a node proposes a touch (the record of a recall), for memories that the key has read.
        case .touch: return meta.has(.mergeAndAuthFixes) ? nil : everywhere(.admin)
        case .key, .recordProgress, .importRows, .settleDeliveries, .requestTime, .reportTime, .migrateRows:
            return everywhere(.admin)
        // These commands check the permission for each row that they access.
        case .store, .storeBatch, .update, .delete, .governed, .decide, .archive, .restore, .consolidate, .mergeRows,
            .fullImport, .signedImport, .unsubscribe, .revert, .correct, .remember, .removeRequest:
            return nil
        // Clients cannot request this command. A node proposes it after a write that was allowed.
        case .setVectors: return nil
        }
    }

    func denialReason(forActingAs agent: String) -> String? {
        guard let permit = entry.auth.permit, !permit.permissions.contains(.admin),
            !agent.hasSameBytes(as: permit.key.agentID)
        else { return nil }
        return "\(Permit.denialPrefix)it belongs to '\(permit.key.agentID)', not to '\(agent)'"
    }

    /// Checks the permission to change a memory. An invisible memory is not denied here, so that it is reported as not
    /// found.
    func denialReason(forChanging id: String) throws(StoreError) -> String? {
        try visibleMemory(id: id).flatMap { denialReason(forWritingIn: $0.memory.namespace) }
    }

    /// Refuses to adopt another agent's memory as a namespace's standard (its instructions and policy). Any writer can
    /// give a memory the tag or title of a standard, and as its author would then own the namespace.
    func refusal(ofAdopting memory: Memory) -> Outcome? {
        guard entry.auth.permit != nil else { return nil }
        let isOwn = [callerName, StandardRow.owner].contains { Authorship.isSameAgent(memory.author, $0) }
        let writer = memory.metadataObject[MetadataKey.writer]?.stringValue ?? callerName
        if isOwn, Authorship.isSameAgent(writer, callerName) { return nil }
        return .denied(
            reason: "memory \(memory.id), by somebody else, would become the standard: give an id, or delete it"
        )
    }

    private func denialReason(of permit: Permit, forSetting command: StandardCommand) throws(StoreError) -> String? {
        if let reason = permit.denialReason(for: .admin, in: command.namespace) { return reason }
        if let parent = command.parent,
            let reason = try denialReason(forParent: parent, of: storedSpelling(command.namespace))
        {
            return reason
        }
        if let id = command.memoryID {
            // Making a memory a standard stops ordinary writers in its namespace from changing it, so it needs `admin`
            // there.
            return try visibleMemory(id: id).flatMap { permit.denialReason(for: .admin, in: $0.memory.namespace) }
        }
        guard let id = try standard(of: storedSpelling(command.namespace))?.memoryID,
            let held = try memory(id: id)?.memory,
            !permit.may(.write, in: held.namespace)
        else { return nil }
        return Permit.denialPrefix + "it has no right 'write' where the memory of this standard is"
    }
}
