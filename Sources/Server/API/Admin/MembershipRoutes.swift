import APICodec
/// Who belongs to the cluster, and who leads it. A change is 200 when the cluster has finished it, and 202 before.
import HTTPServer
import JSON
import Operations

enum MembershipRoutes {
    static let all = [
        Route("GET", "/cluster/v1/members", .monitor, members),
        Route("POST", "/cluster/v1/members", .admin, add),
        Route("DELETE", "/cluster/v1/members/{id}", .admin, remove),
        Route("POST", "/cluster/v1/members/{id}/promote", .admin, promote),
        Route("POST", "/cluster/v1/change", .admin, changeMany),
        Route("POST", "/cluster/v1/transfer", .admin, transfer),
    ]
    /// How long a request waits unless it says otherwise.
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
            try item.finish()
        }
        plan.remove = try body.ids("remove")
        plan.promote = try body.ids("promote")
        plan.priorities = try body.priorities("priorities")
        return try await change(plan, body, call)
    }

    private static func transfer(_ call: RouteCall) async throws -> APIResponse {
        var body = try ClusterBody(call.request, isRequired: false)
        let (target, wait) = try (body.id("to"), body.waitMilliseconds(default: transferWaitMilliseconds))
        try body.finish()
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
        try body.finish()
        let outcome = try await call.operations.change(plan, waitMilliseconds: wait, call.caller)
        var answer = JSONObject()
        if plan.add.count == 1, let id = outcome.addedIDs.first { answer["id"] = .number(id) }
        answer["ids"] = .array(outcome.addedIDs.map { .number($0) })
        answer["index"] = .number(outcome.index)
        answer["cluster"] = document(outcome.view)
        answer["state"] = outcome.isFinished ? "done" : "under way"
        if !outcome.isFinished {
            answer["pending"] = .string(outcome.pending)
            answer["watch"] = "GET /cluster/v1/members"
        }
        return .json(outcome.isFinished ? 200 : 202, JSONValue.object(answer).encoded())
    }

    private static func addition(_ body: inout ClusterBody) throws(APIFailure) -> MembershipPlan.Addition {
        MembershipPlan.Addition(
            id: try body.id("id"), address: try body.address("address"),
            priority: try body.priority("priority") ?? MembershipPlan.priorityDefault,
            isLearner: try body.flag("learner"), replaces: try body.id("replaces"))
    }

    static func document(_ view: MembershipView) -> JSONValue {
        [
            "cluster_id": .string(view.clusterName), "cluster_identity": hexadecimal(view.identity),
            "feature_level": .integer(Int64(view.featureLevel)),
            "joint": .bool(view.isJoint), "leader_id": .number(view.leaderID),
            "members": .array(view.members.map(document)), "next_free_id": .number(view.nextFreeID),
            "node_id": .number(view.nodeID), "term": .number(view.term),
        ]
    }

    /// Zero stands for a number that is not known yet, and becomes null.
    static func hexadecimal(_ number: UInt64) -> JSONValue {
        let digits = String(number, radix: 16)
        return number == 0 ? .null : .string(String(repeating: "0", count: 16 - digits.count) + digits)
    }

    static func document(_ member: MembershipView.Member) -> JSONValue {
        var object = JSONObject()
        object["address"] = .string(member.address)
        object["id"] = .number(member.id)
        object["incarnation"] = hexadecimal(member.incarnation)
        object["lag_entries"] = .number(member.lagEntries)
        object["last_contact_ms"] = .number(member.lastContactMilliseconds)
        object["match_index"] = .number(member.matchIndex)
        object["priority"] = .integer(Int64(member.priority))
        if let replaced = member.replaces { object["replaces"] = .number(replaced) }
        object["role"] = .string(member.role.rawValue)
        return .object(object)
    }
}
