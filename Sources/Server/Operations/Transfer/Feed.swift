// The feed, from which another program keeps a copy of the store, and what that program needs to search its copy.

import Retry

/// A query in the form in which the feed delivers memories.
public struct FeedSearchTerms: Sendable {
    public var words: [String]
    /// Nil if this node has no model.
    public var embedded: (model: String, vector: [Float])?
}

extension MemoryOperations {
    public static let feedWaitSecondsMax = 30
    private static let feedPollPause = Duration.milliseconds(50)

    /// Returns the page after a position.
    /// - Parameter waitSeconds: How long to wait for the log to advance, if there is nothing to deliver.
    public func feedPage(
        _ requested: FeedQuery, waitSeconds: Int, _ caller: Caller
    ) async throws(OperationError) -> Stamped<FeedPage> {
        try caller.authorize(.read)
        guard (1...FeedQuery.limitMax).contains(requested.limit) else {
            throw .invalid("limit must be 1 to \(FeedQuery.limitMax)")
        }
        guard waitSeconds <= Self.feedWaitSecondsMax else {
            throw .invalid("wait must be 0 to \(Self.feedWaitSecondsMax) seconds")
        }
        try check(requested.region.flatMap(Validation.region), of: "region")
        let page = try await readFeed(requested, caller)
        guard waitSeconds > 0, page.value.position.index == requested.after?.index, page.value.isEmpty else {
            return page
        }
        let milliseconds = caller.milliseconds(atMost: 2_000 * waitSeconds) / 2
        let deadline = ContinuousClock.now + .milliseconds(milliseconds)
        while ContinuousClock.now < deadline, caller.client?.isEnding != true,
            try await barrier(.stale(ageMillisecondsMax: nil), caller).appliedIndex <= page.value.position.index
        {
            guard await Task.pause(for: Self.feedPollPause) else { return page }
        }
        return try await readFeed(requested, caller)
    }

    private func readFeed(_ query: FeedQuery, _ caller: Caller) async throws(OperationError) -> Stamped<FeedPage> {
        // After the barrier, this node's state is at least as new as any that a page has been read from.
        let stamp = try await barrier(.linearizable, caller)
        let cluster = try await waitForWatchedCluster(caller)
        let now = now()
        var page = try await read("feed", caller, after: stamp) { (reader) throws(StoreError) in
            try reader.feed(query, cluster: cluster, nowNanoseconds: now.nanoseconds)
        }
        page.value.clusterName = await service.status().clusterID
        page.value.fleet = service.fleet().map { ($0.id, $0.map.root, $0.shards.map(\.name)) }
        return page
    }

    /// Returns the words and the vector with which recall would search for a text.
    public func feedSearchTerms(_ text: String, _ caller: Caller) async throws(OperationError) -> FeedSearchTerms {
        try caller.authorize(.read)
        if Validation.isBlank(text) { throw .invalid("text is required") }
        guard text.utf8.count <= Validation.contentBytesMax else {
            throw .invalid("text is limited to \(Validation.contentBytesMax) bytes")
        }
        let (words, model) = try await read("feed query", caller) { (reader) throws(StoreError) in
            (reader.indexedWords(in: [text], isQuery: true), try reader.feedModel())
        }.value
        return try await withModel { (embedding) throws(OperationError) in
            guard let embedding else {
                guard let model else { return FeedSearchTerms(words: words) }
                throw OperationError(
                    .noEmbedder("this node has not loaded the model \(model); try again, or ask another node"))
            }
            guard let vector = await embedding.query(text) else {
                throw OperationError(
                    .noEmbedder("the model \(embedding.model.tag) cannot embed the text now; try again"))
            }
            return FeedSearchTerms(words: words, embedded: (embedding.model.tag, vector))
        }
    }
}

extension FeedPage {
    /// Whether the page has nothing that a follower would miss at an unchanged log index.
    fileprivate var isEmpty: Bool {
        !hasMore && linkRange == nil && gone.isEmpty && memories.isEmpty && goneLinks.isEmpty && links.isEmpty
            && vectors.isEmpty
    }
}
