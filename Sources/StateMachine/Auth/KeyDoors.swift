// Authenticates a command's credential and checks its key's permissions, using the keys at the command's log index. A
// revocation therefore affects every later entry, however far behind the node that received the request was.
//
// A key restricts the two existing checks: namespaces that it cannot read are not visible, and policy evaluation denies
// writes where it cannot write. This file adds the checks that those two do not cover.

/// The result of authenticating the command being applied.
struct Admission {
    var credential: Credential?
    /// The permissions of the caller's key, or nil if no key restricts the command.
    var permit: Permit?
    /// The namespaces that are visible to the command, or nil for all.
    var namespaces: NamespaceSet?
    /// Whether the command only adds rows, in which case the `notify` permission is enough to write to an inbox.
    var isSending = false
}

extension Command {
    /// Whether nodes propose this command themselves, without a credential.
    public var isProposedByNodes: Bool {
        switch self {
        case .touch, .collect, .settle, .setVectors, .push, .notePeers, .askTime, .tellTime, .migrateRows: true
        case .setPassages, .modelStep: true
        case .purge(let purge): purge.countMax != nil
        default: false
        }
    }
}

extension ApplyContext {
    /// Checks the envelope's credential against the current keys, and sets `auth` and `caller` from it.
    /// - Returns: false if authentication fails.
    func admit(_ envelope: CommandEnvelope) -> Bool {
        admission = Admission(credential: envelope.credential)
        switch envelope.credential?.kind {
        case nil: return keys.mode != .required || envelope.command.isProposedByNodes
        case .keyless: return keys.mode != .required
        case .shared: return true
        case .peer: if case .push = envelope.command { return true } else { return false }
        case .key(let id):
            guard let permit = keys.permits[id], permit.key.isLive(at: entryTime) else { return false }
            admission.permit = permit
            admission.namespaces = permit.namespaces(for: .read)
            caller = permit.key.agentID
            switch envelope.command {
            case .push where permit.rights.contains(.sync):
                admission.permit = nil
                admission.namespaces = nil
            case .forget, .purge: admission.namespaces = permit.namespaces(for: .write)
            case .decide: admission.namespaces = permit.namespaces(for: .approve)
            case .storeBatch: admission.isSending = true
            default: break
            }
            return true
        }
    }

    func objection(toWritingIn namespace: String) -> String? {
        admission.permit?.objection(
            to: admission.isSending && MessageRow.isInbox(namespace) ? .notify : .write, in: namespace)
    }

    /// Checks the key's permission for a command. The switch has no default case, so a new command cannot be added
    /// without deciding which permission it needs.
    func objection(of permit: Permit, to command: Command) throws(StoreError) -> String? {
        func everywhere(_ role: Access) -> String? { permit.objection(to: role, in: Grant.everywhere) }
        switch command {
        case .link(let link): return try objection(toChanging: link.key.sourceID)
        case .signedLink(let signed): return try objection(toChanging: signed.link.key.sourceID)
        case .unlink(let link): return try objection(toChanging: link.sourceID)
        case .invalidate(let invalidation): return try objection(toChanging: invalidation.key.sourceID)
        case .registerEntity(let entity): return objection(toWritingIn: entity.namespace)
        case .forget(let forget): return forget.namespace.flatMap(objection(toWritingIn:))
        case .purge(let purge):
            return purge.countMax == nil ? terms.namespace.flatMap(objection(toWritingIn:)) : everywhere(.admin)
        case .setRegister(let register): return objection(toWritingIn: Permit.namespace(ofRegister: register.key))
        case .setStandard(let standard): return try objection(of: permit, toSetting: standard)
        case .clearStandard(let clear): return permit.objection(to: .admin, in: clear.namespace)
        case .subscribe(let hook): return permit.objection(to: .read, in: hook.namespaceFilter ?? Grant.everywhere)
        case .registerAgent(let agent): return objection(toActingFor: agent.agentID)
        case .signer(let signer): return objection(toActingFor: MemorySignature.agent(ofSigner: signer.name))
        case .collect: return everywhere(.write)
        case .push: return everywhere(.sync)
        case .useModel, .modelStep, .setPassages: return everywhere(.admin)
        // Only a node proposes a touch, for memories that the key has read.
        case .touch: return meta.hasIntegrityRules ? nil : everywhere(.admin)
        case .key, .notePeers, .importRows, .settle, .askTime, .tellTime, .migrateRows:
            return everywhere(.admin)
        // These commands check the permission for each row that they access.
        case .store, .storeBatch, .update, .delete, .governed, .decide, .archive, .restore, .consolidate, .mergeRows,
            .moveIn, .moveSigned, .unsubscribe:
            return nil
        // Clients cannot request this command. A node proposes it after a write that was allowed.
        case .setVectors: return nil
        }
    }

    func objection(toActingFor agent: String) -> String? {
        guard let permit = admission.permit, !permit.rights.contains(.admin),
            !agent.hasSameBytes(as: permit.key.agentID)
        else { return nil }
        return "\(Permit.objectionPrefix)it belongs to '\(permit.key.agentID)', not to '\(agent)'"
    }

    /// Checks the permission to change a memory. An invisible memory is not denied here, so that it is reported as not
    /// found.
    func objection(toChanging id: String) throws(StoreError) -> String? {
        try visibleMemory(id: id).flatMap { objection(toWritingIn: $0.memory.namespace) }
    }

    /// Refuses to adopt another agent's memory as the standard. Any writer can give a memory the tag or title of a
    /// standard, and as its author would then own the namespace.
    func refusal(ofAdopting memory: Memory) -> Outcome? {
        guard admission.permit != nil else { return nil }
        let isOwn = [asker, StandardRow.owner].contains { Authorship.isSame(memory.author, $0) }
        let writer = memory.metadataObject[Authorship.writerKey]?.stringValue ?? asker
        if isOwn, Authorship.isSame(writer, asker) { return nil }
        return .denied(
            reason: "memory \(memory.id), by somebody else, would become the standard: give an id, or delete it"
        )
    }

    private func objection(of permit: Permit, toSetting command: StandardCommand) throws(StoreError) -> String? {
        if let reason = permit.objection(to: .admin, in: command.namespace) { return reason }
        if let parent = command.parent, let reason = try objection(toParent: parent, of: spelled(command.namespace)) {
            return reason
        }
        if let id = command.memoryID {
            // Making a memory a standard stops ordinary writers in its namespace from changing it, so it needs `admin`
            // there.
            return try visibleMemory(id: id).flatMap { permit.objection(to: .admin, in: $0.memory.namespace) }
        }
        guard let id = try standard(of: spelled(command.namespace))?.memoryID, let held = try memory(id: id)?.memory,
            !permit.may(.write, in: held.namespace)
        else { return nil }
        return Permit.objectionPrefix + "it has no right 'write' where the memory of this standard is"
    }
}
