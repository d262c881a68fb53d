import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The lookups of similar titles that a store keeps in memory.
@Suite struct SimilarTitlesTests {
    private static let words = ["deploy", "Friday", "red", "red-apple", "apple", "Zürich", "会議室", "会議", "C++", "x"]

    private static func text(_ count: Int, _ random: inout SplitMix64) -> String {
        (0..<Int.random(in: 1...count, using: &random)).map { _ in words.randomElement(using: &random) ?? "" }
            .joined(separator: " ")
    }

    private static func query(_ title: String, in namespace: String = "global") -> SimilarTitlesQuery {
        SimilarTitlesQuery(title: title, namespace: namespace, limit: 6)
    }

    /// Returns a store, which is too large for BM25 if `isLarge`.
    private static func store(isLarge: Bool) throws -> TestStore {
        let test = try TestStore.readable()
        guard isLarge else { return test }
        let fillers = (0...SmallStoreLookup.rowsMax).map { storing("f\($0)", namespace: "filler") }
        try test.apply(fillers.map { envelope(.store($0)) })
        return test
    }

    @Test func `a small store ranks as the full-text index does`() throws {
        let test = try TestStore.readable()
        var random = SplitMix64(seed: 1)
        for number in 0..<60 {
            let command = storing(
                "m\(number)", title: Self.text(3, &random), content: Self.text(12, &random) + " n\(number % 7)",
                namespace: number % 3 == 0 ? "other" : "global", tags: number % 5 == 0 ? ["apple"] : [])
            try test.apply(.store(command))
        }
        let titles = (0..<40).map { Self.text(3, &random) + " n\($0 % 7)" }
        let expected = try test.store.withWriteConnection { (database) throws(StoreError) in
            try database.execute(
                """
                CREATE VIRTUAL TABLE temp.texts USING fts5(
                    title, content, tags, id UNINDEXED, namespace UNINDEXED, tokenize = '\(WordTokenizer.name)');
                INSERT INTO texts SELECT title, content, tags, id, namespace FROM memories
                """)
            let statement = try database.statement(
                "SELECT id FROM texts WHERE texts MATCH ?1 AND namespace = 'global' ORDER BY rank, id LIMIT 6")
            return try titles.map { (title) throws(StoreError) in
                defer { statement.reset() }
                let phrases = Set(title.split(separator: " ").flatMap { database.segmenter.segments(of: String($0)) })
                try statement.bind(1, phrases.sorted().map { "\"\($0)\"" }.joined(separator: " OR "))
                var ids: [String] = []
                while try statement.step() { ids.append(statement.text(0)) }
                return ids
            }
        }
        #expect(try titles.map { try test.store.loadSimilarTitles(Self.query($0)) } == expected)
    }

    @Test(arguments: [false, true])
    func `a kept lookup answers like a new one after any writes`(isLarge: Bool) throws {
        let test = try Self.store(isLarge: isLarge)
        var random = SplitMix64(seed: 2)
        for _ in 0..<300 {
            let id = "m\(Int.random(in: 0..<30, using: &random))"
            let namespace = Bool.random(using: &random) ? "a/x" : "a/y"
            let (title, content) = (Self.text(3, &random), Self.text(4, &random))
            let commands: [Command] = [
                .store(storing(id, title: title, content: content, namespace: namespace)),
                .store(storing(id, title: title, namespace: namespace, metadata: #"{"scope":"team"}"#)),
                .update(UpdateCommand(id: id, title: title, at: time(1))),
                .update(UpdateCommand(id: id, content: content, at: time(1))),
                .update(UpdateCommand(id: id, namespace: namespace, at: time(1))),
                .update(UpdateCommand(id: id, metadata: #"{"scope":"team"}"#, at: time(1))),
                .delete(DeleteCommand(id: id)),
            ]
            try test.apply(commands.shuffled(using: &random).prefix(2).map { envelope($0) }, mayStayOpen: true)
            var query = Self.query(Self.text(3, &random), in: namespace)
            query.viewingNamespace = Bool.random(using: &random) ? "a/z" : nil
            let kept = try test.store.loadSimilarTitles(query)
            guard Int.random(in: 0..<3, using: &random) == 0 else { continue }
            #expect(try kept == test.read { (reader) throws(StoreError) in try reader.similarTitles(query) })
        }
    }

    @Test(arguments: [false, true])
    func `only the first query reads the database, and none forces a commit`(isLarge: Bool) throws {
        let test = try Self.store(isLarge: isLarge)
        let query = Self.query("deploy day", in: "e\u{301}quipe")
        try test.apply([envelope(.store(storing("a", title: "deploy", namespace: "équipe")))], mayStayOpen: true)
        #expect(test.store.similarTitles(query) == nil)
        #expect(try test.store.loadSimilarTitles(query) == ["a"])
        try test.apply([envelope(.store(storing("b", title: "deploy day", namespace: "équipe")))], mayStayOpen: true)
        #expect(test.store.similarTitles(query) == ["b", "a"] && test.store.hasOpenTransaction)
    }

    @Test func `writes that are applied during a load are in its lookup`() throws {
        let test = try Self.store(isLarge: true)
        try test.apply(.store(storing("gone", title: "deploy day")))
        let ids = try test.store.titleLookups.ids(for: Self.query("deploy")) { (namespace) throws(StoreError) in
            let lookup = try test.store.read { (reader) throws(StoreError) in try reader.titleLookup(of: namespace) }
            #expect(throws: Never.self) {
                try test.apply(.delete(DeleteCommand(id: "gone")))
                try test.apply(.store(storing("new", title: "deploy night")))
            }
            return lookup
        }
        #expect(ids == ["new"])
    }

    @Test func `preloaded lookups have the writes of an open transaction and those during the load`() throws {
        let test = try Self.store(isLarge: true)
        let many = (0..<60).map { storing("n\($0)", title: "deploy \($0)", namespace: "team\($0 % 3)") }
        try test.apply(many.map { envelope(.store($0)) })
        try test.apply([envelope(.store(storing("open", title: "deploy day", namespace: "team0")))], mayStayOpen: true)
        #expect(test.store.hasOpenTransaction)
        let directory = test.store.index.state.withLock { $0.directory }
        try test.store.titleLookups.preload(from: directory) { (names) throws(StoreError) in
            let lookups = try test.store.readCommitted { (reader) throws(StoreError) in
                try reader.titleLookups(of: names)
            }
            #expect(throws: Never.self) { try test.apply(.delete(DeleteCommand(id: "n58"))) }
            return lookups
        }
        for query in (0..<3).map({ Self.query("deploy", in: "team\($0)") }) {
            let expected = try test.store.read { (reader) throws(StoreError) in try reader.similarTitles(query) }
            #expect(test.store.similarTitles(query) == expected && expected.count == 6)
        }
    }

    @Test func `an old title is found behind many newer rows, and a phrase only as written`() throws {
        let test = try TestStore.readable()
        try test.apply(.store(storing("old", title: "outage 2026-03-09")))
        try test.apply(.store(storing("swapped", title: "2026-09-03")))
        try test.apply((0..<1_100).map { envelope(.store(storing("n\($0)", title: "2026 note \($0 + 100)"))) })
        #expect(try test.store.loadSimilarTitles(Self.query("cause 2026-03-09")) == ["old"])
        #expect(try test.store.loadSimilarTitles(Self.query("2026 outage")).first == "old")
    }

    @Test(arguments: [1, 50])
    func `phrases are counted alike in short and long texts`(copies: Int) {
        let segmenter = TextSegmenter()
        let text = HashedText([String(repeating: "red fox and red hen ", count: copies)], segmenter)
        let counts = HashedText.phrases(of: "red red-fox fox-red owl", segmenter).map(text.occurrences)
        #expect(counts == [2 * copies, copies, 0, 0])
    }

    @Test func `an installed snapshot replaces the lookups`() throws {
        let source = try TestStore.readable()
        let target = try TestStore.readable()
        try source.apply(.store(storing("a", title: "deploy day")))
        #expect(try target.store.loadSimilarTitles(Self.query("deploy")) == [])
        let snapshot = try source.store.prepareSnapshot()().get()
        try target.store.install(snapshotPath: snapshot.path, index: snapshot.index, term: snapshot.term)
        #expect(try target.store.loadSimilarTitles(Self.query("deploy")) == ["a"])
    }

    @Test func `the least recently used small lookups are evicted, and large ones stay`() throws {
        let test = try Self.store(isLarge: true)
        let namespaces = ["filler"] + (0..<2_100).map { "n\($0)" }
        for namespace in namespaces { _ = try test.store.loadSimilarTitles(Self.query("x", in: namespace)) }
        let areKept = ["filler", "n0", "n2099"].map { test.store.similarTitles(Self.query("x", in: $0)) != nil }
        #expect(areKept == [true, false, true])
    }
}
