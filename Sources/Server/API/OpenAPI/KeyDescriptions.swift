import Operations

/// The OpenAPI descriptions of the key, signer and audit routes.
enum KeyDescriptions {
    private static let mode = Shape.choice(["open", "optional", "required"]).named("KeyMode")

    private static let grant = Shape.object([
        "may": .list(Shape.choice(Access.all.names).named("Role")), "in": .text.note("`ops`, `ops/**` or `**`."),
    ]).named("Grant")

    private static let terms: Shape = [
        "agent_id": .text, "grants": .list(grant), "requests_per_second?": .count, "bytes_per_second?": .count,
        "waiting_requests?": .count,
    ]

    /// The credential fields of a new key. If none of the first three is given, the node generates a secret.
    private static let proof: Shape = [
        "secret_sha256?": .text, "certificate_sha256?": .text, "certificate_name?": .text, "ttl_secs?": .count,
    ]

    private static let newKey = terms.adding(proof).adding([
        "gradually?": .flag.note("If this is the first key, keep allowing callers without a key.")
    ]).named("NewKey")

    private static let key = terms.adding([
        "id": .text, "proof": .choice(["secret", "certificate", "subject"]), "created_at": .time,
        "expires_at": .time.orNull, "state": .choice(["valid", "expired", "revoked"]),
    ]).named("Key")

    private static let made = key.adding(["mode": mode, "secret?": .text.note("Returned only in this response.")])
        .named("MadeKey")

    private static let signer = Shape.object(["name": .text, "public_key": .text, "revoked": .flag]).named("Signer")

    private static let change = Shape.object([
        "index": .count.note("The index of the log entry."), "at": .time, "kind": .text, "id": .text,
        "other": .text.orNull,
        "agent_id": .text.orNull, "key": .text.orNull, "address": .text.orNull, "origin": .text.orNull,
        "detail": .text.orNull,
    ]).named("Change")

    private static let auditQuery: Shape = [
        "agent_id?": .text, "key?": .text, "id?": .text, "namespace?": .text, "since?": .writtenTime,
        "until?": .writtenTime, "before?": .text.note("The `next` value of the previous page."), "limit?": .count,
    ]

    private static let auditPage: Shape = [
        "changes": .list(change), "count": .count, "next": .text.orNull, "forgotten_through_index": .count.orNull,
    ]

    static let standing: Shape = [
        "mode": mode, "warning": .text.orNull,
        "without_key": .list(["address": .text, "agent_id": .text.orNull, "last_at": .time, "requests": .count]),
    ]

    static let all: [RouteDescription] = [
        RouteDescription(
            "GET /cluster/v1/keys", "listKeys", "List the keys",
            answers: [200: ["keys": .list(key), "count": .count, "mode": mode]]),
        RouteDescription(
            "POST /cluster/v1/keys", "createKey", "Create a key; once the first key exists, authentication is required",
            body: newKey,
            answers: [201: made]),
        RouteDescription(
            "DELETE /cluster/v1/keys/{id}", "revokeKey", "Revoke a key",
            answers: [200: ["id": .text, "revoked": .flag]]
        ),
        RouteDescription(
            "POST /cluster/v1/keys/{id}/rotate", "rotateKey", "Replace a key with a new one that has the same grants",
            body: proof.adding(["grace_secs?": .count.note("How long the old key stays valid.")]), answers: [201: made]
        ).with(\.needsBody, false),
        RouteDescription(
            "PUT /cluster/v1/access", "requireKeys", "Set whether callers need a key", body: ["required": .flag],
            answers: [200: ["required": .flag]]),
        RouteDescription(
            "GET /api/v2/whoami", "whoAmI", "Read the caller's own key; `id` is null if it has none",
            answers: [200: .either(key, ["agent_id": .text.orNull, "id": .text.orNull])]),
        RouteDescription(
            "GET /api/v2/audit", "listAudit", "List audit log entries, newest first", query: auditQuery,
            answers: [200: auditPage]),
        RouteDescription(
            "GET /api/v2/signers", "listSigners", "List the public keys of agents",
            answers: [200: ["signers": .list(signer), "count": .count]]),
        RouteDescription(
            "POST /api/v2/signers", "registerSigner", "Register an agent's public key",
            body: ["public_key": .text.note("Ed25519, in hex."), "agent_id?": .text, "label?": .text],
            answers: [201: ["name": .text, "public_key": .text]]),
        RouteDescription("GET /api/v2/signers/{name}", "getSigner", "Read a public key", answers: [200: signer]),
        RouteDescription(
            "DELETE /api/v2/signers/{name}", "revokeSigner", "Revoke a public key",
            answers: [200: ["name": .text, "revoked": .flag]]),
    ]
}
