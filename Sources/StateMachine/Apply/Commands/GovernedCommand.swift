import JSON

/// This command is a write that the policy of its namespace may deny or queue. Only the state at its own index decides,
/// so that racing requests see one order.
public struct GovernedCommand: CommandDefinition {
    static let number: UInt8 = 16
    static let featureLevel = FeatureLevel.baseline

    public enum Action: Hashable, Sendable {
        case store(StoreCommand)
        case delete(DeleteCommand)
        case promote(PromoteCommand)

        public var kind: ActionKind {
            switch self {
            case .store: .store
            case .delete: .delete
            case .promote: .promote
            }
        }
    }
    public var action: Action
    /// Who asks; a claim that nothing attests.
    public var caller: String
    /// Id of the pending action, should the write be queued.
    public var pendingID: String
    public var at: String
    public init(action: Action, caller: String, pendingID: String, at: String) {
        self.action = action
        self.caller = caller
        self.pendingID = pendingID
        self.at = at
    }

    func write(to writer: inout ByteWriter) {
        writer.byte(action.kind.rawValue)
        switch action {
        case .store(let command): command.write(to: &writer)
        case .delete(let command): command.write(to: &writer)
        case .promote(let command): command.write(to: &writer)
        }
        writer.text(caller)
        writer.text(pendingID)
        writer.text(at)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        let raw = try reader.byte("action")
        guard let kind = ActionKind(rawValue: raw) else { throw reader.failure("action: \(raw) is unknown") }
        switch kind {
        case .store: action = .store(try StoreCommand(from: &reader))
        case .delete: action = .delete(try DeleteCommand(from: &reader))
        case .promote: action = .promote(try PromoteCommand(from: &reader))
        }
        caller = try reader.text("caller")
        pendingID = try reader.text("pending id")
        at = try reader.text("at")
    }

    mutating func spellNamespaces(in context: ApplyContext) throws(StoreError) {
        guard case .store(var store) = action else { return }
        try store.spellNamespaces(in: context)
        action = .store(store)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.governed(self) }
}

enum Verdict: Hashable {
    case allow
    case deny(String)
    case queue
}

extension ApplyContext {
    func governed(_ command: GovernedCommand) throws(StoreError) -> Outcome {
        caller = command.caller
        let target: MemoryRow?
        let namespace: String
        let judged: Verdict
        switch command.action {
        case .store(let store):
            target = nil
            namespace = store.namespace
            judged = try verdict(on: store, in: namespace, by: command.caller)
            if judged == .allow || judged == .queue, let refusal = try refusal(ofSigning: store, isSent: true) {
                return refusal
            }
        case .delete(let delete):
            guard let row = try visibleMemory(id: delete.id) else { return .notFound }
            if let expected = delete.expectedVersion, expected != row.memory.version {
                return .versionConflict(current: row.memory)
            }
            target = row
            namespace = row.memory.namespace
            judged = try verdict(onRemoving: row.memory, by: command.caller)
        case .promote(let promote):
            guard let row = try visibleMemory(id: promote.id) else { return .notFound }
            target = row
            (judged, namespace) = try verdict(on: promote, of: row.memory, by: command.caller)
        }
        switch judged {
        case .allow:
            return try perform(command.action, caller: command.caller)
        case .deny(let reason):
            return .denied(reason: reason)
        case .queue:
            return try queue(command, namespace: namespace, target: target?.memory)
        }
    }

    func perform(_ action: GovernedCommand.Action, caller: String) throws(StoreError) -> Outcome {
        switch action {
        case .store(let command):
            return try announce(command, caller: caller)
        case .delete(let command):
            return try delete(command)
        case .promote(let command):
            return try promote(command)
        }
    }

    /// Only the exact namespace's own standard counts; what is no policy allows everything.
    func verdict(
        _ action: ActionKind, in namespace: String, caller: String, target: Memory?
    ) throws(StoreError) -> Verdict {
        if let objection = objection(toWritingIn: namespace) { return .deny(objection) }
        guard let (policy, standard) = try policy(of: namespace) else { return .allow }
        switch policy.level(action) {
        case .any:
            return .allow
        case .registered:
            return try isRegistered(caller)
                ? .allow : .deny("governance: caller '\(caller)' is not a registered agent")
        case .owner:
            // A stored row has no owner yet: the one of the standard decides.
            let owned = target ?? standard
            guard let owner = MetadataFields(metadata: owned.metadata).agentID else {
                return .deny("governance: owner-level action has no resolvable owner")
            }
            return owner.hasSameBytes(as: caller)
                ? .allow : .deny("governance: caller '\(caller)' is not the owner ('\(owner)')")
        case .approve:
            return .queue
        }
    }

    func policy(of namespace: String) throws(StoreError) -> (policy: GovernancePolicy, standard: Memory)? {
        guard standardsCount > 0, let standard = try standard(of: namespace),
            let memory = try memory(id: standard.memoryID)?.memory,
            let value = memory.metadataObject["governance"], !value.isNull
        else { return nil }
        do throws(GovernancePolicy.Problem) {
            var policy = try GovernancePolicy(value)
            // Earlier levels passed over the field, and their entries have to come to the same rows.
            if !meta.hasKeys { policy.demandsSignature = false }
            return (policy, memory)
        } catch {
            return nil
        }
    }

    /// Exact case; an expired registration counts, as it is one until it is collected.
    func isRegistered(_ agent: String) throws(StoreError) -> Bool {
        try memory(namespace: AgentRow.namespace, title: AgentRow.title(agent)) != nil
    }

    private func queue(_ command: GovernedCommand, namespace: String, target: Memory?) throws(StoreError) -> Outcome {
        // Ids are drawn at random by the nodes, so nothing but a hostile proposer repeats one; it must not stop the
        // cluster.
        let isTaken = try row("SELECT 1 FROM pending WHERE id = ?1", [.text(command.pendingID)]) { _ in true } ?? false
        if isTaken { return .idTaken(id: command.pendingID) }
        let payload: JSONObject
        switch command.action {
        case .store(let store):
            payload = store.memory(version: 0).jsonObject
        case .delete:
            payload = JSONObject([("id", .string(target?.id ?? "")), ("title", .string(target?.title ?? ""))])
        case .promote(let promote):
            var object = JSONObject([("id", .string(promote.id))])
            if let to = promote.toNamespace { object["to_namespace"] = .string(to) }
            payload = object
        }
        var bytes = ByteWriter(capacity: 512)
        command.write(to: &bytes)
        if meta.hasRules { terms.write(to: &bytes) }
        try insert(
            .pending,
            PendingRow(
                number: Int64(bitPattern: index), id: command.pendingID, action: command.action.kind,
                memoryID: target?.id, namespace: namespace, payload: payload.text, command: bytes.bytes,
                requestedBy: command.caller, requestedAt: command.at, status: PendingRow.pending, decidedBy: nil,
                decidedAt: nil, approvals: "[]"
            ).values)
        try record(.queued, id: command.pendingID, other: namespace)
        return .queued(pendingID: command.pendingID, memoryID: target?.id)
    }
}

/// What a policy can deny or queue. Raw values are part of the command encoding.
public enum ActionKind: UInt8, Sendable, CaseIterable {
    case store = 1
    case delete = 2
    case promote = 3
    public var name: String { "\(self)" }
}
