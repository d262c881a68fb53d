import APICodec
import HTTPServer
import JSON
import Operations
import Version

/// The `/cluster/v1` routes for this node's status, metrics, digests, peers and webhooks.
enum NodeRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/cluster/v1/status", .monitor, status, id: "getStatus", tag: .node,
            summary: "Read this node's status; needs no leader",
            query: ["contents?": .flag.described("Also measure what takes the space, which reads the whole database.")],
            responses: [200: Shapes.status]),
        Route(
            "GET", "/cluster/v1/metrics", .monitor, ownMetrics, id: "getNodeMetrics", tag: .node,
            summary: "Read the metrics except those named ai_memory_*", responses: [200: .text],
            responseType: "text/plain"),
        Route(
            "GET", "/cluster/v1/digests", .admin, digests, id: "getDigests", tag: .node,
            summary: "Read the digests used to compare replicas", query: ["tables?": .flag],
            responses: [200: Shapes.digests]),
        Route(
            "GET", "/cluster/v1/digests/{table}", .admin, rowDigests, id: "getRowDigests", tag: .node,
            summary: "Read the digest of each row of a table", query: ["offset?": .count, "limit?": .count],
            responses: [
                200: ["applied_index": .count, "rows": Shape.list(.texts).described("Pairs of a key and a digest.")]
            ]),
        Route(
            "GET", "/cluster/v1/webhooks", .admin, webhooks, optionHeaders: .consistency, id: "listWebhooks",
            tag: .cluster, summary: "List webhooks with their pending and dead-lettered deliveries",
            responses: [200: ["webhooks": .list(Shapes.webhook), "count": .count]]),
        Route(
            "POST", "/cluster/v1/webhooks/{id}/resend", .admin, resend, optionHeaders: .consistency,
            id: "resendWebhook", tag: .cluster, summary: "Resend one delivery, or all dead-lettered deliveries",
            body: ["delivery?": .text], responses: [200: ["id": .text, "resent": .count]], traits: [.optionalBody]),
        Route(
            "DELETE", "/cluster/v1/peers", .admin, forgetPeer, id: "forgetPeer", tag: .cluster,
            summary: "Delete the replication offset of a federation peer", query: ["address": .text],
            responses: [200: ["address": .text, "forgotten": .flag]]),
    ]

    private static func status(_ call: RouteCall) async throws -> APIResponse {
        let unreadiness = await call.admin.unreadiness()
        let status = await call.admin.status(call.caller)
        let federation = await federationDocument(call)
        let tls = status.transport?.document ?? .null
        var body: JSONValue = [
            "applied_index": .number(status.appliedIndex), "clock": document(status.clock),
            "cluster_id": .string(status.clusterID),
            "cluster_identity": MembershipRoutes.hexadecimal(status.clusterIdentity),
            "commit_index": .number(status.commitIndex), "digest": .string(status.digest),
            "elections": .array(status.leaders.elections.map(\.document)),
            "health": document(status.health, unreadiness),
            "leader_state": status.leaders.state?.document ?? .null,
            "federation": federation, "keys": call.operations.authenticator.authStatus.json,
            "first_index": .number(status.firstIndex), "last_index": .number(status.lastIndex),
            "leader_id": .number(status.leaderID), "log_bytes": .number(status.logBytes),
            "membership": .string(status.membership), "node_id": .number(status.nodeID),
            "model": ModelRoutes.document(status, call),
            "peers": .array(status.members.map(MembershipRoutes.document)), "role": .string(status.role),
            "resources": status.resources.map(document) ?? .null,
            "storage": storageDocument(status.storage), "tls": tls,
            "term": .number(status.term), "uptime_ms": .number(status.uptimeMilliseconds),
            "vectors": status.vectors.map(document) ?? .null, "version": .string(productVersion),
        ]
        if try call.query.bool("contents") == true {
            let sizes = try await call.admin.contentBytes(call.caller).sorted { $0.key < $1.key }
            body = body.adding("contents", sizes.reduce([:] as JSONValue) { $0.adding($1.key, .integer($1.value)) })
        }
        guard let shard = call.operations.fleetView.shardStatus else { return .json(200, body.encoded()) }
        if call.caller.permissions.contains(.admin), let problem = await call.coordinator.policyProblem() {
            body = body.adding("policy_problem", .string(problem))
        }
        return .json(200, body.adding("shard", FleetRoutes.document(shard)).encoded())
    }

    private static func document(_ health: ClusterHealth, _ unreadiness: Unreadiness?) -> JSONValue {
        [
            "failures_tolerated": health.margin.map { JSONValue.count($0.failuresTolerated) } ?? .null,
            "not_ready_reason": .nullable(unreadiness?.reason), "ready": .bool(unreadiness == nil),
            "busy": .bool(unreadiness == .busy),
            "silent": .array(health.silent.map { JSONValue.number($0) }), "state": .string(health.state.rawValue),
            "stalled": .array(health.stalled.map(document)), "own_stall": .nullable(health.ownStall),
            "disconnected": .array(health.disconnectedIDs.map { .array($0.map { JSONValue.number($0) }) }),
            "failed_dials": .array(health.failedDials.map(document)),
            "summary": .string(health.summary), "voters": .count(health.voters),
            "voters_alive": health.margin.map { JSONValue.count($0.votersAlive) } ?? .null,
            "zone_warning": .nullable(health.zoneWarning),
        ]
    }

    private static func document(_ member: ClusterHealth.Stalled) -> JSONValue {
        ["cause": .string(member.cause), "id": .number(member.id)]
    }

    private static func document(_ dial: ClusterHealth.FailedDial) -> JSONValue {
        ["address": .string(dial.address), "id": .number(dial.id), "reason": .string(dial.reason)]
    }

    private static func document(_ report: ResourceReport) -> JSONValue {
        [
            "cpu_limit": .double(report.cpuLimit), "memory_limit_bytes": .count(report.memoryLimitBytes),
            "memory_private_bytes": .count(report.privateBytes), "warning": .nullable(report.warning),
        ]
    }

    private static func storageDocument(_ report: StorageReport?) -> JSONValue {
        guard let report else { return .null }
        var parts = JSONObject()
        for part in StorageReport.Part.allCases {
            let bytes = report.bytes[part, default: 0]
            let budget = report.budgetBytes[part, default: 0]
            let document: JSONValue = [
                "budget_bytes": .number(budget), "budget_percent": .double(report.percent(budget)),
                "bytes": .number(bytes), "percent": .double(report.percent(bytes)),
            ]
            parts[part.rawValue] = document
        }
        return [
            "free_bytes": .number(report.freeBytes), "low": .bool(report.isLow), "parts": .object(parts),
            "problems": .array(report.problems.map(JSONValue.string)), "room_bytes": .number(report.capacityBytes),
            "wanted_bytes": .number(report.minimumFreeBytes), "refusal": .nullable(report.refusal),
        ]
    }

    static func document(_ clock: NodeStatus.Clock) -> JSONValue {
        [
            "agreed_seconds_ago": .number(clock.agreedSecondsAgo), "disputed": .bool(clock.isDisputed),
            "error_ms": .integer(clock.errorMilliseconds),
        ]
    }

    static func document(_ report: VectorReport) -> JSONValue {
        [
            "count": .integer(Int64(report.vectors)), "memories": .integer(Int64(report.rows)),
            "unlinked": .integer(Int64(report.unlinked)), "memory_bytes": .integer(Int64(report.bytes)),
            "passages": .integer(Int64(report.passages)), "refused": .integer(Int64(report.refused)),
            "last_refusal": .nullable(report.refusal),
        ]
    }

    private static func federationDocument(_ call: RouteCall) async -> JSONValue {
        guard let federation = call.operations.peers else { return .null }
        let peers = await call.operations.peerViews(call.caller).map { view -> JSONValue in
            [
                "acked_at": .nullable(view.peer.ackedAt),
                "acked_index": .number(Change.index(ofNumber: view.peer.acked)),
                "address": .string(view.peer.address), "copying": .bool(!view.peer.copy.isEmpty),
                "failures_in_a_row": .number(view.record?.failuresInARow),
                "last_problem": .nullable(view.record?.lastProblem),
                "owed_changes": .count(view.backlogCount), "refused_changes": .integer(view.peer.deadLetterCount),
            ]
        }
        return ["peers": .array(peers), "quorum_writes": .count(federation.quorumWrites)]
    }

    // MARK: Metrics

    private static func ownMetrics(_ call: RouteCall) async throws -> APIResponse {
        await metrics(after: PrometheusText(), call)
    }

    static func metrics(after start: PrometheusText, _ call: RouteCall) async -> APIResponse {
        var text = start
        call.counters.write(to: &text)
        text.family("mneme_ready", .gauge, "1 while /readyz responds with 200.")
        text.sample("mneme_ready", await call.admin.unreadiness() == nil ? 1 : 0)
        call.operations.authenticator.authStatus.write(to: &text)
        write(await call.operations.peerViews(call.caller), to: &text)
        if let totals = await call.operations.recordTotals(call.caller) {
            text.family("mneme_records", .gauge, "Records stored, including absent ones that await removal.")
            text.sample("mneme_records", totals.records)
            text.family("mneme_record_bytes", .gauge, "Size of the values and texts of those records.")
            text.sample("mneme_record_bytes", totals.bytes)
        }
        text.append(await call.admin.metricsText(call.caller))
        return APIResponse(
            status: 200, headers: APIHeaders([("content-type", PrometheusText.contentType)]), body: text.bytes)
    }

    private static func write(_ views: [PeerView], to text: inout PrometheusText) {
        guard !views.isEmpty else { return }
        func family(
            _ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: (PeerView) -> Int64?
        ) {
            text.family("mneme_peer_\(name)", kind, help)
            for view in views {
                guard let value = value(view) else { continue }
                text.sample("mneme_peer_\(name)", labels: [("peer", view.peer.address)], value)
            }
        }

        family("owed_changes", .gauge, "Changes not yet pushed to the peer.") { Int64($0.backlogCount) }
        family(
            "lag_seconds", .gauge, "Seconds since the peer last acknowledged a push, or 0 if it is up to date.",
            \.lagSeconds)
        family("refused_changes", .gauge, "Changes that the peer rejected. They are retried periodically.") {
            $0.peer.deadLetterCount
        }
        family("failures_total", .counter, "Pushes that failed since this node started.") { view in
            view.record.map { Int64(clamping: $0.failures) }
        }
        family("pulled_rows_total", .counter, "Rows pulled from the peer since this node started.") { view in
            view.record.map { Int64(clamping: $0.pulledRows) }
        }
    }

    // MARK: Digests

    private static func digests(_ call: RouteCall) async throws -> APIResponse {
        let wantsTables = try call.query.bool("tables") ?? false
        let recent = try call.admin.recentDigests(call.caller)
        var lists = ["recent": ListMember(recent) { [.number($0.index), .string(hexadecimal($0.digest))] }]
        guard wantsTables else { return try await call.response([:], lists: lists, at: nil) }
        let tables = try await call.admin.tableDigests(call.caller)
        lists["tables"] = ListMember(tables.value) {
            ["digest": .string(hexadecimal($0.digest)), "rows": .integer(Int64($0.rows)), "table": .string($0.table)]
        }
        return try await call.response(["applied_index": .number(tables.stamp?.appliedIndex)], lists: lists, at: nil)
    }

    private static func rowDigests(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.admin.rowDigests(
            of: call.parameter, offset: call.query.unsigned("offset") ?? 0, limit: call.query.unsigned("limit"),
            call.caller)
        let rows = ListMember(found.value) { .strings([$0.key, hexadecimal($0.digest)]) }
        return try await call.response(
            ["applied_index": .number(found.stamp?.appliedIndex)], lists: ["rows": rows], at: nil)
    }

    // MARK: Webhooks and peers

    private static func webhooks(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.webhooks(call.caller)
        let rows = ListMember.loaded(weightBytes: found.value.reduce(0) { $0 + 256 * (1 + $1.refused.count) }) {
            writer in
            for webhook in found.value {
                let refused = webhook.refused.map { item -> JSONValue in
                    [
                        "delivery": .string("\(item.change)"), "memory_id": .string(item.id),
                        "reason": .string(item.reason),
                    ]
                }
                writer.value([
                    "id": .string(webhook.subscription.id), "refused": .array(refused),
                    "told_index": .number(webhook.deliveredIndex),
                    "url": .string(webhook.subscription.url), "waiting": .count(webhook.waitingCount),
                ])
            }
        }
        return try await call.response(["count": .count(found.value.count)], lists: ["webhooks": rows], at: found.stamp)
    }

    private static func resend(_ call: RouteCall) async throws -> APIResponse {
        let named = call.request.body.isEmpty ? nil : try call.body().optionalText("delivery")
        let delivery = named.flatMap { Int64($0) }
        if named != nil, delivery == nil {
            throw APIFailure.badRequest("delivery must be a number, as sent in the x-mneme-delivery header")
        }
        let result = try await call.operations.resend(to: call.parameter, delivery: delivery, call.caller)
        return result.response(200, ["id": .string(call.parameter), "resent": .count(result.value)])
    }

    private static func forgetPeer(_ call: RouteCall) async throws -> APIResponse {
        guard let address = try call.query.text("address"), !address.isEmpty else {
            throw APIFailure.badRequest("address is required: use the peer's address as shown by /cluster/v1/status")
        }
        let result = try await call.operations.forgetPeer(address: address, call.caller)
        return result.response(200, ["address": .string(address), "forgotten": true])
    }
}

private enum Shapes {
    static let webhook = Shape.object([
        "id": .text, "url": .text, "waiting": .count, "told_index": .count.orNull,
        "refused": .list(["delivery": .text, "memory_id": .text, "reason": .text]),
    ]).named("Webhook")

    static let shardStatus: Shape = [
        "fleet_id": .text, "name": .text, "is_root": .flag, "settings_version": .count,
        "problem": .text.orNull.described("Why the node refuses the requests for its shard."),
    ]

    static let authStatus: Shape = [
        "mode": Shape.keyMode, "warning": .text.orNull,
        "providers": .list(["issuer": .text, "problem": .text.orNull, "signing_keys": .count]),
        "refused_tokens": .list(["address": .text, "last_at": .time, "reason": .text, "requests": .count]),
        "without_key": .list(["address": .text, "agent_id": .text.orNull, "last_at": .time, "requests": .count]),
    ]

    static let clusterHealth = Shape.object([
        "state": .choice(ClusterHealth.State.allCases.map(\.rawValue)), "summary": .text, "voters": .count,
        "voters_alive": .count.orNull, "failures_tolerated": .count.orNull, "silent": .list(.count), "ready": .flag,
        "zone_warning?": .text.orNull.described("Set if the loss of one zone would leave no majority."),
        "not_ready_reason": .text.orNull,
        "busy?": .flag.described("Whether only a backlog keeps this node from being ready."),
        "stalled?": .list(["id": .count, "cause": .text.described("`log`, `apply`, `replication` or `space`.")]),
        "disconnected?": Shape.list(.list(.count)).described("The pairs of voters that cannot connect to each other."),
        "failed_dials?": Shape.list(["id": .count, "address": .text, "reason": .text])
            .described("Why this node cannot connect to members that are running, or to any if it has no leader."),
        "own_stall?": .text.orNull.described("The cause, if this node is stalled."),
    ]).named("ClusterHealth")

    static let resources = Shape.object([
        "memory_private_bytes": .count, "memory_limit_bytes": .count, "cpu_limit": .number, "warning": .text.orNull,
    ]).named("ResourceStatus")

    static let storage = Shape.object([
        "free_bytes": .count.orNull, "wanted_bytes": .count.orNull, "room_bytes": .count, "low": .flag,
        "problems": .texts,
        "refusal?": .text.orNull.described("The file system's error, if it refuses files although bytes are free."),
        "parts": .map(["bytes": .count, "percent": .number, "budget_bytes": .count, "budget_percent": .number]),
    ]).named("StorageStatus")

    static let tls = Shape.object([
        "clients": .text, "nodes": .text, "problems": .texts, "plain_nodes": .list(.count),
        "plain_clients": .list(["address": .text, "seconds_ago": .integer]),
        "certificates": .list(["use": .text, "fingerprint": .text, "expires_at": .text, "days_left": .integer]),
    ]).named("TLSStatus")

    static let peer = Shape.object([
        "address": .text, "acked_at": .text.orNull, "acked_index": .count, "copying": .flag, "owed_changes": .count,
        "refused_changes": .count, "failures_in_a_row": .count.orNull, "last_problem": .text.orNull,
    ]).named("FederatedStore")

    static let election = Shape.object([
        "at": .time, "term": .count, "leader_id": .count, "leaderless_ms": .count.orNull,
    ]).named("Election")

    static let leaderState = Shape.object([
        "applied_index": .count, "digest_prefix": .text, "heard_ms_ago": .count, "same": .flag.orNull,
    ]).named("LeaderState")

    static let status = Shape.object([
        "node_id": .count, "cluster_id": .text, "role": .text, "membership": .text, "term": .count,
        "leader_id": .count.orNull, "commit_index": .count, "applied_index": .count, "first_index": .count,
        "last_index": .count, "digest": .text, "log_bytes": .count, "uptime_ms": .count,
        "peers": .list(Shape.member), "keys": authStatus, "storage": storage.orNull,
        "vectors": Shape.vectorStatus.orNull, "tls": tls.orNull, "elections": .list(election),
        "leader_state": leaderState.orNull, "resources?": resources.orNull,
        "version?": .text, "cluster_identity?": .text.orNull, "model?": Shape.modelStatus, "health?": clusterHealth,
        "clock": ["error_ms": .integer, "disputed": .flag, "agreed_seconds_ago": .count.orNull],
        "federation": Shape.object(["quorum_writes": .count, "peers": .list(peer)]).orNull,
        "policy_problem?": .text.described("Names a policy whose pattern spans shards."),
        "shard?": shardStatus, "contents?": Shape.map(.count).described("Bytes in the database, by kind of content."),
    ]).named("NodeStatus")

    static let digests: Shape = [
        "recent": Shape.list(.list(.either(.count, .text))).described("Pairs of a log index and a digest."),
        "applied_index?": .count, "tables?": .list(["table": .text, "rows": .count, "digest": .text]),
    ]
}
