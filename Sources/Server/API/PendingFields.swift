import APICodec
import JSON
import Operations

/// Decodes a pending action in v0.6.3 format, and builds the command that executes it once approved.
///
/// An action that could not be executed here is rejected on arrival. Otherwise it would fail only on approval, long
/// after the sender's request has ended.
enum PendingFields {
    /// Checks the presence and types of the fields. Throws a 422 failure that names the first invalid one.
    static func check(_ fields: BodyFields) throws(APIFailure) {
        for field in ["id", "action_type", "namespace", "requested_by", "requested_at", "status"] {
            _ = try fields.requiredText(field)
        }
        guard fields.value("payload") != nil else { throw fields.missing("payload") }
        for field in ["memory_id", "decided_by", "decided_at"] { _ = try fields.optionalText(field) }
        for (index, vote) in try fields.elements("approvals", isRequired: false).enumerated() {
            let vote = try BodyFields(vote, location: "approvals[\(index)]")
            _ = try vote.requiredText("agent_id")
            _ = try vote.requiredText("approved_at")
        }
    }

    /// Decodes an action that has passed `check`. Returns nil if a value is invalid or the payload is too incomplete to
    /// execute.
    static func pending(_ value: JSONValue) -> PushedPending? {
        func text(_ key: String) -> String? { value[key]?.stringValue }
        guard let id = text("id"), let namespace = text("namespace"), let requester = text("requested_by"),
            let at = text("requested_at").flatMap({ WrittenTime($0)?.text }), let status = text("status"),
            let payload = value["payload"],
            Validation.id(id) == nil, Validation.namespace(namespace) == nil, Validation.agentID(requester) == nil,
            ["pending", "approved", "rejected"].contains(status),
            payload.text.utf8.count <= Validation.contentBytesMax * 3,
            let action = action(text("action_type") ?? "", payload, memoryID: text("memory_id"), at: at)
        else { return nil }
        let variant = payload.objectValue.flatMap(ActionVariant.init(payload:))
        guard variant?.correctedID.flatMap(Validation.id) == nil,
            variant?.archiveReason.flatMap(Validation.archiveReason) == nil
        else { return nil }
        let votes = value["approvals"]?.arrayValue ?? []
        return PushedPending(
            request: GovernedCommand(action: action, caller: requester, pendingID: id, at: at),
            memoryID: text("memory_id"), namespace: namespace, payload: payload.text, status: status,
            decidedBy: text("decided_by"), decidedAt: text("decided_at"),
            votes: votes.prefix(CommandLimits.batchMax).compactMap { vote in
                guard let agent = vote["agent_id"]?.stringValue, let approved = vote["approved_at"]?.stringValue else {
                    return nil
                }
                return .init(agentID: agent, approvedAt: approved)
            })
    }

    /// Returns the variant that an exported action's payload names, if it fits the kind of action.
    static func variant(of pending: PushedPending, _ value: JSONValue) -> ActionVariant? {
        guard let variant = value["payload"]?.objectValue.flatMap(ActionVariant.init(payload:)) else { return nil }
        return pending.request.action.kind == (variant.correctedID == nil ? .delete : .store) ? variant : nil
    }

    private static func action(
        _ kind: String, _ payload: JSONValue, memoryID: String?, at: String
    ) -> GovernedCommand.Action? {
        switch kind {
        case "store":
            return stored(payload).map { .store($0) }
        case "delete":
            guard let id = memoryID ?? payload["id"]?.stringValue, Validation.id(id) == nil else { return nil }
            return .delete(DeleteCommand(id: id))
        case "promote":
            guard let id = memoryID ?? payload["id"]?.stringValue, Validation.id(id) == nil else { return nil }
            let target = payload["to_namespace"]?.stringValue
            if let target, Validation.namespace(target) != nil { return nil }
            return .promote(PromoteCommand(id: id, at: at, toNamespace: target))
        case "update":
            guard let id = memoryID ?? payload["id"]?.stringValue, Validation.id(id) == nil else { return nil }
            var input: UpdateInput
            // An invalid payload has no command, whatever its fault is.
            do { input = try MemoryRoutes.updateInput(BodyFields(payload)) } catch { return nil }
            input.clearsExpiry = payload["expires_at"]?.isNull == true
            return input.importedCommand(id: id, at: at).map { .update($0) }
        default: return nil
        }
    }

    private static func stored(_ payload: JSONValue) -> StoreCommand? {
        let memory: Memory
        do throws(APIFailure) { memory = try MemoryFields.memory(BodyFields(payload)) } catch {
            return nil
        }
        guard Validation.importedMemory(memory) == nil else { return nil }
        return StoreCommand(
            id: memory.id, tier: memory.tier, namespace: memory.namespace, title: memory.title,
            content: memory.content, tags: memory.tags, priority: memory.priority, confidence: memory.confidence,
            source: memory.source, at: memory.updatedAt, expiresAt: memory.expiresAt, metadata: memory.metadata)
    }
}
