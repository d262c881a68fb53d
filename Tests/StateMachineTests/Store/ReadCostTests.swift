import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Reads whose cost must not grow with the size of the store. Cost is measured in SQLite VM instructions, not time.
@Suite struct ReadCostTests {
    private static let rowCount = 3_000

    private let test: TestStore

    init() throws { test = try TestStore.readable() }

    private func fill(_ make: (Int) -> StoreCommand) throws {
        try test.apply((0..<Self.rowCount).map { envelope(.store(make($0))) })
    }

    private func list(_ query: ListQuery) throws -> (rows: [Memory], steps: Int) {
        try test.read { reader throws(StoreError) in
            _ = takeSteps(reader.database)
            return (try reader.list(query, now: time(0)), takeSteps(reader.database))
        }
    }

    private static func position(of memory: Memory) -> ListPosition {
        ListPosition(priority: memory.priority, updatedAt: memory.updatedAt, id: memory.id)
    }

    @Test(arguments: [nil, "global"])
    func `cursor paging returns every row once at a constant cost per page`(namespace: String?) throws {
        try fill { storing("m\($0)", priority: $0 % 100 == 0 ? 1 + $0 / 100 % 9 : 5, at: Int64($0 / 3)) }
        let all = try list(ListQuery(namespace: namespace, limit: Self.rowCount)).rows
        var (paged, steps) = ([Memory](), [Int]())
        while paged.count < all.count {
            let page = try list(ListQuery(namespace: namespace, limit: 70, after: paged.last.map(Self.position)))
            try #require(!page.rows.isEmpty)
            paged += page.rows
            steps.append(page.steps)
        }
        #expect(paged == all && all.count == Self.rowCount)
        #expect(steps.allSatisfy { $0 < 2 * steps[0] }, "\(steps)")
        let skipping = ListQuery(namespace: namespace, limit: 9, offset: 20, after: Self.position(of: all[1]))
        #expect(try list(skipping).rows == Array(all[22..<31]))
    }

    @Test(arguments: [ListOrder.updated, .expiry], [nil, "large", "small"])
    func `a list by time returns every row once and reads little more than a page`(
        order: ListOrder, root: String?
    )
        throws
    {
        try fill {
            storing(
                "m\($0)", namespace: $0 % 100 == 1 ? "small/a" : "large/\($0 % 3)", priority: 1 + $0 * 7 % 10,
                at: Int64($0 / 3), expiresAt: $0 % 5 == 0 ? nil : time(Int64(9_000 + $0 * 37 % 1_000)))
        }
        var query = ListQuery(namespace: root, limit: Self.rowCount)
        query.reachesSubtree = root != nil
        let (all, stepsOfAll) = try list(ListQuery(limit: Self.rowCount))
        let key = { (memory: Memory) in order == .updated ? memory.updatedAt : memory.expiresAt ?? "" }
        let expected = all.filter { $0.namespace.hasPrefix(root ?? "") && key($0) != "" }.sorted {
            key($0) == key($1) ? $0.id < $1.id : (key($0) < key($1)) == (order == .expiry)
        }
        (query.order, query.limit) = (order, 25)
        var paged = [Memory]()
        while paged.count < expected.count {
            query.afterTime = paged.last.map { TimePosition(time: key($0), id: $0.id) }
            let page = try list(query)
            try #require(!page.rows.isEmpty && page.steps < stepsOfAll / 10, "\(page.steps) of \(stepsOfAll)")
            paged += page.rows
        }
        #expect(paged == expected)
        for limit in [10, Self.rowCount] {
            let count = try test.read { reader throws(StoreError) in try reader.count(query, now: time(0), limit: limit)
            }
            #expect(count == min(limit, expected.count))
        }
    }

    @Test func `a rare tag is found without reading the tags of other rows`() throws {
        let alike = try collidingTag("rare")
        try fill { storing("m\($0)", tags: $0 == 7 ? ["rare"] : $0 == 8 ? [alike] : ["a", "b", "c"]) }
        let (found, steps) = try list(ListQuery(tag: "rare"))
        #expect(found.map(\.id) == ["m7"])
        #expect(steps < 8 * Self.rowCount)
    }

    @Test func `a list by tag reads from its snapshot while the tag is being removed`() throws {
        try test.apply(.store(storing("a", tags: ["rare"])))
        var outcomes: [Outcome]?
        let found = try test.read { reader throws(StoreError) in
            // A failure shows as missing outcomes.
            outcomes = try? test.apply([envelope(.store(storing("b", title: "title a", tags: [])))])
            return try reader.list(ListQuery(tag: "rare"), now: time(0))
        }
        #expect(found.map(\.id) == ["a"] && outcomes?.count == 1)
        #expect(try list(ListQuery(tag: "rare")).rows == [])
    }

    @Test func `keyword recall finds an old memory whose words are all common`() throws {
        let count = 2 * StoreReader.Bounds.scored + 1_000
        let others = (0..<count).map { storing("m\($0)", title: "t\($0)", content: $0 % 2 == 0 ? "amber" : "basalt") }
        let padding = (0..<2_000).map { storing("p\($0)", title: "p\($0)") }
        let wanted = storing("wanted", title: "t", content: "amber basalt")
        try test.apply(([wanted] + others + padding).map { envelope(.store($0)) })
        let result = try test.read { reader throws(StoreError) in
            try reader.recall(RecallQuery(context: "basalt amber"), now: time(0))
        }
        #expect(result.hits.first?.memory.id == "wanted")
    }

    @Test func `selecting the first steps of a graph level matches sorting the whole level`() {
        var generator = SplitMix64(seed: 5)
        let level = (0..<500).map { number in
            GraphStep(
                targetID: "t\(number)", relation: "related_to", createdAt: time(Int64(generator.next() % 4)), title: "",
                targetNamespace: "", path: ["s", "via\(generator.next() % 7)", "t\(number)"])
        }
        let whole = level.sorted {
            ($0.createdAt, $0.path.joined(separator: " ") + $0.relation)
                < ($1.createdAt, $1.path.joined(separator: " ") + $1.relation)
        }
        for count in [1, 7, 249, 250, 600] {
            var first = FirstSteps(count: count)
            for step in level { _ = first.add(step) }
            #expect(first.sorted == Array(whole.prefix(count)))
        }
    }
}
