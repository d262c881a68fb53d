import JSON
import Operations

// The JSON documents of leases, which the HTTP routes and the MCP tools share.

extension Lease {
    public var json: JSONValue {
        ["holder": .string(holder), "name": .string(name), "token": .number(token), "ttl_secs": .number(ttlSeconds)]
    }
}

extension LeaseStatus {
    public var json: JSONValue {
        [
            "holder": .nullable(holder?.displayedAgent), "name": .string(name),
            "token": .number(holder?.token),
            "ttl_secs": .number(holder.map { $0.ttlMilliseconds / 1_000 }), "waiting": .strings(waiting),
        ]
    }
}
