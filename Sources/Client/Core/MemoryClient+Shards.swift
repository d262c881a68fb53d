import JSON

/// The requests that a fleet serves one shard at a time, such as an export.
extension MemoryClient {
    /// Returns a client whose requests only this shard serves. Nil returns this client.
    package nonisolated func confined(to shard: String?) -> MemoryClient {
        guard let shard else { return self }
        var options = options
        options.shard = shard
        return MemoryClient(endpoints: endpoints, options: options)
    }

    /// Runs `body` with a client of each shard that owns a readable namespace, or outside a fleet with this client.
    /// - Parameter namespace: If set, only the shards that own it or a namespace below it.
    /// - Throws: Also if a subtree moved in the meantime, because `body` may then have missed it or seen it twice.
    package nonisolated func onEachShard<Value>(
        within namespace: String? = nil, _ body: (MemoryClient) async throws -> Value
    ) async throws -> [Value] {
        try await onShards(selectedBy: "namespace", namespace, body)
    }

    /// Runs `body` with a client of each shard that a query parameter selects, and fails if a subtree moves meanwhile.
    package nonisolated func onShards<Value>(
        selectedBy parameter: String, _ value: String?, _ body: (MemoryClient) async throws -> Value
    ) async throws -> [Value] {
        guard let before = try await shards(parameter, value) else { return [try await body(self)] }
        var values: [Value] = []
        for shard in before { values.append(try await body(confined(to: shard["name"]?.stringValue))) }
        guard try await shards(parameter, value) == before else {
            throw ClientError.invalidRequest(
                "a subtree moved to another shard while this command ran, so its result is incomplete; run it again")
        }
        return values
    }

    /// Runs `body` with a client of every shard, also of those that own nothing, or outside a fleet with this client.
    package nonisolated func onAllShards<Value>(_ body: (MemoryClient) async throws -> Value) async throws -> [Value] {
        guard let all = try await shards("all", "true") else { return [try await body(self)] }
        var values: [Value] = []
        for shard in all { values.append(try await body(confined(to: shard["name"]?.stringValue))) }
        return values
    }

    /// Returns nil outside a fleet, and if the node refuses. It then refuses a request for several shards itself.
    private func shards(_ parameter: String, _ value: String?) async throws(ClientError) -> [JSONValue]? {
        var query = QueryString()
        query.add(parameter, value)
        let result = try await send(ClientRequest(method: "GET", target: "/api/v2/shards" + query.text))
        guard ![400, 401, 403, 404].contains(result.response.status) else { return nil }
        return try object(result)["shards"]?.arrayValue.flatMap { $0.isEmpty ? nil : $0 }
    }
}
