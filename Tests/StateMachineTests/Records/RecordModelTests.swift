import Testing

@testable import MnemeStore
@testable import StateMachine

/// Compares seeded random writes and reads of records with a list that implements the same rules directly.
@Suite struct RecordModelTests {
    private struct Row: Equatable {
        var space: [[UInt8]]
        var key: [UInt8]
        var value: [UInt8]
        var version: Int64
        var created: Int64
        var expires: Int64?
    }

    private struct Model {
        var rows: [Row] = []
        var version: Int64 = 0
        var appended = 0

        /// Returns the outcome, with popped records reduced to their versions.
        mutating func write(_ steps: [Step], at now: Int64) -> String {
            var copy = self
            var results: [String] = []
            for step in steps {
                let found = copy.rows.filter { $0.space == step.space.map(bytes) }
                    .filter { step.kind == .pop || $0.key == bytes(step.key) }.max(by: isBefore)
                if let condition = step.condition, condition.version != found?.version {
                    guard condition.skips else {
                        return "\(Outcome.recordConflict(step: results.count, version: found?.version))"
                    }
                    results.append("\(RecordResult.skipped)")
                } else {
                    results.append(copy.run(step, on: found, at: now))
                }
            }
            self = copy
            return "\(results)"
        }

        private mutating func run(_ step: Step, on found: Row?, at now: Int64) -> String {
            let before = rows.count
            switch step.kind {
            case .check: return "\(RecordResult.checked)"
            case .put, .append:
                version += 1
                if step.kind == .append { appended += 1 } else { rows.removeAll { $0 == found } }
                let key = step.kind == .put ? step.key : String("0000000000000000000\(appended)".suffix(20))
                rows.append(
                    Row(
                        space: step.space.map(bytes), key: bytes(key), value: step.content.value, version: version,
                        created: step.kind == .put ? found?.created ?? now : now,
                        expires: step.content.ttlNanoseconds.map { now + $0 }))
                return
                    "\(step.kind == .put ? RecordResult.put(version: version) : .appended(key: key, version: version))"
            case .delete, .pop: rows.removeAll { $0 == found }
            case .deleteAll:
                rows.removeAll { $0.space.starts(with: step.space.map(bytes)) && $0.key.starts(with: step.key.utf8) }
            }
            return step.kind == .pop ? "\(found as Any)" : "\(RecordResult.deleted(count: before - rows.count))"
        }
    }

    private struct Step {
        enum Kind: CaseIterable { case put, delete, deleteAll, append, pop, check }

        var kind: Kind
        var space: [String]
        var key: String
        var content: RecordContent
        var condition: RecordStep.Condition?

        var step: RecordStep {
            let space = RecordSpace(space)
            let action: RecordStep.Action =
                switch kind {
                case .put: .put(space, key: key, content)
                case .delete: .delete(space, key: key)
                case .deleteAll: .deleteAll(RecordSelection(space, isPrefix: true, keyPrefix: key))
                case .append: .append(space, content)
                case .pop: .pop(space)
                case .check: .check(space, key: key)
                }
            return RecordStep(action, if: condition)
        }
    }

    private struct Dice: RandomNumberGenerator {
        var state: UInt64

        mutating func next() -> UInt64 {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return state ^ state >> 29
        }

        mutating func below(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &self) }
        mutating func pick<Item>(_ items: [Item]) -> Item { items[below(items.count)] }
        mutating func key() -> String { pick(["", "k", "k\0", "k1", "l", "\u{E9}", "e\u{301}"]) }

        mutating func labels(from least: Int = 1) -> [String] {
            (0..<least + below(3)).map { _ in pick(["a", "a", "b", "a/b", "a\0", "\u{1}"]) }
        }

        mutating func step(_ model: Model) -> Step {
            let kind = pick(Step.Kind.allCases + [.put, .put, .put, .put, .put, .append])
            let content = RecordContent(
                bytes("{\"n\":\(below(3))}"),
                ttlNanoseconds: below(4) == 0 ? Int64(1 + below(20)) * Timestamp.nanosecondsPerSecond : nil)
            var step = Step(kind: kind, space: labels(), key: key(), content: content)
            if kind == .deleteAll, below(4) == 0 { (step.space, step.key) = (["a"], "") }
            guard kind != .append, kind != .deleteAll, below(3) == 0 else { return step }
            step.condition = .init(version: nil, skips: below(2) == 0)
            guard below(2) == 0, !model.rows.isEmpty else { return step }
            let row = pick(model.rows)
            (step.space, step.key) = (row.space.map(text(of:)), text(of: row.key))
            step.condition?.version = row.version
            return step
        }

        func text(of bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
    }

    /// The namespaces of a key, and the same as a test on labels.
    private static let granted = NamespaceSet(.read, by: ["a/b/**", "a/b/a", "a", "b/**"].map { Grant(.read, in: $0) })
    private static func isGranted(_ space: [[UInt8]]) -> Bool {
        space == [[97]] || space.starts(with: [[97], [98]]) || space.starts(with: [[98]])
    }

    private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    private static func isBefore(_ left: [[UInt8]], _ right: [[UInt8]]) -> Bool {
        left.lexicographicallyPrecedes(right) { $0.lexicographicallyPrecedes($1) }
    }

    private static func isBefore(_ left: Row, _ right: Row) -> Bool {
        left.space == right.space ? left.key.lexicographicallyPrecedes(right.key) : isBefore(left.space, right.space)
    }

    private static func row(_ record: StoredRecord) -> Row {
        Row(
            space: record.space.labels.map(bytes), key: bytes(record.key), value: record.value ?? [],
            version: record.version, created: record.createdNanoseconds, expires: record.expiresNanoseconds)
    }

    private static func describe(_ outcome: Outcome) -> String {
        guard case .recordsWritten(let results) = outcome else { return "\(outcome)" }
        let texts = results.map { if case .popped(let record) = $0 { "\(record.map(row) as Any)" } else { "\($0)" } }
        return "\(texts)"
    }

    @Test(arguments: [1, 2, 3] as [UInt64])
    func `writes, paged reads and spaces agree with the model`(seed: UInt64) throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        var (dice, model, sweeps) = (Dice(state: seed), Model(), Int64(0))
        for second in 0..<Int64(150) {
            let now = baseNanoseconds + second * Timestamp.nanosecondsPerSecond
            model.rows.removeAll { $0.expires ?? .max <= now }
            let steps = (0...dice.below(5)).map { _ in dice.step(model) }
            let outcome = try test.apply(.writeRecords(WriteRecordsCommand(steps.map(\.step))), at: second)
            try #require(Self.describe(outcome) == model.write(steps, at: now), "second \(second)")
            // Records that seem this large are deleted by sweeps, without the cost of writing such texts.
            sweeps += try test.store.withWriteConnection { database throws(StoreError) in
                try database.execute("UPDATE records SET text_bytes = 2 << 20 WHERE version % 3 = 0")
                return try database.integer("SELECT count(*) FROM record_sweeps")
            }
            if dice.below(25) == 0 { try test.apply(.collectRecords(.init(includesExpired: true)), at: second) }
            let namespaces = dice.below(3) == 0 ? Self.granted : nil
            let visible = model.rows.filter { namespaces == nil || Self.isGranted($0.space) }
            try compareRecords(test, visible, namespaces, at: now, &dice)
            try compareSpaces(test, visible, namespaces, at: now, &dice)
        }
        while try test.apply(.collectRecords(.init(includesExpired: true)), at: 149) != .counted(0) {}
        let counts = try test.read { reader throws(StoreError) in
            try [
                "SELECT records FROM record_totals", "SELECT sum(count) FROM record_spaces",
                "SELECT count(*) FROM records", "SELECT count(*) FROM record_values",
            ].map { sql throws(StoreError) in try reader.database.integer(sql) }
        }
        #expect(counts == Array(repeating: Int64(model.rows.count), count: 4) && sweeps > 0)
    }

    private func compareRecords(
        _ test: TestStore, _ rows: [Row], _ namespaces: NamespaceSet?, at now: Int64, _ dice: inout Dice
    ) throws {
        let (isPrefix, offset) = (dice.below(3) > 0, dice.pick([0, 0, 2]))
        let labels = isPrefix ? Array(dice.labels(from: 0).prefix(1)) : dice.labels()
        let (from, before) = dice.below(3) == 0 ? (dice.key(), dice.key()) : ("", "\u{10FFFF}")
        var query = RecordQuery(RecordSelection(.init(labels), isPrefix: isPrefix, keyFrom: from, keyBefore: before))
        (query.order, query.isDescending) = (dice.pick(RecordQuery.Order.allCases), dice.below(2) == 0)
        (query.limit, query.cursor) = (1 + dice.below(20), RecordCursor(skip: offset))
        query.filter = dice.below(3) == 0 ? try ValueFilter(["n": 1]) : nil
        var expected = rows.filter { row in
            (isPrefix ? row.space.starts(with: labels.map(Self.bytes)) : row.space == labels.map(Self.bytes))
                && !row.key.lexicographicallyPrecedes(from.utf8) && row.key.lexicographicallyPrecedes(before.utf8)
                && (query.filter == nil || row.value == Self.bytes("{\"n\":1}"))
        }
        if query.order == .key { expected.sort(by: Self.isBefore) }
        if query.isDescending { expected.reverse() }
        let found = try Self.allPages(from: query.cursor) { cursor in
            query.cursor = cursor
            return try test.read { reader throws(StoreError) in
                try reader.restricted(to: namespaces).records([query], at: now)[0]
            }
        }
        try #require(found.map(Self.row) == Array(expected.dropFirst(offset)), "\(query)")
    }

    private func compareSpaces(
        _ test: TestStore, _ rows: [Row], _ namespaces: NamespaceSet?, at now: Int64, _ dice: inout Dice
    ) throws {
        var query = SpaceQuery()
        (query.prefix, query.suffix) = (dice.pick([[], [], ["a"], [nil, "b"]]), dice.pick([[], [], ["a", nil]]))
        (query.depth, query.limit, query.includesCounts) = (1 + dice.below(3), 1 + dice.below(9), dice.below(2) == 0)
        let offset = dice.below(2)
        func matches(_ labels: [[UInt8]], _ pattern: [String?]) -> Bool {
            labels.count >= pattern.count && zip(labels, pattern).allSatisfy { $1.map(Self.bytes) ?? $0 == $0 }
        }
        let matching = rows.map(\.space).filter {
            matches($0, query.prefix) && matches($0.reversed(), query.suffix.reversed())
        }
        let expected = Dictionary(grouping: matching) { Array($0.prefix(query.depth)) }
            .sorted { Self.isBefore($0.key, $1.key) }.dropFirst(offset)
        let found = try Self.allPages(from: RecordCursor(skip: offset)) { cursor in
            query.cursor = cursor
            return try test.read { reader throws(StoreError) in
                try reader.restricted(to: namespaces).recordSpaces(query, at: now)
            }
        }
        try #require(found.map { $0.space.labels.map(Self.bytes) } == expected.map(\.key), "\(query)")
        try #require(found.map(\.count) == expected.map { query.includesCounts ? $0.value.count : nil }, "\(query)")
    }

    /// Follows the cursors, each through its encoding. A cursor must never lead to an empty page.
    private static func allPages<Item>(
        from start: RecordCursor, _ read: (RecordCursor) throws -> RecordPage<Item>
    ) throws -> [Item] {
        var page = try read(start)
        var items = page.items
        while let cursor = page.cursor {
            page = try read(try #require(RecordCursor(cursor.bytes)))
            try #require(!page.items.isEmpty)
            items += page.items
        }
        return items
    }
}
