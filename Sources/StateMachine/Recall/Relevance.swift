/// Decides whether a hit is related to the query at all.
///
/// Scores cannot tell, because the best lexical match gets the full score however weak it is.
struct Relevance {
    /// With the default model, unrelated sentences rarely have a cosine similarity above 0.2.
    private static let cosineMin = 0.25

    private let segmenter: TextSegmenter?
    /// For each term of the query, the words of each of its forms.
    private var terms: [[Set<String>]] = []
    /// The number of words in the query. A word in Chinese characters yields about two terms.
    private var wordCount = 0

    init(of query: String, _ segmenter: TextSegmenter?) {
        self.segmenter = segmenter
        let found = RecallTerms(query, segmenter).terms
        if found.allSatisfy({ RecallTerms.stopWords.contains($0.word) }) { return }
        terms = found.map { $0.forms.map(words).filter { !$0.isEmpty } }
        let ngrams = found.count { $0.word.unicodeScalars.contains(where: \.properties.isIdeographic) }
        wordCount = max(1, found.count - (ngrams + 1) / 2)
    }

    /// Accepts a hit that is close in meaning or has most of the terms. Without a vector, it is enough to share more
    /// than a third of the words of the shorter text.
    func accepts(_ hit: RecallHit) -> Bool {
        if let cosine = hit.parts.cosine, cosine >= Self.cosineMin { return true }
        guard hit.parts.textRank != nil else { return false }
        let own = words(of: hit.memory.title + " " + hit.memory.content)
        let shared = terms.count { forms in forms.contains { $0.isSubset(of: own) } }
        if hit.parts.cosine != nil { return 2 * shared > wordCount }
        return 3 * shared > min(wordCount, own.count { !RecallTerms.stopWords.contains($0) })
    }

    private func words(of text: String) -> Set<String> {
        guard let segmenter else {
            return Set(text.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init))
        }
        return Set(segmenter.words(of: text).map { String(decoding: $0, as: UTF8.self) })
    }
}

extension StoreReader {
    private static let relevantCandidatesMax = 500

    /// Returns the relevant hits, with at most one superseded version of each memory. The search is repeated with a
    /// higher limit if versions were dropped, so that a memory with many corrections does not displace the others.
    func relevantHits(_ query: RecallQuery, _ view: RecallView, now: String) throws(StoreError) -> [RecallHit] {
        let relevance = Relevance(of: query.context, segmenter)
        let visibility = VisibilityScope(viewingNamespace: query.asAgent, namespaces: namespaces)
        var chains = try SuccessorChains(database, visibility: visibility, now: now)
        var wide = query
        while true {
            let found = try defaultHits(wide, view, now: now)
            let relevant = found.filter(relevance.accepts)
            var kept: [RecallHit] = []
            var successors = Set<String>()
            for hit in relevant {
                let current = try chains.chain(after: hit.memory).last
                if let current, !successors.insert(current.id).inserted { continue }
                kept.append(hit)
            }
            let needed = query.limit + relevant.count - kept.count
            if found.count >= needed || found.count < wide.limit || wide.limit >= Self.relevantCandidatesMax {
                return Array(kept.prefix(query.limit))
            }
            wide.limit = min(2 * needed, Self.relevantCandidatesMax)
        }
    }
}
