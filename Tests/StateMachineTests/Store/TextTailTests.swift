import Foundation
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// A store that leaves recent texts out of its full-text index answers exactly as one that indexes every commit.
@Suite struct TextTailTests {
    private static let words = [
        "sea", "Sea", "hill", "hills", "town", "10:30", "10", "30", "café", "cafe\u{301}", "C++", "港口城市", "港", "🙂", "-",
    ]
    private static let namespaces = ["a", "a/b", "c"]

    private static func store(entriesMax: Int = 2_048, level: UInt16 = FeatureLevel.max) throws -> TestStore {
        var options = StoreOptions()
        options.apply.textTailEntriesMax = entriesMax
        options.textCacheBytes = 0
        let test = try TestStore(options: options)
        try test.raise(to: level)
        return test
    }

    private func count(_ table: String, in test: TestStore) throws -> Int64 {
        try test.inspect { (reader) throws(StoreError) in try reader.database.integer("SELECT count(*) FROM \(table)") }
    }

    private func found(_ text: String, _ reader: StoreReader) throws(StoreError) -> [String] {
        try reader.search(SearchQuery(text: text), now: time(0)).map(\.id).sorted()
    }

    private func found(_ text: String, in test: TestStore) throws -> [String] {
        try test.read { (reader) throws(StoreError) in try found(text, reader) }
    }

    private struct Generator {
        var random: SplitMix64

        mutating func number(below limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }
        mutating func pick(_ values: [String]) -> String { values[number(below: values.count)] }
        mutating func text(wordsMax: Int) -> String {
            (0...number(below: wordsMax)).map { _ in pick(TextTailTests.words) }.joined(separator: " ")
        }

        mutating func command() -> Command {
            let id = "m\(number(below: 25))"
            switch number(below: 20) {
            case 0..<10:
                return .store(
                    storing(
                        id, title: "\(id) \(pick(["sea", "10"]))", content: text(wordsMax: 8),
                        namespace: pick(TextTailTests.namespaces), tags: [text(wordsMax: 2)]))
            case 10..<14: return .update(UpdateCommand(id: id, content: text(wordsMax: 8), at: time(0)))
            case 14: return .update(UpdateCommand(id: id, title: text(wordsMax: 3), at: time(0)))
            case 15: return .update(UpdateCommand(id: id, namespace: pick(TextTailTests.namespaces), at: time(0)))
            case 16: return .erase(EraseCommand(id: id))
            case 17 where number(below: 3) == 0:
                return .forget(
                    ForgetCommand(namespace: "c", tier: nil, pattern: text(wordsMax: 2), archives: true, at: time(0)))
            default: return .delete(DeleteCommand(id: id))
            }
        }
    }

    /// The results of every kind of read that uses the full-text index, with their scores.
    private func results(of text: String, in test: TestStore) throws -> [AnyHashable] {
        try test.read { (all) throws(StoreError) in
            var results: [AnyHashable] = [try all.textTotals()]
            for reader in [all, all.restricted(to: NamespaceSet(subtree: "a/**"))] {
                results.append(try reader.search(SearchQuery(text: text, limit: 3), now: time(0)))
                results.append(try reader.matchCount(of: text.split(separator: " ").map(String.init), limit: 12))
                var query = RecallQuery(context: text, limit: 30)
                query.namespaces = reader.namespaces
                results.append(try reader.recall(query, now: time(0)).hits)
                query.ranking = .compat
                results.append(try reader.recall(query, now: time(0)).hits)
            }
            return results
        }
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `results and scores equal those of a complete index, whatever happens to the store`(seed: UInt64) throws {
        var generator = Generator(random: SplitMix64(seed: seed))
        let complete = try Self.store(entriesMax: 0)
        var lagging = try Self.store(entriesMax: 30)
        var outdatedCount = 0
        for step in 0..<60 {
            let commands = (0...generator.number(below: 6)).map { _ in envelope(generator.command()) }
            #expect(try lagging.apply(commands, mayStayOpen: true) == complete.apply(commands))
            switch generator.number(below: 24) {
            case 0:
                try lagging.store.endTransaction()
                try lagging.reopen()
            case 1: _ = try lagging.store.compactStep()
            case 2: #expect(try lagging.store.rewriteDatabase())
            case 3:
                let snapshot = try lagging.store.prepareSnapshot()().get()
                let receiver = try TestStore(options: lagging.options)
                try receiver.store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
                lagging = receiver
            case 4: #expect(try lagging.store.problems() == [])
            default: break
            }
            let text = generator.text(wordsMax: 3)
            #expect(try results(of: text, in: lagging) == results(of: text, in: complete), "step \(step): \(text)")
            outdatedCount += Int(try count("memories_fts_tail WHERE title NOT NULL", in: lagging))
        }
        #expect(try outdatedCount > 60 && count("memories_fts_tail", in: complete) == 0)
        #expect(lagging.store.applied() == complete.store.applied())
        #expect(try lagging.store.contentDigest() == complete.store.contentDigest() && lagging.store.problems() == [])
    }

    @Test func `a phrase does not continue from one column or row into the next`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("columns", title: "at 10", content: "30 minutes")))
        try test.apply(.store(storing("phrase", content: "at 10 10:30")))
        #expect(try found("10:30", in: test) == ["phrase"] && count("memories_fts_docsize", in: test) == 0)
    }

    @Test func `the index is written when the tail has enough rows or bytes, and when the store is idle`() throws {
        let test = try Self.store(entriesMax: 10)
        for number in 0..<13 { try test.apply(.store(storing("m\(number)"))) }
        #expect(try count("memories_fts_docsize", in: test) == 10 && count("memories_fts_tail", in: test) == 3)
        try test.apply(.store(storing("large", content: String(repeating: "lanterns", count: 1 << 17))))
        #expect(try count("memories_fts_docsize", in: test) == 14 && count("memories_fts_tail", in: test) == 0)
        try test.apply(.delete(DeleteCommand(id: "m0")))
        #expect(try count("memories_fts_docsize", in: test) == 14)
        _ = try test.store.compactStep()
        #expect(try count("memories_fts_docsize", in: test) == 13 && count("memories_fts_tail", in: test) == 0)
    }

    @Test func `a store has a complete index until it has a journal`() throws {
        let test = try Self.store(level: FeatureLevel.records)
        try test.apply(.store(storing("old", content: "lantern")))
        #expect(try count("memories_fts('lantern')", in: test) == 1)
        try test.raise(to: FeatureLevel.max)
        try test.apply(.store(storing("new", content: "lantern")))
        #expect(try count("memories_fts('lantern')", in: test) == 1 && found("lantern", in: test) == ["new", "old"])
    }

    @Test func `a read keeps its snapshot while texts change and the tail is written`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", content: "lantern")))
        try test.read { (reader) throws(StoreError) in
            #expect(throws: Never.self) {
                try test.apply(.update(UpdateCommand(id: "m", content: "beacon", at: time(0))))
                _ = try test.store.compactStep()
            }
            let (old, new) = (try found("lantern", reader), try found("beacon", reader))
            #expect(old == ["m"] && new == [])
        }
        #expect(try found("lantern", in: test) == [] && found("beacon", in: test) == ["m"])
    }

    @Test func `counts stay exact when a rewrite gives the same log another tail`() throws {
        let test = try Self.store()
        func lanterns() throws -> Int {
            try test.read { (reader) throws(StoreError) in try reader.matchCount(of: ["lantern"]) }
        }
        test.store.installStep = { step in
            guard step == .opened else { return }
            #expect(throws: Never.self) {
                try test.apply(.store(storing("indexed", content: "lantern")))
                _ = try test.store.compactStep()
                try test.apply(.store(storing("unindexed", content: "lantern")))
                #expect(try lanterns() == 2)
            }
        }
        defer { test.store.installStep = nil }
        #expect(try test.store.rewriteDatabase() && lanterns() == 2)
    }

    @Test func `a search reads only the part of the tail that is new to its connection`() throws {
        let test = try Self.store()
        func steps() throws -> Int {
            try test.read { (reader) throws(StoreError) in
                _ = try found("absent", reader)
                return takeSteps(reader.database)
            }
        }
        try test.apply((0..<300).map { envelope(.store(storing("m\($0)"))) })
        let first = try steps()
        try test.apply(.store(storing("later")))
        #expect(try steps() < first / 20)
    }

    @Test func `an erasure also removes the old text that the journal keeps`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m", content: "zqsecret")))
        _ = try test.store.compactStep()
        try test.apply(.erase(EraseCommand(id: "m")))
        #expect(try count("memories_fts_tail WHERE content = 'zqsecret'", in: test) == 1)
        #expect(try found("zqsecret", in: test) == [] && test.store.rewriteDatabase())
        let paths = try FileManager.default.subpathsOfDirectory(atPath: test.directory.path)
        let files = paths.compactMap { FileManager.default.contents(atPath: "\(test.directory.path)/\($0)") }
        #expect(!files.isEmpty && files.allSatisfy { $0.range(of: Data("zqsecret".utf8)) == nil })
    }

    @Test func `verification leaves the tail as it is, and finds a lost journal`() throws {
        let test = try Self.store()
        try test.apply(.store(storing("m")))
        #expect(try test.store.problems() == [] && count("memories_fts_tail", in: test) == 1)
        try test.store.withWriteConnection { (database) throws(StoreError) in
            try database.execute("DELETE FROM memories_fts_tail")
        }
        #expect(try test.store.problems().contains("the full-text index is missing 1 rows"))
    }
}
