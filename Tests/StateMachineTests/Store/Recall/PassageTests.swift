import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Long memories are split into passages, can be found by any passage, and are quoted in a snippet.
@Suite struct PassageTests {
    private static let filler = "Nothing much was said here, and the meeting went on. "
    private static let long = String(repeating: filler, count: 60) + "The spare key lies under the blue flowerpot."
    private let test: TestStore

    init() throws {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "test", dimension: 4)
        options.vectorIndexing.saveAtEndMin = 1
        test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
    }

    /// A fake embedding: the second axis if the first 1,000 characters mention the flowerpot, otherwise the first axis.
    private static func vector(_ text: String) -> [Float] {
        String(text.prefix(1_000)).contains("flowerpot") ? [0, 1, 0, 0] : [1, 0, 0, 0]
    }

    private func store(_ id: String, _ content: String, vector: (String) -> [Float] = vector) throws {
        try test.apply(.store(storing(id, content: content)))
        let texts = Passages(title: "title \(id)", content: content).embeddedTexts
        let item = SetPassagesCommand.Item(id: id, text: TextDigest(texts[0]), vectors: texts.map(vector))
        #expect(try test.apply(.setPassages(SetPassagesCommand(model: "test", items: [item]))) == .counted(1))
    }

    private func recall(_ context: String, _ change: (inout RecallQuery) -> Void = { _ in }) throws -> RecallResult {
        var query = RecallQuery(context: context, limit: 50)
        query.vector = [0, 1, 0, 0]
        query.ranking = .vector
        query.wantsPassages = true
        change(&query)
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }
    }

    @Test(arguments: ["word%d. ", "wört%d ", "語%d", "😀%d", "%d\r\n"])
    func `passages split at character boundaries and cover the whole content`(pattern: String) {
        for count in [0, 60, 130, 200, 777, 6_000] {
            let units = (0..<count).map { pattern.replacing("%d", with: "\($0)") }
            let content = units.joined()
            let passages = Passages(title: "t", content: content)
            let texts = (0..<passages.count).map(passages.text)
            #expect(texts.allSatisfy { $0.utf8.count <= Passages.shortBytesMax && !$0.contains("\u{fffd}") })
            var index = 0
            for unit in units.map({ $0.trimmingCharacters(in: .whitespacesAndNewlines) }) where count < 1_000 {
                while index < texts.count, texts[index].utf8.firstRange(of: unit.utf8) == nil { index += 1 }
            }
            #expect(index < texts.count, "\(count) of \(pattern)")
            #expect(passages.embeddedTexts.count == min(passages.count, Passages.vectorsMax))
            #expect(passages.embeddedTexts[0] == "t " + content && passages.embedded.last == passages.count - 1)
        }
    }

    @Test func `a text of 60 KB is found by meaning at each of 40 places`() throws {
        let sentences = Array(repeating: Self.filler, count: 60_000 / Self.filler.utf8.count)
        for place in 0..<40 {
            var content = sentences
            content[place * (sentences.count - 1) / 39] = "The spare key lies under the blue flowerpot. "
            try store("long-\(place)", content.joined())
        }
        let hits = try recall("where").hits
        #expect(hits.count == 40)
        #expect(hits.allSatisfy { $0.score == 1 && $0.snippet.contains("flowerpot") })
    }

    @Test func `a text that was embedded at an earlier level gets its other vectors`() throws {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "test", dimension: 4)
        let old = try TestStore(options: options)
        try old.raise(to: FeatureLevel.trustedTime - 1)
        func embed(_ row: Int64) throws -> Int {
            let found = try #require(try old.read { reader throws(StoreError) in try reader.embeddedRow(row) })
            let item = SetPassagesCommand.Item(
                id: found.id, text: TextDigest(found.wholeText), vectors: found.texts.map(Self.vector))
            #expect(try old.apply(.setPassages(SetPassagesCommand(model: "test", items: [item]))) == .counted(1))
            return found.texts.count
        }
        func partlyEmbedded() throws -> [Int64] {
            try old.read { reader throws(StoreError) in try reader.partlyEmbeddedRows(of: "test") }
        }
        for bytes in [30_000, Passages.earlierCoveredBytes] {
            try old.apply(.store(storing("m\(bytes)", content: String(repeating: "word ", count: bytes / 5))))
        }
        #expect(try [1, 2].map(embed) == [16, 16])
        #expect(try partlyEmbedded() == [])
        try old.raise(to: FeatureLevel.trustedTime)
        #expect(try partlyEmbedded() == [1])
        #expect(try embed(1) == 50)
        #expect(try partlyEmbedded() == [])
    }

    @Test func `text at the end of a long memory is found and quoted, also after a restart`() throws {
        try store("long", Self.long)
        try store("short", "Nothing.")
        for _ in 0..<2 {
            for namespace in [nil, "global"] {
                let hits = try recall("where") { $0.namespace = namespace }.hits
                #expect(hits.map(\.memory.id) == ["long"] && hits.first?.score == 1)
                #expect(hits.first?.snippet.hasPrefix("Nothing") == true)
                #expect(hits.first?.snippet.hasSuffix("flowerpot.") == true)
            }
            #expect(try test.store.problems() == [])
            try test.reopen()
        }
        #expect(test.store.vectorReport().vectors == 2 && test.store.vectorReport().passages == 7)
        #expect(try recall("where") { $0.ranking = .compat }.hits == [], "v0.6.3 embeds only the beginning")
        let nearest = try test.read { reader throws(StoreError) in
            try reader.nearest([0, 1, 0, 0], namespace: nil, now: time(0))
        }
        #expect(nearest.found?.cosine == 0)
        try test.apply(.update(UpdateCommand(id: "long", content: "short now", at: time(1))))
        #expect(try recall("where").hits == [] && test.store.vectorReport().passages == 1)
    }

    @Test func `without vectors the snippet is chosen by keywords`() throws {
        let side = String(repeating: Self.filler, count: 500)
        try test.apply(.store(storing("a", content: side + "Ada BOUGHT two lanterns. " + side)))
        let hit = try recall("who has a lantern") { $0.ranking = .keyword }.hits.first
        #expect(hit?.snippet.contains("two lanterns") == true && hit?.snippet.utf8.count ?? 0 <= 800)
    }

    @Test func `long memories do not crowd others out of the candidates`() throws {
        for number in 0..<30 {
            try store("long\(number)", String(repeating: Self.filler, count: 200)) { _ in [0, 1, 0, 0] }
        }
        try store("short", "Nothing.") { _ in [0.8, 0.6, 0, 0] }
        for namespace in [nil, "global"] { #expect(try recall("where") { $0.namespace = namespace }.hits.count == 31) }
    }

    @Test func `a query supplies the passage vectors of a memory that was just stored`() throws {
        try test.apply(.store(storing("long", content: Self.long)))
        let wanted = try recall("where") { $0.late.areFinal = false }.wantedTexts
        #expect(wanted.count == 6 && wanted.last == "title long " + Self.long)
        let vectors = Dictionary(wanted.map { ($0, Self.vector($0)) }) { first, _ in first }
        #expect(try recall("where") { $0.late.vectors = vectors }.hits.first?.score == 1)
    }
}
