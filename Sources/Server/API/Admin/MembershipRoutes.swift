import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for cluster membership and leadership. A change returns 200 if it has finished, and 202 if it is still in
/// progress.
enum MembershipRoutes {
    static let all = [
        Route("GET", "/cluster/v1/members", .monitor, members),
        Route("POST", "/cluster/v1/members", .admin, add),
        Route("DELETE", "/cluster/v1/members/{id}", .admin, remove),
        Route("POST", "/cluster/v1/members/{id}/promote", .admin, promote),
        Route("POST", "/cluster/v1/change", .admin, changeMany),
        Route("POST", "/cluster/v1/transfer", .admin, transfer),
    ]
    /// The default `wait_ms` of a membership change.
    private static let changeWaitMilliseconds = 10_000
    private static let transferWaitMilliseconds = 5_000

    private static func members(_ call: RouteCall) async throws -> APIResponse {
        APIResponse(200, document(await call.operations.membership(call.caller)))
    }

    private static func add(_ call: RouteCall) async throws -> APIResponse {
        var body = try ClusterBody(call.request, isRequired: true)
        return try await change(MembershipPlan(add: [addition(&body)]), body, call)
    }

    private static func remove(_ call: RouteCall) async throws -> APIResponse {
        let plan = MembershipPlan(remove: [try ClusterBody.pathID(call.parameter)])
        return try await change(plan, ClusterBody(call.request, isRequired: false), call)
    }

    private static func promote(_ call: RouteCall) async throws -> APIResponse {
        let plan = MembershipPlan(promote: [try ClusterBody.pathID(call.parameter)])
        return try await change(plan, ClusterBody(call.request, isRequired: false), call)
    }

    private static func changeMany(_ call: RouteCall) async throws -> APIResponse {
        var body = try ClusterBody(call.request, isRequired: true)
        var plan = MembershipPlan()
        for var item in try body.objects("add") {
            plan.add.append(try addition(&item))
            try item.rejectUnknownFields()
        }
        plan.remove = try body.ids("remove")
        plan.promote = try body.ids("promote")
        plan.priorities = try body.priorities("priorities")
        return try await change(plan, body, call)
    }

    private static func transfer(_ call: RouteCall) async throws -> APIResponse {
        var body = try ClusterBody(call.request, isRequired: false)
        let (target, wait) = try (body.id("to"), body.waitMilliseconds(default: transferWaitMilliseconds))
        try body.rejectUnknownFields()
        let outcome = try await call.operations.transferLeadership(to: target, waitMilliseconds: wait, call.caller)
        return APIResponse(
            200,
            [
                "leader_id": .number(outcome.leaderID), "milliseconds": .number(outcome.milliseconds),
                "term": .number(outcome.term),
            ])
    }

    private static func change(
        _ plan: MembershipPlan, _ rest: ClusterBody, _ call: RouteCall
    ) async throws -> APIResponse {
        var body = rest
        let wait = try body.waitMilliseconds(default: changeWaitMilliseconds)
        try body.rejectUnknownFields()
        let outcome = try await call.operations.change(plan, waitMilliseconds: wait, call.caller)
        var result = JSONObject()
        if plan.add.count == 1, let id = outcome.addedIDs.first { result["id"] = .number(id) }
        result["ids"] = .array(outcome.addedIDs.map { .number($0) })
        result["index"] = .number(outcome.index)
        result["cluster"] = document(outcome.view)
        result["state"] = outcome.isFinished ? "done" : "under way"
        if !outcome.isFinished {
            result["pending"] = .string(outcome.pending)
            result["watch"] = "GET /cluster/v1/members"
        }
        return .json(outcome.isFinished ? 200 : 202, JSONValue.object(result).encoded())
    }

    private static func addition(_ body: inout ClusterBody) throws(APIFailure) -> MembershipPlan.Addition {
        var addition = MembershipPlan.Addition(
            id: try body.id("id"), address: try body.address("address"),
            priority: try body.priority("priority") ?? MembershipPlan.priorityDefault,
            isLearner: try body.flag("learner"), replaces: try body.id("replaces"))
        addition.region = try body.text("region")
        return addition
    }

    static func document(_ view: MembershipView) -> JSONValue {
        [
            "cluster_id": .string(view.clusterName), "cluster_identity": hexadecimal(view.identity),
            "feature_level": .integer(Int64(view.featureLevel)),
            "joint": .bool(view.isJoint), "leader_id": .number(view.leaderID),
            "members": .array(view.members.map(document)), "next_free_id": .number(view.nextFreeID),
            "node_id": .number(view.nodeID), "skipped_ids": .array(view.skippedIDs.map(document)),
            "term": .number(view.term),
        ]
    }

    private static func document(_ ids: ClosedRange<UInt64>) -> JSONValue {
        ["first": .number(ids.lowerBound), "last": .number(ids.upperBound)]
    }

    /// Encodes an identifier as 16 hexadecimal digits. Zero means not yet known, and is encoded as null.
    static func hexadecimal(_ number: UInt64) -> JSONValue {
        let digits = String(number, radix: 16)
        return number == 0 ? .null : .string(String(repeating: "0", count: 16 - digits.count) + digits)
    }

    static func document(_ member: MembershipView.Member) -> JSONValue {
        var object = JSONObject()
        object["address"] = .string(member.address)
        object["alive"] = member.isAlive.map(JSONValue.bool) ?? .null
        object["id"] = .number(member.id)
        object["incarnation"] = hexadecimal(member.incarnation)
        object["lag_entries"] = .number(member.lagEntries)
        object["last_contact_ms"] = .number(member.lastContactMilliseconds)
        object["match_index"] = .number(member.matchIndex)
        object["priority"] = .integer(Int64(member.priority))
        if let replaced = member.replaces { object["replaces"] = .number(replaced) }
        object["role"] = .string(member.role.rawValue)
        if let site = member.site {
            object["region"] = .nullable(site.region)
            object["zone"] = .nullable(site.zone)
            object["url"] = .nullable(site.url)
        }
        return .object(object)
    }
}
