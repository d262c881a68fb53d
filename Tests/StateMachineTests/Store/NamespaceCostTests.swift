import Synchronization
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// With a namespace for each agent, a request costs what its own namespaces cost. Work is counted in entries of the
/// namespace table and in SQLite VM instructions.
@Suite struct NamespaceCostTests {
    private static let crowd = 2_000

    private final class Visits: Sendable {
        private let count = Mutex(0)

        func add() { count.withLock { $0 += 1 } }
        func take() -> Int {
            count.withLock { count in
                defer { count = 0 }
                return count
            }
        }
    }

    private static func key(_ patterns: String...) -> NamespaceSet? {
        NamespaceSet(.read, by: patterns.map { Grant(.read, in: $0) })
    }

    private static func write(_ name: String, scope: String = "private", to directory: inout RowDirectory) {
        directory.write(
            Int64(directory.count + 1),
            RowAttributes(
                namespace: name, tier: .mid, scope: RowScope.number(scope), created: SortableTime.pack(time(0)),
                tags: [], version: 1))
    }

    @Test func `reads of one agent's data do not visit the namespaces or rows of the others`() throws {
        var options = StoreOptions()
        // A connection's first search would read the whole tail of the full-text index.
        options.apply.textTailEntriesMax = 0
        let test = try TestStore.readable(options: options)
        let others = (0..<Self.crowd).map { storing("m\($0)", namespace: "agents/a\($0)") }
        let own = [storing("own", content: "zircon", namespace: "agents/me"), storing("e", namespace: "équipe/a")]
        try test.apply((others + own).map { envelope(.store($0)) })
        let visits = Visits()
        try test.read { reader in reader.index.state.withLock { $0.directory.namespaces.onVisit = { visits.add() } } }
        func check(
            _ name: String, gives expected: [String], _ body: (StoreReader) throws(StoreError) -> [String]
        )
            throws
        {
            let (found, steps) = try test.read { reader throws(StoreError) in
                _ = (takeSteps(reader.database), visits.take())
                return (try body(reader), takeSteps(reader.database))
            }
            let visited = visits.take()
            #expect(found == expected, "\(name)")
            #expect(visited < Self.crowd / 2 && steps < Self.crowd, "\(name): \(visited) entries, \(steps) steps")
        }
        let (narrow, now) = (Self.key("agents/me/**"), time(1))
        var queries = [RecallQuery](repeating: RecallQuery(context: "zircon"), count: 4)
        queries[0].asAgent = "agents/me"
        (queries[1].namespace, queries[1].reach) = ("agents/me", .subtree)
        (queries[3].namespace, queries[3].reach) = ("agents", .subtree)
        for (number, query) in queries.enumerated() {
            try check("recall \(number)", gives: ["own"]) { reader throws(StoreError) in
                try reader.restricted(to: number < 2 ? nil : narrow).recall(query, now: now).hits.map(\.memory.id)
            }
        }
        try check("spelling", gives: ["équipe/neu", "9"]) { reader in
            [reader.storedSpelling("équipe/neu"), "\(reader.storedSpelling("e\u{301}quipe/a").utf8.count)"]
        }
        try check("taxonomy", gives: ["1"]) { reader throws(StoreError) in
            ["\(try reader.taxonomy(prefix: "agents/me", depth: 8, limit: 10, now: now).totalCount)"]
        }
        try check("counts", gives: ["agents/me"]) { reader throws(StoreError) in
            try reader.restricted(to: narrow).namespaceCounts(now: now).map(\.namespace)
        }
        try check("page", gives: ["agents/a999", "agents/me"]) { reader throws(StoreError) in
            try reader.namespaceNames(after: "agents/a998", limit: 2, now: now)
        }
        try check("page of a key", gives: ["agents/a5", "agents/me"]) { reader throws(StoreError) in
            try reader.restricted(to: Self.key("agents/me/**", "agents/a5", "agents/me"))
                .namespaceNames(after: "", limit: 9, now: now)
        }
        try check("policies", gives: ["0"]) { reader throws(StoreError) in ["\(try reader.policyCount())"] }
        _ = visits.take()
        try test.apply(.store(storing("new", namespace: "agents/new")))
        #expect((1..<Self.crowd / 10).contains(visits.take()))
    }

    @Test func `an insertion copies only its own run while a read holds the others`() {
        var sorted = SortedNumbers()
        for step in 0..<UInt32(3_000) {
            let number = step * 1_237 % 3_000
            sorted.insert(number) { $0 < number }
        }
        #expect(sorted.numbers(after: { $0 < 7 }, through: { $0 < 2_900 }) == Array(7..<2_900))
        let held = sorted
        sorted.insert(1_500) { $0 < 1_500 }
        func addresses(_ numbers: SortedNumbers) -> Set<Int> {
            Set(numbers.runs.map { run in run.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) } })
        }
        #expect(held.runs.count > 5 && addresses(held).subtracting(addresses(sorted)).count == 1)
        #expect(held.runs.joined().count == 3_000)
    }

    @Test func `the filter passes exactly the rows that the namespace, the key and the scope allow`() throws {
        var generator = SplitMix64(seed: 47)
        func pick(_ choices: [String]) -> String { choices[Int(generator.next() % UInt64(choices.count))] }
        func name() -> String {
            (0...generator.next() % 3).map { _ in pick(["a", "a-", "a0", "é", "e\u{301}"]) }.joined(separator: "/")
        }
        var directory = RowDirectory()
        let rows = (0..<300).map { _ in (name: name(), scope: pick(RowScope.names + ["odd"])) }
        for row in rows { Self.write(row.name, scope: row.scope, to: &directory) }
        for round in 0..<120 {
            var query = RecallQuery(context: "")
            query.reach = round % 2 == 0 ? .subtree : .exact
            if round % 3 != 0 { query.namespace = name() }
            if round % 5 < 3 { query.asAgent = name() }
            if round % 7 < 4 { query.namespaces = Self.key(name() + "/**", name() + pick(["", "/**"])) }
            let filter = RowFilter(query, now: time(0), directory: directory)
            let named = rows.map { row -> Bool in
                guard query.namespaces?.contains(row.name) ?? true else { return false }
                guard let root = query.namespace else { return true }
                return row.name.hasSameBytes(as: root) || round % 2 == 0 && row.name.utf8.starts(with: "\(root)/".utf8)
            }
            let expected = rows.indices.filter { index in
                let scopes = query.asAgent.map { Visibility(from: $0).scopes(in: rows[index].name) } ?? UInt8.max
                return named[index] && (scopes >> RowScope.number(rows[index].scope)) & 1 == 1
            }
            let passing = rows.indices.filter { directory.packed(Int64($0 + 1)).map(filter.passes) == true }
            #expect(passing == expected, "round \(round)")
            #expect((filter.namespaceRows(directory) ?? rows.count) == named.count(where: { $0 }), "round \(round)")
        }
    }
}
