import Operations

/// The OpenAPI descriptions of the membership, register, backup, webhook and peer routes.
enum ClusterDescriptions {
    private static let priority = Shape.integer.range(0...255)

    static let member = Shape.object([
        "id": .count, "address": .text, "role": .choice(MemberRole.allCases.map(\.rawValue)), "priority": priority,
        "incarnation": .text.orNull, "replaces?": .count,
        "match_index": .count.orNull.described("Reported only by the leader."),
        "lag_entries": .count.orNull, "last_contact_ms": .count.orNull,
        "alive?": .flag.orNull.described("Whether the member responds to the leader. Every node reports it."),
        "region?": .text.orNull, "zone?": .text.orNull,
        "url?": .text.orNull.described("The base URL at which other shards reach the member."),
    ]).named("Member")

    private static let membership = Shape.object([
        "cluster_id": .text, "cluster_identity": .text.orNull, "node_id": .count, "leader_id": .count.orNull,
        "term": .count, "joint": .flag, "feature_level": .count, "next_free_id": .count, "members": .list(member),
        "skipped_ids": Shape.list(["first": .count, "last": .count]).described(
            "The ranges of ids below `next_free_id` that no node has had."),
    ]).named("Membership")

    private static let wait: Shape = [
        "wait_ms?": .integer.range(0...Int(ClusterBody.waitMillisecondsMax)).described(
            "How long to wait for the change to finish.")
    ]

    private static let addition = Shape.object([
        "address": .text.described("The host:port of the node's Raft listener."), "id?": .count, "priority?": priority,
        "learner?": .flag, "replaces?": .count,
        "region?": .text.described("Needed if the cluster stores a subtree that is bound to regions."),
    ]).named("NewMember")

    private static let plan = wait.adding([
        "add?": .list(addition), "remove?": .list(.count), "promote?": .list(.count), "priorities?": .map(priority),
    ])

    private static let outcome = Shape.object([
        "state": .choice(["done", "under way"]), "index": .count.orNull, "ids": .list(.count), "id?": .count,
        "cluster": membership, "pending?": .text, "watch?": .text,
    ]).named("ChangeOutcome")

    private static let outcomes = [200: outcome, 202: outcome]

    private static let webhook = Shape.object([
        "id": .text, "url": .text, "waiting": .count, "told_index": .count.orNull,
        "refused": .list(["delivery": .text, "memory_id": .text, "reason": .text]),
    ]).named("Webhook")

    private static let condition = Shape.ifMatch.adding([
        "If-None-Match?": Shape.text.described("`*` sets the register only if it does not exist.")
    ])

    static let all: [RouteDescription] = [
        RouteDescription("GET /cluster/v1/members", "listMembers", "List the members", responses: [200: membership]),
        RouteDescription(
            "POST /cluster/v1/members", "addMember", "Add a member", body: addition.adding(wait), responses: outcomes),
        RouteDescription(
            "DELETE /cluster/v1/members/{id}", "removeMember", "Remove a member", body: wait, responses: outcomes
        ).with(\.needsBody, false),
        RouteDescription(
            "POST /cluster/v1/members/{id}/promote", "promoteMember", "Promote a learner to voter", body: wait,
            responses: outcomes
        ).with(\.needsBody, false),
        RouteDescription(
            "POST /cluster/v1/change", "changeMembers", "Change several members at once", body: plan,
            responses: outcomes),
        RouteDescription(
            "POST /cluster/v1/transfer", "transferLeadership", "Transfer leadership to another node",
            body: wait.adding(["to?": .count]),
            responses: [200: ["leader_id": .count, "term": .count, "milliseconds": .count]]
        ).with(\.needsBody, false),
        RouteDescription(
            "GET /cluster/v1/registers/{key}", "getRegister", "Read a register", responses: [200: .bytes]
        ).with(\.mediaTypes.response, "application/octet-stream").with(\.isVersioned, true),
        RouteDescription(
            "PUT /cluster/v1/registers/{key}", "setRegister", "Set a register's value (up to 65536 bytes)",
            body: .bytes,
            responses: [200: ["key": .text, "version": .count], 409: ["error": .text, "version?": .count]]
        ).with(\.mediaTypes.body, "application/octet-stream").with(\.headers, condition).with(\.isVersioned, true),
        RouteDescription(
            "GET /cluster/v1/backup", "getBackup",
            "Download a point-in-time backup, as a tar archive for mneme restore",
            responses: [200: .bytes]
        ).with(\.mediaTypes.response, "application/octet-stream"),
        RouteDescription(
            "GET /cluster/v1/webhooks", "listWebhooks", "List webhooks with their pending and dead-lettered deliveries",
            responses: [200: ["webhooks": .list(webhook), "count": .count]]),
        RouteDescription(
            "POST /cluster/v1/webhooks/{id}/resend", "resendWebhook",
            "Resend one delivery, or all dead-lettered deliveries",
            body: ["delivery?": .text], responses: [200: ["id": .text, "resent": .count]]
        ).with(\.needsBody, false),
        RouteDescription(
            "DELETE /cluster/v1/peers", "forgetPeer", "Delete the replication offset of a federation peer",
            query: ["address": .text], responses: [200: ["address": .text, "forgotten": .flag]]),
    ]
}
