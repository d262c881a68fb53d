// Apply judges the key of a command again, by the keys of its own index. So a revocation holds for every later entry,
// however far behind the node was that took the request.
//
// A key narrows the two rules that exist anyway: what it cannot read is not visible, and where it cannot write every
// verdict denies. This file adds what those two do not cover.

/// What the credential of the command being applied comes to.
struct Admission {
    var credential: Credential?
    /// nil: no key narrows the command.
    var permit: Permit?
    /// What exists for the command.
    var namespaces: NamespaceSet?
    /// The command only adds rows, so the right to notify is enough for an inbox.
    var isSending = false
}

extension Command {
    /// Nodes propose these by themselves, without a credential.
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
    /// - Returns: false when the caller is not let in at this index.
    func admit(_ envelope: CommandEnvelope) -> Bool {
        admission = Admission(credential: envelope.credential)
        switch envelope.credential?.kind {
        case nil: return keys.mode != .required || envelope.command.isProposedByNodes
        case .keyless: return keys.mode != .required
        case .shared: return true
        case .peer: if case .push = envelope.command { return true } else { return false }
        case .key(let id):
            guard let permit = keys.permits[id], permit.key.isLive(at: entryTime) else { return false }
            (admission.permit, admission.namespaces) = (permit, permit.namespaces(for: .read))
            caller = permit.key.agentID
            switch envelope.command {
            case .push where permit.rights.contains(.sync): (admission.permit, admission.namespaces) = (nil, nil)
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

    /// The list has no default, so a new command cannot be added without saying which right it needs.
    func objection(of permit: Permit, to command: Command) throws(StoreError) -> String? {
        func everywhere(_ role: Access) -> String? { permit.objection(to: role, in: Grant.everywhere) }
        switch command {
        case .link(let link): return try objection(toChanging: link.key.sourceID)
        case .signedLink(let signed): return try objection(toChanging: signed.link.key.sourceID)
        case .unlink(let link): return try objection(toChanging: link.sourceID)
        case .invalidate(let end): return try objection(toChanging: end.key.sourceID)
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
        // These ask about each row that they reach.
        case .store, .storeBatch, .update, .delete, .governed, .decide, .archive, .restore, .consolidate, .mergeRows,
            .moveIn, .moveSigned, .unsubscribe:
            return nil
        // No request says this: a node adds it to a write that was allowed.
        case .setVectors: return nil
        }
    }

    func objection(toActingFor agent: String) -> String? {
        guard let permit = admission.permit, !permit.rights.contains(.admin),
            !agent.hasSameBytes(as: permit.key.agentID)
        else { return nil }
        return "\(Permit.objectionPrefix)it belongs to '\(permit.key.agentID)', not to '\(agent)'"
    }

    /// What is not visible gets no objection, so that it is answered like what does not exist.
    func objection(toChanging id: String) throws(StoreError) -> String? {
        try visibleMemory(id: id).flatMap { objection(toWritingIn: $0.memory.namespace) }
    }

    /// Any writer can give a memory the tag or the title of a standard, and as its author would own the namespace.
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
        if let objection = permit.objection(to: .admin, in: command.namespace) { return objection }
        if let parent = command.parent, let objection = try objection(toParent: parent, of: spelled(command.namespace))
        {
            return objection
        }
        if let id = command.memoryID {
            // Being a standard takes a memory out of the hands of those who write where it is.
            return try visibleMemory(id: id).flatMap { permit.objection(to: .admin, in: $0.memory.namespace) }
        }
        guard let id = try standard(of: spelled(command.namespace))?.memoryID, let held = try memory(id: id)?.memory,
            !permit.may(.write, in: held.namespace)
        else { return nil }
        return Permit.objectionPrefix + "it has no right 'write' where the memory of this standard is"
    }
}
