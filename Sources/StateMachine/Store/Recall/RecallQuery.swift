/// The text, filters and options of a recall.
///
/// This is a plain value. Each API applies its own defaults and limits.
public struct RecallQuery: Hashable, Sendable, Codable {
    /// How candidates are found and ordered.
    public enum Ranking: String, Sendable, CaseIterable, Codable {
        /// Blends lexical and semantic scores, and gives a bonus to the memories stored just before and after good
        /// matches.
        case `default`
        /// The formulas of ai-memory v0.6.3, described in docs/internals/ranking.md.
        case compat
        /// Only the lexical or only the semantic part of the default ranking.
        case keyword, vector
    }
    /// Which namespaces a query's `namespace` matches.
    public enum Reach: Hashable, Sendable, Codable {
        /// The namespace and all its ancestors. A name without a `/` matches only itself.
        case ancestors
        case exact
        /// The namespace and all its descendants.
        case subtree
        /// The namespace, its ancestors, `global` and those of `shared`.
        case project
    }

    /// What one shard sends to another. The vector travels separately, in a shorter form.
    private enum CodingKeys: String, CodingKey {
        case context, namespace, reach, limit, tier, tags, filter, since, until, asAgent, isMultilingual, wantsSequence
        case isForReranking, minScore, budgetTokens, isForTable, utcOffsetMinutes, ranking, wantsPassages
        case wantsLaterFacts, isPrompt, isMemoryText, isModelEnglish, isModelCentred, shared, omitsSuperseded
        case mayBeReordered, wantsExchanges
    }

    /// The `minScore` that separates related from unrelated memories with the default model, and without a model.
    public static let usualMinScore = 0.33

    /// The query as free text. A memory does not need to contain all of its words.
    public var context: String
    public var namespace: String?
    public var reach = Reach.ancestors
    /// The patterns of further namespaces that the reach `project` covers.
    public var shared: [String]?
    public var limit: Int
    public var tier: Tier?
    /// Tags that a memory must all have, compared exactly.
    public var tags: [String]
    /// A condition on `metadata`.
    public var filter: ValueFilter?
    /// Inclusive bounds on `created_at`, compared as text.
    public var since: String?
    public var until: String?
    /// The namespace from which the caller views the store. Memories whose scope hides them from it are excluded.
    public var asAgent: String?
    /// The namespaces to which the caller's API key is restricted. The reader sets this.
    var namespaces: NamespaceSet?
    /// Set by the reader if the store may have rows of another shard.
    var hidingFleet: FleetState?
    /// Whether the model that produced `vector` supports languages other than English.
    public var isMultilingual = false
    /// Whether to fill in `RecallHit.follows`.
    public var wantsSequence = false
    /// Whether to return successors in `RecallResult.successors` instead of placing them among the hits.
    public var isForReranking = false
    /// The lowest `RecallHit.Parts.relevance` of a hit. If it is set, only the best superseded version of each memory is
    /// returned.
    public var minScore: Double?
    /// The token budget of the result. A token is counted as four bytes of title and content.
    public var budgetTokens: Int?
    /// Whether the hits are sent as a table without their contents, which then do not count toward the budget.
    public var isForTable = false
    /// How far the caller's clock is ahead of UTC. It determines the days that the query and the memories refer to.
    public var utcOffsetMinutes = 0
    public var ranking = Ranking.default
    /// The unit-length embedding of `context`, or nil for a purely lexical recall.
    public var vector: [Float]?
    public var late = LateVectors()
    /// Whether to return the best passage of each hit that is a long memory.
    public var wantsPassages = false
    /// Whether to fill in `RecallHit.exchange`.
    public var wantsExchanges: Bool?
    /// Whether a reranker may put another hit first.
    public var mayBeReordered: Bool?
    /// With nil, the default ranking puts a fact that replaces the best hit before it. True also adds later facts that are
    /// merely similar, and false keeps the order of the scores.
    public var wantsLaterFacts: Bool?
    /// Whether only current texts are returned. A correction still takes the place of the text that matched.
    public var omitsSuperseded: Bool?
    /// Whether `context` is a user's prompt and not a question, which changes how relevance is rated.
    public var isPrompt: Bool?
    /// Whether `context` is the text of a memory. It is then embedded as one, and only words and meaning are compared.
    public var isMemoryText: Bool?
    /// Whether a hit may gain from its neighbours, its time and its place in a conversation.
    var hasBonuses: Bool { ranking == .default && isMemoryText != true }
    /// Whether the model that produced `vector` is known to read only English.
    public var isModelEnglish: Bool?
    /// Whether the model is an external one whose vectors are centred.
    public var isModelCentred: Bool?
    /// Whether much of `context` is outside the Latin script.
    public var isInOtherScript: Bool { NonEnglishQuery.isInOtherScript(context) }

    /// Whether the query has no identifier, and is read by a built-in English model or a centred one.
    var isProseThatModelReads: Bool {
        guard isModelEnglish == true || isModelCentred == true, !isInOtherScript else { return false }
        return !context.utf8.split { $0 <= UInt8(ascii: " ") }.contains(where: Self.isIdentifier)
    }

    /// Whether a word is like `src/app`, `E42`, `--force`, `max_age`, `app.js`, `initialsOf` or `X-Request-Id`.
    private static func isIdentifier(_ word: Substring.UTF8View) -> Bool {
        if word.allSatisfy(ASCII.isLowercase) { return false }
        if word.contains(UInt8(ascii: "/")) || word.count(where: ASCII.isDigit) >= 2 { return true }
        if word.starts(with: "--".utf8), word.dropFirst(2).first.map(ASCII.isLetter) == true { return true }
        let start = word.drop { !ASCII.isAlphanumeric($0) }
        let afterLowercase = start.drop { !ASCII.isLowercase($0) }
        if afterLowercase.contains(where: { ASCII.isLetter($0) && !ASCII.isLowercase($0) }) { return true }
        return start.indices.dropLast().contains { index in
            guard ASCII.isAlphanumeric(start[start.index(after: index)]) else { return false }
            if start[index] == UInt8(ascii: "_") { return true }
            // A dot must follow two letters or digits, unlike those of `e.g.` and of an ellipsis.
            return start[index] == UInt8(ascii: ".")
                && start[..<index].suffix(2).count(where: ASCII.isAlphanumeric) == 2
        }
    }

    /// Whether a fleet may leave out the shards in which its shared index knows of no good match.
    public var mayUseSharedIndex = true
    /// The shards of a fleet whose latest writes the recall must see, although the shared index may lack them.
    public var writtenShards: [String] = []
    public init(
        context: String, namespace: String? = nil, limit: Int = 10, tags: [String] = [], since: String? = nil,
        until: String? = nil, asAgent: String? = nil, budgetTokens: Int? = nil
    ) {
        self.context = context
        self.namespace = namespace
        self.limit = limit
        self.tags = tags
        self.since = since
        self.until = until
        self.asAgent = asAgent
        self.budgetTokens = budgetTokens
    }
}

/// A memory returned by recall, with its score.
public struct RecallHit: Hashable, Sendable, Codable {
    /// The components of a score. Before rounding it is `sum · nearness`.
    public struct Parts: Hashable, Sendable, Codable {
        /// The cosine similarity of the query and the memory, or nil if they were not compared.
        public var cosine: Double?
        /// The BM25 score: that of `WordRank`, or FTS5's negated rank for `compat`. It is nil if no term matched or the
        /// row was not ranked lexically.
        public var textRank: Double?
        /// The lexical contribution. `meaning` is the semantic contribution.
        public var words: Double = 0
        public var meaning: Double = 0
        /// The bonus from adjacent memories that match well.
        public var neighbours: Double = 0
        /// The bonus for its speaker or its place in a conversation, or nil if it has none.
        public var conversation: Double?
        /// The bonus for matching the time that the query asks about, or nil if the query mentions no time.
        public var time: Double?
        /// Whether the query asks about a period, and the memory fits it fully.
        public internal(set) var isFromPeriod = false
        /// The contribution of priority, access count, confidence, tier and age. Only `compat` uses it.
        public var standing: Double = 0
        /// The multiplier for the distance between the memory's namespace and the queried namespace.
        public var nearness: Double = 1
        /// A further multiplier for a hit whose successor has taken its place.
        public var superseded: Double?
        /// How closely the hit is related to the query, from 0 to 1. It is no part of the score, and is set only for
        /// `minScore`.
        public var relevance: Double?
        /// The score before the nearness factor and rounding are applied.
        public var sum: Double { words + meaning + neighbours + (time ?? 0) + standing + (conversation ?? 0) }
        public init() {}
    }
    /// A fact that was remembered after a hit, and resembles it.
    struct LaterFact: Hashable, Sendable, Codable {
        var memory: Memory
        /// Whether it probably replaces the hit, and so goes before it.
        var leads: Bool
    }
    public var memory: Memory
    /// These become hits when the order is final. Those that lead come first.
    var laterFacts: [LaterFact]?
    /// The chat messages that this one answers, or that answer it. Set only for `wantsExchanges`.
    var question: Memory?
    var replies: [Memory]?
    /// The id of a later fact that may have replaced this one.
    public var followedBy: String?
    /// True for a later fact that has its place only by going before a hit.
    var precedesHit: Bool?
    /// The id of the hit that was created directly before this one in its namespace. Set only for `wantsSequence`.
    public var follows: String?
    /// The id of the current memory, if this one is superseded.
    public var supersededBy: String?
    /// The id of the superseded hit whose place and score this memory has taken.
    public var supersedes: String?
    /// Rounded to three decimals, half away from zero.
    public var score: Double
    public var parts: Parts
    /// The passage of a long memory that best matches the query. Set only for `wantsPassages`.
    public var passage: String?
    /// Whether `memory.content` is only the passage, because the whole content did not fit the token budget.
    public var isContentTruncated = false
    /// The best passage, or the whole content if there is none.
    public var snippet: String { passage ?? memory.content }
    public init(memory: Memory, score: Double, parts: Parts = Parts()) {
        self.memory = memory
        self.score = score
        self.parts = parts
    }
}

/// The hits of a recall, best first, and the tokens of the budget that they use.
public struct RecallResult: Hashable, Sendable, Codable {
    public var hits: [RecallHit]
    public var tokensUsed: Int
    /// Whether vector search contributed to the result.
    public var isHybrid = false
    /// Texts that the caller must embed before repeating the query. If there are any, `hits` is empty. See
    /// `LateVectors`.
    public var wantedTexts: [String] = []
    /// The memories that take the places of superseded hits, by the ids of those. Set only for `isForReranking`.
    public var successors: [String: RecallHit] = [:]
    /// The number of hits that were skipped because each alone exceeds the token budget.
    public var oversizedCount = 0
    /// If there are no hits, the number of memories below the namespace that the query did not reach.
    public var countBelow = 0
    public init(hits: [RecallHit], tokensUsed: Int) {
        self.hits = hits
        self.tokensUsed = tokensUsed
    }
}
