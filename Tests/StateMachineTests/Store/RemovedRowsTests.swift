import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// The memory of the recall index follows the rows that a store has, not those that it has had.
@Suite struct RemovedRowsTests {
    private static func attributes(namespace: String = "a", tags: [String] = []) -> RowAttributes {
        RowAttributes(namespace: namespace, tier: .mid, scope: 0, tags: tags, version: 1)
    }

    /// Returns at least 3,000 random changes of rows below 1,100, in phases that fill and empty their chunks.
    private static func changes(seed: UInt64) -> [(row: Int64, value: UInt32?)] {
        var random = SplitMix64(seed: seed)
        var changes: [(row: Int64, value: UInt32?)] = []
        while changes.count < 3_000 {
            let first = Int64.random(in: 0..<500, using: &random)
            let step = Int.random(in: 1...9, using: &random)
            let isRemoval = Bool.random(using: &random)
            var rows = Array(stride(from: first, to: first + 600, by: isRemoval ? 1 : step))
            if Bool.random(using: &random) { rows.shuffle(using: &random) }
            for row in rows where random.next() % 40 > 0 {
                changes.append((row, isRemoval ? nil : UInt32.random(in: 0..<3, using: &random)))
            }
        }
        return changes
    }

    @Test func `removed memories leave the text caches`() throws {
        let test = try TestStore.readable()
        // Only a store that has had many rows scans texts.
        try #require(test.store.writerForTests).context.meta.nextRow = 2_000
        let index = test.store.index
        let ids = (0..<10).map { "m\($0)" }
        for (offset, id) in ids.enumerated() {
            let text = "The wall of \(id) was painted yesterday"
            try test.apply(.store(storing(id, title: text, content: text, namespace: "a", at: Int64(offset))))
        }
        try test.read { (reader) throws(StoreError) in
            var query = RecallQuery(context: "wall painted on \(time(-86_400).prefix(10))", namespace: "a")
            query.wantsLaterFacts = true
            _ = try reader.recall(query, now: time(20))
            try reader.eachCachedMatch(of: PhraseQuery(groups: [ids]), where: { _ in true }) { _, _ in true }
        }
        let version = try #require(index.view().directory.packed(2_000)).version
        try #require(index.rowTexts.fact(of: 2_000, version: version) != nil)
        try #require(index.rowTexts.times(of: 2_000, version: version) != nil)
        try #require(index.statistics.postingBytes > 0)
        // A record's text has a negative row number, and is in none of these caches.
        let cachedBytes = index.rowTexts.heapBytes
        index.apply([.removed(row: VectorRow.ofRecord(1))], meta: try test.store.withWriteConnection(Meta.read))
        #expect(index.rowTexts.heapBytes == cachedBytes)

        try test.apply(ids.dropFirst().map { envelope(.delete(DeleteCommand(id: $0))) })
        let remaining = try test.read { reader in reader.cachedTexts(of: [2_000]) }
        #expect(remaining[0] != nil)
        try test.apply(.delete(DeleteCommand(id: ids[0])))
        #expect(index.rowTexts.heapBytes == 0)
        #expect(index.statistics.postingBytes == 0)
    }

    @Test func `new namespaces take the numbers of emptied ones`() {
        var random = SplitMix64(seed: 1)
        var directory = RowDirectory()
        var names: [Int64: String] = [:]
        let rowCount: Int64 = 700
        for step in 0..<3_000 {
            let row = Int64.random(in: 1...rowCount, using: &random)
            names[row] = step % 10 == 0 ? nil : "n/\(Int.random(in: 0..<5_000, using: &random))"
            if let name = names[row] {
                directory.write(row, Self.attributes(namespace: name))
            } else {
                directory.remove(row)
            }
        }
        let table = directory.namespaces
        #expect(table.count <= rowCount + 1)
        for (row, name) in names {
            #expect(table.number(of: name) == directory.packed(row)?.namespace)
        }
        let all = [NamespaceRange(root: "n", isSubtree: true)]
        #expect(table.numbers(in: all).map { table[$0].name }.sorted() == Set(names.values).sorted())
        for row in names.keys { directory.remove(row) }
        #expect(directory.namespaces.numbers(in: all).isEmpty)
    }

    @Test func `rows that outlive their neighbours do not keep the memory of those`() {
        var values = RowChunks<UInt32>()
        var labels = RowLabels()
        let rows: Range<Int64> = 0..<2_048
        for row in rows {
            values.set(row, 1)
            labels.set(row, Self.attributes(), at: 1)
        }
        let valueBytes = values.heapBytes
        let labelBytes = labels.heapBytes
        for row in rows where row % 200 != 0 {
            values.set(row, .vacant)
            labels.set(row, nil, at: 2)
        }
        #expect(values.heapBytes < valueBytes / 10)
        #expect(labels.heapBytes < labelBytes / 6)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `chunks keep their values and labels while they fill and empty`(seed: UInt64) throws {
        var values = RowChunks<UInt32>()
        var labels = RowLabels()
        var expected: [Int64: UInt32] = [:]
        for (step, change) in Self.changes(seed: seed).enumerated() {
            expected[change.row] = change.value
            values.set(change.row, change.value ?? .vacant)
            labels.set(change.row, change.value.map { Self.attributes(tags: ["t\($0)"]) }, at: 1)
            try #require(values[change.row] == change.value)
            try #require(values.count == expected.count)
            guard step % 50 == 0 else { continue }
            var rows: [Int64] = []
            var found: [Int64: UInt32] = [:]
            values.each { row, value in
                rows.append(row)
                found[row] = value
            }
            try #require(found == expected)
            try #require(rows == expected.keys.sorted())
            try #require(labels.rows(satisfying: [], countMax: .max) == rows)
            let tagged = rows.filter { expected[$0] == 0 }
            try #require(labels.rows(satisfying: [[RowLabels.tag("t0")]], countMax: .max) == tagged)
        }
    }
}
