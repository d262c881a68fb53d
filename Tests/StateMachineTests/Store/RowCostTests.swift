import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Reads whose cost must follow the rows that they can match, and whose results must equal those of the general plans.
/// Cost is measured in SQLite VM instructions. Visiting a row takes at least three.
@Suite struct RowCostTests {
    private static let rowCount = 1_500
    private static let own = [3, 4, 700, 1_490]

    private let test: TestStore

    init() throws {
        var options = StoreOptions()
        // The rows that a test starts with must be in the full-text index, not in its tail.
        options.apply.textTailEntriesMax = 100
        test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        while try test.apply(.migrateRows(MigrateRowsCommand(countMax: 500))) != .counted(0) {}
    }

    /// Stores four rows of `agents/me` among those of other agents, of which a few are shared.
    private func fill() throws {
        var generator = SplitMix64(seed: 47)
        let scopes = [10: "collective", 20: "team", 30: "org", 1_200: "team"]
        let commands = (0..<Self.rowCount).map { number in
            let isOwn = Self.own.contains(number)
            let author = isOwn ? (number == 3 ? "me" : "me:pid-\(number)") : "a\(number % 7)"
            return storing(
                "m\(number)", content: "amber" + String(repeating: " basalt", count: Int(generator.next() % 4)),
                namespace: isOwn
                    ? "agents/me" : number % 5 != 1 && number < 1_300 ? "agents/large" : "other/a\(number)",
                tags: isOwn || number == 40 ? ["caf\u{E9}", "all"] : ["all"], priority: 1 + Int(generator.next() % 3),
                at: Int64(generator.next() % 50), expiresAt: time(Int64(9_000 + number % 11)),
                metadata: #"{"agent_id":"\#(author)","scope":"\#(scopes[number] ?? "private")"}"#)
        }
        try test.apply(commands.map { envelope(.store($0)) })
    }

    /// Runs a read with and without the plans for few rows, and expects the same result.
    @discardableResult
    private func compare<Value: Equatable & Sendable>(
        stepsMax: Int = rowCount, _ read: (StoreReader) throws(StoreError) -> Value
    ) throws -> Value {
        let (general, found, steps) = try test.read { reader throws(StoreError) in
            var plain = reader
            plain.plansForFewRows = false
            let general = try read(plain)
            _ = takeSteps(reader.database)
            return (general, try read(reader), takeSteps(reader.database))
        }
        #expect(found == general)
        #expect(steps < stepsMax)
        return found
    }

    @Test func `a list by author, tag or viewing namespace reads only the rows that match`() throws {
        try fill()
        var byAuthor = ListQuery()
        byAuthor.author = "me"
        let cases: [(query: ListQuery, position: String?, count: Int)] = [
            (ListQuery(agentID: "nobody"), nil, 0), (ListQuery(agentID: "me"), nil, 1), (byAuthor, nil, 4),
            (ListQuery(tag: "cafe\u{301}"), nil, 5), (ListQuery(namespace: "agents/large", tag: "caf\u{E9}"), nil, 1),
            (ListQuery(), "agents/me", 7), (ListQuery(limit: 3, offset: 2), "agents/me", 3),
            (ListQuery(tag: "all"), "agents/x/y/z", 2),
        ]
        for (var query, position, count) in cases {
            for order in ListOrder.allCases {
                query.order = order
                let found = try compare { reader throws(StoreError) in
                    try reader.viewed(from: position).list(query, now: time(0))
                }
                #expect(found.count == count, "\(query)")
            }
            try compare { reader throws(StoreError) in
                try reader.viewed(from: position).count(query, now: time(0), limit: 100)
            }
        }
    }

    @Test func `a search for a common word visits only the rows in reach`() throws {
        try fill()
        let key = NamespaceSet(subtree: "agents/me")
        for text in ["amber", "amber basalt"] {
            let searches = [SearchQuery(text: text, namespace: "agents/me"), SearchQuery(text: text, tag: "caf\u{E9}")]
            for query in searches {
                let found = try compare { reader throws(StoreError) in try reader.search(query, now: time(0)) }
                #expect(text != "amber" || found.count >= Self.own.count)
            }
        }
        var queries = [RecallQuery](repeating: RecallQuery(context: "amber", namespace: "agents/me"), count: 5)
        queries[1].reach = .subtree
        queries[2].reach = .project
        queries[3].ranking = .compat
        (queries[4].namespace, queries[4].asAgent) = (nil, "agents/me/below")
        for query in queries {
            let hits = try compare(stepsMax: 2 * Self.rowCount) { reader throws(StoreError) in
                try reader.recall(query, now: time(0)).hits
            }
            #expect(!hits.isEmpty)
        }
        let hits = try compare { reader throws(StoreError) in
            try reader.restricted(to: key).recall(RecallQuery(context: "amber"), now: time(0)).hits
        }
        #expect(hits.count == Self.own.count)
    }

    @Test func `reading the texts of a namespace gives the scores of the index`() throws {
        var generator = SplitMix64(seed: 11)
        let words = ["amber", "basalt", "paint", "painted", "paints", "2026-03-09", "東京都", "café", "C++", "zinc"]
        func text(_ count: UInt64) -> String {
            (0...generator.next() % count).map { _ in words[Int(min(generator.next() % 10, generator.next() % 10))] }
                .joined(separator: " ")
        }
        let commands = (0..<1_000).map {
            storing("m\($0)", content: text(9), namespace: "n\($0 % 100)", tags: ["zinc\($0 % 2)"])
        }
        try test.apply(commands.map { envelope(.store($0)) })
        var found = 0
        for round in 0..<12 {
            let (context, namespace) = (text(3), "n\(round)")
            let key = round % 3 == 0 ? NamespaceSet(.read, by: [namespace, "n99"].map { Grant(.read, in: $0) }) : nil
            var query = RecallQuery(context: context, namespace: namespace)
            query.ranking = round % 2 == 0 ? .default : .compat
            found += try compare(stepsMax: .max) { reader throws(StoreError) in
                try reader.restricted(to: key).recall(query, now: time(0)).hits
            }.count
            found += try compare(stepsMax: .max) { reader throws(StoreError) in
                try reader.restricted(to: key).search(SearchQuery(text: context, namespace: namespace), now: time(0))
            }.count
            // With a query vector, its nearest rows are ranked too.
            try compare(stepsMax: .max) { reader throws(StoreError) in
                let view = reader.index.view()
                let filter = RowFilter(query, now: time(0), directory: view.directory)
                let near = (0..<8).map { Int64(100 * $0 + round + 1) }
                return try reader.wordScores(query, view, filter, wanted: 2, rareOnesSuffice: true, near: near).matches
                    .mapValues(\.rank)
            }
        }
        #expect(found > 100)
    }

    @Test func `a word is counted in the index once, and its count stays exact`() throws {
        try fill()
        func count() throws -> (rows: Int, steps: Int) {
            try test.read { reader throws(StoreError) in
                _ = try reader.matchCount(of: ["other"])
                _ = takeSteps(reader.database)
                return (try reader.matchCount(of: ["amber"]), takeSteps(reader.database))
            }
        }
        try test.apply(.store(storing("new", content: "amber")))
        #expect(try count().rows == Self.rowCount + 1)
        try test.apply(.store(storing("newer", content: "amber")))
        let repeated = try count()
        #expect(repeated.rows == Self.rowCount + 2 && repeated.steps == 0)
        try test.apply(.store(storing("x", title: "title m3", content: "zinc", namespace: "agents/me")))
        #expect(try count().rows == Self.rowCount + 1)
    }

    @Test func `labels follow changes, snapshots and restarts`() throws {
        try fill()
        let query = ListQuery(tag: "caf\u{E9}")
        var outcomes: [Outcome]?
        let before = try test.read { reader throws(StoreError) in
            // A failure shows as missing outcomes.
            outcomes = try? test.apply([
                envelope(.store(storing("x", title: "title m3", namespace: "agents/me"))),
                envelope(.store(storing("y", title: "title m8", namespace: "agents/large", tags: ["caf\u{E9}"]))),
            ])
            return try reader.list(query, now: time(0))
        }
        #expect(outcomes?.count == 2 && Set(before.map(\.id)) == ["m3", "m4", "m40", "m700", "m1490"])
        let after = try compare { reader throws(StoreError) in try reader.list(query, now: time(0)) }
        #expect(Set(after.map(\.id)) == ["m8", "m4", "m40", "m700", "m1490"])
        try test.reopen()
        #expect(try compare { reader throws(StoreError) in try reader.list(query, now: time(0)) } == after)
        let own = try compare { reader throws(StoreError) in
            try reader.list(ListQuery(agentID: "me:pid-4"), now: time(0))
        }
        #expect(own.map(\.id) == ["m4"])
    }

    // MARK: traversals

    /// Follows every link of every level, and sorts.
    private static func allSteps(_ reader: StoreReader, depth: Int) throws(StoreError) -> [GraphStep] {
        let statement = try reader.database.statement(
            "SELECT \(GraphStep.columns) FROM links CROSS JOIN memories ON \(GraphStep.target) WHERE source_id = ?1")
        var (found, paths) = ([GraphStep](), [["m0"]])
        for _ in 0..<depth {
            var level = [GraphStep]()
            for path in paths {
                defer { statement.reset() }
                try statement.bind(1, path[path.count - 1])
                while try statement.step() {
                    let step = GraphStep(statement, from: path)
                    if !path.contains(step.targetID) { level.append(step) }
                }
            }
            found += level.sorted(by: GraphStep.isBefore)
            paths = level.map(\.path)
        }
        return found
    }

    /// Links `nodes` memories to `degree` others each, at one of `times` times.
    private func link(nodes: Int, degree: Int, times: UInt64) throws {
        var generator = SplitMix64(seed: times)
        var commands = (0..<nodes).map { envelope(.store(storing("m\($0)"))) }
        for source in 0..<nodes {
            for target in (0..<nodes).filter({ $0 != source }).shuffled(using: &generator).prefix(degree) {
                for relation in generator.next() % 8 == 0 ? ["related_to", "derived_from"] : ["related_to"] {
                    let key = LinkKey(sourceID: "m\(source)", targetID: "m\(target)", relation: relation)
                    commands.append(envelope(.link(LinkCommand(key: key, at: time(Int64(generator.next() % times))))))
                }
            }
        }
        try test.apply(commands)
    }

    @Test(arguments: [1, 3, 1_000] as [UInt64])
    func `a traversal returns the first steps of the whole graph`(times: UInt64) throws {
        try link(nodes: 25, degree: 6, times: times)
        try test.read { reader throws(StoreError) in
            let all = try Self.allSteps(reader, depth: 3)
            for limit in [1, 2, 5, 9, 20, 45, 60, 100, 200, 1_000] {
                let found = try reader.walk(GraphQuery(sourceID: "m0", depthMax: 3, limit: limit))
                #expect(found == Array(all.prefix(limit)), "\(limit)")
            }
        }
    }

    @Test(arguments: [1, 1_000] as [UInt64])
    func `a traversal reads little more than its limit`(times: UInt64) throws {
        try link(nodes: 46, degree: 45, times: times)
        try test.read { reader throws(StoreError) in
            _ = takeSteps(reader.database)
            let all = try Self.allSteps(reader, depth: 2)
            let stepsOfAll = takeSteps(reader.database)
            let found = try reader.walk(GraphQuery(sourceID: "m0", depthMax: 3, limit: 70))
            let steps = takeSteps(reader.database)
            #expect(found == Array(all.prefix(70)))
            #expect(steps < stepsOfAll / 4)
        }
    }
}
