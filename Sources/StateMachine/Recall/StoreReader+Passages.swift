/// Which passage of a long memory answers a question best, for a snippet and for the reranker.
///
/// Words and meaning count as they do between memories. Words are looked for in all passages, also in those of a very
/// long memory that have no vector.
extension StoreReader {
    /// Content whose words are read for one answer, which takes some milliseconds. Beyond it meaning alone decides.
    private static let passageBytesMax = 512 << 10

    func addPassages(to hits: inout [RecallHit], _ query: RecallQuery, _ view: RecallView) throws(StoreError) {
        let long = hits.indices.filter { hits[$0].memory.content.utf8.count > Passages.shortBytesMax }
        guard !long.isEmpty else { return }
        let terms = PassageTerms(query.ranking == .vector ? "" : query.context, database.cutter)
        let rowByID = try database.statement("SELECT row FROM memories WHERE \(ApplyStatements.exactID)")
        var bytesLeft = Self.passageBytesMax
        for place in long {
            let memory = hits[place].memory
            let passages = Passages(title: memory.title, content: memory.content)
            var scores = [Double](repeating: 0, count: passages.count)
            if bytesLeft > 0 { scores = terms.matches(in: passages).map { (1 - Weights.meaning) * $0 * $0 } }
            bytesLeft -= memory.content.utf8.count
            if let vector = query.vector, let row = try rows(rowByID, [.text(memory.id)]).first {
                let cosines = Dictionary(uniqueKeysWithValues: zip(passages.embedded, view.cosines(row, vector)))
                // A passage without a vector is taken to be as near as the farthest with one.
                let least = cosines.values.min() ?? 0
                for passage in scores.indices { scores[passage] += Weights.meaning * Double(cosines[passage] ?? least) }
            }
            // The first of equals.
            let best = scores.indices.max { scores[$0] < scores[$1] } ?? 0
            hits[place].passage = passages.text(best)
        }
    }
}

/// The words of a question, to be looked for in passages.
private struct PassageTerms {
    private let cutter: WordCutter
    /// A number for each word of any form.
    private var numbers: [[UInt8]: Int] = [:]
    /// The first bytes and lengths of those words. Most words of a text are ruled out by it without a lookup.
    private var outlines = [Bool](repeating: false, count: 1 << 12)
    /// For each term its forms, and for each form its words.
    private var terms: [[[Int]]] = []

    init(_ question: String, _ cutter: WordCutter) {
        self.cutter = cutter
        for term in RecallTerms(question, cutter).terms {
            var forms: [[Int]] = []
            for form in term.forms { forms.append(cutter.words(of: form).map { number(for: $0) }) }
            terms.append(forms.filter { !$0.isEmpty })
        }
    }

    private mutating func number(for word: [UInt8]) -> Int {
        let number = numbers[word] ?? numbers.count
        numbers[word] = number
        outlines[word.withUnsafeBytes(Self.outline)] = true
        return number
    }

    private static func outline(_ word: UnsafeRawBufferPointer) -> Int { Int(word.first ?? 0) << 4 | word.count & 15 }

    /// How much of the question each passage holds, 0 to 1. A term weighs less the more passages have it.
    func matches(in passages: Passages) -> [Double] {
        var matches = [Double](repeating: 0, count: passages.count)
        guard !terms.isEmpty else { return matches }
        let found = matches.indices.map { words(in: passages.text($0)) }
        var total = 0.0
        for forms in terms {
            let holding = matches.indices.filter { place in forms.contains { found[place].isSuperset(of: $0) } }
            // A term that the memory lacks counts too, so that one chance word does not look like a full match.
            let weight = holding.isEmpty ? StoreReader.Weights.unknownWord : 1 / Double(holding.count).squareRoot()
            total += weight
            for place in holding { matches[place] += weight }
        }
        return matches.map { $0 / total }
    }

    private func words(in passage: String) -> Set<Int> {
        var (passage, found) = (passage, Set<Int>())
        passage.withUTF8 { bytes in
            _ = cutter.cut(UnsafeRawBufferPointer(bytes), for: .text) { word, _ in
                if outlines[Self.outline(word)], let number = numbers[Array(word)] { found.insert(number) }
                return 0
            }
        }
        return found
    }
}
