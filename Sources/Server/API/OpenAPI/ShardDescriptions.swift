/// The OpenAPI descriptions of what a client sees of a fleet's shards.
enum ShardDescriptions {
    private static let shard: Shape = [
        "name": .text, "epoch": .count.described("The number of the last move that the shard gave or took."),
    ]

    static let all = [
        RouteDescription(
            "GET /api/v2/shards", "listShards", "List the shards that own readable namespaces; none outside a fleet",
            query: [
                "namespace?": .text.described("Only this namespace and those below it."),
                "all?": .flag.described("All shards, also those that own nothing. Any key may ask for these."),
            ],
            responses: [200: ["shards": .list(shard)]]),
        RouteDescription(
            "POST /api/v2/owners", "findOwners", "Find the shard that owns each namespace",
            body: ["namespaces": .texts],
            responses: [
                200: [
                    "owners": Shape.list(.text.orNull).orNull.described(
                        "Null outside a fleet. An element is null if the key may not read its namespace.")
                ]
            ]),
    ]
}

extension RouteDescription {
    /// The operations whose answers a fleet gathers from several shards.
    private static let gathered: Set = [
        "GET /api/v1/memories", "GET /api/v1/search", "GET /api/v1/recall", "POST /api/v1/recall",
        "POST /api/v1/check_duplicate", "POST /api/v1/session/start", "GET /api/v1/namespaces",
        "GET /api/v1/namespaces/{ns}/standard", "GET /api/v1/taxonomy", "GET /api/v1/stats", "GET /api/v1/pending",
        "GET /api/v1/subscriptions", "GET /api/v2/leases", "POST /api/v2/read", "POST /api/v2/spaces",
    ]

    /// Adds the parameter `partial` to a gathered operation.
    var withPartial: RouteDescription {
        guard Self.gathered.contains(label) else { return self }
        let partial = Shape.flag.described(
            "In a fleet, true leaves out the shards that do not answer, and names them in the member `missing_shards`. "
                + "By default only a recall or session start in a namespace does so, for what that inherits.")
        return with(\.query, query.adding(["partial?": partial]))
    }
}
