import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for subtree rules. In a fleet, a change returns 202 while some shards have not committed it.
enum SubtreeRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/subtrees", .admin, list, optionHeaders: .consistency, id: "listSubtreeRules", tag: .keys,
            summary: "List the policies and regions of subtrees",
            responses: [200: ["subtrees": .list(Shapes.rule), "count": .count]]),
        Route(
            "PUT", "/api/v2/subtrees", .admin, set, optionHeaders: .idempotency, id: "setSubtreeRule", tag: .keys,
            summary: "Change a subtree's rule; an omitted field stays, and null removes it",
            body: [
                "pattern": .text.described("`org/finance/**` or `**`."), "governance?": Shape.policy.orNull,
                "regions?": Shape.texts.orNull.described("The only regions in which the subtree may be stored."),
            ], responses: [200: Shapes.rule], traits: [.changesSettings]),
        Route(
            "DELETE", "/api/v2/subtrees", .admin, remove, optionHeaders: .idempotency, id: "removeSubtreeRule",
            tag: .keys, summary: "Remove a subtree's policy and regions", query: ["pattern": .text],
            responses: [200: ["pattern": .text, "removed": .flag]], traits: [.changesSettings]),
    ]
    private static let policyFields = ["write", "promote", "delete", "approver", "attested"]

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let rules = try await call.operations.subtreeRules(call.caller)
        return try await call.response(
            ["count": .count(rules.value.count)], lists: ["subtrees": ListMember(rules.value) { document($0) }],
            at: rules.stamp)
    }

    private static func set(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        // A null removes the value, so the body is read as it was sent.
        let body = try JSONBody.json(call.request)
        let governance = body["governance"]
        if let other = governance?.objectValue?.members.first(where: { !policyFields.contains($0.key) }) {
            throw APIFailure.badRequest(
                "unknown field '\(Validation.shortened(other.key))' in governance, so nothing was done; "
                    + "valid fields: \(policyFields.joined(separator: ", "))")
        }
        let regions = try body["regions"].map(names)
        guard governance != nil || regions != nil else {
            throw APIFailure.badRequest("give governance, regions or both")
        }
        let changed = try await call.operations.setSubtreeRule(
            for: fields.requiredText("pattern"), governance: governance, regions: regions, call.caller)
        return changed.response(200, document(changed.value.rule))
    }

    private static func remove(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        guard let pattern = try call.query.text("pattern") else { throw APIFailure.badRequest("pattern is required") }
        let changed = try await call.operations.setSubtreeRule(
            for: pattern, governance: .null, regions: [], call.caller)
        return changed.response(
            200, ["pattern": .string(changed.value.rule.pattern), "removed": .bool(changed.value.existed)])
    }

    private static func names(_ value: JSONValue) throws -> [String] {
        if value.isNull { return [] }
        guard let list = value.arrayValue, case let names = list.compactMap(\.stringValue), names.count == list.count
        else { throw APIFailure.badRequest(#"regions must be a list of names, such as ["eu-west"]"#) }
        return names
    }

    static func document(_ rule: SubtreeRule) -> JSONValue {
        [
            "governance": rule.policy?.json ?? .null, "pattern": .string(rule.pattern),
            "regions": .strings(rule.regions), "set_by": .nullable(rule.author),
        ]
    }
}

private enum Shapes {
    static let rule = Shape.object([
        "pattern": .text, "governance": Shape.policy.orNull, "regions": .texts, "set_by": .text.orNull,
    ]).named("SubtreeRule")
}
