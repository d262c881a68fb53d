import Synchronization
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// A store with word counts and hashed texts in memory answers exactly as one that asks its full-text index.
@Suite struct TextCacheTests {
    private static let key = NamespaceSet(subtree: "a/**")

    private struct Generator {
        static let words = [
            "walk", "walks", "Walked", "hill", "hills", "10:30", "10", "30", "café", "C++", "港口城市", "港", "-", "sea",
            "Sea", "now", "yesterday",
        ]
        var random: SplitMix64

        mutating func number(below limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }
        mutating func namespace() -> String { ["a", "a/b", "c"][number(below: 3)] }
        mutating func text(wordsMax: Int = 5) -> String {
            (0...number(below: wordsMax)).map { _ in Self.words[number(below: Self.words.count)] }.joined(
                separator: " ")
        }

        mutating func store(_ id: String) -> Command {
            let content = text()
            // A memory whose title begins with its text is a fact.
            let title = number(below: 2) == 0 ? "\(id) 10" : "\(content) \(id)"
            return .store(
                storing(id, title: title, content: content, namespace: namespace(), tags: [text(wordsMax: 1)]))
        }

        mutating func batch() -> [CommandEnvelope] { (0...number(below: 4)).map { _ in envelope(command()) } }

        private mutating func command() -> Command {
            let id = "m\(number(below: 20))"
            switch number(below: 12) {
            case 0..<4: return store(id)
            case 4..<8: return .update(UpdateCommand(id: id, content: text(), at: time(0)))
            case 8: return .update(UpdateCommand(id: id, title: text(), at: time(0)))
            case 9: return .update(UpdateCommand(id: id, namespace: namespace(), at: time(0)))
            case 10: return .erase(EraseCommand(id: id))
            default: return .delete(DeleteCommand(id: id))
            }
        }
    }

    private func store(cacheBytes: Int, loadsInBackground: Bool = false) throws -> TestStore {
        var options = StoreOptions()
        options.loadsTextsInBackground = loadsInBackground
        options.textCacheBytes = cacheBytes
        options.apply.textTailEntriesMax = cacheBytes == 0 ? 0 : 30
        let test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        // Only a store that has had many rows scans texts.
        try #require(test.store.writerForTests).context.meta.nextRow = 2_000
        return test
    }

    private func counts(_ reader: StoreReader) throws(StoreError) -> [AnyHashable] {
        let groups = Generator.words.map { [$0] } + [["walk", "walks", "walked"], ["10:30", "港口"]]
        return try [reader.textTotals()] + groups.map { (group) throws(StoreError) in try reader.matchCount(of: group) }
    }

    private func countsAndMatches(_ reader: StoreReader) throws(StoreError) -> [AnyHashable] {
        var matches: [[Int]] = []
        try reader.eachCachedMatch(
            of: PhraseQuery(groups: [["walk", "walks"], ["10"], ["港"], ["café"]]), where: { $0 % 7 > 0 }
        ) {
            matches.append([Int($0)] + $1)
            return true
        }
        return try counts(reader) + [matches]
    }

    private func results(of text: String, in test: TestStore) throws -> [AnyHashable] {
        try test.read { (reader) throws(StoreError) in
            var all = reader
            all.plansForFewRows = test.options.textCacheBytes > 0
            var results = try countsAndMatches(all)
            for reader in [all, all.restricted(to: Self.key)] {
                var query = RecallQuery(context: text, namespace: "a/b")
                query.namespaces = reader.namespaces
                results.append(try reader.recall(query, now: time(0)).hits)
                // A key's rows are few, so only a recall without one uses the posting lists.
                results.append(try reader.recall(RecallQuery(context: text, limit: 30), now: time(0)).hits)
                for offset in [-840, 840] {
                    var dated = RecallQuery(context: "\(text) on \(time(-86_400).prefix(10))", limit: 30)
                    dated.namespaces = reader.namespaces
                    dated.utcOffsetMinutes = offset
                    dated.wantsLaterFacts = true
                    results.append(try reader.recall(dated, now: time(0)).hits)
                }
                query.ranking = .compat
                results.append(try reader.recall(query, now: time(0)).hits)
            }
            return results
        }
    }

    /// Applies a batch whose commit fails on a full disk, and which is never applied again.
    private func failCommit(of batch: [CommandEnvelope], in test: TestStore) throws {
        try #require(test.store.writerForTests).database.execute(
            """
            CREATE TABLE ballast (bytes BLOB);
            CREATE TEMP TRIGGER fill AFTER UPDATE ON meta BEGIN INSERT INTO ballast VALUES (zeroblob(4000000)); END;
            PRAGMA max_page_count = 1
            """)
        let error = #expect(throws: StoreError.self) { try test.apply(batch) }
        #expect(error?.isDiskFull == true)
        try #require(test.store.writerForTests).database.execute("DROP TABLE ballast")
    }

    @Test func `ids and scores are equal with and without the caches`() throws {
        try compare(seed: 1, cacheBytes: 64 << 20)
    }

    @Test func `a recall that promotes a fact does not make it the later one`() throws {
        let test = try store(cacheBytes: 1 << 20)
        let texts = ["The sea wall is red", "The sea wall is blue"]
        for (offset, text) in texts.enumerated() {
            try test.apply([envelope(.store(storing("m\(offset)", title: text, content: text, at: Int64(offset))))])
        }
        func laterIDs() throws -> [String] {
            var query = RecallQuery(context: "sea wall")
            query.wantsLaterFacts = true
            let hits = try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(9)).hits
            }
            return hits.flatMap { $0.laterFacts ?? [] }.map(\.memory.id)
        }
        #expect(try laterIDs() == ["m1"])
        let touch = TouchCommand(
            ids: Array(repeating: "m0", count: 5), at: time(5), atNanoseconds: 0, shortStepSeconds: 0, midStepSeconds: 0
        )
        try test.apply([envelope(.touch(touch))])
        let cached = try laterIDs()
        test.store.index.rowTexts.removeAll()
        #expect(cached == ["m1"])
        #expect(try laterIDs() == cached)
    }

    @Test(arguments: 2...4 as ClosedRange<UInt64>, [1 << 20, 48 << 10, 5 << 10])
    func `small caches keep their limits and give equal results`(seed: UInt64, cacheBytes: Int) throws {
        // Tier: push
        try compare(seed: seed, cacheBytes: cacheBytes)
    }

    private func compare(seed: UInt64, cacheBytes: Int) throws {
        var generator = Generator(random: SplitMix64(seed: seed))
        let plain = try store(cacheBytes: 0)
        let cached = try store(cacheBytes: cacheBytes)
        var batch = (0..<20).map { envelope(generator.store("m\($0)")) }
        var wasLoaded = false
        for step in 0..<32 {
            #expect(try cached.apply(batch, mayStayOpen: true) == plain.apply(batch))
            switch step {
            case 10, 27:
                try cached.store.endTransaction()
                try failCommit(of: generator.batch() + [envelope(generator.store("lost"))], in: cached)
            case 16: #expect(try cached.store.rewriteDatabase() && cached.store.index.rowTexts.heapBytes == 0)
            case 21:
                try plain.apply(generator.batch())
                let snapshot = try plain.store.prepareSnapshot()().get()
                try cached.store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
            default: break
            }
            let text = generator.text(wordsMax: 3)
            try #require(try results(of: text, in: cached) == results(of: text, in: plain), "step \(step): \(text)")
            let index = cached.store.index
            #expect(index.statistics.heapBytes <= cacheBytes / 6)
            #expect(index.statistics.postingBytes <= cacheBytes / 3)
            #expect(index.rowTexts.heapBytes <= cacheBytes / 2)
            wasLoaded = wasLoaded || index.statistics.isLoaded
            batch = generator.batch()
        }
        #expect(cached.store.index.rowTexts.heapBytes > 0 && (wasLoaded || cacheBytes < 64 << 20))
    }

    @Test func `readers behind the writes get the counts of their snapshots, and load the table correctly`() throws {
        var generator = Generator(random: SplitMix64(seed: 5))
        let (plain, cached) = (try store(cacheBytes: 0), try store(cacheBytes: 384 << 10))
        let first = (0..<20).map { envelope(generator.store("m\($0)")) }
        for test in [plain, cached] { try test.apply(first) }
        for step in 0..<16 {
            let (expected, batch) = (try plain.read(countsAndMatches), generator.batch())
            let found = try cached.read { (reader) throws(StoreError) in
                #expect(throws: Never.self) { for test in [plain, cached] { try test.apply(batch) } }
                let unknown = (0..<16).map { "w\(step)x\($0)" }.joined(separator: " ")
                _ = try reader.recall(RecallQuery(context: unknown), now: time(0))
                return try countsAndMatches(reader)
            }
            #expect(found == expected)
        }
        #expect(cached.store.index.statistics.isLoaded)
        #expect(cached.store.index.statistics.postingBytes > 0)
    }

    @Test func `the word scores of semantic candidates are equal with and without the caches`() throws {
        var generator = Generator(random: SplitMix64(seed: 8))
        let batch = (0..<300).map { envelope(generator.store("m\($0)")) }
        let near = Array(Int64(2_000)..<2_300)
        let ranks = try [0, 1 << 20].map { cacheBytes in
            let test = try store(cacheBytes: cacheBytes)
            try test.apply(batch)
            defer { #expect((test.store.index.rowTexts.heapBytes > 0) == (cacheBytes > 0)) }
            return try test.read { (reader) throws(StoreError) in
                var query = RecallQuery(context: "walk 10:30 港口")
                let (view, _) = try reader.prepare(&query, now: time(0))
                let filter = reader.narrowedFilter(for: query, view, now: time(0))
                return try reader.wordScores(query, view, filter, wanted: 5, rareOnesSuffice: true, near: near).matches
                    .mapValues(\.rank)
            }
        }
        #expect(ranks[0].count > 100)
        #expect(ranks[0] == ranks[1])
    }

    @Test func `a thread finishes the load that a recall began, beside writes`() async throws {
        var generator = Generator(random: SplitMix64(seed: 7))
        let (plain, cached) = (try store(cacheBytes: 0), try store(cacheBytes: 1 << 20, loadsInBackground: true))
        let first = (0..<200).map { envelope(generator.store("m\($0)")) }
        for test in [plain, cached] { try test.apply(first) }
        for text in [(0..<16).map { "w\($0)" }.joined(separator: " "), "sea"] {
            _ = try cached.read { (reader) throws(StoreError) in
                try reader.recall(RecallQuery(context: text), now: time(0))
            }
        }
        for batch in (0..<5).map({ _ in generator.batch() }) { for test in [cached, plain] { try test.apply(batch) } }
        let statistics = cached.store.index.statistics
        for _ in 0..<3_000 where !statistics.isLoaded { try await Task.sleep(for: .milliseconds(10)) }
        #expect(try statistics.isLoaded && cached.read(counts) == plain.read(counts))
    }

    @Test func `counts can include the entries of an open transaction`() throws {
        var generator = Generator(random: SplitMix64(seed: 6))
        let (plain, cached) = (try store(cacheBytes: 0), try store(cacheBytes: 1 << 20))
        _ = try cached.store.readCommitted { (reader) throws(StoreError) in try reader.matchCount(of: ["sea"]) }
        for number in 0..<8 {
            let batch = [envelope(generator.store("m\(number)"))]
            for test in [plain, cached] { try test.apply(batch, mayStayOpen: true) }
            let found = try cached.store.readCommitted { (reader) throws(StoreError) in
                try reader.countingEntries(through: cached.store.applied().index).map(counts)
            }
            #expect(try found == plain.read(counts) && cached.store.hasOpenTransaction)
        }
    }

    @Test func `a rare word caches a small namespace, and loading the counts caches the others`() throws {
        let test = try store(cacheBytes: 64 << 20)
        try test.apply((0..<60).map { envelope(.store(storing("m\($0)", content: "w\($0)", namespace: "n\($0 % 2)"))) })
        let cached = try ["w0", "walk hill sea port town", "w0"].map { text in
            try test.read { (reader) throws(StoreError) in
                _ = try reader.recall(RecallQuery(context: text, namespace: "n0"), now: time(0))
                return reader.index.rowTexts.texts(of: Array(2_000..<2_060), in: reader.snapshotRowCache).count {
                    $0 != nil
                }
            }
        }
        #expect(cached == [30, 30, 60])
    }

    @Test func `a reader ahead of the directory uses the cached texts of unedited rows only`() throws {
        let test = try store(cacheBytes: 1 << 20)
        try test.apply(["m0", "m1"].map { envelope(.store(storing($0, content: "sea", namespace: "a/b"))) })
        _ = try results(of: "sea", in: test)
        let before = test.store.index.state.withLock { ($0.directory, $0.appliedIndex) }
        try test.apply(.update(UpdateCommand(id: "m1", content: "hill", at: time(0))))
        test.store.index.state.withLock { ($0.directory, $0.appliedIndex) = before }
        let cached = try test.read { (reader) throws(StoreError) in reader.cachedTexts(of: [2_000, 2_001]) }
        #expect(cached.map { $0 != nil } == [true, false])
    }

    @Test func `scoring words again runs no SQL, with or without a key, after a write elsewhere`() throws {
        let test = try store(cacheBytes: 1 << 20)
        try test.apply(["walks", "walked"].map { envelope(.store(storing($0, content: $0, namespace: "a"))) })
        let steps = try (0..<2).map { number in
            try test.apply(.store(storing("m\(number)", content: "walks", namespace: "c")))
            return try test.read { (all) throws(StoreError) in
                _ = takeSteps(all.database)
                let (query, view) = (RecallQuery(context: "walking", namespace: "a"), all.index.view())
                let filter = RowFilter(query, now: time(0), directory: view.directory)
                for reader in [all, all.restricted(to: Self.key)] {
                    let found = try reader.wordScores(query, view, filter, wanted: 9, rareOnesSuffice: true, near: [])
                    #expect(found.matches.count == 2)
                }
                return takeSteps(all.database)
            }
        }
        #expect(steps[0] > 0 && steps[1] == 0)
    }
}
