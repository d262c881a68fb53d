import APICodec
import JSON
import Operations

/// The MCP tools for leases. A model handles a lease as one text, `NAME/TOKEN`, which the write tools accept too.
enum LeaseTools {
    static let all = [acquire, renew, release, list]

    /// Many MCP clients abandon a call after a minute.
    static let waitSecondsMax = 50
    /// A model renews only between its steps, which can take minutes.
    private static let ttlSecondsDefault = 300

    private static let ttl = Property.integer("ttl_secs", "The lease ends unless renewed within this time.")
    private static let held = Property.text("lease", "From memory_lease_acquire.").required

    static let acquire = Tool(
        "lease_acquire", .adds,
        "Claim a task or resource so that no other agent works on it. Pass the returned lease to your writes.",
        [
            .text("name", "Such as team/deploy.").required, ttl.or(.count(ttlSecondsDefault)),
            .integer("wait_secs", "Wait in line if it is taken.").or(0).within(0, .count(waitSecondsMax)),
        ], isGuardable: false
    ) { call in
        let waitSeconds = call.integer("wait_secs") ?? 0
        guard waitSeconds <= waitSecondsMax else { throw CallFailure("wait_secs must be at most \(waitSecondsMax)") }
        return result(
            try await call.operations.acquireLease(
                call.requiredName("name"), ttlSeconds: call.integer("ttl_secs") ?? ttlSecondsDefault,
                waitSeconds: waitSeconds, call.caller
            ).value)
    }

    private static let renew = Tool(
        "lease_renew", .ensures, "Keep a lease for another ttl_secs.", [held, ttl], isGuardable: false
    ) { call in
        let lease = try LeaseCondition(parsing: call.requiredName("lease"), from: "lease")
        return result(
            try await call.operations.renewLease(
                lease.name, token: lease.token, ttlSeconds: call.integer("ttl_secs"), call.caller
            ).value)
    }

    private static let release = Tool(
        "lease_release", .ensures, "Give up a lease when you are done.", [held], isGuardable: false
    ) { call in
        let lease = try LeaseCondition(parsing: call.requiredName("lease"), from: "lease")
        _ = try await call.operations.releaseLease(lease.name, token: lease.token, call.caller)
        return ["name": .string(lease.name), "released": true]
    }

    private static let list = Tool("lease_list", .reads, "List who holds and who waits for each lease.") { call in
        .counted("leases", try await call.operations.leases(call.caller).value.map(\.json))
    }

    private static func result(_ lease: Lease) -> JSONValue {
        lease.json.adding("lease", .string(LeaseCondition(name: lease.name, token: lease.token).description))
    }
}
