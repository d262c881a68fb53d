import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that manage API keys and whether they are required. Unknown fields are rejected, because ignoring a
/// misspelled limit or TTL would create a key with fewer restrictions than intended.
enum KeyRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/cluster/v1/keys", .admin, list, id: "listKeys", tag: .keys, summary: "List the keys",
            responses: [200: ["keys": .list(Shapes.key), "count": .count, "mode": Shape.keyMode]]),
        Route(
            "POST", "/cluster/v1/keys", .admin, create, optionHeaders: .idempotency, id: "createKey", tag: .keys,
            summary: "Create a key; once the first key exists, authentication is required", body: Shapes.newKey,
            responses: [201: Shapes.createdKey], traits: [.changesSettings]),
        Route(
            "DELETE", "/cluster/v1/keys/{id}", .admin, revoke, optionHeaders: .idempotency, id: "revokeKey", tag: .keys,
            summary: "Revoke a key", responses: [200: ["id": .text, "revoked": .flag]], traits: [.changesSettings]),
        Route(
            "POST", "/cluster/v1/keys/{id}/rotate", .admin, rotate, optionHeaders: .idempotency, id: "rotateKey",
            tag: .keys, summary: "Replace a key with a new one that has the same grants",
            body: Shapes.credentialFields.adding(["grace_secs?": .count.described("How long the old key stays valid.")]
            ), responses: [201: Shapes.createdKey], traits: [.optionalBody, .changesSettings]),
        Route(
            "PUT", "/cluster/v1/access", .admin, require, optionHeaders: .idempotency, id: "requireKeys", tag: .keys,
            summary: "Set whether callers need a key", body: ["required": .flag], responses: [200: ["required": .flag]],
            traits: [.changesSettings]),
        Route(
            "GET", "/api/v2/whoami", .open, whoAmI, optionHeaders: .consistency, id: "whoAmI", tag: .keys,
            summary: "Read the caller's own key or token; `id` is null if it has none",
            responses: [200: .either(Shapes.key, ["agent_id": .text.orNull, "id": .text.orNull])]),
    ]

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        let keys = try await call.operations.keys(call.caller)
        return try await call.response(
            ["count": .count(keys.count), "mode": .string("\(call.operations.authenticator.authStatus.mode)")],
            lists: ["keys": ListMember(keys) { documentWithProvider($0, call) }], at: nil)
    }

    private static func create(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true, refusesNull: true)
        var limits = AccessKey.Limits()
        limits.requestsPerSecond = try fields.optionalUnsigned("requests_per_second") ?? 0
        limits.bytesPerSecond = try fields.optionalUnsigned("bytes_per_second") ?? 0
        limits.waitingRequests = try fields.optionalUnsigned("waiting_requests") ?? 0
        var input = try input(fields)
        input.provider = try fields.value("provider").map(IdentityProvider.init(json:))
        let grants = try fields.elements("grants", isRequired: input.provider == nil).map(Grant.init(json:))
        let made = try await call.operations.createKey(
            for: fields.requiredText("agent_id"), grants: grants, limits: limits, input,
            isGradual: fields.optionalBool("gradually") ?? false, isRelayed: call.request.isRelayed, call.caller)
        return response(made, call)
    }

    private static func rotate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(refusesNull: true)
        let made = try await call.operations.rotateKey(
            id: call.parameter, input(fields), graceSeconds: fields.optionalInteger64("grace_secs") ?? 0, call.caller)
        return response(made, call)
    }

    private static func revoke(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return try await call.operations.revokeKey(id: call.parameter, call.caller).response(
            200, ["id": .string(call.parameter), "revoked": true])
    }

    private static func require(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        guard let isRequired = try fields.optionalBool("required") else { throw fields.missing("required") }
        return try await call.operations.requireKeys(isRequired, call.caller).response(
            200, ["required": .bool(isRequired)])
    }

    private static func whoAmI(_ call: RouteCall) async throws -> APIResponse {
        guard let key = try await call.operations.ownKey(call.caller) else {
            return APIResponse(200, ["agent_id": .nullable(call.caller.name), "id": .null])
        }
        let body = document(key, call)
        return APIResponse(200, key.kind.signsTokens ? body.adding("proof", "token") : body)
    }

    private static func input(_ fields: BodyFields) throws -> KeyInput {
        var input = KeyInput()
        input.ttlSeconds = try fields.optionalInteger64("ttl_secs")
        let kinds: [AccessKey.Kind] = [.secret, .certificate, .subject, .issuer]
        for (name, kind) in zip(Shapes.credentialFields.names, kinds) {
            guard let text = try fields.optionalText(name) else { continue }
            guard input.proof == nil else {
                throw APIFailure.badRequest("a key has only one secret or certificate, so \(name) cannot also be given")
            }
            guard !text.isEmpty,
                let hash = kind == .subject ? AccessKey.hash(subject: text) : [UInt8](hexadecimal: text, count: 32)
            else {
                throw APIFailure.badRequest("\(name) must be \(kind == .subject ? "a name" : "64 hexadecimal digits")")
            }
            input.proof = (kind, hash)
        }
        return input
    }

    private static func response(_ made: Stamped<NewKey>, _ call: RouteCall) -> APIResponse {
        let body = documentWithProvider(made.value.key, call).adding(
            "mode", .string("\(call.operations.authenticator.authStatus.mode)"))
        return made.response(201, body.adding("secret", made.value.secret.map(JSONValue.string)))
    }

    private static func documentWithProvider(_ key: AccessKey, _ call: RouteCall) -> JSONValue {
        let body = document(key, call).adding("provider", key.provider?.json)
        let ids = call.operations.authenticator.keysForSameTokens(as: key)
        guard ids.count > 1, ids.contains(key.id) else { return body }
        return ids[0] == key.id
            ? body.adding("displaces", .strings(ids.dropFirst().map(\.description)))
            : body.adding("displaced_by", .string(ids[0].description))
    }

    private static func document(_ key: AccessKey, _ call: RouteCall) -> JSONValue {
        var object = JSONObject()
        object["agent_id"] = .string(key.agentID)
        object["bytes_per_second"] = .count(key.limits.bytesPerSecond)
        object["created_at"] = .string(Timestamp.text(nanoseconds: key.createdNanoseconds))
        object["expires_at"] = .nullable(
            key.expiryNanoseconds == .max ? nil : Timestamp.text(nanoseconds: key.expiryNanoseconds))
        object["grants"] = .array(key.grants.map(\.json))
        object["id"] = .string(key.id.description)
        object["proof"] = .string("\(key.kind)")
        object["requests_per_second"] = .count(key.limits.requestsPerSecond)
        object["state"] = .string(call.operations.authenticator.state(of: key))
        object["waiting_requests"] = .count(key.limits.waitingRequests)
        return .object(object)
    }
}

extension AuthStatus {
    var json: JSONValue {
        let callers = keyless.map { caller -> JSONValue in
            [
                "address": .string(caller.address), "agent_id": .nullable(caller.name),
                "last_at": .string(Timestamp.text(nanoseconds: caller.lastNanoseconds)),
                "requests": .count(caller.requestCount),
            ]
        }
        let fetched = providers.map { provider -> JSONValue in
            [
                "issuer": .string(provider.issuer), "problem": .nullable(provider.problem),
                "signing_keys": .count(provider.signingKeyCount),
            ]
        }
        let refusals = refusedTokens.map { refusal -> JSONValue in
            [
                "address": .string(refusal.address), "reason": .string(refusal.reason),
                "last_at": .string(Timestamp.text(nanoseconds: refusal.lastNanoseconds)),
                "requests": .count(refusal.requestCount),
            ]
        }
        return [
            "mode": .string("\(mode)"), "warning": .nullable(isExposed ? AuthOptions.warning : nil),
            "without_key": .array(callers), "providers": .array(fetched), "refused_tokens": .array(refusals),
        ]
    }

    func write(to text: inout PrometheusText) {
        func add(_ name: String, _ kind: PrometheusText.Kind, _ value: Int, _ help: String) {
            text.family("mneme_keys_" + name, kind, help)
            text.sample("mneme_keys_" + name, value)
        }
        add("limited_total", .counter, limitedCount, "Requests rejected for exceeding a limit of their key.")
        add("open_to_network", .gauge, isExposed ? 1 : 0, "1 while \(AuthOptions.warning).")
        add(
            "providers_failing", .gauge, providers.count { $0.problem != nil },
            "Identity providers whose signing keys this node cannot get.")
        add("refused_total", .counter, refusalCount, "Requests rejected because they had no valid key.")
        add("required", .gauge, mode == .required ? 1 : 0, "1 when this node requires authentication.")
    }
}

private enum Shapes {
    static let grant = Shape.object([
        "may": .list(Shape.choice(Access.all.names).named("Role")), "in": .text.described("`ops`, `ops/**` or `**`."),
    ]).named("Grant")

    static let limits: Shape = [
        "requests_per_second?": .count, "bytes_per_second?": .count, "waiting_requests?": .count,
    ]
    static let provider: Shape = ["provider?": IdentityProvider.shape]

    /// The credential fields of a new key. If none of the first four is given, the node generates a secret.
    static let credentialFields: Shape = [
        "secret_sha256?": .text, "certificate_sha256?": .text, "certificate_name?": .text,
        "issuer_public_key?": .text.described("Ed25519, in hex. It signs tokens; `agent_id` may then end in `*`."),
        "ttl_secs?": .count,
    ]

    static let newKey = Shape.object([
        "agent_id": .text, "grants?": .list(grant).described("Required, except with `provider`."),
        "gradually?": .flag.described("If this is the first key, keep allowing callers without a key."),
    ]).adding(limits).adding(credentialFields).adding(provider).named("NewKey")

    static let key = limits.adding(provider).adding([
        "agent_id": .text, "grants": .list(grant),
        "id": .text, "proof": .choice(["secret", "certificate", "subject", "issuer", "provider", "token"]),
        "created_at": .time,
        "expires_at": .time.orNull, "state": .choice(["valid", "expired", "revoked"]),
        "displaced_by?": .text.described("The newer key for the same tokens, whose rules are used instead."),
        "displaces?": .list(.text),
    ]).named("Key")

    static let createdKey = key.adding([
        "mode": Shape.keyMode, "secret?": .text.described("Returned only in this response."),
        "warning?": .text.described("Names a rule of the provider that may match no user."),
    ])
    .named("MadeKey")
}
