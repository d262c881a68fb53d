import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for the versions of a memory, for undoing changes, and for their retention.
enum HistoryRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/memories/{id}/history", .read, history, id: "getHistory", tag: .history,
            summary: "List the versions of a live, archived or deleted memory, newest first",
            query: ["before?": .count.described("Only versions below this one."), "limit?": .count.range(1...1_000)],
            responses: [200: Shapes.history]),
        Route(
            "POST", "/api/v2/memories/{id}/revert", .write, revert, id: "revertMemory", tag: .history,
            summary: "Give a memory the state of an earlier version", query: ["agent_id?": .text], headers: .ifMatch,
            body: [
                "version": .count, "agent_id?": .text,
                "alone?": .flag.described(
                    "Leave the texts that were forgotten with it in the archive, as an undo does."),
            ],
            responses: [
                200: .memory.adding(["version": .count, "warning?": Shapes.lostLinks]),
                202: Shape.queuedAction.adding(["warning?": Shapes.lostLinks]),
            ], traits: [.versioned]),
        Route(
            "GET", "/api/v2/undo", .read, undoPlan, id: "planUndo", tag: .history,
            summary: "List the writes that would undo an agent's changes, without making them",
            query: ["agent_id": .text, "since": .writtenTime, "namespace?": .text, "after?": .text],
            responses: [200: Shapes.undoPlan]),
        Route(
            "GET", "/api/v2/retention", .read, retention, id: "getRetention", tag: .history,
            summary: "Read the limits on history and the audit log",
            responses: [200: Shapes.retention().adding(["warning?": .text])]),
        Route(
            "PUT", "/api/v2/retention", .admin, setRetention, optionHeaders: .idempotency, id: "setRetention",
            tag: .history, summary: "Change the limits on history and the audit log",
            body: Shapes.retentionChange, responses: [200: Shapes.retention().adding(["warning?": .text])]),
        Route(
            "DELETE", "/api/v2/pending/{id}", .approve, removeRequest, id: "removePending", tag: .history,
            summary: "Remove an approval request that has been decided",
            responses: [200: ["id": .text, "removed": .flag]]),
    ]

    private static func history(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.operations.history(
            id: call.parameter, before: call.query.unsigned("before").map(UInt64.init),
            limit: call.query.unsigned("limit"), call.caller)
        let history = found.value
        let fields: JSONValue = [
            "id": .string(history.id), "next": history.next.map(JSONValue.number) ?? .null,
            "previous_version": history.previousVersion.map(JSONValue.number) ?? .null,
            "removed": history.removal.map(document) ?? .null, "state": .string(history.state.rawValue),
        ]
        let bytes = history.versions.reduce(0) { $0 + $1.memory.estimatedBytes }
        return try await call.response(weightBytes: bytes, at: found.stamp) { writer in
            writer.value(fields.adding("versions", .array(history.versions.map(document))))
        }
    }

    private static func revert(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        // A version is also sent as text, and with the quotes of the ETag that it was read from.
        let text = fields.value("version")?.stringValue
        let sent = text.flatMap { UInt64($0) ?? EntityTag.parse($0) }
        guard let version = try sent ?? fields.optionalUnsigned("version").map(UInt64.init) else {
            throw fields.missing("version")
        }
        let result = try await call.operations.revert(
            id: call.parameter, to: version,
            expectedVersion: VersionCondition.ifMatch(call.request.headers).expectedVersion,
            isAlone: fields.optionalBool("alone") ?? false, call.claimant(fields))
        let warning = result.value.warning.map(JSONValue.string)
        switch result.value.result {
        case .done(let memory):
            let fields = JSONValue.object(memory.jsonObject).adding("version", .number(memory.version))
            return result.response(200, fields.adding("warning", warning)).tagged(version: memory.version)
        case .waitsForApproval(let pendingID, let id):
            let fields = MemoryRoutes.pendingJSON(id == nil ? .store : .update, pendingID, id)
            return result.response(202, fields.adding("warning", warning))
        }
    }

    private static func undoPlan(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        guard let since = try call.query.time("since") else {
            throw APIFailure.badRequest("since is required: the time of the first change to undo")
        }
        var query = UndoQuery(
            agentID: try call.query.requiredText("agent_id"),
            sinceNanoseconds: Timestamp.parse(since) ?? (since < "1970" ? .min : .max))
        query.namespace = try call.query.text("namespace")
        query.afterID = try call.query.text("after") ?? ""
        let found = try await call.operations.undoPlan(query, call.caller)
        let plan = found.value
        let fields: JSONValue = [
            "complete_since": .nullable(plan.completeSinceNanoseconds.map(Timestamp.text(nanoseconds:))),
            "next": .nullable(plan.next), "other_changes": .count(plan.otherChanges),
            "skipped_changes": .array(plan.skippedChanges.map(skippedDocument)),
        ]
        return try await call.response(
            fields, lists: ["steps": ListMember(plan.steps) { document($0) }], at: found.stamp)
    }

    private static func retention(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return response(try await call.operations.retention(call.caller), call)
    }

    private static func setRetention(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true, refusesNull: true)
        var input = CapacityCommand()
        input.historyBytes = try fields.optionalInteger64("history_bytes")
        input.outcomes = try fields.optionalInteger64("outcomes")
        input.outcomeBytes = try fields.optionalInteger64("outcome_bytes")
        input.streamChanges = try fields.optionalInteger64("stream_changes")
        input.retention.historySeconds = try fields.optionalInteger64("history_secs")
        input.retention.auditSeconds = try fields.optionalInteger64("audit_secs")
        input.retention.textBytesPerNamespace = try fields.optionalInteger64("namespace_bytes")
        input.retention.changesPerNamespace = try fields.optionalInteger64("namespace_changes")
        return response(try await call.operations.setRetention(input, call.caller), call)
    }

    private static func removeRequest(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return try await call.operations.removeRequest(id: call.parameter, call.caller)
            .response(200, ["id": .string(call.parameter), "removed": true])
    }

    private static func response(_ limits: Stamped<(Retention, Capacity)>, _ call: RouteCall) -> APIResponse {
        let (retention, capacity) = limits.value
        let fields: JSONValue = [
            "audit_secs": .integer(retention.auditSeconds),
            "history_bytes": .integer(retention.textBytes),
            "history_secs": .integer(retention.historySeconds),
            "namespace_bytes": .integer(retention.textBytesPerNamespace),
            "namespace_changes": .integer(retention.changesPerNamespace),
            "outcome_bytes": .integer(capacity.outcomeBytes), "outcomes": .integer(capacity.outcomes),
            "stream_changes": .integer(capacity.streamChanges),
        ]
        let warning = call.operations.fleetView.oneShardWarning(call.caller).map(JSONValue.string)
        return limits.response(200, fields.adding("warning", warning))
    }

    private static func document(_ version: MemoryVersion) -> JSONValue {
        var object = version.memory.jsonObject
        object["agent_id"] = .nullable(version.agentID)
        object["at"] = .string(version.at)
        object["kind"] = .nullable(version.change?.kind.name)
        object["version"] = .number(version.memory.version)
        return .object(object)
    }

    private static func document(_ removal: Change) -> JSONValue {
        [
            "agent_id": .nullable(removal.agentID), "at": .string(Timestamp.text(nanoseconds: removal.atNanoseconds)),
            "kind": .string(removal.kind.name), "version": .number(removal.version),
        ]
    }

    private static func skippedDocument(_ change: Change) -> JSONValue {
        [
            "id": .string(change.id), "kind": .string(change.kind.name), "namespace": .nullable(change.namespace),
            "title": .nullable(change.title),
        ]
    }

    private static func document(_ step: UndoStep) -> JSONValue {
        let common: JSONValue = [
            "current_version": .number(step.last.version), "id": .string(step.last.id),
            "namespace": .nullable(step.last.namespace), "title": .nullable(step.last.title),
            "needs_approval": .bool(step.needsApproval),
        ]
        switch step.action {
        case .revert(let version):
            return common.adding("action", "revert").adding("version", .number(version))
                .adding("warning", step.warning.map(JSONValue.string))
        case .delete: return common.adding("action", "delete").adding("as_owner", step.isAsOwner ? true : nil)
        case .skip(let reason): return common.adding("action", "skip").adding("reason", .string(reason))
        }
    }
}

private enum Shapes {
    static let lostLinks = Shape.text.described("Names the links and aliases that the revert does not bring back.")

    static let version = Shape.memory.adding([
        "version": .count, "at": .time, "agent_id": .text.orNull,
        "kind": .text.orNull.described("`stored` or `restored`; null if the change itself is no longer kept."),
    ]).named("MemoryVersion")

    static let history: Shape = [
        "id": .text, "versions": .list(version), "state": .choice(["live", "archived", "deleted", "moved"]),
        "removed": Shape.object(["kind": .text, "at": .time, "agent_id": .text.orNull, "version": .count]).orNull,
        "previous_version": .count.orNull.described("The version before the last change; null if it is not kept."),
        "next": .count.orNull.described("The `before` of the next page; null on the last page."),
    ]

    static let undoPlan: Shape = [
        "steps": .list([
            "id": .text, "namespace": .text.orNull, "title": .text.orNull,
            "action": .choice(["revert", "delete", "skip"]), "version?": .count, "reason?": .text,
            "warning?": lostLinks,
            "as_owner?": .flag.described("Send it in the query of the deletion."),
            "needs_approval": .flag.described("Whether a policy will queue the write."),
            "current_version": .count.described("Send it in `If-Match` with the revert or the deletion."),
        ]),
        "next": .text.orNull.described("The `after` of the next page; null on the last page."),
        "other_changes": .count.described("The agent's changes of links, standards and the like, which have no step."),
        "skipped_changes": Shape.list(["id": .text, "kind": .text, "namespace": .text.orNull, "title": .text.orNull])
            .described("The first 1,000 of those changes."),
        "complete_since": .time.orNull.described("Set if changes before this time may no longer be kept."),
    ]

    static let limits: KeyValuePairs<String, Shape> = [
        "history_secs": .count.described("How long a replaced or deleted text is kept."),
        "audit_secs": .count.described("How long changes and decided approval requests are kept."),
        "history_bytes": historyBytes,
        "namespace_bytes": .count.described("The total size of the earlier texts of one namespace."),
        "namespace_changes": .count.described("Audit log entries that each namespace keeps beyond the change stream."),
        "outcomes": .count.described("How many outcomes of writes with an idempotency key are kept."),
        "outcome_bytes": .count.described("The total size of those outcomes."),
        "stream_changes": .count.described("How many changes are kept for watchers, webhooks and federation."),
    ]
    static let historyBytes = Shape.count.described("The total size of all earlier texts.")
    /// The error for an unknown field lists `history_bytes` last.
    static let retentionChange = retention(suffix: "?").adding(["history_bytes?": historyBytes])

    static func retention(suffix: String = "") -> Shape {
        limits.reduce([:]) { $0.adding([$1.key + suffix: $1.value]) }
    }
}
