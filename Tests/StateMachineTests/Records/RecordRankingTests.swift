import Testing

@testable import MnemeStore
@testable import StateMachine

/// Reads of records with a query: their scores, their cost, and the life of their vectors.
@Suite struct RecordRankingTests {
    private static let space = RecordSpace(["notes"])
    private static let (east, north, west): ([Float], [Float], [Float]) = ([1, 0], [0, 1], [-1, 0])
    private let test: TestStore

    init() throws {
        var options = StoreOptions()
        options.vectorModel = VectorModel(tag: "test", dimension: 2)
        test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
    }

    private func write(_ actions: [RecordStep.Action]) throws {
        try test.apply(.writeRecords(WriteRecordsCommand(actions.map { RecordStep($0) })))
    }

    private func put(_ texts: KeyValuePairs<String, String?>) throws {
        try write(texts.map { .put(Self.space, key: $0, RecordContent([49], text: $1)) })
    }

    @discardableResult
    private func embed(_ vectors: KeyValuePairs<Int64, [[Float]]>, by model: String = "test") throws -> Outcome {
        try test.apply(.setRecordPassages(.init(model: model, items: vectors.map { .init(version: $0, vectors: $1) })))
    }

    private func find(
        _ text: String, _ vector: [Float]? = nil, late: [String: [Float]] = [:], isFinal: Bool = true
    ) throws -> (page: RecordPage<StoredRecord>, keys: [String], steps: Int) {
        var search = TextQuery(text)
        (search.vector, search.late.model, search.late.vectors, search.late.areFinal) = (vector, "test", late, isFinal)
        var query = RecordQuery(RecordSelection(Self.space))
        query.search = search
        return try test.read { reader throws(StoreError) in
            _ = takeSteps(reader.database)
            let page = try reader.records([query], at: baseNanoseconds)[0]
            return (page, page.items.map(\.key), takeSteps(reader.database))
        }
    }

    @Test func `the report counts the texts that wait for a vector`() throws {
        try put(["a": "one", "b": "two", "c": "three", "d": nil])
        #expect(test.store.vectorReport().queuedRecords == 3)
        try embed([1: [Self.east]])
        try write([.delete(Self.space, key: "b")])
        #expect(test.store.vectorReport().queuedRecords == 1)
    }

    @Test(arguments: ["When is the deploy freeze?", "lantern/lamps", "10:30", "什么时候部署", "C++ freezes"])
    func `the words of a text score as they do in a memory`(query: String) throws {
        let texts = [
            "Deployed the billing service at 10:30", "The freeze ends after the deploy, and then we deploy again",
            "A lamp for the porch", "我们明天部署", "C++ builds take 30 of 10 minutes", "Lunch", "Tea", "Rain", "Snow",
        ]
        try write(texts.map { .put(Self.space, key: $0, RecordContent([49], text: $0)) })
        for (number, text) in texts.enumerated() {
            var command = storing("m\(number)", content: text)
            // A title without words, which differs from all others.
            command.title = String(repeating: ".", count: number + 1)
            try test.apply(.store(command))
        }
        var recall = RecallQuery(context: query)
        recall.ranking = .keyword
        let hits = try test.read { reader throws(StoreError) in try reader.recall(recall, now: time(0)).hits }
        let records = try find(query).page.items
        #expect(!hits.isEmpty && records.count == texts.count)
        for record in records {
            let expected = hits.first { $0.memory.content == record.key }?.parts.words ?? 0
            #expect(abs(try #require(record.score) - expected) < 1e-9, "\(record.key)")
        }
    }

    @Test func `every text has a place, by its nearest passage and its words`() throws {
        try put(["opposite": "a", "long": "b", "both": "harbour", "across": "c", "words": "harbour", "none": nil])
        try embed([1: [Self.west], 2: [Self.north, Self.east], 3: [Self.east], 4: [Self.north]])
        try embed([5: [Self.east]], by: "other")
        let found = try find("harbour", [0.8, 0])
        #expect(found.keys == ["both", "words", "long", "across", "opposite"])
        #expect(found.page.ranking?.isHybrid == true && found.page.ranking?.pendingCount == 1)
        #expect(try find("harbour").keys == ["words", "both", "across", "long", "opposite"])
    }

    @Test func `a read asks once for late vectors, which score as stored ones do`() throws {
        try put(["new": "ship", "old": "tree"])
        try embed([2: [Self.north]])
        #expect(try find("boat", Self.east, isFinal: false).page.ranking?.wantedTexts == ["ship"])
        try put(["newer": "bush"])
        let late = try find("boat", Self.east, late: ["ship": [0.6, 0.8]], isFinal: false)
        #expect(late.keys == ["new", "newer", "old"] && late.page.ranking?.pendingCount == 1)
        try embed([1: [[0.6, 0.8]]])
        #expect(try find("boat", Self.east).page.items == late.page.items)
    }

    @Test func `vectors follow their text, and are not those of memories`() throws {
        func unembedded() throws -> [Int64] {
            try test.read { reader throws(StoreError) in try reader.recordRows(withoutVectorsOf: "test") }
        }
        try put(["same": "a", "changed": "b", "deleted": "c", "emptied": "d", "none": nil])
        #expect(
            try test.store.takeRowsWithoutVector(limit: 9) == [-1, -2, -3, -4] && unembedded() == [-1, -2, -3, -4])
        #expect(
            try embed([1: [Self.east], 2: [Self.east], 3: [Self.east], 4: [Self.east], 5: [Self.east]]) == .counted(4))
        try put(["same": "a", "changed": "B", "emptied": nil, "brief": "e"])
        try write(["deleted", "brief"].map { .delete(Self.space, key: $0) })
        #expect(try embed([2: [Self.east]]) == .counted(0), "the vector of a replaced text")
        #expect(try test.store.takeRowsWithoutVector(limit: 9) == [-7] && unembedded() == [-7])
        #expect(try test.store.vectorCount() == 0 && test.store.problems() == [])
        try test.reopen()
        #expect(try find("x", Self.east).page.items.map(\.score) == [0.5, 0] && test.store.vectorCount() == 0)
        try test.apply(
            #require(
                try test.read { reader throws(StoreError) in try reader.dropStep(keeping: []) }.map {
                    .model(.step($0))
                }))
        #expect(try unembedded() == [-6, -7])
    }

    @Test func `other spaces and records without a text change neither scores nor cost`() throws {
        try put(["a": "harbour wall", "b": "garden wall", "c": "tree"])
        let before = try find("harbour", Self.east)
        try write((0..<500).map { .put(RecordSpace(["other"]), key: "\($0)", RecordContent([49], text: "harbour")) })
        try write((0..<500).map { .put(Self.space, key: "\($0)", RecordContent([49])) })
        let after = try find("harbour", Self.east)
        #expect(after.page.items == before.page.items && after.steps < before.steps + 50)
    }
}
