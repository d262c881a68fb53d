import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// What the caches drop when they are full.
@Suite struct CacheLimitTests {
    @Test func `no posting list survives many evictions`() {
        var random = SplitMix64(seed: 1)
        let tokens = (0..<20_000).map { _ in Int(truncatingIfNeeded: random.next()) & ~1 }
        let list = PostingList(descending: [(1, 1)])
        let bytesMax = 1_000 * list.heapBytes
        var lists = PostingLists()
        for token in tokens { lists.insert(list, token: token, bytesMax: bytesMax) }
        #expect((bytesMax / 4 * 3...bytesMax).contains(lists.heapBytes))
        #expect(tokens.prefix(2_000).count { lists[$0] != nil } == 0)
    }

    @Test func `long namespaces count toward the limit of the touch targets`() {
        let columns = TouchedColumns(
            tier: .long, priority: 5, accessCount: 0, version: 1, updatedAt: Timestamp.text(nanoseconds: 1),
            lastAccessedAt: "")
        let target = TouchTarget(row: 1, columns: columns, confidence: 1, namespace: String(repeating: "n", count: 512))
        var targets = TouchTargets()
        targets["first"] = target
        for _ in 0..<20_000 { targets["replaced"] = target }
        #expect(targets["first"] != nil)
        for number in 0..<20_000 { targets["m\(number)"] = target }
        #expect(targets["first"] == nil)
    }
}
