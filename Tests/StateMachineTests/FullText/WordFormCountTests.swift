import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The rows that contain any form of a word are counted in memory, and exactly.
@Suite struct WordFormCountTests {
    private static let words = ["deploy", "carry", "care", "car", "stop", "class", "agree", "cookie"]

    private func hash(_ word: String) -> Int { Array(word.utf8).withUnsafeBytes(TokenSequence.hash) }

    @Test func `different tokens have different hashes, whatever their endings`() {
        var tokens = [""]
        for length in 0..<5 {
            tokens += tokens.filter { $0.count == length }.flatMap { stem in "degisny".map { stem + String($0) } }
        }
        #expect(Set(tokens.map(hash)).count == tokens.count)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `counts follow random writes without asking the index`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let groups = Self.words.map(RecallTerms.forms(of:))
        let forms = Set(groups.joined()).sorted()
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        try test.apply(.store(storing("first", content: "sea")))
        try test.read { (reader) throws(StoreError) in
            for number in 0..<20 { _ = try reader.matchCount(of: ["miss\(number)"]) }
            try reader.loadTextsIfMissed()
        }
        var texts: [String: [String]] = [:]
        for _ in 0..<60 {
            let id = "m\(Int.random(in: 0..<15, using: &random))"
            texts[id] = Array(forms.shuffled(using: &random).prefix(Int.random(in: 1...12, using: &random)))
            try test.apply(.store(storing(id, title: id, content: texts[id, default: []].joined(separator: " "))))
            let group = groups.randomElement(using: &random) ?? []
            let asked = group.filter { form in texts.values.contains { $0.contains(form) } && !form.hasSuffix("iing") }
            guard !asked.isEmpty else { continue }
            let (count, steps) = try test.read { (reader) throws(StoreError) in
                _ = takeSteps(reader.database)
                return (try reader.matchCount(of: asked), takeSteps(reader.database))
            }
            #expect(count == texts.values.count { !Set($0).isDisjoint(with: asked) }, "\(asked)")
            #expect(steps == 0, "\(asked)")
        }
    }

    @Test func `too many combinations leave the counts of single tokens`() {
        var counts = TokenCounts()
        let segmenter = TextSegmenter()
        for text in ["walk walks", "walk walked", "walks walked"] {
            let fits = counts.add(TokenSequence([text], segmenter).words, step: 1, bytesMax: 512)
            #expect(fits)
        }
        #expect(counts.rows(withAnyOf: [hash("walk")]) == 2)
        #expect(counts.rows(withAnyOf: [hash("walk"), hash("walks")]) == nil)
    }
}
