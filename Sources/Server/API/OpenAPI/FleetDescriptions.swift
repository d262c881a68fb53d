/// The OpenAPI descriptions of the routes that found a fleet and manage its shards.
enum FleetDescriptions {
    private static let addresses = Shape.texts.described("The base URLs of the cluster's nodes.")
    private static let subtree: Shape = ["pattern": .text, "buckets": .text.orNull]

    private static let key = Shape.text.described("An administrator's key of the empty cluster, if it requires one.")

    static let shardStatus: Shape = [
        "fleet_id": .text, "name": .text, "is_root": .flag, "settings_version": .count,
        "problem": .text.orNull.described("Why the node refuses the requests for its shard."),
    ]

    private static let status: Shape = [
        "id": .text.orNull.described("Null outside a fleet."), "root": .text.orNull,
        "shard": .text.orNull.described("The shard that answered."), "map_version": .count, "settings_version": .count,
        "shards": .list(["name": .text, "addresses": addresses, "regions": .texts, "epoch": .count]),
        "placements": .list(subtree.adding(["shard": .text])),
        "move": subtree.adding(["number": .count, "from": .text, "to": .text, "phase": .text]).orNull,
        "warnings": .texts,
    ]

    static let all = [
        RouteDescription(
            "GET /fleet/v1/status", "getFleet", "Describe the fleet as this shard knows it", responses: [200: status]),
        RouteDescription(
            "POST /fleet/v1/init", "foundFleet", "Make this cluster the root shard of a new fleet",
            body: ["name": .text, "addresses": addresses], responses: [200: ["name": .text]]),
        RouteDescription(
            "POST /fleet/v1/shards", "addShard", "Make an empty cluster a shard",
            body: [
                "name": .text, "addresses": addresses, "key?": key,
                "dry_run?": .flag.described("Only checks the cluster. This needs no fleet."),
            ], responses: [200: ["name": .text]]
        ).changingSettings(),
        RouteDescription(
            "POST /fleet/v1/shards/{name}/replace", "replaceShard", "Replace a shard with its restored backup",
            body: [
                "addresses": addresses, "key?": key,
                "empty?": .flag.described("The cluster is a new one, and the shard's data is given up."),
            ], responses: [200: ["name": .text, "warnings": .texts]]
        ).changingSettings(),
        RouteDescription(
            "DELETE /fleet/v1/shards/{name}", "removeShard", "Remove a shard that owns nothing",
            responses: [200: ["name": .text]]
        ).changingSettings(),
    ]
}

extension RouteDescription {
    /// Adds the response of a change to the fleet's settings that some shards have not confirmed.
    func changingSettings() -> RouteDescription {
        let pending = Shape.texts.described("The shards of a fleet that have not confirmed the change yet.")
        let success = responses[202] ?? responses[201] ?? responses[200] ?? [:]
        return with(
            \.responses[202], success.adding([responses[202] == nil ? "pending_shards" : "pending_shards?": pending]))
    }
}
