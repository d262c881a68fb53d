import Embedding

/// What this node can do, and the hints that explain a result without it. None of this needs a leader.
extension MemoryOperations {
    /// The active embedding model, or nil if this node computes no embeddings.
    public var vectorModel: VectorModel? { embedding?.model }

    /// Names the command that installs the missing embedding model. Nil if the node has one, or is not meant to.
    public var modelHint: String? { options.modelHint() }

    /// Tells the user how to recall by meaning in other languages than English.
    public static let languageHint =
        "the embedding model reads only English, so other languages match by shared words; for a multilingual one, run "
        + "`mneme model fetch paraphrase-multilingual-mpnet-base-v2`, and then `mneme model use` with that name"

    /// Returns `languageHint` if the model cannot read the query.
    public func languageHint(for query: RecallQuery) -> String? {
        query.minScore != nil && query.ranking != .keyword && hasEnglishModel && query.isInOtherScript
            ? Self.languageHint : nil
    }

    /// Explains a recall that lacks hits because of the token budget, its namespace or a missing embedding model.
    public func hint(for query: RecallQuery, _ found: RecallResponse) -> String? {
        if !found.isHybrid, query.ranking != .keyword, let embedding, embedding.external != nil {
            return "this recall matched words only, because \(embedding.unavailability)"
        }
        if found.oversizedCount > 0 {
            let subject =
                found.oversizedCount == 1 ? "1 matching memory is" : "\(found.oversizedCount) matching memories are"
            return "\(subject) larger than the whole token budget and left out; raise the budget to see more"
        }
        if found.hits.isEmpty, let skipped = found.skippedShardCount {
            return "the shared index ruled out \(skipped) of the shards, and may lack the last seconds' writes; "
                + "name a namespace to ask its shard"
        }
        return Self.hint(countBelow: found.countBelow) ?? languageHint(for: query)
            ?? (found.hits.isEmpty && query.ranking == .default ? modelHint : nil)
    }

    /// The repository of the active embedding model, or its tag if it is not a known model. Nil without a model.
    public var embedderName: String? {
        vectorModel.map { KnownModel.named(String($0.tag.prefix { $0 != "@" }))?.repository ?? $0.tag }
    }

    /// The name of the reranker currently used for English queries, or nil if this node has no reranker.
    public var rerankerName: String? { (hasMultilingualModel ? reranking?.multilingualName : nil) ?? reranking?.name }

    /// Counts policies, subscriptions and pending actions. Returns zeros if the read fails or the caller cannot read
    /// all namespaces.
    public func governanceCounts(_ caller: Caller) async -> (policies: Int, subscriptions: Int, pending: Int) {
        guard caller.readableNamespaces == nil else { return (0, 0, 0) }
        return await readIfPossible("capabilities", caller) { (reader) throws(StoreError) in
            (try reader.policyCount(), try reader.subscriptionCount(), try reader.pendingCount())
        } ?? (0, 0, 0)
    }
}
