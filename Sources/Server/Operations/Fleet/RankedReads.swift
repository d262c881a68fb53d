// Recall, search and the duplicate check across shards.
//
// A score depends on the other rows of its store, so the scores of two shards cannot be compared. Each shard therefore
// first reports a survey. The node that was asked combines those into a basis, by which all shards then rank.

/// The vector of a query, which only the node that was asked computes.
struct QueryVector: Codable {
    var model: String
    private var bytes: WireBytes

    init?(_ vector: [Float]?, by embedding: EmbeddingService?) {
        guard let vector, let embedding else { return nil }
        model = embedding.model.tag
        bytes = WireBytes(VectorBytes.bytes(vector))
    }

    var floats: [Float] { bytes.bytes.withUnsafeBytes(VectorBytes.floats) }
}

extension RankingSurvey: SemanticQueryResult {}

/// The first round of a recall.
struct RecallSurveyCall: ShardCall {
    static let name = "recall-survey"
    var query: RecallQuery
    var vector: QueryVector?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> RankingSurvey {
        try await operations.part(of: query, vector, caller) { (reader, query, now) throws(StoreError) in
            try reader.survey(query, now: now)
        }.value
    }
}

/// The second round of a recall, or the only one if it has no basis.
struct RecallCall: ShardCall {
    static let name = "recall"
    var query: RecallQuery
    var vector: QueryVector?
    var basis: RankingBasis?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<RecallResult> {
        let judge = await operations.options.judge(for: query)
        return try await operations.part(of: query, vector, caller) { (reader, query, now) throws(StoreError) in
            try reader.ranking(by: basis).recall(query, judge: judge, now: now)
        }
    }
}

/// Counts an access of the memories that a recall on another shard has returned.
struct TouchCall: ShardCall {
    static let name = "touch"
    static let isRepeatable = false
    var ids: [String]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> NoReply {
        try caller.authorize(.read)
        operations.service.enqueueTouch(ids: ids, by: operations.authenticator.recallCaller(caller), mayWait: false)
        return NoReply()
    }
}

/// Counts the words of a search.
struct SearchSurveyCall: ShardCall {
    static let name = "search-survey"
    var query: SearchQuery

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> RankingSurvey {
        try await operations.query("search", caller) { (reader, _) throws(StoreError) in try reader.survey(query) }
            .value
    }
}

/// Returns a shard's best matches of a search, scored by the counts of all shards.
struct SearchCall: ShardCall {
    static let name = "search"
    /// Leaves room for JSON's escapes within the limit of a reply.
    private static let bytesMax = 12 << 20
    var query: SearchQuery
    var basis: RankingBasis?

    func run(
        on operations: MemoryOperations, as caller: Caller
    ) async throws(OperationError) -> Stamped<[ScoredMemory]> {
        let found = try await operations.query("search", caller, isSmall: query.limit <= PageLimits.smallRowsMax) {
            (reader, now) throws(StoreError) in
            try reader.ranking(by: basis).scoredSearch(query, bytesMax: Self.bytesMax, now: now.text)
        }
        guard let memories = found.value else {
            throw OperationError(
                .tooLarge(
                    "a search of several shards takes at most \(Self.bytesMax >> 20) MiB from each; "
                        + "use a lower limit, or search one namespace"))
        }
        return found.with(memories)
    }
}

/// One shard's part of the duplicate check.
struct NearestCall: ShardCall {
    static let name = "nearest"
    var vector: QueryVector?
    var namespace: String?

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Stamped<NearestResult>
    {
        var query = RecallQuery(context: "", namespace: namespace)
        query.ranking = .vector
        return try await operations.part(of: query, vector, caller) { (reader, query, now) throws(StoreError) in
            try reader.nearest(query.vector ?? [], late: query.late, namespace: query.namespace, now: now)
        }
    }
}

/// Surveys the records of each read that has a query.
struct RecordSurveyCall: ShardCall {
    struct Read: Codable {
        /// The read's position in its request.
        var index: Int
        var selection: RecordSelection
        var search: TextQuery
    }
    struct Found: Codable {
        var index: Int
        var survey: RankingSurvey
    }

    static let name = "record-survey"
    var reads: [Read] = []

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [Found] {
        try await operations.query("records", caller) { (reader, now) throws(StoreError) in
            try reads.map { (read) throws(StoreError) in
                Found(
                    index: read.index, survey: try reader.survey(read.selection, for: read.search, at: now.nanoseconds))
            }
        }.value
    }
}

extension MemoryOperations {
    /// Recalls from the owners in reach, and merges their hits.
    /// - Parameter query: With its vector, if it has one.
    /// - Returns: Also the number of shards that the shared index ruled out.
    func gatherRecall(
        _ query: RecallQuery, by embedding: EmbeddingService?, _ caller: Caller
    ) async throws(OperationError) -> (found: Stamped<RecallResult>, skipped: Int) {
        let caller = caller.requiring(query.namespace, orBelow: query.reach == .subtree)
        let reach = ShardReach(query)
        let part = query.forOneShard
        let vector = QueryVector(query.vector, by: embedding)
        let owners = fleetView.owners(within: reach, caller) ?? []
        let skipped = try await shardsToSkip(among: owners, for: query, vector, caller)
        var call = RecallCall(query: part, vector: vector)
        // The scores of `ranking=vector` are cosines, which need no basis.
        if owners.count - skipped.count > 1, query.ranking != .vector {
            let survey = RecallSurveyCall(query: part, vector: vector)
            let surveys = try await gather(within: reach, caller) { skipped.contains($0) ? nil : survey }
            call.basis = RankingBasis(surveys.map(\.reply), for: query, now: now().text)
        }
        let parts = try await gather(within: reach, caller) { skipped.contains($0) ? nil : call }
        return (merge(parts) { RecallResult(merging: $0, for: query) }, skipped.count)
    }

    func gatherSearch(_ query: SearchQuery, _ caller: Caller) async throws(OperationError) -> Stamped<Page<Memory>> {
        let caller = caller.requiring(query.namespace, orBelow: query.reachesSubtree)
        let reach = ShardReach(query.namespace, orBelow: query.reachesSubtree)
        let surveys = try await gather(SearchSurveyCall(query: query), within: reach, caller)
        let call = SearchCall(query: query, basis: RankingBasis(surveys.map(\.reply), now: now().text))
        return merge(try await gather(call, within: reach, caller)) { parts in
            let rows = ScoredMemory.merged(parts, limit: max(0, query.limit))
            return Page(
                count: rows.count, rows: .loaded(rows), continuation: rows.count == query.limit ? rows.last : nil)
        }
    }

    func gatherNearest(
        to vector: QueryVector?, in namespace: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NearestResult> {
        let caller = caller.requiring(namespace, orBelow: false)
        let call = NearestCall(vector: vector, namespace: namespace)
        let parts = try await gather(call, within: ShardReach(namespace, orBelow: false), caller)
        return merge(parts) { NearestResult(merging: $0) }
    }

    /// Gives its vector and a basis to each read with a query whose records several shards own.
    func addingBases(to queries: [RecordQuery], _ caller: Caller) async throws(OperationError) -> [RecordQuery] {
        let reads = queries.enumerated().compactMap { index, query in
            query.search.map { RecordSurveyCall.Read(index: index, selection: query.selection, search: $0) }
        }.filter { fleetView.owners(within: ShardReach($0.selection), caller)?.count ?? 0 > 1 }.prefix(
            RecordLimits.searchesMax)
        guard !reads.isEmpty else { return queries }
        var queries = queries
        var embedded = Array(reads)
        let embedding = embedding
        for position in embedded.indices { await embed(&embedded[position].search, by: embedding) }
        let found = try await gather(caller) { (map) -> [String: RecordSurveyCall] in
            var calls: [String: RecordSurveyCall] = [:]
            for var read in embedded {
                read.search.vector = nil
                for shard in caller.owners(within: ShardReach(read.selection), in: map) {
                    calls[shard, default: RecordSurveyCall()].reads.append(read)
                }
            }
            return calls
        }.flatMap(\.reply)
        for var read in embedded {
            read.search.basis = RankingBasis(found.filter { $0.index == read.index }.map(\.survey), now: now().text)
            queries[read.index].search = read.search
        }
        return queries
    }

    /// Has each memory touched on the shard that owns it. It never delays the response.
    func touch(_ memories: [Memory], _ caller: Caller) {
        let mayWait = !RecallCaller.extendsTTL(ofAny: memories, atNanoseconds: now().nanoseconds)
        guard let own = service.fleet()?.shardName, let map = fleetView.fleetMap() else {
            return service.enqueueTouch(
                ids: memories.map(\.id), by: authenticator.recallCaller(caller), mayWait: mayWait)
        }
        for (shard, owned) in Dictionary(grouping: memories, by: { map.owner(of: $0.namespace) }) {
            let call = TouchCall(ids: owned.map(\.id))
            if shard == own {
                service.enqueueTouch(ids: call.ids, by: authenticator.recallCaller(caller), mayWait: mayWait)
                continue
            }
            Task { [toucher = caller.detached.claiming(caller.claim)] in
                do { _ = try await ask(shard, call, as: toucher) } catch {
                    if !mayWait {
                        options.logger.warning(
                            "\(RecallCaller.lostExtensionWarning): the shard \(shard) did not take them")
                    }
                }
            }
        }
    }

    /// Runs this shard's part of a query whose vector another node has computed.
    fileprivate func part<Value: SemanticQueryResult>(
        of query: RecallQuery, _ vector: QueryVector?, _ caller: Caller,
        _ body: @escaping @Sendable (StoreReader, RecallQuery, _ now: String) throws(StoreError) -> Value
    ) async throws(OperationError) -> Stamped<Value> {
        try caller.authorize(.read)
        if vector != nil, embedding == nil { await options.waitForNewModel() }
        let own = embedding.flatMap { $0.model.tag == vector?.model ? $0 : nil }
        if own == nil, query.ranking == .vector {
            throw .unavailable(
                "shard '\(fleetView.shardName ?? "")' has not loaded the model \(vector?.model ?? "of the query"); "
                    + "see `mneme model status`")
        }
        return try await semanticQuery("recall", by: own, caller) { (reader, late, now) throws(StoreError) in
            var query = query
            query.vector = vector?.floats
            query.late = late
            query.late.model = vector?.model
            return try body(reader, query, now.text)
        }
    }
}
