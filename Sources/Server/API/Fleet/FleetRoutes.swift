import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that create a fleet, add, replace and remove its shards, and describe it. Each may be repeated.
enum FleetRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/fleet/v1/status", .admin, status, id: "getFleet", tag: .cluster,
            summary: "Describe the fleet as this shard knows it", responses: [200: Shapes.status]),
        Route(
            "POST", "/fleet/v1/init", .admin, create, id: "foundFleet", tag: .cluster,
            summary: "Make this cluster the root shard of a new fleet",
            body: ["name": .text, "addresses": Shapes.addresses], responses: [200: ["name": .text]]),
        Route(
            "POST", "/fleet/v1/shards", .admin, add, id: "addShard", tag: .cluster,
            summary: "Make an empty cluster a shard",
            body: [
                "name": .text, "addresses": Shapes.addresses, "key?": Shapes.key,
                "dry_run?": .flag.described("Only checks the cluster. This needs no fleet."),
            ], responses: [200: ["name": .text]], traits: [.changesSettings]),
        Route(
            "POST", "/fleet/v1/shards/{name}/replace", .admin, replace, id: "replaceShard", tag: .cluster,
            summary: "Replace a shard with its restored backup",
            body: [
                "addresses": Shapes.addresses,
                "discard?": .flag.described("Replaces nothing, and discards the rows that the shard hides."),
                "empty?": .flag.described("The cluster is a new one, and the shard's data is given up."),
                "force?": .flag.described(
                    "Replaces a cluster that still responds, or a root that may not learn of it."),
                "key?": Shapes.key,
            ], responses: [200: ["name": .text, "warnings": .texts]], traits: [.changesSettings]),
        Route(
            "DELETE", "/fleet/v1/shards/{name}", .admin, remove, id: "removeShard", tag: .cluster,
            summary: "Remove a shard that owns nothing",
            query: ["force?": .flag.described("Gives up its deleted ids if they cannot be copied.")],
            responses: [200: ["name": .text]], traits: [.changesSettings]),
    ]

    private static func status(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        return APIResponse(200, try await document(call.coordinator.fleetOverview(call.caller)))
    }

    private static func create(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let name = try fields.requiredText("name")
        return try await call.coordinator.foundFleet(as: name, at: fields.requiredTexts("addresses"), call.caller)
            .response(200, ["name": .string(name)])
    }

    private static func add(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let name = try fields.requiredText("name")
        return try await call.coordinator.addShard(
            name, at: fields.requiredTexts("addresses"), key: fields.optionalText("key").map(WrittenText.trimmed),
            isDryRun: fields.optionalBool("dry_run") == true, call.caller
        ).response(200, ["name": .string(name)])
    }

    private static func replace(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let name = call.parameter
        let addresses = try fields.requiredTexts("addresses")
        let key = try fields.optionalText("key").map(WrittenText.trimmed)
        let isForced = try fields.optionalBool("force") == true
        let warnings: Stamped<[String]>
        let isEmpty = try fields.optionalBool("empty") == true
        if try fields.optionalBool("discard") == true {
            guard !isEmpty, !isForced, key == nil else {
                throw APIFailure.badRequest("discard replaces nothing; leave out empty, force and key")
            }
            warnings = try await call.coordinator.discardStrayRows(of: name, at: addresses, call.caller)
        } else if isEmpty {
            warnings = try await call.coordinator.replaceLostShard(
                name, at: addresses, key: key, isForced: isForced, call.caller)
        } else {
            guard key == nil else { throw APIFailure.badRequest("a restored cluster needs no key; leave it out") }
            warnings = try await call.coordinator.replaceShard(name, at: addresses, isForced: isForced, call.caller)
        }
        return warnings.response(200, ["name": .string(name), "warnings": .strings(warnings.value)])
    }

    private static func remove(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let isForced = try call.query.bool("force") == true
        return try await call.coordinator.removeShard(call.parameter, isForced: isForced, call.caller)
            .response(200, ["name": .string(call.parameter)])
    }

    /// The member `shard` of a node's status.
    static func document(_ status: ShardStatus) -> JSONValue {
        [
            "fleet_id": .string(String(status.fleetID, radix: 16)), "is_root": .bool(status.isRoot),
            "name": .string(status.name), "problem": .nullable(status.problem),
            "settings_version": .number(status.settingsVersion),
        ]
    }

    private static func document(_ overview: FleetOverview) -> JSONValue {
        let fleet = overview.state
        let shards = overview.shards.map { (shard, regions) -> JSONValue in
            [
                "addresses": .strings(shard.addresses), "epoch": .number(fleet?.map.epoch(of: shard.name) ?? 0),
                "name": .string(shard.name), "regions": .strings(regions),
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

private enum Shapes {
    static let addresses = Shape.texts.described("The base URLs of the cluster's nodes.")
    static let subtree: Shape = ["pattern": .text, "buckets": .text.orNull]

    static let key = Shape.text.described("An administrator's key of the empty cluster, if it requires one.")

    static let status: Shape = [
        "id": .text.orNull.described("Null outside a fleet."), "root": .text.orNull,
        "shard": .text.orNull.described("The shard that answered."), "map_version": .count, "settings_version": .count,
        "shards": .list(["name": .text, "addresses": addresses, "regions": .texts, "epoch": .count]),
        "placements": .list(subtree.adding(["shard": .text])),
        "move": subtree.adding(["number": .count, "from": .text, "to": .text, "phase": .text]).orNull,
        "warnings": .texts,
    ]
}
