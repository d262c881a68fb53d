// The parts of the default ranking that do not depend on a table. Memories and records are both scored with them.

/// A query term, with those of its forms that occur in the searched texts and its document frequency.
struct CountedTerm {
    var forms: [String]
    var rows: Int
    /// The term's IDF as in BM25, which is high for a rare term.
    var weight = 0.0
    /// The rows that contain the term, and the average length of all rows. They are set only if the term was counted by
    /// reading the texts. Otherwise the full-text index has them.
    var matches: [Match] = []
    var averageLength = 1.0
    /// The word of the query, and for a restricted API key the rows with it that the key may read.
    var word = ""
    var readableRows: Int?

    struct Match {
        var row: Int64
        var occurrences: Int
        var length: Int
    }

    var ranked: WordRank.Word { WordRank.Word(forms: forms, weight: weight) }
}

extension [CountedTerm] {
    /// The BM25 score of an average-length row that contains every term once.
    var allTermsScore: Double {
        reduce(0) { $0 + $1.weight * ($1.forms.isEmpty ? StoreReader.Weights.unknownWord : 1) }
    }
}

extension RecallTerms {
    /// Returns the counted terms, followed by the parts of the compounds that occur nowhere.
    /// - Parameter count: counts several terms at once. It is called at most twice.
    func counted<Failure>(
        _ segmenter: TextSegmenter, by count: ([Term]) throws(Failure) -> [CountedTerm]
    ) throws(Failure) -> [CountedTerm] {
        var counted = try count(terms)
        // The only part of a word of ASCII letters is that word.
        let missing = terms.enumerated().filter { offset, term in
            counted[offset].forms.isEmpty && !term.word.utf8.allSatisfy { $0 >= 0x61 && $0 <= 0x7A }
        }
        guard !missing.isEmpty else { return counted }
        var known = Set(terms.flatMap { $0.forms + [$0.word] })
        var parts: [(compound: Int, term: Term)] = []
        for (offset, term) in missing {
            let left = Self.termsMax - terms.count - parts.count
            parts += Self.parts(of: term, countMax: left, &known, segmenter).map { (offset, $0) }
        }
        guard !parts.isEmpty else { return counted }
        for (part, found) in zip(parts, try count(parts.map(\.term))) where !found.forms.isEmpty {
            counted.append(found)
            // The parts replace the compound, so it no longer carries any weight.
            counted[part.compound].weight = 0
        }
        return counted
    }
}

/// The lexical scores of a query's candidates.
struct WordScores {
    /// The matches of the best rows.
    var matches: [Int64: WordRank.Match] = [:]
    /// The score of an average-length row that contains every term. Unlike the best score, it does not depend on which
    /// rows matched.
    var allTermsScore = 0.0

    var bestRank: Double { matches.values.max()?.rank ?? 0 }
    /// The rows by descending rank, and the newer one first on a tie.
    var bestRows: [Int64] { matches.sorted { ($0.value.rank, $0.key) > ($1.value.rank, $1.key) }.map(\.key) }
}

extension WordScores {
    /// Scores the rows in the terms' `matches`.
    init(of counted: [CountedTerm]) {
        self.init(allTermsScore: counted.allTermsScore)
        for term in counted {
            for match in term.matches {
                let damping = WordRank.damping(length: match.length, average: term.averageLength)
                matches[match.row, default: WordRank.Match()]
                    .add(weight: term.weight, occurrences: match.occurrences, damping: damping)
            }
        }
    }
}

/// Converts a row's match of words and its cosine similarity to two parts whose sum is a score from 0 to 1.
struct ScoreBlend {
    private typealias Weights = StoreReader.Weights

    /// The BM25 score that counts as a full lexical match.
    private var fullRank: Double
    private let allTermsWeight: Double
    /// The weight of the cosine similarity. The lexical score gets the remainder.
    var semanticWeight: Double
    /// Whether the lexical score is the share of the query's words that a row has, instead of BM25. On code, BM25 rewards
    /// repeated words and short texts, and its best match counts fully however poor it is.
    private(set) var usesCoverage = false

    init(_ words: WordScores, hasVector: Bool, isNonEnglish: Bool, basis: RankingBasis? = nil) {
        // Without a vector, even the commonest words are the only evidence.
        let least = hasVector ? Weights.rankMin : Weights.commonWord
        fullRank = max(words.bestRank, basis?.bestRank ?? 0, Weights.goodMatch * words.allTermsScore, least)
        allTermsWeight = max(words.allTermsScore, least)
        semanticWeight = !hasVector ? 0 : isNonEnglish ? Weights.semanticForNonEnglish : Weights.semantic
    }

    /// Counts only a row with all words as a full match, so that it hardly matters whether the store has one.
    mutating func requireAllWords() { fullRank = max(fullRank, allTermsWeight) }

    /// Lets meaning decide, and the coverage of the query's words break near ties.
    mutating func useCoverage() {
        usesCoverage = true
        semanticWeight = Weights.semanticWithCoverage
    }

    /// - Parameter meaning: The row's other part.
    func words(_ match: WordRank.Match?, meaning: Double = 0) -> Double {
        guard let match else { return 0 }
        let rankShare = min(1, match.rank / fullRank)
        // Squaring penalizes partial matches, because any row about the same person contains a few of the terms.
        guard usesCoverage else { return (1 - semanticWeight) * (rankShare * rankShare) }
        let coverage = min(1, match.weight / allTermsWeight)
        return max((1 - semanticWeight) * coverage * coverage, Weights.lexicalFloor * rankShare - meaning)
    }

    func meaning(cosine: Double) -> Double { semanticWeight * min(1, max(0, cosine)) }
}
