import Operations

/// Chooses what the tool `recall` shows to an agent, which can judge a weak hit but cannot know of one that is left out.
struct ProjectRecall {
    /// The lowest relevance of a hit that is shown as weak.
    static let weakRelevanceMin = 0.15
    /// Weak hits are shown only among this many first hits.
    private static let weakPositions = 5
    /// A weak hit needs this fraction of the best hit's relevance.
    private static let weakShareMin = 0.4
    private static let conversationsMax = 2
    /// The namespace into which `mine` puts notes by default.
    private static let notes = "notes"

    private(set) var hits: [RecallHit]
    /// Lines that say where else to look.
    private(set) var advice: [String] = []

    /// - Parameter found: The current hits of `query`, including weak ones.
    init(_ found: [RecallHit], of query: RecallQuery, in project: String, _ call: ToolCall) async {
        if query.hasNoTopic, found.contains(where: \.parts.isFromPeriod) {
            hits = found.filter(\.parts.isFromPeriod).sorted { $0.memory.statedAt > $1.memory.statedAt }
            for position in hits.indices { hits[position].parts.relevance = nil }
            return
        }
        let best = found.compactMap(\.parts.relevance).max() ?? 0
        hits = found.enumerated().filter { position, hit in
            !hit.isWeak || position < Self.weakPositions && hit.parts.relevance ?? 0 >= Self.weakShareMin * best
        }.map(\.element)
        if query.hasNoTopic { advice.append("For the latest memories, call list.") }

        var other = query
        (other.reach, other.limit, other.wantsLaterFacts) = (.exact, Self.conversationsMax, nil)
        other.minScore = max(best, RecallQuery.usualMinScore)
        other.namespace = project + "/conversations"
        let said = await call.operations.supplementaryHits(other, call.caller)
        hits.insert(contentsOf: said, at: hits.lastIndex { !$0.isWeak }.map { $0 + 1 } ?? 0)
        // These notes may belong to another project, so they are only named.
        other.namespace = Self.notes
        if project != Self.notes, await !call.operations.supplementaryHits(other, call.caller).isEmpty {
            advice.append("Imported notes match too; to read them, call recall with namespace \(Self.notes).")
        }
    }
}

extension RecallHit {
    var isWeak: Bool { parts.relevance ?? 1 < RecallQuery.usualMinScore }
}
