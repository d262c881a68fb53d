import Operations

/// The OpenAPI descriptions of the lease routes.
enum LeaseDescriptions {
    private static let token = Shape.count.described("Greater than every earlier token, and below 2^53.")
    private static let ttl = Shape.count.range(1...MemoryOperations.leaseSecondsMax)

    private static let lease = Shape.object(["name": .text, "token": token, "holder": .text, "ttl_secs": .count])
        .named("Lease")

    private static let status = Shape.object([
        "name": .text, "token": .count.orNull, "holder": .text.orNull, "ttl_secs": .count.orNull,
        "waiting": .texts.described("The agents in line. While the first takes over, the holder is null."),
    ]).named("LeaseStatus")

    static let all: [RouteDescription] = [
        RouteDescription(
            "GET /api/v2/leases", "listLeases", "List the leases that are held or awaited",
            responses: [200: ["leases": .list(status), "count": .count]]),
        RouteDescription(
            "GET /api/v2/leases/{name}", "getLease", "Read a lease's holder and line; 404 if it is free",
            responses: [200: status]),
        RouteDescription(
            "POST /api/v2/leases/{name}", "acquireLease", "Acquire a lease, optionally waiting in line for it",
            body: ["ttl_secs": ttl, "wait_secs?": .count.range(0...MemoryOperations.leaseSecondsMax)],
            responses: [200: lease, 409: ["error": .text, "holder?": .text, "lease?": .text]]),
        RouteDescription(
            "POST /api/v2/leases/{name}/renew", "renewLease", "Restart a lease's time to live; 409 if it has ended",
            body: ["token": token, "ttl_secs?": ttl], responses: [200: lease]),
        RouteDescription(
            "POST /api/v2/leases/{name}/release", "releaseLease", "Release a lease; 409 if it has ended",
            body: ["token": token], responses: [200: ["name": .text, "token": token, "released": .flag]]),
    ]
}
