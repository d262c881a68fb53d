import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for namespaces and their standards, the memories that hold their rules and policies. The namespace comes
/// from the path, or else from the query or body.
enum NamespaceRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/namespaces", .read, list, id: "listNamespaces", tag: .namespaces,
            summary: "List namespaces; with `namespace`, read its standard",
            query: ["namespace?": .text, "inherit?": .flag],
            responses: [200: .either(["namespaces": .list(.namespaceCount)], Shapes.standard, Shapes.inherited)],
            traits: [.gathered]),
        Route(
            "POST", "/api/v1/namespaces", .write, setStandard, id: "setStandardByBody", tag: .namespaces,
            summary: "Set the standard of the namespace in the body",
            body: Shapes.newStandard.adding(["namespace": .text]), responses: [201: Shapes.standardSet]),
        Route(
            "DELETE", "/api/v1/namespaces", .write, clearStandard, id: "clearStandardByQuery", tag: .namespaces,
            summary: "Clear the standard of the namespace in the query", query: ["namespace": .text],
            responses: [200: Shapes.cleared]),
        Route(
            "POST", "/api/v1/namespaces/{ns}/standard", .write, setStandard, id: "setStandard", tag: .namespaces,
            summary: "Set the standard and the policy of a namespace", body: Shapes.newStandard,
            responses: [201: Shapes.standardSet]),
        Route(
            "GET", "/api/v1/namespaces/{ns}/standard", .read, showStandard, id: "getStandard", tag: .namespaces,
            summary: "Read the standard of a namespace",
            query: ["inherit?": .flag.described("Include the standards of its ancestors.")],
            responses: [200: .either(Shapes.standard, Shapes.inherited)], traits: [.gathered]),
        Route(
            "DELETE", "/api/v1/namespaces/{ns}/standard", .write, clearStandard, id: "clearStandard", tag: .namespaces,
            summary: "Clear the standard of a namespace", responses: [200: Shapes.cleared]),
        Route(
            "GET", "/api/v1/taxonomy", .read, taxonomy, id: "getTaxonomy", tag: .namespaces,
            summary: "Read the namespaces as a tree", query: ["prefix?": .text, "depth?": .count, "limit?": .count],
            responses: [200: ["tree": Shapes.tree, "total_count": .count, "truncated": .flag]], traits: [.gathered]),
    ]

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        let namespace = try call.query.text("namespace")
        let inherits = try call.query.bool("inherit")
        if let namespace { return try await standard(of: namespace, inherits: inherits, call) }
        let counts = try await call.operations.namespaces(call.caller)
        return try await call.response(
            [:], lists: ["namespaces": ListMember(counts.value) { $0.json }], at: counts.stamp)
    }

    private static func showStandard(_ call: RouteCall) async throws -> APIResponse {
        try await standard(of: WrittenText.trimmed(call.parameter), inherits: call.query.bool("inherit"), call)
    }

    private static func standard(of namespace: String, inherits: Bool?, _ call: RouteCall) async throws -> APIResponse {
        guard inherits == true else {
            let found = try await call.operations.standard(of: namespace, call.caller)
            let own = found.value.own?.json ?? ["namespace": .string(namespace), "standard_id": .null]
            return found.response(200, own.adding(subtreePolicies: found.value.subtrees))
        }
        let found = try await call.operations.inheritedStandards(of: namespace, call.caller)
        let (chain, standards, subtrees) = found.value
        let body: JSONValue = [
            "chain": .strings(chain), "count": .count(standards.count), "namespace": .string(namespace),
            "standards": .array(standards.map(\.json)),
        ]
        return found.response(200, body.adding(subtreePolicies: subtrees))
    }

    private static func setStandard(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let input = try StandardInput(fields)
        guard let namespace = call.parameter.isEmpty ? input.namespace : WrittenText.trimmed(call.parameter) else {
            throw APIFailure.badRequest("namespace is required")
        }
        let result = try await call.operations.setStandard(
            of: namespace, memoryID: input.id, parent: input.parent, governance: input.governance, call.claimant(fields)
        )
        let body: JSONValue = ["namespace": .string(namespace), "set": true, "standard_id": .string(result.value)]
        return result.response(
            201, body.adding("parent", input.parent.map { .string($0) }).adding("governance", input.governance))
    }

    private static func clearStandard(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(alsoInQuery: ["namespace", "agent_id"])
        guard let namespace = call.parameter.isEmpty ? try call.query.text("namespace") : call.parameter else {
            throw APIFailure.badRequest("namespace is required")
        }
        let result = try await call.operations.clearStandard(of: namespace, call.claimant(fields))
        return result.response(200, ["cleared": .bool(result.value), "namespace": .string(namespace)])
    }

    private static func taxonomy(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.taxonomy(
            prefix: call.query.text("prefix"), depth: call.query.unsigned("depth"), limit: call.query.unsigned("limit"),
            call.caller)
        let tree = found.value
        func nodes(_ node: NamespaceNode) -> Int { node.children.reduce(1) { $0 + nodes($1) } }
        return try await call.response(weightBytes: 128 * nodes(tree.root), at: found.stamp) {
            $0.value([
                "total_count": .count(tree.totalCount), "tree": tree.root.json, "truncated": .bool(tree.isTruncated),
            ])
        }
    }
}

/// The fields of a set-standard request, given at the top level or nested under `standard`. Nested values take
/// precedence.
private struct StandardInput {
    var namespace: String?
    var id: String?
    var parent: String?
    var governance: JSONValue?

    init(_ outer: BodyFields) throws(APIFailure) {
        var inner: BodyFields?
        if let nested = outer.value("standard"), !nested.isNull { inner = try BodyFields(nested, location: "standard") }
        func text(_ key: String) throws(APIFailure) -> String? {
            if let found = try inner?.optionalText(key) { return found }
            return try outer.optionalText(key)
        }
        namespace = try text("namespace")
        id = try text("id")
        parent = try text("parent")
        let value = inner?.value("governance") ?? outer.value("governance")
        governance = value == .some(.null) ? nil : value
    }
}

private enum Shapes {
    static let subtreePolicies = Shape.list(["namespace": .text, "governance": Shape.policy])
        .described("The policies of the subtrees around the namespace, such as `team/**`, which also hold in it.")

    static let standard = Shape.object([
        "namespace": .text, "standard_id": .text.orNull, "title?": .text, "content?": .text, "priority?": .integer,
        "governance?": Shape.policy, "warning?": .text, "subtree_policies?": subtreePolicies,
    ]).named("Standard")

    static let inherited = Shape.object([
        "namespace": .text, "chain": .texts, "count": .count, "standards": .list(standard),
        "subtree_policies?": subtreePolicies,
    ]).named("InheritedStandards")

    static let newStandard = Shape.object([
        "id?": .text.described("The memory to use as the standard. If omitted, a placeholder is created."),
        "parent?": .text,
        "governance?": Shape.policy,
    ]).named("NewStandard")

    static let standardSet = Shape.object([
        "namespace": .text, "set": .flag, "standard_id": .text, "parent?": .text, "governance?": Shape.policy,
    ]).named("StandardReceipt")

    static let cleared: Shape = ["namespace": .text, "cleared": .flag]

    static let tree = Shape.object([
        "name": .text, "namespace": .text, "count": .count, "subtree_count": .count,
        "children": .list(.reference("NamespaceNode")),
    ]).named("NamespaceNode")
}
