import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The default ranking: word forms, semantic similarity, neighbours, and in-memory filters applied before rows are
/// read.
@Suite struct DefaultRecallTests {
    private static let model = VectorModel(tag: "test", dimension: 4)

    static func store() throws -> TestStore {
        var options = StoreOptions()
        options.vectorModel = model
        let test = try TestStore(options: options)
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func unit(_ values: [Float]) -> [Float] {
        let length = values.reduce(0) { $0 + $1 * $1 }.squareRoot()
        return values.map { $0 / length }
    }

    static func storing(
        _ command: StoreCommand, _ vector: [Float]?, model tag: String = "test"
    ) -> CommandEnvelope {
        var envelope = envelope(.store(command))
        envelope.vectors = vector.map {
            TextVectors(
                model: tag,
                entries: [
                    .init(
                        text: TextDigest(title: command.title, content: command.content),
                        vector: VectorBytes.bytes(unit($0)))
                ])
        }
        return envelope
    }

    private static func recall(_ test: TestStore, _ query: RecallQuery, now: Int64 = 0) throws -> RecallResult {
        try test.read { reader throws(StoreError) in try reader.recall(query, now: time(now)) }
    }

    private static func ids(_ test: TestStore, _ query: RecallQuery, now: Int64 = 0) throws -> [String] {
        try recall(test, query, now: now).hits.map(\.memory.id)
    }

    @Test func `a vector is stored and dropped with its text, and survives a restart`() throws {
        let test = try Self.store()
        try test.apply([
            Self.storing(StateMachineTests.storing("a", content: "one"), [1, 0, 0, 0]),
            Self.storing(StateMachineTests.storing("b", content: "two"), [0, 1, 0, 0]),
            Self.storing(StateMachineTests.storing("c", content: "three"), [0, 1, 0.1, 0], model: "another"),
        ])
        var query = RecallQuery(context: "nothing of that", limit: 5)
        query.vector = Self.unit([0.2, 1, 0, 0])
        query.ranking = .vector
        #expect(try Self.ids(test, query) == ["b", "a"])
        #expect(test.store.takeRowsWithoutVector(limit: 9) == [3])
        // An update keeps the vector unless it changes the text.
        try test.apply(.update(UpdateCommand(id: "b", priority: 9, at: time(1))))
        #expect(try Self.ids(test, query).first == "b")
        try test.apply(.update(UpdateCommand(id: "b", content: "changed", at: time(2))))
        #expect(try Self.ids(test, query) == ["a"])
        #expect(test.store.takeRowsWithoutVector(limit: 9) == [2])
        // A late vector is ignored if it is for the old text and accepted if it is for the new text.
        func late(_ content: String) throws -> Outcome {
            try test.apply(
                .setVectors(
                    SetVectorsCommand(
                        model: "test",
                        items: [
                            .init(
                                id: "b",
                                entry: .init(
                                    text: TextDigest(title: "title b", content: content),
                                    vector: VectorBytes.bytes([0, 1, 0, 0])))
                        ])))
        }
        #expect(try late("two") == .counted(0))
        #expect(try late("changed") == .counted(1))
        try test.reopen()
        #expect(try Self.ids(test, query) == ["b", "a"])
        test.store.enqueueRowsWithoutVector(try test.read { reader throws(StoreError) in try reader.allRows() })
        #expect(test.store.takeRowsWithoutVector(limit: 9) == [3])
        try test.apply(.delete(DeleteCommand(id: "b")))
        #expect(try Self.ids(test, query) == ["a"])
        #expect(test.store.takeRowsWithoutVector(limit: 9) == [], "a deleted row is not queued for embedding")
        #expect(try test.store.problems() == [])
    }

    @Test func `hybrid recall finds rows by vector alone or by words alone, and explain shows which`() throws {
        let test = try Self.store()
        try test.apply([
            Self.storing(
                StateMachineTests.storing("cat", content: "My cat sleeps all day", namespace: "x"), [1, 0.1, 0, 0]),
            Self.storing(
                StateMachineTests.storing("car", content: "The car needs oil", namespace: "y"), [0, 0, 1, 0.1]),
            Self.storing(StateMachineTests.storing("pet", content: "A pet shop opened", namespace: "z"), nil),
        ])
        var query = RecallQuery(context: "which pet", limit: 5)
        query.vector = Self.unit([1, 0, 0, 0])
        let result = try Self.recall(test, query)
        #expect(result.isHybrid)
        #expect(Set(result.hits.map(\.memory.id)) == ["cat", "pet"])
        let cat = result.hits.first { $0.memory.id == "cat" }
        #expect((cat?.parts.cosine ?? 0) > 0.9 && cat?.parts.textRank == nil)
        let pet = result.hits.first { $0.memory.id == "pet" }
        #expect(pet?.parts.cosine == nil && (pet?.parts.textRank ?? 0) > 0)
        query.ranking = .keyword
        #expect(try Self.ids(test, query) == ["pet"])
    }

    @Test func `access counts do not affect scores`() throws {
        let test = try Self.store()
        for number in 0..<6 {
            try test.apply([
                Self.storing(
                    StateMachineTests.storing("m\(number)", content: "needle \(number)", namespace: "n\(number)"),
                    [1, Float(number) / 4, 0, 0])
            ])
        }
        var query = RecallQuery(context: "needle", limit: 6)
        query.vector = [1, 0, 0, 0]
        let before = try Self.recall(test, query)
        for _ in 0..<12 {
            try test.apply(
                .touch(
                    TouchCommand(
                        ids: ["m5", "m4"], at: time(60), atNanoseconds: baseNanoseconds, shortStepSeconds: 60,
                        midStepSeconds: 60)))
        }
        let after = try Self.recall(test, query)
        #expect(before.hits.map(\.memory.id) == after.hits.map(\.memory.id))
        #expect(before.hits.map(\.score) == after.hits.map(\.score))
    }

    @Test func `a neighbour of a good match gets part of its score, only within the same namespace`() throws {
        let test = try Self.store()
        for (id, content, namespace, vector) in [
            ("far", "unrelated words", "talk", [0, 0, 1, 0]),
            ("question", "where did we put the lantern", "talk", [1, 0, 0, 0]),
            ("answer", "behind the blue door", "talk", [0.4, 1, 0, 0]),
            ("other", "behind the blue gate", "elsewhere", [0.4, 1, 0, 0]),
        ] as [(String, String, String, [Float])] {
            try test.apply([
                Self.storing(StateMachineTests.storing(id, content: content, namespace: namespace), vector)
            ])
        }
        var query = RecallQuery(context: "lantern", limit: 5)
        query.vector = [1, 0, 0, 0]
        let hits = try Self.recall(test, query).hits
        #expect(hits.map(\.memory.id) == ["question", "answer", "other"], "the unrelated neighbour is not returned")
        #expect(hits[1].parts.neighbours > 0 && hits[2].parts.neighbours == 0)
    }

    @Test func `a near duplicate of the best match gets no neighbour score`() throws {
        let test = try Self.store()
        try test.apply((0..<60).map { envelope(.store(StateMachineTests.storing("m\($0)", content: "note \($0)"))) })
        for month in ["March", "April", "May"] {
            try test.apply(
                .store(
                    StateMachineTests.storing(
                        month, content: "the meter of the house read 4711 in \(month)", namespace: "home")))
        }
        let hits = try Self.recall(test, RecallQuery(context: "meter reading for April", limit: 3)).hits
        #expect(hits.first?.memory.id == "April")
        #expect(hits.count == 3 && hits.allSatisfy { $0.parts.neighbours == 0 })
    }

    @Test func `the components reported by explain add up to the score`() throws {
        let test = try Self.store()
        for (number, namespace) in ["a", "a/b", "a/b", "a/b", "a/b/c"].enumerated() {
            var command = StateMachineTests.storing(
                "m\(number)", content: number == 3 ? "beside it" : "the lantern \(number)", namespace: namespace)
            command.at = time(Int64(number) * 86_400)
            try test.apply([Self.storing(command, [1, Float(number), 0, 0])])
        }
        var query = RecallQuery(context: "red lantern", limit: 9)
        query.namespace = "a/b/c"
        for (ranking, vector) in [
            (.default, [1, 0, 0, 0]), (.default, nil), (.vector, [1, 0, 0, 0]), (.keyword, nil),
            (.compat, [1, 0, 0, 0]), (.compat, nil),
        ] as [(RecallQuery.Ranking, [Float]?)] {
            query.ranking = ranking
            query.vector = vector
            let hits = try Self.recall(test, query, now: 9 * 86_400).hits
            #expect(hits.count >= 4)
            for hit in hits {
                let parts = hit.parts
                let sum = (parts.words + parts.meaning + parts.neighbours + parts.standing) * parts.nearness
                #expect(abs(sum - hit.score) < 0.000_51, "\(ranking) \(hit.memory.id) \(parts)")
            }
        }
    }

    /// With random filters over random rows, the in-memory prefilter followed by SQL returns the same rows as SQL
    /// alone.
    @Test func `in-memory filters never exclude a row that SQL accepts`() throws {
        var generator = SplitMix64(seed: 11)
        let test = try Self.store()
        let namespaces = ["a", "a/b", "a/b/c", "A/b", "d", "a-b"]
        let scopes = ["private", "team", "unit", "org", "collective", "odd"]
        let dates = [time(0), time(50), "2026-01-01T00:00:50Z", "not a date", "2026-01-01T00:00:50.5+00:00"]
        let bounds = dates + ["2026-01-01", "2026-01-01T00:00", "2026", "2027-01", "x"]
        var commands: [CommandEnvelope] = []
        for number in 0..<300 {
            var command = StateMachineTests.storing(
                "m\(number)", content: "needle", namespace: namespaces.randomElement(using: &generator) ?? "a",
                tier: [Tier.short, .mid, .long].randomElement(using: &generator) ?? .mid,
                tags: ["x", "y", "z"].filter { _ in Bool.random(using: &generator) },
                expiresAt: Bool.random(using: &generator) ? dates.randomElement(using: &generator) : nil,
                metadata: "{\"scope\":\"\(scopes.randomElement(using: &generator) ?? "")\"}")
            command.at = dates.randomElement(using: &generator) ?? time(0)
            commands.append(Self.storing(command, [1, 0, 0, 0]))
        }
        try test.apply(commands)
        for _ in 0..<400 {
            var query = RecallQuery(context: "needle", limit: 400)
            func maybe<T>(_ value: T?) -> T? { Bool.random(using: &generator) ? value : nil }
            query.namespace = maybe(namespaces.randomElement(using: &generator))
            query.reach = [.ancestors, .exact, .subtree].randomElement(using: &generator) ?? .exact
            query.tier = maybe(Tier.long)
            query.tags = maybe(["x", "y"].shuffled(using: &generator).prefix(1) + []) ?? []
            query.since = maybe(bounds.randomElement(using: &generator))
            query.until = maybe(bounds.randomElement(using: &generator))
            query.asAgent = maybe(namespaces.randomElement(using: &generator))
            query.vector = [1, 0, 0, 0]
            let now = time(Int64.random(in: 0...100, using: &generator))
            let expected = try test.read { [query] reader throws(StoreError) in
                let parts = reader.conditions(of: query, now: now)
                let statement = try reader.database.statement("SELECT id FROM memories \(parts.whereClause)")
                defer { statement.reset() }
                try statement.bind(parts.arguments)
                var ids: Set<String> = []
                while try statement.step() { ids.insert(statement.text(0)) }
                return ids
            }
            for ranking in [RecallQuery.Ranking.vector, .keyword] {
                query.ranking = ranking
                let found = try test.read { [query] reader throws(StoreError) in
                    try reader.recall(query, now: now).hits.map(\.memory.id)
                }
                #expect(Set(found) == expected && found.count == expected.count, "\(query) at \(now)")
            }
        }
    }

    @Test func `the duplicate check finds only visible memories`() throws {
        let test = try Self.store()
        try test.apply([
            Self.storing(StateMachineTests.storing("hidden", namespace: "a"), [1, 0, 0, 0]),
            Self.storing(StateMachineTests.storing("own", namespace: "b"), [0.5, 1, 0, 0]),
        ])
        let nearest = try test.read { reader throws(StoreError) in
            try reader.viewed(from: "b").nearest([1, 0, 0, 0], namespace: nil, now: time(0))
        }
        #expect(nearest.found?.memory.id == "own")
    }

    @Test func `false positives of the in-memory filter do not crowd out real matches`() throws {
        let test = try Self.store()
        let alike = try collidingTag("wanted")
        try test.apply(
            (0..<400).map { number in
                Self.storing(
                    StateMachineTests.storing("m\(number)", content: "needle", tags: [alike]),
                    [1, Float(number) / 1e4, 0, 0])
            })
        try test.apply([
            Self.storing(
                StateMachineTests.storing("last", content: "needle among many other words", tags: ["wanted"]),
                [0.5, 1, 0, 0])
        ])
        var query = RecallQuery(context: "needle", limit: 5)
        query.vector = [1, 0, 0, 0]
        query.tags = ["wanted"]
        for ranking in RecallQuery.Ranking.allCases {
            query.ranking = ranking
            #expect(try Self.ids(test, query) == ["last"], "\(ranking)")
        }
    }

    @Test func `a word that occurs in every row does not count as a match`() throws {
        let test = try Self.store()
        let vectors: [[Float]] = [[1, 0, 0, 0], [0, 1, 0, 0], [0, 0, 1, 0]]
        for (number, vector) in vectors.enumerated() {
            let content = "team" + String(repeating: " and more", count: number * 5)
            try test.apply([Self.storing(StateMachineTests.storing("m\(number)", content: content), vector)])
        }
        var query = RecallQuery(context: "team", limit: 3)
        query.vector = Self.unit([0, 0, 1, 0.1])
        let hits = try Self.recall(test, query).hits
        #expect(hits.first?.memory.id == "m2", "the vector decides, not the length of the text")
        #expect(hits.dropFirst().allSatisfy { $0.score < 0.2 }, "the other rows get only a neighbour score")
    }

    @Test(
        arguments: [
            ("2026-02-01", nil, false), ("2026-01-10", nil, true), ("2026", nil, true), (nil, "2026-01", false),
            (nil, "2026-02-01", true), (nil, "2025-12-31T23:59", false), ("no date", "z", true),
        ] as [(String?, String?, Bool)])
    func `the in-memory filter applies a bound that is only a date`(
        _ since: String?, _ until: String?, _ passes: Bool
    ) throws {
        var directory = RowDirectory()
        directory.write(
            1,
            RowAttributes(
                namespace: "n", tier: .mid, scope: RowScope.number("private"),
                created: SortableTime.pack("2026-01-15T10:00:00+00:00"),
                tags: [], version: 1))
        var query = RecallQuery(context: "x", limit: 1)
        query.since = since
        query.until = until
        let filter = RowFilter(query, now: time(0), directory: directory)
        #expect(filter.passes(try #require(directory.packed(1))) == passes)
    }

    @Test func `title and content are embedded with one space between them, as in v0.6.3`() {
        #expect(EmbeddedText.of(title: "a", content: "b c") == "a b c")
    }

    @Test func `the embedding queue returns each row once and in order, even if added repeatedly`() {
        var queue = EmbeddingQueue()
        for row in 1...3_000 { queue.add(Int64(row)) }
        queue.add(5)
        queue.remove(2)
        #expect(queue.take(3) == [1, 3, 4] && queue.count == 2_996)
        queue.add(2)
        var rest: [Int64] = []
        while queue.count > 0 { rest += queue.take(700) }
        #expect(rest == Array(5...3_000) + [2])
        queue.add(9)
        #expect(queue.take(9) == [9] && queue.take(9) == [])
        // Without a consumer, stale entries are dropped. An overflow sets `isPartial`.
        queue.isPartial = false
        queue.add(-1)
        for row in 1...100_000 {
            queue.add(Int64(row))
            queue.remove(Int64(row))
        }
        #expect(queue.take(2) == [-1] && queue.count == 0 && !queue.isPartial)
        for row in 0...EmbeddingQueue.countMax { queue.add(Int64(row)) }
        #expect(queue.isPartial && queue.count == EmbeddingQueue.countMax)
    }
}
