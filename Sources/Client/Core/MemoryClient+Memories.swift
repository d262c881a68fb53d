// The typed calls for memories, search and recall.
//
// They only build requests and decode responses. `MemoryClient.send` chooses the node.

import JSON

/// The filters of a list, search or recall. A filter that is nil is not applied.
public struct MemoryFilter: Hashable, Sendable {
    public var namespace: String?
    /// Whether `namespace` also matches all namespaces below it.
    public var reachesSubtree = false
    /// `short`, `mid` or `long`.
    public var tier: String?
    /// The maximum number of results.
    public var limit: Int?
    /// The number of results to skip.
    public var offset: Int?
    /// The earliest creation time, in RFC 3339 format.
    public var since: String?
    /// The latest creation time, in RFC 3339 format.
    public var until: String?
    public var tag: String?
    /// A condition on `metadata`, such as `{"user": "ann"}`. `docs/reference/filters.md` describes the operators.
    public var metadata: JSONValue?
    /// Matches only memories written by this agent.
    public var agentID: String?
    /// The viewing namespace. Only memories whose scope makes them visible from it are returned.
    public var asAgent: String?
    /// In a fleet, whether to leave out the shards that do not answer instead of failing. With nil, only a recall in a
    /// namespace does so, for the shards of its ancestors. `MemoryPage.missingShards` names them.
    public var acceptsPartial: Bool?
    /// Whether a list or search adds `superseded_by` to its page.
    package var wantsSuccessors = false
    public init(
        namespace: String? = nil, tier: String? = nil, limit: Int? = nil, offset: Int? = nil, since: String? = nil,
        until: String? = nil, tag: String? = nil, agentID: String? = nil, asAgent: String? = nil
    ) {
        self.namespace = namespace
        self.tier = tier
        self.limit = limit
        self.offset = offset
        self.since = since
        self.until = until
        self.tag = tag
        self.agentID = agentID
        self.asAgent = asAgent
    }

    func add(to query: inout QueryString) {
        query.add("namespace", namespace)
        if reachesSubtree { query.add("subtree", "true") }
        query.add("tier", tier)
        query.add("limit", limit)
        query.add("offset", offset)
        query.add("since", since)
        query.add("until", until)
        query.add("tags", tag)
        query.add("filter", metadata?.text)
        query.add("agent_id", agentID)
        query.add("as_agent", asAgent)
        query.add("partial", acceptsPartial?.description)
        if wantsSuccessors { query.add("successors", "true") }
    }
}

/// The ranking options and side effects of a recall. Options that are nil use the server's default.
public struct RecallManner: Hashable, Sendable {
    /// `default`, `compat`, `keyword` or `vector`.
    public var ranking: String?
    /// Whether each result includes a breakdown of its score.
    public var explains: Bool
    /// Whether the recall counts as an access of the returned memories.
    public var touches: Bool
    /// Whether the namespace filter also matches all namespaces below it.
    public var reachesSubtree: Bool
    /// Whether the node's reranker, if it has one, reorders the best candidates.
    public var reranks: Bool?
    /// Whether each result includes a `snippet`, the passage of its content that matches best.
    public var quotes: Bool
    /// How far the user's clock is ahead of UTC, for words such as *yesterday*. Without it, days are those of UTC.
    public var utcOffsetMinutes: Int?
    /// The lowest `MemoryRecord.relevance` of a result, from 0 to 1. 0.33 suits the default model.
    public var minScore: Double?
    /// With nil, a later fact that probably replaces the best result goes first. True also adds later facts that
    /// resemble any result, and false keeps the order of the scores.
    public var addsLaterFacts: Bool?
    /// Whether corrected memories are returned too, after their corrections.
    public var includesSuperseded = false
    public init(
        ranking: String? = nil, explains: Bool = false, touches: Bool = true, reachesSubtree: Bool = false,
        reranks: Bool? = nil, quotes: Bool = false
    ) {
        self.ranking = ranking
        self.explains = explains
        self.touches = touches
        self.reachesSubtree = reachesSubtree
        self.reranks = reranks
        self.quotes = quotes
    }

    func add(to query: inout QueryString) {
        query.add("ranking", ranking)
        if explains { query.add("explain", "true") }
        if !touches { query.add("touch", "false") }
        query.add("utc_offset_minutes", utcOffsetMinutes)
        query.add("min_score", minScore?.description)
        query.add("later_facts", addsLaterFacts?.description)
        if !includesSuperseded { query.add("superseded", "false") }
        if quotes { query.add("snippet", "true") }
        if let reranks { query.add("rerank", reranks ? "true" : "false") }
    }
}

/// A memory, its links and its version.
public struct MemoryWithLinks: Hashable, Sendable {
    public var memory: MemoryRecord
    public var links: [LinkRecord]
    /// The memory's version, which can be passed to `update` as `ifMatch`.
    public var entityTag: String?
}

/// The results of a list, search or recall.
public struct MemoryPage: Hashable, Sendable {
    public var memories: [MemoryRecord]
    /// The complete JSON response.
    public var document: JSONObject
    /// The position from which `MemoryClient.watch` returns the changes that this read did not see. Nil if the cluster
    /// cannot be watched yet.
    public var position: String?
    /// The shards of a fleet that did not answer, and whose memories the page therefore lacks.
    public var missingShards: [String] { document["missing_shards"]?.arrayValue?.compactMap(\.stringValue) ?? [] }
}

extension MemoryClient {
    /// Stores a memory. If one has the same title and namespace, it gets the given fields and keeps the others.
    /// - Parameter first: The index of the endpoint to try first.
    public func store(_ request: StoreRequest, first: Int? = nil) async throws(ClientError) -> StoreResult {
        let key = request.idempotencyKey ?? IdempotencyKey.random()
        let result = try await send(
            ClientRequest(
                method: "POST", target: "/api/v1/memories", headers: [.v2Rules],
                body: JSONValue.object(request.body).encoded(),
                idempotencyKey: key),
            first: first)
        let document = try object(result)
        if result.response.status == 202 { return .queued(QueuedAction(document: document)) }
        guard let id = document["id"]?.stringValue else { throw unexpectedResponse(result, "the id is missing") }
        return .stored(
            StoreReceipt(
                id: id, tier: document["tier"]?.stringValue ?? "", namespace: document["namespace"]?.stringValue ?? "",
                title: document["title"]?.stringValue ?? "", agentID: document["agent_id"]?.stringValue ?? "",
                potentialContradictions: (document["potential_contradictions"]?.arrayValue ?? [])
                    .compactMap(\.stringValue),
                entityTag: result.response.header("ETag"), idempotencyKey: key, endpoint: result.endpoint,
                warning: document["warning"]?.stringValue))
    }

    /// Fetches a memory and its links.
    /// - Parameter id: A full id, or a prefix that matches exactly one id.
    /// - Returns: The memory, or nil if it does not exist.
    public func memory(
        id: String, consistency: ReadLevel = .linearizable, first: Int? = nil
    ) async throws(ClientError) -> MemoryWithLinks? {
        let target = "/api/v1/memories/" + QueryString.percentEncoded(id)
        return try memory(from: try await send(read(target, consistency), first: first))
    }

    /// Decodes the response to `GET /api/v1/memories/{id}`.
    /// - Returns: The memory, or nil if it does not exist.
    public nonisolated func memory(from result: Answer) throws(ClientError) -> MemoryWithLinks? {
        if result.response.status == 404, result.response.isFromMneme { return nil }
        let document = try object(result)
        guard let memory = document["memory"].flatMap(MemoryRecord.init) else {
            throw unexpectedResponse(result, "the memory is missing")
        }
        return MemoryWithLinks(
            memory: memory, links: (document["links"]?.arrayValue ?? []).compactMap(LinkRecord.init),
            entityTag: result.response.header("ETag"))
    }

    /// Lists the memories that match a filter.
    /// - Parameter first: The index of the endpoint to try first.
    public func list(
        _ filter: MemoryFilter = MemoryFilter(), consistency: ReadLevel = .linearizable, first: Int? = nil
    ) async throws(ClientError) -> MemoryPage {
        var query = QueryString()
        filter.add(to: &query)
        let result = try await send(read("/api/v1/memories" + query.text, consistency), first: first)
        return try page(from: result, member: "memories", filter)
    }

    /// Searches memories by keyword.
    public func search(
        _ text: String, _ filter: MemoryFilter = MemoryFilter(), consistency: ReadLevel = .linearizable
    ) async throws(ClientError) -> MemoryPage {
        var query = QueryString()
        query.add("q", text)
        filter.add(to: &query)
        return try page(
            from: try await send(read("/api/v1/search" + query.text, consistency)), member: "results", filter)
    }

    /// Returns the memories that are most relevant to `context`, best first.
    /// - Parameters:
    ///   - budgetTokens: The limit on the total estimated tokens of the returned memories.
    ///   - first: The index of the endpoint to try first.
    public func recall(
        _ context: String, _ filter: MemoryFilter = MemoryFilter(), budgetTokens: Int? = nil,
        manner: RecallManner = RecallManner(),
        consistency: ReadLevel = .linearizable, first: Int? = nil
    ) async throws(ClientError) -> MemoryPage {
        var query = QueryString()
        var filter = filter
        if manner.reachesSubtree { filter.reachesSubtree = true }
        query.add("context", context)
        filter.add(to: &query)
        query.add("budget_tokens", budgetTokens)
        manner.add(to: &query)
        let result = try await send(read("/api/v1/recall" + query.text, consistency), first: first)
        // A recall does not confirm `subtree`.
        filter.reachesSubtree = false
        return try page(from: result, member: "memories", filter)
    }

    /// Deletes a memory, or queues the deletion if a policy requires approval.
    /// - Parameter idempotencyKey: If nil, the client generates a key.
    public func delete(id: String, idempotencyKey: String? = nil) async throws(ClientError) -> DeleteResult {
        try await deleteWithWarning(id: id, idempotencyKey: idempotencyKey).result
    }

    /// Like `delete`, and also returns the warning that names a memory which is current again.
    public func deleteWithWarning(
        id: String, idempotencyKey: String? = nil
    ) async throws(ClientError) -> (result: DeleteResult, warning: String?) {
        try await delete(id: id, headers: [], idempotencyKey: idempotencyKey)
    }

    func delete(
        id: String, query: String = "", headers: [ClientRequest.Header], idempotencyKey: String?
    ) async throws(ClientError) -> (result: DeleteResult, warning: String?) {
        let result = try await send(
            ClientRequest(
                method: "DELETE", target: "/api/v1/memories/" + QueryString.percentEncoded(id) + query,
                headers: headers + [.v2Rules],
                idempotencyKey: idempotencyKey ?? IdempotencyKey.random()))
        if result.response.status == 404 { return (.notFound, nil) }
        let document = try object(result)
        guard result.response.status != 202 else { return (.queued(QueuedAction(document: document)), nil) }
        return (.deleted, document["warning"]?.stringValue)
    }

    /// Returns the status of the node at `endpoints[index]`, without failing over to another node.
    public func status(
        of index: Int, timeoutMilliseconds: Int64 = 2000
    ) async throws(ClientError) -> NodeReport {
        let result = try await sendOnce(
            ClientRequest(method: "GET", target: "/cluster/v1/status"), to: index,
            timeoutMilliseconds: timeoutMilliseconds)
        let (report, badField) = NodeReport.read(.object(try object(result)))
        guard let report else { throw unexpectedResponse(result, "the status has no valid '\(badField)'") }
        return report
    }

    private nonisolated func read(_ target: String, _ consistency: ReadLevel) -> ClientRequest {
        ClientRequest(
            method: "GET", target: target,
            headers: [ClientRequest.Header("X-Consistency", consistency.rawValue)])
    }

    /// Decodes the response to a list, search or recall. `member` is the JSON key that holds the rows.
    public nonisolated func page(from result: Answer, member: String) throws(ClientError) -> MemoryPage {
        let document = try object(result)
        guard let rows = document[member]?.arrayValue else {
            throw unexpectedResponse(result, "the field '\(member)' is missing")
        }
        let memories = rows.compactMap(MemoryRecord.init)
        guard memories.count == rows.count else { throw unexpectedResponse(result, "a row is not a memory") }
        return MemoryPage(memories: memories, document: document, position: result.response.header("X-Mneme-Position"))
    }

    /// Refuses the page of a node that has ignored `subtree` or `filter`, because it holds the wrong memories.
    private nonisolated func page(
        from result: Answer, member: String, _ filter: MemoryFilter
    ) throws(ClientError) -> MemoryPage {
        let found = try page(from: result, member: member)
        if filter.metadata != nil, found.document["filtered"] == nil {
            throw unexpectedResponse(result, "the node did not confirm the filter; upgrade it")
        }
        guard filter.reachesSubtree, found.document["subtree"] == nil else { return found }
        throw unexpectedResponse(result, "the node did not confirm the subtree; upgrade it")
    }

    /// Returns the JSON object of a successful response, and throws for any other response.
    package nonisolated func object(_ result: Answer) throws(ClientError) -> JSONObject {
        let response = result.response
        guard (200..<300).contains(response.status) else {
            guard response.isFromMneme else { throw unexpectedResponse(result, response.nonMnemeMessage) }
            throw .refused(
                endpoint: result.endpoint, status: response.status, message: ErrorText.message(of: response))
        }
        let value: JSONValue
        do throws(JSONError) {
            value = try JSONValue.parse(response.bodyBytes)
        } catch {
            throw unexpectedResponse(result, error.description)
        }
        guard let object = value.objectValue else { throw unexpectedResponse(result, "not a JSON object") }
        return object
    }

    nonisolated func unexpectedResponse(_ result: Answer, _ reason: String) -> ClientError {
        .unexpectedAnswer(endpoint: result.endpoint, reason: reason)
    }
}
