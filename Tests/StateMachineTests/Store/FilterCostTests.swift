import JSON
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Filters, counts and the export of a namespace give the results of the general plans, without reading every row.
struct FilterCostTests {
    private static let rowCount = 1_500
    private static let long = String(repeating: "é", count: 200)
    private static let values = [
        "7", "7.0", "70e-1", #""7""#, #""\u0037""#, "null", "true", "[7]", #"{"a":7}"#, "\"\(long)a\"", "\"\(long)b\"",
    ]

    private let test: TestStore

    init() throws {
        test = try TestStore.readable()
        var generator = SplitMix64(seed: 1)
        let commands = (0..<Self.rowCount).map { number in
            let value = number % 20 == 0 ? Self.values[Int(generator.next() % 11)] : "\(100 + number)"
            return storing(
                "m\(number)", content: "amber \(number % 3)", namespace: "team/p\(number % 50)",
                expiresAt: number % 7 == 0 ? time(5) : nil, metadata: #"{"k":\#(value),"n":\#(number % 2)}"#)
        }
        try test.apply(commands.map { envelope(.store($0)) })
    }

    /// Runs a read with the general plans, and twice with the others. Returns its result and the last run's steps.
    private func compare<Value: Equatable & Sendable>(
        _ read: (StoreReader) throws(StoreError) -> Value
    ) throws -> (value: Value, steps: Int) {
        let (general, first, second, steps) = try test.read { reader throws(StoreError) in
            var plain = reader
            plain.plansForFewRows = false
            let general = try read(plain)
            let first = try read(reader)
            _ = takeSteps(reader.database)
            return (general, first, try read(reader), takeSteps(reader.database))
        }
        #expect(first == general)
        #expect(second == general)
        return (general, steps)
    }

    private func list(_ filter: String, order: ListOrder = .priority) throws -> (value: [String], steps: Int) {
        var query = ListQuery(limit: 100)
        query.filter = try ValueFilter(json: Array(filter.utf8))
        query.order = order
        return try compare { reader throws(StoreError) in try reader.list(query, now: time(9)).map(\.id) }
    }

    @Test(arguments: values)
    func `a filter finds every spelling of a value`(value: String) throws {
        let filters = [#"{"k":{"$eq":\#(value)}}"#, #"{"k":{"$in":[\#(value),101]},"n":{"$ne":3}}"#]
        for filter in filters {
            for order in [ListOrder.priority, .updated] { #expect(try !list(filter, order: order).value.isEmpty) }
            var query = RecallQuery(context: "amber")
            query.filter = try ValueFilter(json: Array(filter.utf8))
            let hits = try compare { reader throws(StoreError) in try reader.recall(query, now: time(9)).hits }
            #expect(!hits.value.isEmpty)
        }
    }

    @Test func `a selective filter reads few rows, and sees a change of metadata`() throws {
        let (found, steps) = try list(#"{"k":101}"#)
        #expect(found == ["m1"])
        #expect(steps < Self.rowCount)
        try test.apply(.store(storing("x", title: "title m2", namespace: "team/p2", metadata: #"{"k":101}"#)))
        #expect(try list(#"{"k":101}"#).value.sorted() == ["m1", "m2"])
    }

    @Test func `a filter reads from its snapshot while the value is being replaced`() throws {
        _ = try list(#"{"k":101}"#)
        var query = ListQuery()
        query.filter = try ValueFilter(json: Array(#"{"k":101}"#.utf8))
        var outcomes: [Outcome]?
        let found = try test.read { reader throws(StoreError) in
            let change = storing("x", title: "title m1", namespace: "team/p1", metadata: #"{"k":1}"#)
            // A failure shows as missing outcomes.
            outcomes = try? test.apply([envelope(.store(change))])
            return try reader.list(query, now: time(9)).map(\.id)
        }
        #expect(found == ["m1"])
        #expect(outcomes?.count == 1)
        #expect(try list(#"{"k":101}"#).value == [])
    }

    @Test func `the plan of an undo reads only the changes of its agent`() throws {
        var edit = envelope(.store(storing("x", title: "title m1", content: "edited", namespace: "team/p1")))
        edit.caller = "editor:pid-7"
        try test.apply([edit])
        let executor = UndoQuery.Executor(agentID: "root", permit: nil, now: time(1), isRegistered: nil)
        let (ids, steps) = try test.read { reader throws(StoreError) in
            _ = takeSteps(reader.database)
            let plan = try reader.undoPlan(UndoQuery(agentID: "editor", sinceNanoseconds: 0), for: executor)
            return (plan.steps.map(\.last.id), takeSteps(reader.database))
        }
        #expect(ids == ["m1"])
        #expect(steps < Self.rowCount)
    }

    @Test(arguments: [nil, "team", "team/p3", "none"], [nil, "team/p3", "team/p4"])
    func `the sizes of namespaces give the count of a list`(namespace: String?, readable: String?) throws {
        for (reachesSubtree, seconds) in [(false, 4), (false, 5), (namespace != nil, 9)] {
            var query = ListQuery(namespace: namespace)
            query.reachesSubtree = reachesSubtree
            let (fromSizes, counted) = try test.read { whole throws(StoreError) in
                let reader = whole.narrowed(toSubtree: readable)
                let now = time(Int64(seconds))
                return (try reader.countOfNamespaces(query, now: now), try reader.count(query, now: now, limit: .max))
            }
            #expect(fromSizes == (counted < StoreReader.Reach.scanMin ? nil : counted))
        }
    }

    @Test func `a list with another condition is not counted by its namespaces`() throws {
        for query in [ListQuery(tier: .long), ListQuery(tag: "a"), ListQuery(since: time(1))] {
            #expect(
                try test.read { reader throws(StoreError) in try reader.countOfNamespaces(query, now: time(0)) } == nil)
        }
    }

    @Test func `the export of a namespace reads only its rows and links`() throws {
        let links = (0..<1_000).map { number in
            let key = LinkKey(sourceID: "m\(number)", targetID: "m\(number + 50)", relation: "related_to")
            return envelope(.link(LinkCommand(key: key, at: time(0))))
        }
        try test.apply(links)
        let (counts, steps) = try test.read { whole throws(StoreError) in
            let reader = whole.narrowed(toSubtree: "team/p1")
            _ = takeSteps(reader.database)
            var counts = ["memories": try reader.selectLive(now: time(9)).count]
            for (name, cursor) in try reader.exportLists(now: time(9), withSubscriptions: false) {
                counts[name] = try cursor.next(reader, .max).rows.count
            }
            return (counts.filter { $0.value > 0 }, takeSteps(reader.database))
        }
        #expect(counts == ["memories": 26, "archived": 4, "links": 15, "archived_links": 5])
        #expect(steps < 10 * Self.rowCount)
    }
}
