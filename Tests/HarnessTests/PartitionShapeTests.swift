import Randomness
import Testing

@testable import Harness

/// Tests the links that each partition shape cuts, without a network.
@Suite struct PartitionShapeTests {
    private func links(_ shape: PartitionShape, count: Int = 5, seed: UInt64 = 1) -> Set<Link> {
        var random = SplitMix64(seed: seed, stream: "")
        return shape.links(count, first: 2, &random)
    }
    /// Returns the nodes that a node can reach in both directions, including itself.
    private func reach(_ node: Int, _ cut: Set<Link>, count: Int = 5) -> Set<Int> {
        Set((0..<count).filter { $0 == node || !cut.contains(Link(node, $0)) && !cut.contains(Link($0, node)) })
    }

    @Test func `an isolated node is cut off in both directions or in one`() {
        #expect(links(.isolate).count == 8)
        #expect(reach(2, links(.isolate)) == [2])
        #expect(links(.oneWayIn).allSatisfy { $0.to == 2 } && links(.oneWayIn).count == 4)
        #expect(links(.oneWayOut).allSatisfy { $0.from == 2 } && links(.oneWayOut).count == 4)
    }

    @Test func `in a ring every node reaches a different majority`() {
        for seed in 1...20 as ClosedRange<UInt64> {
            let cut = links(.ring, seed: seed)
            let views = (0..<5).map { reach($0, cut) }
            #expect(views.allSatisfy { $0.count == 3 })
            #expect(Set(views).count == 5)
        }
    }

    @Test func `halves cannot reach each other, and a bridge node reaches both`() {
        for seed in 1...20 as ClosedRange<UInt64> {
            let halves = links(.halves, seed: seed)
            let sides = Set((0..<5).map { reach($0, halves) })
            #expect(sides.count == 2 && sides.map(\.count).reduce(0, +) == 5)
            let bridge = links(.bridge, seed: seed)
            #expect(reach(2, bridge).count == 5)
            #expect((0..<5).filter { $0 != 2 }.allSatisfy { reach($0, bridge).count == 3 })
        }
    }
}
