import Client
import JSON

/// A ranking configuration to evaluate.
struct RecallMode: Hashable, Sendable {
    /// The value of the request's `ranking` field, with two exceptions. `settings` leaves the ranking and the reranker to
    /// the node, and `rerank` sends the default ranking and requires the reranker. All others disable the reranker.
    var ranking: String
    static let usual = ["rerank", "keyword", "vector", "compat", "default"]
    var usesNodeSettings: Bool { ranking == "settings" }
    var reranks: Bool { ranking == "rerank" }
}

/// A client for the node under test, which imports the set and runs queries.
///
/// Each query is timed and sends only the fields that its mode needs. An error is never scored as an empty result.
struct RecallNode: Sendable {
    /// The results and latency of one query.
    struct Reply: Sendable {
        /// The ids of the results, in rank order.
        var ids: [String]
        var nanoseconds: Int64
        /// The access count of the top result.
        var firstAccessCount: Int?
        /// The number of candidates that the reranker read, if it was used.
        var rerankedCount: Int?
    }

    static let limit = 20
    /// The number of memories per import request, chosen to stay below the API's limits of 1000 memories and 2 MiB.
    private static let batchMax = 500

    let client: MemoryClient
    /// Whether to omit `ranking`, `rerank`, `touch` and `explain`, for servers that do not support them.
    let isPlain: Bool
    let explains: Bool

    init(endpoint: Endpoint, isPlain: Bool, explains: Bool, agentID: String = "mneme-eval") {
        let options = ClientOptions(
            agentID: agentID, attemptTimeoutMilliseconds: 120_000, callTimeoutMilliseconds: 120_000)
        client = MemoryClient(endpoints: [endpoint], options: options)
        self.isPlain = isPlain
        self.explains = explains
    }

    /// Throws if the store already has memories, because they would compete with those of the set.
    func requireEmptyStore() async throws {
        let result = try await client.send(ClientRequest(method: "GET", target: "/api/v1/memories?limit=1"))
        let document = try parsed(result, "list")
        guard document["memories"]?.arrayValue?.isEmpty == true else {
            throw EvalError("the store at \(result.endpoint) is not empty; give the evaluation a store of its own")
        }
    }

    /// Throws if the node has no reranker. Such a node ignores `rerank=true`, which would look as if reranking had no
    /// effect.
    func requireReranker() async throws {
        let result = try await client.send(ClientRequest(method: "GET", target: "/api/v1/capabilities"))
        guard try parsed(result, "capabilities")["features"]?["cross_encoder_reranking"] == true else {
            throw EvalError("the node has no reranker; run `mneme model fetch`, or leave rerank out of --modes")
        }
    }

    /// Waits until the node has embedded every memory, which it does in the background after an import. Returns
    /// immediately if the node does not compute embeddings.
    func waitForVectors() async throws {
        let deadline = ContinuousClock.now + .seconds(1_800)
        while true {
            let result = try await client.send(ClientRequest(method: "GET", target: "/cluster/v1/status"))
            let document = try parsed(result, "status")
            guard let count = document["vectors"]?["count"]?.integerValue,
                let memories = document["vectors"]?["memories"]?.integerValue, count < memories
            else { return }
            guard ContinuousClock.now < deadline else {
                throw EvalError("only \(count) of \(memories) memories have a vector after half an hour")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Returns the node's resident memory from its metrics, or nil if the server does not report it.
    func residentBytes() async throws -> Int? {
        let result = try await client.send(ClientRequest(method: "GET", target: "/metrics"))
        let line = result.response.bodyText.split(separator: "\n").first {
            $0.hasPrefix("process_resident_memory_bytes")
        }
        return line?.split(separator: " ").last.flatMap { Double($0) }.flatMap { Int(exactly: $0.rounded()) }
    }

    func load(_ memories: [EvalMemory]) async throws {
        var rest = memories[...]
        while !rest.isEmpty {
            let batch = rest.prefix(RecallNode.batchMax)
            rest = rest.dropFirst(RecallNode.batchMax)
            var body = JSONObject()
            body["memories"] = .array(batch.map { .object($0.json) })
            let result = try await client.send(
                ClientRequest(
                    method: "POST", target: "/api/v1/import", body: JSONValue.object(body).encoded(),
                    idempotencyKey: IdempotencyKey.random()))
            let document = try parsed(result, "import")
            guard document["imported"]?.integerValue == batch.count else {
                throw EvalError("not everything was imported: \(result.response.bodyText.prefix(500))")
            }
        }
    }

    func recall(_ query: EvalQuery, mode: RecallMode, touches: Bool, minScore: Double? = nil) async throws -> Reply {
        var body = JSONObject()
        body["context"] = .string(query.text)
        body["limit"] = .integer(Int64(RecallNode.limit))
        if let namespace = query.namespace { body["namespace"] = .string(namespace) }
        if let minScore { body["min_score"] = .double(minScore) }
        if !isPlain {
            if !mode.usesNodeSettings {
                body["ranking"] = .string(mode.reranks ? "default" : mode.ranking)
                body["rerank"] = .bool(mode.reranks)
            }
            body["touch"] = .bool(touches)
            // Only an explained response has the number of candidates read.
            if explains || mode.usesNodeSettings || mode.reranks { body["explain"] = .bool(true) }
        }
        let request = ClientRequest(method: "POST", target: "/api/v1/recall", body: JSONValue.object(body).encoded())
        let began = ContinuousClock.now
        let result = try await client.sendOnce(request, to: 0)
        let (seconds, attoseconds) = (ContinuousClock.now - began).components
        let document = try parsed(result, "recall with ranking \(mode.ranking)")
        guard let memories = document["memories"]?.arrayValue else {
            throw EvalError("an answer without memories: \(result.response.bodyText.prefix(500))")
        }
        return Reply(
            ids: memories.compactMap { $0["id"]?.stringValue },
            nanoseconds: seconds * 1_000_000_000 + attoseconds / 1_000_000_000,
            firstAccessCount: memories.first?["access_count"]?.integerValue,
            rerankedCount: document["reranked"]?.integerValue)
    }

    /// Whether queries with `touch` off leave access counts unchanged. A server that ignores `touch` records every
    /// result as an access, so each mode would be measured on a store that earlier modes have changed.
    func preservesAccessCounts(_ query: EvalQuery, mode: RecallMode) async throws -> Bool {
        let first = try await recall(query, mode: mode, touches: false)
        // The node may record an access after it has sent the response.
        try await Task.sleep(for: .seconds(1))
        let second = try await recall(query, mode: mode, touches: false)
        return first.ids.first != second.ids.first || first.firstAccessCount == second.firstAccessCount
    }

    private func parsed(_ result: MemoryClient.Answer, _ what: String) throws -> JSONValue {
        guard result.response.status == 200 else {
            throw EvalError("\(what): \(result.response.status) \(result.response.bodyText.prefix(500))")
        }
        return try JSONValue.parse(result.response.bodyBytes)
    }
}
