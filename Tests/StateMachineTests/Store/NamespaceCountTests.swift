import Testing

@testable import MnemeStore
@testable import StateMachine

/// Namespace counts come from the in-memory index if it matches the reader's snapshot, and from SQL otherwise.
@Suite struct NamespaceCountTests {
    private static func counts(_ reader: StoreReader, below prefix: String?) throws(StoreError) -> [String: Int] {
        func add(_ node: NamespaceNode, to counts: inout [String: Int]) {
            if node.count > 0 { counts[node.namespace] = node.count }
            for child in node.children { add(child, to: &counts) }
        }
        var counts: [String: Int] = [:]
        add(try reader.taxonomy(prefix: prefix, depth: 8, limit: 100, now: time(10)).root, to: &counts)
        return counts
    }

    @Test func `counts exclude deleted and expired rows and match the reader's snapshot`() throws {
        let test = try DefaultRecallTests.store()
        let names = ["ops", "ops", "ops/db", "ops-2", "opsx", "gone"]
        try test.apply(names.enumerated().map { envelope(.store(storing("m\($0)", namespace: $1))) })
        try test.apply(.store(storing("expired", namespace: "ops", expiresAt: time(5))))
        try test.apply(.delete(DeleteCommand(id: "m5")))
        try test.read { reader throws(StoreError) in
            for matchesSnapshot in [true, false] {
                if !matchesSnapshot {
                    // The recall index can be ahead of a reader's snapshot.
                    var later = try Meta.read(reader.database)
                    later.applied.index += 1
                    reader.index.apply([.removed(row: 1)], meta: later)
                }
                let (all, below) = (try Self.counts(reader, below: nil), try Self.counts(reader, below: "ops"))
                #expect(all == ["ops": 2, "ops/db": 1, "ops-2": 1, "opsx": 1])
                #expect(below == ["ops": 2, "ops/db": 1])
            }
        }
    }
}
