import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Search and `compat` recall skip rows based on in-memory score bounds, yet return the same results as scoring every
/// row.
@Suite struct BestMatchesTests {
    private static let day: Int64 = 86_400

    /// The reference result: scores every match with FTS5's built-in rank. The index must be complete.
    private static func scoringAll(
        _ reader: StoreReader, _ match: String, bonus: String, limit: Int
    ) throws(StoreError) -> [Int64] {
        let sql = """
            SELECT memories.row FROM memories_fts CROSS JOIN memories ON memories.row = memories_fts.rowid
            WHERE memories_fts MATCH ?1 ORDER BY -(memories_fts.rank) + \(bonus) DESC, memories.id LIMIT \(limit)
            """
        return try reader.rows(sql, [.text(match), .double(try reader.julianDay(time(0)))])
    }

    private static let searchBonus = "\(StoreReader.weights) + \(StoreReader.recency)"
    private static let recallBonus =
        "\(StoreReader.weights) + \(StoreReader.tierBonus) + coalesce(\(StoreReader.recency), 0.0)"

    /// Builds a store of rows that were stored, updated and recalled. Some have future dates, and many differ only in
    /// their ID.
    private static func store(_ seed: UInt64) throws -> TestStore {
        let test = try DefaultRecallTests.store()
        var random = SplitMix64(seed: seed)
        func pick<Value>(_ values: Value...) -> Value { values[Int.random(in: values.indices, using: &random)] }
        func text() -> String {
            (0..<pick(1, 1, 3, 20)).map { _ in pick("sea", "sea", "sea", "hill", "town", "港口", "x") }.joined(
                separator: " ")
        }
        func anyID() -> String { "m\(Int.random(in: 0..<300, using: &random))" }
        var commands: [Command] = (0..<300).map { number in
            let at =
                number % 75 == 0 ? pick(day, 8 * day, 10 * day - 60, 10 * day, 20 * day) : pick(0, -5, -day, -90 * day)
            return .store(
                storing(
                    "m\(number)", content: text(), tier: pick(.short, .mid, .long), priority: pick(5, 5, 6),
                    confidence: pick(1, 1, 0.9), at: at))
        }
        for _ in 0..<40 {
            commands.append(.update(UpdateCommand(id: anyID(), content: text(), at: time(-1))))
            commands.append(.update(UpdateCommand(id: anyID(), priority: pick(1, 7), at: time(-1))))
            commands += repeatElement(.touch(touching([anyID()], at: -1)), count: pick(1, 6, 12))
        }
        try test.apply(commands[..<300].map { envelope($0) })
        try test.apply(commands[300...].map { envelope($0) })
        _ = try test.store.compactStep()
        return test
    }

    @Test(arguments: 1...6 as ClosedRange<UInt64>)
    func `the best matches equal those from scoring every row, also after a restart`(seed: UInt64) throws {
        let test = try Self.store(seed)
        for _ in 0..<2 {
            try test.read { (reader) throws(StoreError) in
                for text in ["sea", "hill", "town sea", "港口 hill x"] {
                    for limit in [1, 4, 30] {
                        let all = reader.fullTextQuery(text, join: .all).expression
                        let wanted = try Self.scoringAll(reader, all, bonus: Self.searchBonus, limit: limit)
                        let found = try reader.rowNumbers(SearchQuery(text: text, limit: limit), now: time(0))
                        #expect(found == wanted && !found.isEmpty, "\(text) \(limit)")
                        let any = reader.fullTextQuery(text, join: .any, isLoose: true).expression
                        let best = try Self.scoringAll(reader, any, bonus: Self.recallBonus, limit: limit)
                        let query = RecallQuery(context: text, limit: limit)
                        let recalled = try reader.compatCandidates(query, reader.index.view(), now: time(0))
                        #expect(recalled.map(\.row) == best, "\(text) \(limit)")
                    }
                }
            }
            #expect(try test.store.problems() == [])
            try test.reopen()
        }
    }

    @Test func `rows that cannot reach the top results are not read`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply(
            (0..<1_000).map { envelope(.store(storing("m\($0)", content: "sea", at: 60 * Int64($0 - 1_000)))) })
        _ = try test.store.compactStep()
        try test.read { (reader) throws(StoreError) in
            _ = try Self.scoringAll(reader, "sea", bonus: Self.searchBonus, limit: 5)
            let stepsOfAll = takeSteps(reader.database)
            _ = try reader.rowNumbers(SearchQuery(text: "sea", limit: 5), now: time(0))
            #expect(takeSteps(reader.database) < stepsOfAll / 4)
        }
    }

    @Test func `a row that changes during a search is scored from the reader's snapshot`() throws {
        let test = try DefaultRecallTests.store()
        try test.apply((0..<20).map { envelope(.store(storing("m\($0)", content: "sea", priority: $0 == 0 ? 9 : 5))) })
        let found = try test.read { (reader) throws(StoreError) in
            #expect(throws: Never.self) { try test.apply(.update(UpdateCommand(id: "m0", priority: 1, at: time(0)))) }
            return try reader.search(SearchQuery(text: "sea", limit: 1), now: time(0))
        }
        #expect(found.map(\.id) == ["m0"] && found.first?.priority == 9)
    }
}
