/// Rates how closely a hit is related to the query, from 0 to 1. `min_score` is a lower bound on this value.
///
/// A hit's score cannot tell, because it is relative to the other matches and grows when a reranker reads the hit.
/// Relevance uses neither word frequencies nor the reranker, so it does not change with the store's size or the load.
///
/// The reranker's logit is also as low for paraphrased answers as for unrelated texts. Neither it nor relevance
/// separates an unanswerable question about a known person from a paraphrased question that has an answer. The
/// constants were chosen on the development half of `make eval`.
struct Relevance {
    /// What a text with all words of the query earns by them alone, if it was also compared by meaning.
    private static let allWords = 0.4
    /// The same without a vector. `RecallQuery.usualMinScore` then requires more than a third of the words.
    private static let allWordsAlone = 0.9
    /// What a memory earns for being from the period that the query asks about.
    private static let period = 0.15
    /// A text's words are counted in this many characters. With more, it is longer than nearly any query.
    private static let countedLength = 1_000
    /// What a text earns for 0, 1, 2, and 3 or more of a prompt's topic words.
    private static let topicWords = [0, 0.15, 0.19, 0.23]
    /// What a text loses if the prompt has no topic words, such as *try that again*.
    private static let noTopic = 0.25
    /// A question with no more terms than this is taken as keywords, even if they look like function words.
    private static let keywordTermsMax = 2
    private static let stopWords = Set(
        RecallTerms.stopWords.map { IntegerKey(Array($0.utf8).withUnsafeBytes(TokenSequence.hash)) })

    /// Words of the query.
    private struct Words {
        let matcher: QueryTermMatcher
        /// Their number, or 0 if all are stop words. A word in Chinese characters yields about two terms.
        var count = 0

        init(_ terms: [RecallTerms.Term], _ segmenter: TextSegmenter) {
            matcher = QueryTermMatcher(terms, segmenter)
            if terms.allSatisfy({ RecallTerms.stopWords.contains($0.word) }) { return }
            let ngrams = terms.count { $0.word.unicodeScalars.contains(where: \.properties.isIdeographic) }
            count = max(1, terms.count - (ngrams + 1) / 2)
        }
    }

    private let segmenter: TextSegmenter
    private let words: Words
    private let isPrompt: Bool
    private let isModelEnglish: Bool
    private let isQueryUnreadable: Bool

    init(of query: RecallQuery, terms: RecallTerms? = nil, _ segmenter: TextSegmenter) {
        self.segmenter = segmenter
        isPrompt = query.isPrompt == true
        isModelEnglish = query.isModelEnglish == true
        isQueryUnreadable = isModelEnglish && query.isInOtherScript
        let all = (terms ?? RecallTerms(query.context, segmenter)).terms
        let countsTopics = isPrompt || (isQueryUnreadable && all.count > Self.keywordTermsMax)
        words = Words(countsTopics ? TopicWords.terms(of: query.context, segmenter) : all, segmenter)
    }

    /// Returns the relevance of one of the hits. A reply is as relevant as its question, whose words it rarely repeats.
    func value(of hit: RecallHit, among hits: [RecallHit]) -> Double {
        var value = self.value(of: hit)
        if let id = hit.follows, let turn = hits.first(where: { $0.memory.id == id }),
            ConversationTurns.isLikelyReply(hit.memory, to: turn.memory)
        {
            value = max(value, self.value(of: turn))
        }
        return (value * 1_000).rounded() / 1_000
    }

    /// Combines meaning, words and time like independent probabilities.
    private func value(of hit: RecallHit) -> Double {
        let cosine = isUnreadable(hit.memory) ? nil : hit.parts.cosine
        let time = hit.parts.isFromPeriod ? Self.period : 0
        var meaning = cosine ?? 0
        var shared = 0.0
        if isPrompt, cosine != nil {
            // Most words of a prompt describe the task, so their number counts and not their share.
            let count = words.matcher.count(in: hit.memory.title + " " + hit.memory.content.prefix(Self.countedLength))
            meaning += words.count == 0 ? -Self.noTopic : Self.topicWords[min(count, Self.topicWords.count - 1)]
        } else {
            shared = wordsValue(of: hit, hasCosine: cosine != nil)
        }
        return 1 - (1 - min(1, max(0, meaning))) * (1 - shared) * (1 - time)
    }

    /// An English model finds all texts of another script alike. To a lesser degree it does so for other languages,
    /// which matters for a prompt, because most prompts need no memory.
    private func isUnreadable(_ memory: Memory) -> Bool {
        if isPrompt, isModelEnglish, NonEnglishQuery.contentWords(of: memory.content) != nil { return true }
        return isQueryUnreadable && NonEnglishQuery.isInOtherScript(memory.content)
    }

    private func wordsValue(of hit: RecallHit, hasCosine: Bool) -> Double {
        guard hit.parts.textRank != nil, words.count > 0 else { return 0 }
        let text = ([hit.memory.title, hit.memory.content] + hit.memory.tags).joined(separator: " ")
        let shared = words.matcher.count(in: text)
        func share(of count: Int) -> Double { min(1, Double(shared) / Double(max(1, count))) }
        if hasCosine { return Self.allWords * share(of: words.count) * share(of: words.count) }
        guard shared > 0 else { return 0 }
        // The share is that of the shorter text, so that a long prompt can find a short memory.
        return Self.allWordsAlone * share(of: contentWordCount(of: text, atMost: words.count))
    }

    /// Counts the distinct words of a text's beginning, without stop words.
    private func contentWordCount(of text: String, atMost countMax: Int) -> Int {
        var start = text.utf8.count <= Self.countedLength ? text : String(text.prefix(Self.countedLength))
        var found = Set<IntegerKey>(minimumCapacity: countMax)
        _ = start.withUTF8 { bytes in
            segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: .query) { word, _ in
                let hash = IntegerKey(TokenSequence.hash(word))
                if !Self.stopWords.contains(hash) { found.insert(hash) }
                return found.count < countMax ? 0 : 1
            }
        }
        return min(found.count, countMax)
    }
}

extension StoreReader {
    /// Hits are ordered by score and not by relevance, so even a small limit must look at several.
    private static let relevantCandidatesMin = 20
    private static let relevantCandidatesMax = 500

    /// Returns the hits whose relevance is at least `minScore`, with at most one superseded version of each memory. The
    /// search is repeated with a higher limit if versions were dropped, so that a memory with many corrections does not
    /// displace the others.
    func relevantHits(
        _ query: RecallQuery, atLeast minScore: Double, _ view: RecallView, now: String
    ) throws(StoreError) -> [RecallHit] {
        // The agent's tool also asks for conversations and notes, which most projects lack.
        guard RowFilter(query, now: now, directory: view.directory).namespaceRows(view.directory) != 0 else {
            return []
        }
        let terms = RecallTerms(query.context, segmenter)
        let relevance = Relevance(of: query, terms: terms, segmenter)
        let visibility = visibilityScope(from: query.asAgent)
        var chains = try SuccessorChains(database, visibility: visibility, now: now)
        var wide = query
        wide.limit = max(query.limit, Self.relevantCandidatesMin)
        wide.wantsSequence = query.isMemoryText != true
        while true {
            let found = try defaultHits(wide, terms: terms, view, now: now)
            var kept: [RecallHit] = []
            var droppedCount = 0
            var successors = Set<String>()
            for var hit in found where kept.count < query.limit {
                let value = relevance.value(of: hit, among: found)
                guard value >= minScore else { continue }
                hit.parts.relevance = value
                if let current = try chains.chain(after: hit.memory).last, !successors.insert(current.id).inserted {
                    droppedCount += 1
                } else {
                    kept.append(hit)
                }
            }
            let needed = query.limit + droppedCount
            if found.count >= needed || found.count < wide.limit || wide.limit >= Self.relevantCandidatesMax {
                return kept
            }
            wide.limit = min(2 * needed, Self.relevantCandidatesMax)
        }
    }
}
