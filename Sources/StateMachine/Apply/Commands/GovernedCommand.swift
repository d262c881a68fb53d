import JSON

/// A store, delete or promote that the namespace's policy may deny or queue for approval. The decision depends only on
/// the state at the command's log index, so concurrent requests are evaluated in one order.
public struct GovernedCommand: CommandDefinition {
    static let number: UInt8 = 16
    static let featureLevel = FeatureLevel.baseline

    /// The write to execute if the policy allows it.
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
    /// The calling agent's name, which this command does not authenticate.
    public var caller: String
    /// The id that the pending action gets if the write is queued.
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

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        guard case .store(var store) = action else { return }
        try store.normalizeNamespaces(in: context)
        action = .store(store)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.governed(self) }
}

/// The result of evaluating a policy: allow, deny with a reason, or queue for approval.
enum PolicyDecision: Hashable {
    case allow
    case deny(String)
    case queue
}

extension ApplyContext {
    func governed(_ command: GovernedCommand) throws(StoreError) -> Outcome {
        caller = command.caller
        let target: MemoryRow?
        let namespace: String
        let decision: PolicyDecision
        switch command.action {
        case .store(let store):
            target = nil
            namespace = store.namespace
            decision = try evaluate(store, in: namespace, by: command.caller)
            if decision == .allow || decision == .queue, let refusal = try refusal(ofSigning: store, isSent: true) {
                return refusal
            }
        case .delete(let delete):
            guard let row = try visibleMemory(id: delete.id) else { return .notFound }
            if let expected = delete.expectedVersion, expected != row.memory.version {
                return .versionConflict(current: row.memory)
            }
            target = row
            namespace = row.memory.namespace
            decision = try evaluate(removing: row.memory, by: command.caller)
        case .promote(let promote):
            guard let row = try visibleMemory(id: promote.id) else { return .notFound }
            target = row
            (decision, namespace) = try evaluate(promote, of: row.memory, by: command.caller)
        }
        switch decision {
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
            return try storeAndNotify(command, caller: caller)
        case .delete(let command):
            return try delete(command)
        case .promote(let command):
            return try promote(command)
        }
    }

    /// Evaluates the key's write permission and the policy of exactly this namespace. Policies are not inherited, and a
    /// missing or invalid policy allows everything.
    func evaluate(
        _ action: ActionKind, in namespace: String, caller: String, target: Memory?
    ) throws(StoreError) -> PolicyDecision {
        if let reason = denialReason(forWritingIn: namespace) { return .deny(reason) }
        guard let (policy, standard) = try policy(of: namespace) else { return .allow }
        switch policy.level(action) {
        case .any:
            return .allow
        case .registered:
            return try isRegistered(caller)
                ? .allow : .deny("governance: caller '\(caller)' is not a registered agent")
        case .owner:
            // A new memory has no owner yet, so the owner of the namespace's standard (the memory that holds the
            // policy) applies.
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
        do throws(GovernancePolicy.ParseError) {
            var policy = try GovernancePolicy(value)
            // Feature levels below 5 ignored this field, and their entries must replay to the same rows.
            if !meta.hasKeys { policy.requiresSignature = false }
            return (policy, memory)
        } catch {
            return nil
        }
    }

    /// Whether the agent is registered, compared case-sensitively. An expired registration counts until it is
    /// collected.
    func isRegistered(_ agent: String) throws(StoreError) -> Bool {
        try memory(namespace: AgentRow.namespace, title: AgentRow.title(agent)) != nil
    }

    private func queue(_ command: GovernedCommand, namespace: String, target: Memory?) throws(StoreError) -> Outcome {
        // Nodes generate ids at random, so only a malicious proposer repeats one. That must not stop the cluster.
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
        if meta.hasLevel4Rules { options.write(to: &bytes) }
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

/// The kinds of action that a policy can deny or queue. Raw values are part of the command encoding.
public enum ActionKind: UInt8, Sendable, CaseIterable {
    case store = 1
    case delete = 2
    case promote = 3
    public var name: String { "\(self)" }
}
