import Testing
import VectorIndex

@testable import MnemeStore
@testable import StateMachine

/// Memories that are not embedded yet: which texts a query is asked to embed, and how the vectors it supplies are used.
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

    private static func recall(
        _ test: TestStore, _ vectors: [String: [Float]] = [:], final: Bool = false,
        ranking: RecallQuery.Ranking = .vector, namespace: String? = nil
    ) throws -> RecallResult {
        var query = RecallQuery(context: "nothing of that", namespace: namespace, limit: 50)
        query.vector = [0, 1, 0, 0]
        query.ranking = ranking
        query.late.vectors = vectors
        query.late.areFinal = final
        return try test.read { [query] reader throws(StoreError) in try reader.recall(query, now: time(0)) }
    }

    @Test func `recall requests exactly the rows without a vector, also after inserts and deletes`() throws {
        let test = try Self.store()
        let many = (0..<UnembeddedRows.countMax).map { "late\($0)" }
        try Self.write(test, many)
        // The row is written before its vector, so it briefly counts as unembedded too.
        try Self.write(test, ["whole"], vector: [0, 1, 0, 0])
        #expect(try Self.recall(test).wantedTexts.count == many.count)
        #expect(try Self.recall(test, final: true).hits.map(\.memory.id) == ["whole"])

        let more = (0..<UnembeddedRows.trackedMax + 9).map { "more\($0)" }
        try Self.write(test, more)
        #expect(try Self.recall(test).wantedTexts.count == SinglyWrittenRows.newestCount, "too many to wait for")
        for id in more { try test.apply(.delete(DeleteCommand(id: id))) }
        let wanted = try Self.recall(test).wantedTexts
        #expect(wanted.count == many.count && Set(wanted).count == many.count)
        let brought = Dictionary(uniqueKeysWithValues: wanted.map { ($0, [Float]([0, 1, 0, 0])) })
        for ranking in [RecallQuery.Ranking.vector, .compat, .default] {
            let found = try Self.recall(test, brought, ranking: ranking).hits.map(\.memory.id)
            #expect(found.count == many.count + 1 && Set(found) == Set(many + ["whole"]), "\(ranking)")
        }
    }

    @Test func `a query waits for single writes within its filter but not for bulk imports`() throws {
        let test = try Self.store()
        try Self.write(test, (0..<100).map { "single\($0)" })
        try test.apply(.storeBatch((0..<500).map { storing("bulk\($0)") }))
        try test.apply(.store(storing("own", namespace: "mine")))
        let wanted = try Self.recall(test).wantedTexts
        #expect(wanted.count == 101 && !wanted.contains { $0.contains("bulk") })
        #expect(try Self.recall(test, namespace: "mine").wantedTexts == ["title own content"])
    }

    @Test func `the embedding backlog reserves slots for the newest rows and returns each row once`() throws {
        let test = try Self.store()
        try Self.write(test, (1...10).map { "m\($0)" })
        #expect(test.store.takeRowsWithoutVector(limit: 4, newest: 1) == [1, 2, 3, 10])
        #expect(test.store.takeRowsWithoutVector(limit: 8, newest: 4) == [4, 5, 6, 7, 9, 8])
        #expect(test.store.takeRowsWithoutVector(limit: 8, newest: 4) == [])
    }

    @Test func `a late vector is matched by text, so it does not apply to an updated row`() throws {
        let test = try Self.store()
        try Self.write(test, ["a"])
        let old = try #require(try Self.recall(test).wantedTexts.first)
        try test.apply(.update(UpdateCommand(id: "a", content: "something else", at: time(1))))
        let late = [old: [Float]([0, 1, 0, 0])]
        let new = try Self.recall(test, late).wantedTexts
        #expect(new.count == 1 && new != [old])
        #expect(try Self.recall(test, late, final: true).hits.isEmpty)
        #expect(try Self.recall(test, late.merging([new[0]: [0, 1, 0, 0]]) { $1 }).hits.map(\.memory.id) == ["a"])
    }

    /// A query's view is fixed, but the underlying vector index keeps changing.
    @Test func `a row whose vector arrives during a query is returned once`() throws {
        let test = try Self.store()
        try Self.write(test, ["a", "b"])
        let wanted = try Self.recall(test).wantedTexts
        var late = LateVectors()
        late.vectors = Dictionary(uniqueKeysWithValues: wanted.map { ($0, [0, 1, 0, 0]) })
        let view = try test.read { [late] reader throws(StoreError) in
            try reader.view(late, for: RecallQuery(context: ""), hasPassages: true, now: time(0)).view
        }
        // Store the vectors as the embedding backlog would.
        let items = ["a", "b"].map { id in
            SetVectorsCommand.Item(
                id: id,
                entry: .init(
                    text: TextDigest(title: storing(id).title, content: "of \(id)"),
                    vector: VectorBytes.bytes([0, 1, 0, 0])))
        }
        try test.apply(.setVectors(SetVectorsCommand(model: "test", items: items)))
        #expect(try Self.recall(test).hits.count == 2)
        let filter = RowFilter(RecallQuery(context: "", limit: 9), now: time(0), directory: view.directory)
        let rows = try view.nearest([0, 1, 0, 0], count: 9, filter).map(\.row)
        #expect(rows.sorted() == [1, 2])
    }
}
