import JSON

/// A store, update, delete or promote that the namespace's policies may deny or queue for approval. The decision
/// depends only on the state at the command's log index, so concurrent requests are evaluated in one order.
public struct GovernedCommand: CommandDefinition {
    static let number: UInt8 = 16
    static let featureLevel = FeatureLevel.baseline

    /// The write to execute if the policy allows it.
    public enum Action: Hashable, Sendable {
        case store(StoreCommand)
        case delete(DeleteCommand)
        case promote(PromoteCommand)
        /// From feature level 9 on.
        case update(UpdateCommand)

        public var kind: ActionKind {
            switch self {
            case .store: .store
            case .delete: .delete
            case .promote: .promote
            case .update: .update
            }
        }

        /// The version that the memory must have, if the request named one.
        package var expectedVersion: UInt64? {
            switch self {
            case .delete(let command): command.expectedVersion
            case .update(let command): command.expectedVersion
            case .store, .promote: nil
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

    var requiredLevel: UInt16 { action.kind == .update ? FeatureLevel.history : Self.featureLevel }

    package func write(to writer: inout ByteWriter) {
        writer.byte(action.kind.rawValue)
        switch action {
        case .store(let command): command.write(to: &writer)
        case .delete(let command): command.write(to: &writer)
        case .promote(let command): command.write(to: &writer)
        case .update(let command): command.write(to: &writer)
        }
        writer.text(caller)
        writer.text(pendingID)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        let raw = try reader.byte("action")
        guard let kind = ActionKind(rawValue: raw) else { throw reader.failure("action: \(raw) is unknown") }
        switch kind {
        case .store: action = .store(try StoreCommand(from: &reader))
        case .delete: action = .delete(try DeleteCommand(from: &reader))
        case .promote: action = .promote(try PromoteCommand(from: &reader))
        case .update: action = .update(try UpdateCommand(from: &reader))
        }
        caller = try reader.text("caller")
        pendingID = try reader.text("pending id")
        at = try reader.text("at")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        switch action {
        case .store(var store):
            try store.normalizeNamespaces(in: context)
            action = .store(store)
        case .update(var update):
            try update.normalizeNamespaces(in: context)
            action = .update(update)
        case .delete, .promote: break
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.governed(self) }
}

extension ApplyContext {
    func governed(_ command: GovernedCommand) throws(StoreError) -> Outcome {
        // An update records its writer, and the generated name of an anonymous caller identifies no agent.
        if command.action.kind != .update || Authorship.isNamed(command.caller) { entry.caller = command.caller }
        if case .update(let update) = command.action, !needsAuthorization { return try self.update(update) }
        guard let (decision, namespace, target) = try evaluate(command.action) else { return .notFound }
        if case .delete(let delete) = command.action, let target, let expected = delete.expectedVersion,
            expected != target.version
        {
            return .versionConflict(current: target)
        }
        if case .deny(let reason) = decision { return .denied(reason: reason) }
        if case .store(let store) = command.action, let refusal = try refusal(ofSigning: store, isSent: true) {
            return refusal
        }
        if case .store(let store) = command.action, let condition = entry.options.titleCondition {
            let holder = try titleHolder(store.namespace, store.title, at: store.at)
            guard condition.holds(for: holder) else { return holder.map { .versionConflict(current: $0) } ?? .notFound }
        }
        if decision == .allow { return try perform(command.action, caller: command.caller) }
        var request = command
        if case .update(var update) = command.action, let target {
            if let refusal = try refusal(ofDeferring: update, on: target) { return refusal }
            // A recall may extend the expiry during the wait, and the earlier one would then shorten it.
            if try echoesExpiry(update, of: target) { update.expiresAt = nil }
            request.action = .update(update)
        }
        return try queue(request, namespace: namespace, target: target)
    }

    /// Evaluates an action of the current caller.
    /// - Returns: the decision, the namespace in which the action would wait, and the memory that it names. The result
    ///   is nil if the caller cannot see that memory.
    package func evaluate(
        _ action: GovernedCommand.Action
    ) throws(StoreError) -> (decision: PolicyDecision, namespace: String, target: Memory?)? {
        try with(\.auth.isUndoing, isReverting) { () throws(StoreError) in try evaluatePolicies(for: action) }
    }

    private func evaluatePolicies(
        for action: GovernedCommand.Action
    ) throws(StoreError) -> (decision: PolicyDecision, namespace: String, target: Memory?)? {
        switch action {
        case .store(let store) where isReverting:
            return (try evaluate(recreating: store), store.namespace, nil)
        case .store(let store):
            if let id = entry.options.variant?.correctedID {
                guard let old = try visibleMemory(id: id)?.memory else { return nil }
                return (try evaluate(superseding: old), old.namespace, old)
            }
            return (try evaluate(completed(store), in: store.namespace, by: callerName), store.namespace, nil)
        case .delete(let delete):
            guard let memory = try visibleMemory(id: delete.id)?.memory else { return nil }
            if entry.options.variant?.archiveReason != nil {
                return (try evaluate(forgetting: memory, by: callerName), memory.namespace, memory)
            }
            return (try evaluate(removing: memory, by: callerName), memory.namespace, memory)
        case .promote(let promote):
            guard let memory = try visibleMemory(id: promote.id)?.memory else { return nil }
            let (decision, namespace) = try evaluate(promote, of: memory, by: callerName)
            return (decision, namespace, memory)
        case .update(let update):
            guard let memory = try visibleMemory(id: update.id)?.memory else { return nil }
            let (decision, namespace) = try evaluate(update, of: memory)
            return (decision, namespace, memory)
        }
    }

    func perform(_ action: GovernedCommand.Action, caller: String) throws(StoreError) -> Outcome {
        switch action {
        case .store(let command):
            if let id = entry.options.variant?.correctedID { return try store(command, superseding: id) }
            guard isReverting else { return try storeAndNotify(completed(command), caller: caller) }
            let outcome = try recreate(command)
            if case .stored = outcome { try takeBackLinks(of: command.id, at: command.at) }
            return outcome
        case .delete(let command):
            guard let reason = entry.options.variant?.archiveReason else { return try delete(command) }
            guard let row = try memory(id: command.id) else { return .notFound }
            try forget(row, reason: reason, at: Timestamp.text(nanoseconds: entry.time))
            return .archived(ids: [command.id], missing: [])
        case .promote(let command):
            return try promote(command)
        case .update(let command):
            return try update(command)
        }
    }

    func queue(_ command: GovernedCommand, namespace: String, target: Memory?) throws(StoreError) -> Outcome {
        // Nodes generate ids at random, so only a malicious proposer repeats one. That must not stop the cluster.
        let isTaken = try row("SELECT 1 FROM pending WHERE id = ?1", [.text(command.pendingID)]) { _ in true } ?? false
        if isTaken { return .idTaken(id: command.pendingID) }
        var payload: JSONObject
        switch command.action {
        case .store(let store):
            payload = store.memory(version: 0).jsonObject
            payload[TitleCondition.payloadKey] = entry.options.titleCondition.map { .string($0.text) }
            let lostCount = isReverting ? try lostLinks(of: store.id).count : 0
            if lostCount > 0 { payload[PendingRow.lostLinksKey] = .integer(Int64(lostCount)) }
        case .delete:
            payload = JSONObject([("id", .string(target?.id ?? "")), ("title", .string(target?.title ?? ""))])
        case .promote(let promote):
            var object = JSONObject([("id", .string(promote.id))])
            if let to = promote.toNamespace { object["to_namespace"] = .string(to) }
            payload = object
        case .update(let update):
            payload = update.jsonObject
        }
        entry.options.variant?.add(to: &payload)
        var bytes = ByteWriter(capacity: 512)
        command.write(to: &bytes)
        if meta.has(.policyEnforcement) { entry.options.write(to: &bytes) }
        entry.auth.permit.flatMap(PendingToken.init)?.write(to: &bytes)
        try insert(
            .pending,
            PendingRow(
                number: Int64(bitPattern: version), id: command.pendingID, action: command.action.kind,
                memoryID: target?.id, namespace: namespace, payload: payload.text, command: bytes.bytes,
                requestedBy: command.caller, requestedAt: command.at, status: PendingRow.pending, decidedBy: nil,
                decidedAt: nil, approvals: "[]"
            ).values)
        try indexTitle(ofRequest: Int64(bitPattern: version))
        try record(.queued, id: command.pendingID, other: namespace)
        return .queued(pendingID: command.pendingID, memoryID: target?.id)
    }
}

/// The kinds of action that a policy can deny or queue. Raw values are part of the command encoding.
public enum ActionKind: UInt8, Sendable, CaseIterable {
    case store = 1
    case delete = 2
    case promote = 3
    case update = 4
    public var name: String { "\(self)" }
}
