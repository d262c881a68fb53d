import Operations

/// Chooses what the tool `recall` shows to an agent, which can judge a weak hit but cannot know of one that is left out.
struct ProjectRecall {
    /// The lowest relevance of a hit that is shown as weak.
    static let weakRelevanceMin = 0.15
    /// Weak hits are shown only among this many first hits.
    private static let weakPositions = 5
    /// A weak hit needs this fraction of the best hit's relevance.
    private static let weakShareMin = 0.4
    /// A hit from another time stays first if its relevance is higher by this much.
    private static let leadOverPeriod = 0.25
    /// Lists begin with the important memories, so the latest ones are sought among this many.
    private static let listedMax = 200
    private static let conversationsMax = 2
    /// The namespace into which `mine` puts notes by default.
    private static let notes = "notes"

    private(set) var hits: [RecallHit] = []
    /// Lines that say where else to look.
    private(set) var advice: [String] = []

    /// - Parameter found: The current hits of `query`, including weak ones.
    init(_ found: [RecallHit], of query: RecallQuery, in project: String, _ call: ToolCall) async throws {
        let hasNoTopic = query.hasNoTopic
        if hasNoTopic, found.contains(where: \.parts.isFromPeriod) {
            hits = Self.latestFirst(found.filter(\.parts.isFromPeriod), in: project)
            if 2 * hits.count > query.limit { advice.append("There is more from that time; raise limit.") }
            return
        }
        let best = found.map(\.relevance).max() ?? 0
        hits = Self.withPeriodFirst(found, in: project).enumerated().filter { position, hit in
            !hit.isWeak
                || position < Self.weakPositions
                    && (hit.relevance >= Self.weakShareMin * best || hit.parts.isFromPeriod)
        }.map(\.element)
        if hasNoTopic {
            advice.append("For more of the latest memories, call list.")
            if hits.allSatisfy(\.isWeak) {
                let listed = try await call.operations.current(
                    inProject: project, shared: query.shared, offset: 0, limit: Self.listedMax, filter: query.filter,
                    call.caller)
                let latest = Self.latestFirst(listed.value.map { RecallHit(memory: $0, score: 0) }, in: project)
                hits = Array(latest.prefix(Self.weakPositions))
                if !hits.isEmpty { advice = ["Nothing matches well, so these are the latest. For more, call list."] }
            }
        }
        await addImported(for: query, in: project, atLeast: best, call)
    }

    /// Orders hits by date, after those with a word of the question and those of the project itself. None is weak.
    private static func latestFirst(_ hits: [RecallHit], in project: String) -> [RecallHit] {
        func key(_ hit: RecallHit) -> (Int, Int, String) {
            (
                hit.memory.namespace == project ? 1 : 0, hit.parts.textRank == nil ? 0 : 1,
                ShownMemory.time(of: hit.memory)
            )
        }
        var sorted = hits.sorted { key($0) > key($1) }
        for position in sorted.indices { sorted[position].parts.relevance = nil }
        return sorted
    }

    /// Moves the project's best hit from the period of the question to the front. The reranker sees no dates.
    private static func withPeriodFirst(_ hits: [RecallHit], in project: String) -> [RecallHit] {
        guard let position = hits.firstIndex(where: { $0.parts.isFromPeriod && $0.memory.namespace == project }),
            hits[0].relevance - hits[position].relevance < leadOverPeriod
        else { return hits }
        var hits = hits
        hits.insert(hits.remove(at: position), at: 0)
        return hits
    }

    /// Looks in the captured conversations and the mined notes for a better match than `best`.
    private mutating func addImported(
        for query: RecallQuery, in project: String, atLeast best: Double, _ call: ToolCall
    ) async {
        var other = query
        other.reach = .exact
        other.limit = Self.conversationsMax
        other.wantsLaterFacts = false
        other.minScore = max(best, RecallQuery.usualMinScore)
        var said: [RecallHit] = []
        for name in [project, ProjectTools.sharedParent(of: project)].compactMap({ $0 }) {
            other.namespace = name + "/conversations"
            said += await call.operations.supplementaryHits(other, call.caller)
        }
        let shown = Set(hits.map(\.memory.id))
        said.removeAll { shown.contains($0.memory.id) }
        hits.insert(contentsOf: said, at: hits.lastIndex { !$0.isWeak }.map { $0 + 1 } ?? 0)
        // These notes may belong to another project, so they are only named.
        other.namespace = Self.notes
        if project != Self.notes, await !call.operations.supplementaryHits(other, call.caller).isEmpty {
            advice.append("Imported notes match too; to read them, call recall with namespace \(Self.notes).")
        }
    }
}

extension RecallHit {
    fileprivate var relevance: Double { parts.relevance ?? 1 }
}
