import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that found a fleet, add and replace its shards, and describe it. Each may be repeated.
enum FleetRoutes {
    static let all = [
        Route("GET", "/fleet/v1/status", .admin, status),
        Route("POST", "/fleet/v1/init", .admin, found),
        Route("POST", "/fleet/v1/shards", .admin, add),
        Route("POST", "/fleet/v1/shards/{name}/replace", .admin, replace),
    ]

    private static func status(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return APIResponse(200, try await document(call.operations.fleetOverview(call.caller)))
    }

    private static func found(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["name", "addresses"], needsBody: true)
        let name = try fields.requiredText("name")
        return try await call.operations.foundFleet(as: name, at: fields.requiredTexts("addresses"), call.caller)
            .response(200, ["name": .string(name)])
    }

    private static func add(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["name", "addresses", "key"], needsBody: true)
        let name = try fields.requiredText("name")
        return try await call.operations.addShard(
            name, at: fields.requiredTexts("addresses"), key: fields.optionalText("key").map(WrittenText.trimmed),
            call.caller
        ).response(200, ["name": .string(name)])
    }

    private static func replace(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["addresses"], needsBody: true)
        let warnings = try await call.operations.replaceShard(
            call.parameter, at: fields.requiredTexts("addresses"), call.caller)
        return warnings.response(200, ["name": .string(call.parameter), "warnings": .strings(warnings.value)])
    }

    private static func document(_ overview: FleetOverview) -> JSONValue {
        let fleet = overview.state
        let shards = (fleet?.shards ?? []).map { shard -> JSONValue in
            [
                "addresses": .strings(shard.addresses), "epoch": .number(fleet?.map.epoch(of: shard.name) ?? 0),
                "name": .string(shard.name), "regions": .strings(overview.regions[shard.name] ?? []),
            ]
        }
        let placements = (fleet?.map.placements ?? []).map { document($0.subtree).adding("shard", .string($0.shard)) }
        let move = overview.move.map { move in
            document(move.subtree).adding("number", .number(move.number)).adding("from", .string(move.source))
                .adding("to", .string(move.target)).adding("phase", .string("\(move.phase)"))
        }
        return [
            "id": .nullable(fleet.map { String($0.id, radix: 16) }), "map_version": .number(fleet?.map.version ?? 0),
            "move": move ?? .null, "placements": .array(placements), "root": .nullable(fleet?.map.root),
            "settings_version": .number(fleet?.settingsVersion ?? 0), "shard": .nullable(fleet?.shardName),
            "shards": .array(shards), "warnings": .strings(overview.warnings),
        ]
    }

    private static func document(_ subtree: Subtree) -> JSONValue {
        [
            "buckets": .nullable(subtree.buckets.map { "\($0.lowerBound)-\($0.upperBound)" }),
            "pattern": .string(subtree.prefix + "/**"),
        ]
    }
}
