/// Selects the passage of a long memory that best matches a query, for snippets and for the reranker.
///
/// Lexical and semantic scores are blended as they are for whole memories. Terms are matched in all passages, including
/// those that have no vector yet.
extension StoreReader {
    /// Maximum bytes of content tokenized per result, which takes a few milliseconds. Further hits use only vector
    /// similarity.
    private static let passageBytesMax = 512 << 10

    func addPassages(to hits: inout [RecallHit], _ query: RecallQuery, _ view: RecallView) throws(StoreError) {
        let long = hits.indices.filter { hits[$0].memory.content.utf8.count > Passages.shortBytesMax }
        guard !long.isEmpty else { return }
        let terms = QueryTermMatcher(query.ranking == .vector ? "" : query.context, database.segmenter)
        let rowByID = "SELECT row FROM memories WHERE \(ApplyStatements.exactID)"
        var bytesLeft = Self.passageBytesMax
        for hitIndex in long {
            let memory = hits[hitIndex].memory
            let passages = Passages(title: memory.title, content: memory.content)
            var scores = [Double](repeating: 0, count: passages.count)
            if bytesLeft > 0 { scores = terms.matches(in: passages).map { (1 - Weights.semantic) * $0 * $0 } }
            bytesLeft -= memory.content.utf8.count
            if let vector = query.vector, let row = try rows(rowByID, [.text(memory.id)]).first {
                let found = view.cosines(row, vector)
                let vectorsMax = found.count == Passages.earlierVectorsMax ? found.count : Passages.vectorsMax
                let embedded = Passages(title: "", content: memory.content, vectorsMax: vectorsMax).embedded
                let cosines = Dictionary(uniqueKeysWithValues: zip(embedded, found))
                // A passage without a vector gets the lowest similarity of any passage that has one.
                let least = cosines.values.min() ?? 0
                for passage in scores.indices {
                    scores[passage] += Weights.semantic * Double(cosines[passage] ?? least)
                }
            }
            // On a tie, the first passage wins.
            let best = scores.indices.max { scores[$0] < scores[$1] } ?? 0
            hits[hitIndex].passage = passages.text(best)
        }
    }
}

/// The terms of a query, prepared for matching against passages and whole texts.
struct QueryTermMatcher {
    private let segmenter: TextSegmenter
    /// An id for each distinct token in any form of any term.
    private var numbers: [[UInt8]: Int] = [:]
    /// A prefilter keyed by the first byte and length of those tokens. It rules out most tokens of a text without a
    /// dictionary lookup.
    private var prefilter = [Bool](repeating: false, count: 1 << 12)
    /// The token ids, by term and then by form.
    private var terms: [[[Int]]] = []

    init(_ query: String, _ cutter: TextSegmenter) { self.init(RecallTerms(query, cutter).terms, cutter) }

    init(_ queryTerms: [RecallTerms.Term], _ cutter: TextSegmenter) {
        self.segmenter = cutter
        for term in queryTerms {
            var forms: [[Int]] = []
            for form in term.forms { forms.append(cutter.words(of: form).map { number(for: $0) }) }
            terms.append(forms.filter { !$0.isEmpty })
        }
    }

    private mutating func number(for word: [UInt8]) -> Int {
        let number = numbers[word] ?? numbers.count
        numbers[word] = number
        prefilter[word.withUnsafeBytes(Self.prefilterIndex)] = true
        return number
    }

    private static func prefilterIndex(_ word: UnsafeRawBufferPointer) -> Int {
        Int(word.first ?? 0) << 4 | word.count & 15
    }

    /// Returns the weighted fraction of the query's terms that each passage contains, from 0 to 1. A term weighs less
    /// the more passages contain it.
    func matches(in passages: Passages) -> [Double] {
        var matches = [Double](repeating: 0, count: passages.count)
        guard !terms.isEmpty else { return matches }
        let found = matches.indices.map { words(in: passages.text($0)) }
        var total = 0.0
        for forms in terms {
            let holding = matches.indices.filter { passage in forms.contains { found[passage].isSuperset(of: $0) } }
            // A term that no passage contains still adds to the total, so that one incidental match does not score as a
            // full match.
            let weight = holding.isEmpty ? StoreReader.Weights.unknownWord : 1 / Double(holding.count).squareRoot()
            total += weight
            for passage in holding { matches[passage] += weight }
        }
        return matches.map { $0 / total }
    }

    /// Returns the number of terms that the text contains in any form.
    func count(in text: String) -> Int {
        let found = words(in: text)
        return terms.count { forms in forms.contains { found.isSuperset(of: $0) } }
    }

    private func words(in passage: String) -> Set<Int> {
        var passage = passage
        var found = Set<Int>()
        passage.withUTF8 { bytes in
            _ = segmenter.tokenize(UnsafeRawBufferPointer(bytes), for: .document) { word, _ in
                if prefilter[Self.prefilterIndex(word)], let number = numbers[Array(word)] { found.insert(number) }
                return 0
            }
        }
        return found
    }
}
