import Operations

/// The OpenAPI descriptions of the key, signer, audit and subtree rule routes.
enum KeyDescriptions {
    private static let mode = Shape.choice(["open", "optional", "required"]).named("KeyMode")

    private static let grant = Shape.object([
        "may": .list(Shape.choice(Access.all.names).named("Role")), "in": .text.described("`ops`, `ops/**` or `**`."),
    ]).named("Grant")

    private static let keySettings: Shape = [
        "agent_id": .text, "grants": .list(grant), "requests_per_second?": .count, "bytes_per_second?": .count,
        "waiting_requests?": .count,
    ]

    /// The credential fields of a new key. If none of the first four is given, the node generates a secret.
    private static let credentialFields: Shape = [
        "secret_sha256?": .text, "certificate_sha256?": .text, "certificate_name?": .text,
        "issuer_public_key?": .text.described("Ed25519, in hex. It signs tokens; `agent_id` may then end in `*`."),
        "ttl_secs?": .count,
    ]

    private static let newKey = keySettings.adding(credentialFields).adding([
        "gradually?": .flag.described("If this is the first key, keep allowing callers without a key.")
    ]).named("NewKey")

    private static let key = keySettings.adding([
        "id": .text, "proof": .choice(["secret", "certificate", "subject", "issuer", "token"]), "created_at": .time,
        "expires_at": .time.orNull, "state": .choice(["valid", "expired", "revoked"]),
    ]).named("Key")

    private static let createdKey = key.adding([
        "mode": mode, "secret?": .text.described("Returned only in this response."),
    ])
    .named("MadeKey")

    private static let signer = Shape.object(["name": .text, "public_key": .text, "revoked": .flag]).named("Signer")

    private static let change = Shape.object([
        "index": .count.described("The index of the log entry."), "at": .time, "kind": .text, "id": .text,
        "namespace": .text.orNull, "other": .text.orNull,
        "agent_id": .text.orNull, "key": .text.orNull, "address": .text.orNull, "origin": .text.orNull,
        "detail": .text.orNull,
    ]).named("Change")

    private static let auditQuery: Shape = [
        "agent_id?": .text, "key?": .text, "id?": .text,
        "namespace?": .text.described("`ops` and `ops/**` both include the namespaces below."), "since?": .writtenTime,
        "until?": .writtenTime, "before?": .text.described("The `next` value of the previous page."), "limit?": .count,
    ]

    private static let auditPage: Shape = [
        "changes": .list(change), "count": .count, "next": .text.orNull, "forgotten_through_index": .count.orNull,
    ]

    private static let rule = Shape.object([
        "pattern": .text, "governance": AgentDescriptions.policy.orNull, "regions": .texts, "set_by": .text.orNull,
    ]).named("SubtreeRule")

    static let authStatus: Shape = [
        "mode": mode, "warning": .text.orNull,
        "without_key": .list(["address": .text, "agent_id": .text.orNull, "last_at": .time, "requests": .count]),
    ]

    static let all: [RouteDescription] = [
        RouteDescription(
            "GET /cluster/v1/keys", "listKeys", "List the keys",
            responses: [200: ["keys": .list(key), "count": .count, "mode": mode]]),
        RouteDescription(
            "POST /cluster/v1/keys", "createKey", "Create a key; once the first key exists, authentication is required",
            body: newKey,
            responses: [201: createdKey]
        ).changingSettings(),
        RouteDescription(
            "DELETE /cluster/v1/keys/{id}", "revokeKey", "Revoke a key",
            responses: [200: ["id": .text, "revoked": .flag]]
        ).changingSettings(),
        RouteDescription(
            "POST /cluster/v1/keys/{id}/rotate", "rotateKey", "Replace a key with a new one that has the same grants",
            body: credentialFields.adding(["grace_secs?": .count.described("How long the old key stays valid.")]),
            responses: [201: createdKey]
        ).with(\.needsBody, false).changingSettings(),
        RouteDescription(
            "PUT /cluster/v1/access", "requireKeys", "Set whether callers need a key", body: ["required": .flag],
            responses: [200: ["required": .flag]]
        ).changingSettings(),
        RouteDescription(
            "GET /api/v2/whoami", "whoAmI", "Read the caller's own key or token; `id` is null if it has none",
            responses: [200: .either(key, ["agent_id": .text.orNull, "id": .text.orNull])]),
        RouteDescription(
            "GET /api/v2/audit", "listAudit", "List audit log entries, newest first", query: auditQuery,
            responses: [200: auditPage]),
        RouteDescription(
            "GET /api/v2/signers", "listSigners", "List the public keys of agents",
            responses: [200: ["signers": .list(signer), "count": .count]]),
        RouteDescription(
            "POST /api/v2/signers", "registerSigner", "Register an agent's public key",
            body: ["public_key": .text.described("Ed25519, in hex."), "agent_id?": .text, "label?": .text],
            responses: [201: ["name": .text, "public_key": .text]]
        ).changingSettings(),
        RouteDescription("GET /api/v2/signers/{name}", "getSigner", "Read a public key", responses: [200: signer]),
        RouteDescription(
            "DELETE /api/v2/signers/{name}", "revokeSigner", "Revoke a public key",
            responses: [200: ["name": .text, "revoked": .flag]]
        ).changingSettings(),
        RouteDescription(
            "GET /api/v2/subtrees", "listSubtreeRules", "List the policies and regions of subtrees",
            responses: [200: ["subtrees": .list(rule), "count": .count]]),
        RouteDescription(
            "PUT /api/v2/subtrees", "setSubtreeRule",
            "Change a subtree's rule; an omitted field stays, and null removes it",
            body: [
                "pattern": .text.described("`org/finance/**` or `**`."), "governance?": AgentDescriptions.policy.orNull,
                "regions?": Shape.texts.orNull.described("The only regions in which the subtree may be stored."),
            ], responses: [200: rule]
        ).changingSettings(),
        RouteDescription(
            "DELETE /api/v2/subtrees", "removeSubtreeRule", "Remove a subtree's policy and regions",
            query: ["pattern": .text], responses: [200: ["pattern": .text, "removed": .flag]]
        ).changingSettings(),
    ]
}
