import Testing
import VectorIndex

@testable import StateMachine

/// Memories whose vectors are not there yet: which a question is asked to bring, and what it may do with them.
@Suite struct LateVectorsTests {
    private static func store() throws -> TestStore {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "test", dimension: 4)
        let test = try TestStore(options: options)
        _ = try test.store.apply([
            LogCommand(index: 1, term: 1, kind: .configuration(featureLevel: FeatureLevel.max), command: [1])
        ])
        return test
    }

    private static func write(_ test: TestStore, _ ids: [String], vector: [Float]? = nil) throws {
        try test.apply(
            ids.map { id in
                let command = storing(id, content: "of \(id)")
                var envelope = envelope(.store(command))
                envelope.vectors = vector.map {
                    let entry = TextVectors.Entry(
                        text: TextDigest(title: command.title, content: command.content), vector: VectorBytes.bytes($0))
                    return TextVectors(model: "test", entries: [entry])
                }
                return envelope
            })
    }

    private static func ask(
        _ test: TestStore, _ vectors: [String: [Float]] = [:], final: Bool = false,
        ranking: RecallQuery.Ranking = .vector, namespace: String? = nil
    ) throws -> RecallResult {
        var query = RecallQuery(context: "nothing of that", namespace: namespace, limit: 50)
        query.vector = [0, 1, 0, 0]
        query.ranking = ranking
        (query.late.vectors, query.late.areFinal) = (vectors, final)
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }
    }

    @Test func `exactly the rows that lack a vector are asked for, whatever came and went meanwhile`() throws {
        let test = try Self.store()
        let many = (0..<AwaitingRows.countMax).map { "late\($0)" }
        try Self.write(test, many)
        // Its row is written before its vector is: for a moment it lacks one too.
        try Self.write(test, ["whole"], vector: [0, 1, 0, 0])
        #expect(try Self.ask(test).wantedTexts.count == many.count)
        #expect(try Self.ask(test, final: true).hits.map(\.memory.id) == ["whole"])

        let more = (0..<AwaitingRows.followedMax + 9).map { "more\($0)" }
        try Self.write(test, more)
        #expect(try Self.ask(test).wantedTexts.count == SinglyWrittenRows.newestCount, "too many to wait for")
        for id in more { try test.apply(.delete(DeleteCommand(id: id))) }
        let wanted = try Self.ask(test).wantedTexts
        #expect(wanted.count == many.count && Set(wanted).count == many.count)
        let brought = Dictionary(uniqueKeysWithValues: wanted.map { ($0, [Float]([0, 1, 0, 0])) })
        for ranking in [RecallQuery.Ranking.vector, .compat, .default] {
            let found = try Self.ask(test, brought, ranking: ranking).hits.map(\.memory.id)
            #expect(found.count == many.count + 1 && Set(found) == Set(many + ["whole"]), "\(ranking)")
        }
    }

    @Test func `a question waits for single writes that it may find, and for no import`() throws {
        let test = try Self.store()
        try Self.write(test, (0..<100).map { "single\($0)" })
        try test.apply(.storeBatch((0..<500).map { storing("bulk\($0)") }))
        try test.apply(.store(storing("own", namespace: "mine")))
        let wanted = try Self.ask(test).wantedTexts
        #expect(wanted.count == 101 && !wanted.contains { $0.contains("bulk") })
        #expect(try Self.ask(test, namespace: "mine").wantedTexts == ["title own content"])
    }

    @Test func `the backlog gives the newest rows a share, and each row once`() throws {
        let test = try Self.store()
        try Self.write(test, (1...10).map { "m\($0)" })
        #expect(test.store.takeRowsWithoutVector(limit: 4, newest: 1) == [1, 2, 3, 10])
        #expect(test.store.takeRowsWithoutVector(limit: 8, newest: 4) == [4, 5, 6, 7, 9, 8])
        #expect(test.store.takeRowsWithoutVector(limit: 8, newest: 4) == [])
    }

    @Test func `a vector speaks for the text that it is of, not for the row that held it`() throws {
        let test = try Self.store()
        try Self.write(test, ["a"])
        let old = try #require(try Self.ask(test).wantedTexts.first)
        try test.apply(.update(UpdateCommand(id: "a", content: "something else", at: time(1))))
        let late = [old: [Float]([0, 1, 0, 0])]
        let new = try Self.ask(test, late).wantedTexts
        #expect(new.count == 1 && new != [old])
        #expect(try Self.ask(test, late, final: true).hits.isEmpty)
        #expect(try Self.ask(test, late.merging([new[0]: [0, 1, 0, 0]]) { $1 }).hits.map(\.memory.id) == ["a"])
    }

    /// The view of a question stands still, the index of vectors behind it goes on.
    @Test func `a row whose vector comes during a question is found once`() throws {
        let test = try Self.store()
        try Self.write(test, ["a", "b"])
        let wanted = try Self.ask(test).wantedTexts
        var late = LateVectors()
        late.vectors = Dictionary(uniqueKeysWithValues: wanted.map { ($0, [0, 1, 0, 0]) })
        let view = try test.read { [late] reader throws(StoreError) in
            try reader.view(late, for: RecallQuery(context: ""), hasPassages: true, now: time(0)).view
        }
        // As the backlog brings them.
        let items = ["a", "b"].map { id in
            SetVectorsCommand.Item(
                id: id,
                entry: .init(
                    text: TextDigest(title: storing(id).title, content: "of \(id)"),
                    vector: VectorBytes.bytes([0, 1, 0, 0])))
        }
        try test.apply(.setVectors(SetVectorsCommand(model: "test", items: items)))
        #expect(try Self.ask(test).hits.count == 2)
        let filter = RowFilter(RecallQuery(context: "", limit: 9), now: time(0), directory: view.directory)
        let rows = try view.nearest([0, 1, 0, 0], count: 9, filter).map(\.row)
        #expect(rows.sorted() == [1, 2])
    }
}
