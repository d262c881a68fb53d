import Testing

@testable import MnemeStore
@testable import StateMachine

/// The vectors that callers store with records: the order of a search, the dimension of a space, and their removal.
@Suite struct OwnVectorTests {
    private static let space = RecordSpace(["notes"])
    private let test: TestStore

    init() throws {
        test = try TestStore()
        try test.raise(to: FeatureLevel.max)
    }

    private func put(_ key: String, _ vectors: [[Float]], ttl: Int64? = nil) throws -> RecordStep.Action {
        let content = RecordContent(
            Array(#"{"k":"\#(key)"}"#.utf8), ttlNanoseconds: ttl, vectors: try OwnVectors(vectors))
        return .put(Self.space, key: key, content)
    }

    @discardableResult
    private func write(_ actions: [RecordStep.Action], at seconds: Int64 = 0) throws -> Outcome {
        try test.apply(.writeRecords(WriteRecordsCommand(actions.map { RecordStep($0) })), at: seconds)
    }

    private func find(
        _ vector: [Float], limit: Int = 1_000, change: (inout RecordQuery) throws -> Void = { _ in }
    ) throws -> (page: RecordPage<StoredRecord>, keys: [String], steps: Int) {
        var query = RecordQuery(RecordSelection(Self.space))
        (query.vector, query.limit) = (try OwnVectors([vector]), limit)
        try change(&query)
        return try test.read { [query] reader throws(StoreError) in
            _ = takeSteps(reader.database)
            let page = try reader.records([query], at: baseNanoseconds + 5_000_000_000)[0]
            return (page, page.items.map(\.key), takeSteps(reader.database))
        }
    }

    private func rowCounts() throws -> [Int64] {
        try test.read { reader throws(StoreError) in
            try [
                reader.database.integer("SELECT count(*) FROM record_vectors"),
                reader.database.integer("SELECT count(*) FROM record_codes"), reader.recordTotals().bytes,
            ]
        }
    }

    /// Returns repeatable vectors around one direction. A small spread makes their codes nearly equal.
    private func vectors(_ count: Int, dimension: Int, spread: Float) -> [[Float]] {
        var state = UInt64(dimension)
        return (0..<count).map { _ in
            (0..<dimension).map { position in
                state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
                return Float(position % 3 + 1) + spread * (Float(state >> 40) / 0x1p23 - 1)
            }
        }
    }

    @Test(arguments: [(1, 9), (2, 9), (17, 0.02), (48, 9), (100, 0.3)] as [(Int, Float)])
    func `a search has the order and the scores of comparing every vector`(dimension: Int, spread: Float) throws {
        var all = vectors(301, dimension: dimension, spread: spread)
        let query = all.removeLast()
        let scales: [Float] = [1, 0x1p100, 0x1p-100]
        try write(
            (0..<150).map { try put("\($0)", [all[$0], all[150 + $0].map { [scale = scales[$0 % 3]] in $0 * scale }]) })
        func dot(_ left: [Float], _ right: [Float]) -> Double {
            zip(left, right).reduce(0) { $0 + Double($1.0) * Double($1.1) }
        }
        let cosines = all.map { dot($0, query) / (dot($0, $0) * dot(query, query)).squareRoot() }
        let expected = (0..<150).map { (min(1, max(cosines[$0], cosines[150 + $0])), $0) }.sorted(by: >)
        let found = try find(query)
        #expect(found.keys == expected.map { "\($0.1)" } && found.page.items.map(\.score) == expected.map(\.0))
        let second = try find(query, limit: 3) { $0.cursor = try #require(try find(query, limit: 40).page.cursor) }
        #expect(second.keys == Array(found.keys[40..<43]))
    }

    @Test func `a filter and a range of keys apply before the limit, and a short page reads few vectors`() throws {
        let all = vectors(600, dimension: 16, spread: 50)
        try write(all.enumerated().map { try put("\($0)", [$1]) })
        let whole = try find(all[0])
        let last = try #require(whole.keys.last)
        #expect(
            try find(all[0], limit: 1) { $0.filter = try ValueFilter(json: Array(#"{"k":"\#(last)"}"#.utf8)) }.keys == [
                last
            ])
        #expect(
            try find(all[0], limit: 1) { $0.selection = RecordSelection(Self.space, keyPrefix: "599") }.keys == ["599"])
        #expect(try find(all[0], limit: 5).steps * 4 < whole.steps)
    }

    @Test func `a space keeps its dimension while it has live vectors`() throws {
        #expect(try write([put("a", [[1, 0]]), put("b", [[1, 0, 0]])]) == .refused(.otherDimension, detail: "1 3 2"))
        #expect(try rowCounts() == [0, 0, 0])
        try write([put("a", [[1]]), put("a", [[1, 0]]), put("brief", [[0, 1]], ttl: 1_000_000_000)])
        #expect(try write([put("a", [[1, 0, 0]])]) == .refused(.otherDimension, detail: "0 3 2"))
        let long = RecordContent([49], vectors: try OwnVectors([[1, 0, 0]]))
        #expect(try write([.append(Self.space, long)]) == .refused(.otherDimension, detail: "0 3 2"))
        #expect(try find([1, 0, 0]).page.mismatch?.dimension == 2)
        try write([put("a", [[1, 0, 0]])], at: 2)
        #expect(try find([1, 0, 0]).keys == ["a"])
        #expect(try write([put("b", [[1, 0]])], at: 2) == .refused(.otherDimension, detail: "0 2 3"))
        let imported = try ["c": [1, 0, 0], "d": [1, 0]].sorted { $0.key < $1.key }.map {
            StoredRecord(
                Self.space, $0.key, RecordContent([49], vectors: try OwnVectors([$0.value])), version: 0, at: 0)
        }
        #expect(
            try test.apply(.importRecords(.init(imported, rule: .replace)), at: 2)
                == .refused(.otherDimension, detail: "1 2 3"))
        #expect(try find([1, 0, 0]).keys == ["a"])
    }

    @Test func `vectors survive a restart, and go with their record however it goes`() throws {
        try write(
            ["deleted", "erased", "replaced", "z popped"].map { try put($0, [[1, 2]]) } + [
                put("expired", [[1, 2]], ttl: 1)
            ])
        try test.reopen()
        #expect(try find([2, 4]).keys == ["z popped", "replaced", "erased", "deleted"])
        try write([
            .delete(Self.space, key: "deleted"), .pop(Self.space),
            .put(Self.space, key: "replaced", RecordContent([49])),
        ])
        try test.apply(.eraseRecords(EraseRecordsCommand(RecordSelection(Self.space, keyPrefix: "erased"))))
        try test.apply(.collectRecords(CollectRecordsCommand(includesExpired: true)), at: 2)
        #expect(try rowCounts() == [0, 0, 1])
    }

    @Test func `a large deletion hides its vectors at once, and frees the dimension`() throws {
        try write((0..<1_200).map { try put("\($0)", [[1, 2]]) })
        try write([.deleteAll(RecordSelection(Self.space)), put("new", [[1, 2, 3]])])
        #expect(try rowCounts()[0] > 1 && find([1, 2, 3]).keys == ["new"])
    }
}
