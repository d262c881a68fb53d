import Client
import JSON
import Posix

/// The calls that inspect and change a fleet. Any node of any shard takes them.
public struct FleetClient: Sendable {
    /// The first and the longest pause between two polls. Placing an empty subtree takes a few milliseconds.
    private static let pollPauses = Duration.milliseconds(20)...Duration.milliseconds(500)

    public let client: MemoryClient

    public init(_ client: MemoryClient) { self.client = client }

    /// Returns a client with the same key and certificates for the nodes of one shard.
    public func client(of shard: FleetStatus.Shard) throws(EndpointError) -> MemoryClient {
        let trust = client.endpoints.lazy.compactMap(\.trust).first ?? .ofEnvironment
        let endpoints = try Endpoint.list(parsing: shard.addresses.joined(separator: ","), trust: trust)
        return MemoryClient(endpoints: endpoints, options: client.options)
    }

    // MARK: Shards

    /// - Returns: Nil if the cluster is in no fleet.
    public func status() async throws(ClientError) -> FleetStatus? {
        FleetStatus(try await client.document("GET", "/fleet/v1/status"))
    }

    /// - Throws: `ToolError` if the cluster is in no fleet, or `ClientError`.
    public func requireStatus() async throws -> FleetStatus {
        guard let status = try await status() else {
            throw ToolError("this cluster is in no fleet; `mneme fleet add` makes it the first shard of one")
        }
        return status
    }

    /// Returns the root's status. Other shards may not know the newest map or the running move.
    public func rootStatus() async throws -> FleetStatus {
        let seen = try await requireStatus()
        guard seen.shard != seen.root, let root = seen.shards.first(where: { $0.name == seen.root }) else {
            return seen
        }
        return try await FleetClient(client(of: root)).requireStatus()
    }

    /// Makes the cluster the root of a new fleet. It keeps its data.
    /// - Parameter addresses: The base URLs at which other shards reach its nodes.
    @discardableResult
    public func found(as name: String, at addresses: [String]) async throws(ClientError) -> JSONValue {
        try await client.document("POST", "/fleet/v1/init", body: Self.shard(name, addresses, key: nil))
    }

    /// Makes an empty cluster join.
    /// - Parameters:
    ///   - key: An administrator's key of that cluster, if it requires one.
    ///   - isDryRun: Whether to only check that it could.
    @discardableResult
    public func add(
        _ name: String, at addresses: [String], key: String?, isDryRun: Bool = false
    ) async throws(ClientError) -> JSONValue {
        var body = Self.shard(name, addresses, key: key)
        body["dry_run"] = .bool(isDryRun)
        return try await client.document("POST", "/fleet/v1/shards", body: body)
    }

    /// Gives a shard's place to a cluster that was restored from its backup, or to an empty one.
    /// - Parameter key: An administrator's key of the empty cluster, if it requires one.
    public func replace(
        _ name: String, at addresses: [String], isEmpty: Bool, isForced: Bool, discards: Bool, key: String?
    ) async throws(ClientError) -> JSONValue {
        var body = Self.shard(nil, addresses, key: key)
        body["empty"] = .bool(isEmpty)
        if isForced { body["force"] = true }
        if discards { body["discard"] = true }
        return try await client.document("POST", Self.path(of: name) + "/replace", body: body)
    }

    /// Removes a shard that owns nothing.
    public func remove(_ name: String, isForced: Bool) async throws(ClientError) -> JSONValue {
        try await client.document("DELETE", Self.path(of: name) + (isForced ? "?force=true" : ""))
    }

    private static func path(of shard: String) -> String { "/fleet/v1/shards/" + QueryString.percentEncoded(shard) }

    private static func shard(_ name: String?, _ addresses: [String], key: String?) -> JSONObject {
        var body = JSONObject([("addresses", .array(addresses.map(JSONValue.string)))])
        body["name"] = name.map(JSONValue.string)
        body["key"] = key.map(JSONValue.string)
        return body
    }

    // MARK: Moves

    /// Starts a move, which the fleet then completes or aborts by itself.
    /// - Parameter isDryRun: Whether to start nothing, and return the move's size and problems instead.
    public func startMove(
        _ pattern: String, buckets: String? = nil, to shard: String, isDryRun: Bool = false
    ) async throws(ClientError) -> FleetMove {
        var body = JSONObject([("pattern", .string(pattern)), ("to", .string(shard)), ("dry_run", .bool(isDryRun))])
        body["buckets"] = buckets.map(JSONValue.string)
        return FleetMove(try await client.document("POST", "/fleet/v1/moves", body: body))
    }

    /// Polls a move until it has ended or the deadline has passed.
    /// - Parameter observe: Receives each state of the running move.
    /// - Returns: The last state.
    public func follow(
        _ move: FleetMove, until deadline: ContinuousClock.Instant? = nil, observe: (FleetMove) -> Void = { _ in }
    ) async throws(ClientError) -> FleetMove {
        var move = move
        var pause = Self.pollPauses.lowerBound
        while move.state == .running, deadline.map({ .now < $0 }) ?? true {
            observe(move)
            try await Self.pause(for: pause)
            pause = min(pause * 1.25, Self.pollPauses.upperBound)
            move = FleetMove(try await client.document("GET", "/fleet/v1/moves/\(move.number)"))
        }
        return move
    }

    /// Aborts a move. That fails once its source has released the subtree.
    public func abort(_ number: Int) async throws(ClientError) -> FleetMove {
        FleetMove(try await client.document("DELETE", "/fleet/v1/moves/\(number)"))
    }

    /// Keeps moves from starting for some seconds. Calling it again with the same name renews the hold.
    /// - Returns: The number of the move that is still running, if any.
    func hold(_ name: String, seconds: Int) async throws(ClientError) -> Int? {
        let body = JSONObject([("name", .string(name)), ("ttl_seconds", .integer(Int64(seconds)))])
        return try await client.document("PUT", "/fleet/v1/hold", body: body)["running_move"]?.integerValue
    }

    func release(_ name: String) async throws(ClientError) {
        _ = try await client.document("DELETE", "/fleet/v1/hold?name=\(QueryString.percentEncoded(name))")
    }

    static func pause(for time: Duration) async throws(ClientError) {
        do { try await Task.sleep(for: time) } catch { throw .cancelled }
    }
}
