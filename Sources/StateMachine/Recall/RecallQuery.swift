/// What can be asked of recall, and what it answers.
///
/// These are plain values. Each interface applies its own defaults and limits.
public struct RecallQuery: Hashable, Sendable {
    /// How candidates are found and ordered.
    public enum Ranking: String, Sendable, CaseIterable {
        /// Words and meaning, and what stands beside a good match.
        case `default`
        /// The formulas of v0.6.3 (semantics §3.3, §3.5).
        case compat
        /// The default's parts alone.
        case keyword, vector
    }
    /// Which namespaces `namespace` stands for.
    public enum Reach: Hashable, Sendable {
        /// With a `/`: itself and all its ancestors. Without: itself.
        case ancestors
        case exact
        /// Itself and everything below.
        case subtree
    }

    /// Free text; any word may occur.
    public var context: String
    public var namespace: String?
    public var reach = Reach.ancestors
    public var limit: Int
    public var tier: Tier?
    /// All of them must be there, compared exactly.
    public var tags: [String]
    /// Inclusive bounds on `created_at`, compared as text.
    public var since: String?
    public var until: String?
    /// A namespace position; rows that are not visible from there are left out.
    public var asAgent: String?
    /// The reader puts here what it is confined to.
    var namespaces: NamespaceSet?
    /// Whether the model that made `vector` understands other languages than English.
    public var isMultilingual = false
    /// Whether each hit is to say which other one it follows.
    public var wantsSequence = false
    /// Tokens of four bytes of title and content that the answer may hold.
    public var budgetTokens: Int?
    public var ranking = Ranking.default
    /// The context as the store's model sees it, of unit length; nil: words alone.
    public var vector: [Float]?
    public var late = LateVectors()
    /// Each hit that is a long memory names its best passage.
    public var wantsPassages = false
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

public struct RecallHit: Hashable, Sendable {
    /// What a score is made of: `(words + meaning + neighbours + time + standing) · nearness`, before it is rounded.
    public struct Parts: Hashable, Sendable {
        /// Cosine of the context and the memory; nil: not compared.
        public var cosine: Double?
        /// Text rank: that of `WordRank`, in `compat` the negated one of FTS5. nil: no word matched, or it was not ranked
        /// by words.
        public var textRank: Double?
        /// What it has from the words of the question, and from its meaning.
        public var words: Double = 0
        public var meaning: Double = 0
        /// What it has from the memories beside it.
        public var neighbours: Double = 0
        /// What it has from fitting the time that the question asks about; nil: it asks about none.
        public var time: Double?
        /// What it has from its priority, use, confidence, tier and age; only `compat` looks at these.
        public var standing: Double = 0
        /// What all of it was multiplied by, for its distance from the namespace asked for.
        public var nearness: Double = 1
        public init() {}
    }
    public var memory: Memory
    /// The id of the hit that was made directly before it in its namespace, if the query wants to know.
    public var follows: String?
    /// Rounded to three decimals, half away from zero.
    public var score: Double
    public var parts: Parts
    /// The part of a long memory's content that fits the question best, if the query wants it.
    public var passage: String?
    /// That passage, or all of a short memory's content.
    public var snippet: String { passage ?? memory.content }
    public init(memory: Memory, score: Double, parts: Parts = Parts()) {
        self.memory = memory
        self.score = score
        self.parts = parts
    }
}

public struct RecallResult: Hashable, Sendable {
    public var hits: [RecallHit]
    public var tokensUsed: Int
    /// Whether vectors had a part in it.
    public var isHybrid = false
    /// Set in place of any hits: texts of memories without a vector, see `LateVectors`.
    public var wantedTexts: [String] = []
    public init(hits: [RecallHit], tokensUsed: Int) {
        self.hits = hits
        self.tokensUsed = tokensUsed
    }
}
