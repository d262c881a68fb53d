import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that tell a client of a fleet where its namespaces are.
enum ShardRoutes {
    static let all = [
        Route("GET", "/api/v2/shards", .open, shards, optionHeaders: .ignored),
        Route("POST", "/api/v2/owners", .read, owners, optionHeaders: .ignored),
    ]

    private static func shards(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields(query: ["namespace", "all"])
        let (namespace, isAll) = (try call.query.text("namespace"), try call.query.bool("all") == true)
        if isAll, namespace != nil { throw APIFailure.badRequest("give either namespace or all=true") }
        let shards =
            isAll ? call.operations.allShards() : try await call.operations.shards(within: namespace, call.caller)
        return APIResponse(
            200, ["shards": .array(shards.map { ["epoch": .number($0.epoch), "name": .string($0.name)] })])
    }

    private static func owners(_ call: RouteCall) async throws -> APIResponse {
        let namespaces = try call.strictFields(body: ["namespaces"], needsBody: true).texts("namespaces")
        let owners = try call.operations.owners(of: namespaces, call.caller)
        return APIResponse(200, ["owners": owners.map { .array($0.map(JSONValue.nullable)) } ?? .null])
    }
}
