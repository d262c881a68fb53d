import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that tell a client of a fleet where its namespaces are.
enum ShardRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/shards", .open, shards, optionHeaders: .ignored, id: "listShards", tag: .node,
            summary: "List the shards that own readable namespaces; none outside a fleet",
            query: [
                "namespace?": .text.described("Only this namespace and those below it."),
                "all?": .flag.described("All shards, also those that own nothing. Any key may ask for these."),
            ], responses: [200: ["shards": .list(Shapes.shard)]]),
        Route(
            "POST", "/api/v2/owners", .read, owners, optionHeaders: .ignored, id: "findOwners", tag: .node,
            summary: "Find the shard that owns each namespace", body: ["namespaces": .texts],
            responses: [
                200: [
                    "owners": Shape.list(.text.orNull).orNull.described(
                        "Null outside a fleet. An element is null if the key may not read its namespace.")
                ]
            ]),
    ]

    private static func shards(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let namespace = try call.query.text("namespace")
        let isAll = try call.query.bool("all") == true
        if isAll, namespace != nil { throw APIFailure.badRequest("give either namespace or all=true") }
        let shards =
            isAll ? call.operations.allShards() : try await call.operations.shards(within: namespace, call.caller)
        return APIResponse(
            200, ["shards": .array(shards.map { ["epoch": .number($0.epoch), "name": .string($0.name)] })])
    }

    private static func owners(_ call: RouteCall) async throws -> APIResponse {
        let namespaces = try call.strictFields(needsBody: true).texts("namespaces")
        let owners = try call.operations.owners(of: namespaces, call.caller)
        return APIResponse(200, ["owners": owners.map { .array($0.map(JSONValue.nullable)) } ?? .null])
    }
}

private enum Shapes {
    static let shard: Shape = [
        "name": .text, "epoch": .count.described("The number of the last move that the shard gave or took."),
    ]
}
