import Client
import JSON

/// The two routes of a cluster that the shared index uses.
package struct Feed: Sendable {
    /// A text as the cluster searches for it.
    package struct Query: Sendable {
        var model: String?
        /// The vector as pgvector reads it, or nil if the cluster has no model.
        package var vector: String?
        var dimensions: Int
        var words: [String]
    }

    private let client: MemoryClient
    package let region: String?
    /// The shard of a fleet that the endpoints are asked for, or nil for their own cluster.
    var shard: String? { client.options.shard }

    /// - Parameter region: Where the database is. The feed leaves out subtrees that are bound to other regions.
    package init(_ client: MemoryClient, region: String? = nil) {
        self.client = client
        self.region = region
    }

    var endpoints: String {
        client.endpoints.map(\.description).joined(separator: ",") + (shard.map { " (shard \($0))" } ?? "")
    }

    func confined(to shard: String) -> Feed { Feed(client.confined(to: shard), region: region) }

    /// Returns the feed of each shard, or only this one outside a fleet.
    package func ofEachShard() async throws(IndexError) -> [Feed] {
        try await head().fleet?.shards.map(confined) ?? [self]
    }

    /// - Parameters:
    ///   - position: Empty to start a copy.
    ///   - waits: Whether the node waits up to a second for a change.
    func page(
        after position: String, withVectors: Bool, waits: Bool = false, limit: Int? = nil
    )
        async throws(IndexError) -> FeedPage
    {
        var query = QueryString()
        query.add("after", position.isEmpty ? nil : position)
        query.add("limit", limit)
        query.add("region", region)
        query.add("vectors", withVectors ? nil : "false")
        query.add("wait", waits ? 1 : nil)
        let json = try await send(ClientRequest(method: "GET", target: "/api/v2/feed" + query.text))
        guard let page = FeedPage(json, withVectors: withVectors)
        else { throw IndexError("the feed of \(endpoints) lacks a field; use the same release on both sides") }
        return page
    }

    /// Returns a minimal page, which tells the cluster's identity and its current log index.
    func head() async throws(IndexError) -> FeedPage { try await page(after: "", withVectors: false, limit: 1) }

    package func query(_ text: String) async throws(IndexError) -> Query {
        let body: JSONValue = ["text": .string(text)]
        let json = try await send(
            ClientRequest(
                method: "POST", target: "/api/v2/feed/query", body: body.encoded(),
                idempotencyKey: IdempotencyKey.random()))
        let numbers = json["vector"]?.arrayValue
        return Query(
            model: json["model"]?["name"]?.stringValue, vector: numbers.map { JSONValue.array($0).text },
            dimensions: numbers?.count ?? 0, words: json["words"]?.arrayValue?.compactMap(\.stringValue) ?? [])
    }

    private func send(_ request: ClientRequest) async throws(IndexError) -> JSONValue {
        do throws(ClientError) {
            let answer = try await client.send(request)
            guard answer.response.status == 200 else {
                _ = try client.object(answer)
                throw .unexpectedAnswer(endpoint: answer.endpoint, reason: "status \(answer.response.status)")
            }
            do {
                return try JSONValue.parse(FeedPage.replacingNUL(in: answer.response.bodyBytes), depthMax: 256)
            } catch {
                throw .unexpectedAnswer(endpoint: answer.endpoint, reason: error.description)
            }
        } catch {
            throw IndexError("cannot read the cluster's feed: \(error)".replacing("\n  ", with: " "))
        }
    }
}
