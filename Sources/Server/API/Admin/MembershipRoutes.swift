import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for cluster membership and leadership. A change returns 200 if it has finished, and 202 if it is still in
/// progress.
enum MembershipRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/cluster/v1/members", .monitor, members, id: "listMembers", tag: .cluster,
            summary: "List the members", responses: [200: Shapes.membership]),
        Route(
            "POST", "/cluster/v1/members", .admin, add, id: "addMember", tag: .cluster, summary: "Add a member",
            body: Shapes.addition.adding(Shapes.wait), responses: Shapes.outcomes),
        Route(
            "DELETE", "/cluster/v1/members/{id}", .admin, remove, id: "removeMember", tag: .cluster,
            summary: "Remove a member", body: Shapes.wait, responses: Shapes.outcomes, traits: [.optionalBody]),
        Route(
            "POST", "/cluster/v1/members/{id}/promote", .admin, promote, id: "promoteMember", tag: .cluster,
            summary: "Promote a learner to voter", body: Shapes.wait, responses: Shapes.outcomes,
            traits: [.optionalBody]),
        Route(
            "POST", "/cluster/v1/change", .admin, changeMany, id: "changeMembers", tag: .cluster,
            summary: "Change several members at once", body: Shapes.plan, responses: Shapes.outcomes),
        Route(
            "POST", "/cluster/v1/transfer", .admin, transfer, id: "transferLeadership", tag: .cluster,
            summary: "Transfer leadership to another node", body: Shapes.wait.adding(["to?": .count]),
            responses: [200: ["leader_id": .count, "term": .count, "milliseconds": .count]], traits: [.optionalBody]),
    ]
    /// The default `wait_ms` of a membership change.
    private static let changeWaitMilliseconds = 10_000
    private static let transferWaitMilliseconds = 5_000

    private static func members(_ call: RouteCall) async throws -> APIResponse {
        APIResponse(200, document(await call.admin.membership(call.caller)))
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
        let target = try body.id("to")
        let wait = try body.waitMilliseconds(default: transferWaitMilliseconds)
        try body.rejectUnknownFields()
        let outcome = try await call.admin.transferLeadership(to: target, waitMilliseconds: wait, call.caller)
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
        let outcome = try await call.admin.change(plan, waitMilliseconds: wait, call.caller)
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

private enum Shapes {
    static let membership = Shape.object([
        "cluster_id": .text, "cluster_identity": .text.orNull, "node_id": .count, "leader_id": .count.orNull,
        "term": .count, "joint": .flag, "feature_level": .count, "next_free_id": .count, "members": .list(Shape.member),
        "skipped_ids": Shape.list(["first": .count, "last": .count]).described(
            "The ranges of ids below `next_free_id` that no node has had."),
    ]).named("Membership")

    static let wait: Shape = [
        "wait_ms?": .integer.range(0...Int(ClusterBody.waitMillisecondsMax)).described(
            "How long to wait for the change to finish.")
    ]

    static let addition = Shape.object([
        "address": .text.described("The host:port of the node's Raft listener."), "id?": .count,
        "priority?": Shape.memberPriority,
        "learner?": .flag, "replaces?": .count,
        "region?": .text.described("Needed if the cluster stores a subtree that is bound to regions."),
    ]).named("NewMember")

    static let plan = wait.adding([
        "add?": .list(addition), "remove?": .list(.count), "promote?": .list(.count),
        "priorities?": .map(Shape.memberPriority),
    ])

    static let outcome = Shape.object([
        "state": .choice(["done", "under way"]), "index": .count.orNull, "ids": .list(.count), "id?": .count,
        "cluster": membership, "pending?": .text, "watch?": .text,
    ]).named("ChangeOutcome")

    static let outcomes = [200: outcome, 202: outcome]
}
