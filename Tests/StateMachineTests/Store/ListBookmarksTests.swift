import Testing

@testable import MnemeStore
@testable import StateMachine

/// An offset page resumes from a bookmark where the previous page ended, and returns the same rows as without it.
@Suite struct ListBookmarksTests {
    /// In the list, `m0` comes first and `m999` last. `m3` expires after ten seconds.
    private static func store() throws -> TestStore {
        let test = try DefaultRecallTests.store()
        try test.apply(
            (0..<1_000).map { number in
                let command = storing(
                    "m\(number)", namespace: number % 2 == 0 ? "even" : "odd", priority: 9 - number / 250,
                    at: -Int64(number), expiresAt: number == 3 ? time(10) : nil)
                return envelope(.store(command))
            })
        return test
    }

    private static func page(
        _ test: TestStore, at offset: Int, of namespace: String? = nil, now: Int64 = 0
    ) throws -> (ids: [String], steps: Int) {
        try test.read { (reader) throws(StoreError) in
            _ = takeSteps(reader.database)
            let rows = try reader.list(ListQuery(namespace: namespace, limit: 50, offset: offset), now: time(now))
            return (rows.map(\.id), takeSteps(reader.database))
        }
    }

    @Test func `the last page costs no more than an early page`() throws {
        let test = try Self.store()
        let pages = try stride(from: 0, through: 1_000, by: 50).map { try Self.page(test, at: $0) }
        #expect(pages.flatMap(\.ids) == (0..<1_000).map { "m\($0)" })
        #expect(pages[19].steps <= pages[2].steps)
    }

    @Test func `a bookmark is not used for another list, after an expiry or after a write`() throws {
        let test = try Self.store()
        #expect(try Self.page(test, at: 100, of: "even").ids.last == "m298")
        #expect(try Self.page(test, at: 150, of: "odd").ids.first == "m301")
        #expect(try Self.page(test, at: 100).ids.last == "m149")
        #expect(try Self.page(test, at: 150, now: 11).ids.first == "m151")
        #expect(try Self.page(test, at: 200, now: 0).ids.first == "m200")
        try test.apply(.store(storing("new", priority: 10)))
        #expect(try Self.page(test, at: 250).ids.first == "m249")
    }
}
