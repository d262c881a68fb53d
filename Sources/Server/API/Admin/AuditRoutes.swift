import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for the audit log and for signers, the public keys with which agents sign their writes.
enum AuditRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/audit", .audit, audit, optionHeaders: .consistency, id: "listAudit", tag: .keys,
            summary: "List audit log entries, newest first", query: Shapes.auditQuery,
            responses: [200: Shapes.auditPage]),
        Route(
            "GET", "/api/v2/signers", .read, signers, id: "listSigners", tag: .keys,
            summary: "List the public keys of agents",
            responses: [200: ["signers": .list(Shapes.signer), "count": .count]]),
        Route(
            "POST", "/api/v2/signers", .write, register, id: "registerSigner", tag: .keys,
            summary: "Register an agent's public key",
            body: ["agent_id?": .text, "label?": .text, "public_key": .text.described("Ed25519, in hex.")],
            responses: [201: ["name": .text, "public_key": .text]], traits: [.changesSettings]),
        Route(
            "GET", "/api/v2/signers/{name}", .read, signer, id: "getSigner", tag: .keys, summary: "Read a public key",
            responses: [200: Shapes.signer]),
        Route(
            "DELETE", "/api/v2/signers/{name}", .write, revoke, id: "revokeSigner", tag: .keys,
            summary: "Revoke a public key", responses: [200: ["name": .text, "revoked": .flag]],
            traits: [.changesSettings]),
    ]

    private static func audit(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        var auditQuery = AuditQuery()
        let query = call.query
        auditQuery.agentID = try query.text("agent_id")
        auditQuery.key = try query.text("key")
        auditQuery.id = try query.text("id")
        auditQuery.namespace = try query.text("namespace")
        if let since = try query.time("since") { auditQuery.sinceNanoseconds = Timestamp.parse(since) ?? .min }
        if let until = try query.time("until", isEnd: true) {
            auditQuery.untilNanoseconds = Timestamp.parse(until) ?? .max
        }
        if let before = try query.unsigned("before") { auditQuery.before = Int64(before) }
        auditQuery.limit = try query.unsigned("limit") ?? auditQuery.limit
        let page = try await call.operations.audit(auditQuery, call.caller)
        let fields: JSONValue = [
            "count": .count(page.value.rows.count), "forgotten_through_index": .number(page.value.trimmedIndex),
            "next": .nullable(page.value.next.map { String($0) }),
        ]
        return try await call.response(
            fields.adding("warning", call.operations.fleetView.oneShardWarning(call.caller).map(JSONValue.string)),
            lists: ["changes": ListMember(page.value.rows) { document($0.change, $0.credential) }],
            at: page.stamp)
    }

    private static func document(_ change: Change, _ credential: Credential?) -> JSONValue {
        var object = JSONObject()
        object["address"] = .nullable(credential?.address)
        object["agent_id"] = .nullable(change.agentID)
        object["at"] = .string(Timestamp.text(nanoseconds: change.atNanoseconds))
        object["detail"] = .nullable(
            [Change.announced, Change.wasStandard, Change.wasOrdinary].contains(change.detail) ? nil : change.detail)
        object["id"] = .string(change.id)
        object["index"] = .number(Change.index(ofNumber: change.number))
        object["key"] = .nullable(credential?.kind.name)
        object["kind"] = .string(change.kind.name)
        object["namespace"] = .nullable(change.namespace)
        object["origin"] = .nullable(change.origin)
        object["other"] = .nullable(change.other)
        return .object(object)
    }

    private static func signers(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.signers(call.caller)
        return try await call.response(
            ["count": .count(found.value.count)], lists: ["signers": ListMember(found.value) { document($0) }],
            at: found.stamp)
    }

    private static func signer(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.signer(call.parameter, call.caller)
        return found.response(200, document(found.value))
    }

    private static func register(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        guard let key = [UInt8](hexadecimal: try fields.requiredText("public_key"), count: Ed25519.keyBytes) else {
            throw APIFailure.badRequest("public_key must be the 32 bytes of an Ed25519 key, as 64 hexadecimal digits")
        }
        let name = try await call.operations.registerSigner(
            agent: fields.optionalText("agent_id"), label: fields.optionalText("label"), publicKey: key, call.caller)
        return name.response(201, ["name": .string(name.value), "public_key": .string(hexadecimal(key))])
    }

    private static func revoke(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return try await call.operations.revokeSigner(call.parameter, call.caller).response(
            200, ["name": .string(call.parameter), "revoked": true])
    }

    private static func document(_ signer: Signer) -> JSONValue {
        [
            "name": .string(signer.name), "public_key": .string(hexadecimal(signer.publicKey)),
            "revoked": .bool(signer.isRevoked),
        ]
    }
}

private enum Shapes {
    static let signer = Shape.object(["name": .text, "public_key": .text, "revoked": .flag]).named("Signer")

    static let change = Shape.object([
        "index": .count.described("The index of the log entry."), "at": .time, "kind": .text, "id": .text,
        "namespace": .text.orNull, "other": .text.orNull,
        "agent_id": .text.orNull, "key": .text.orNull, "address": .text.orNull, "origin": .text.orNull,
        "detail": .text.orNull,
    ]).named("Change")

    static let auditQuery: Shape = [
        "agent_id?": .text, "key?": .text, "id?": .text,
        "namespace?": .text.described("`ops` and `ops/**` both include the namespaces below."), "since?": .writtenTime,
        "until?": .writtenTime, "before?": .text.described("The `next` value of the previous page."), "limit?": .count,
    ]

    static let auditPage: Shape = [
        "changes": .list(change), "count": .count, "next": .text.orNull, "warning?": .text,
        "forgotten_through_index": .count.orNull,
    ]
}
