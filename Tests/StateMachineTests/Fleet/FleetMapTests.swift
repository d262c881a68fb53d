import Testing

@testable import MnemeStore
@testable import StateMachine

/// Subtrees and the map, compared with a model that keeps an owner for each namespace.
@Suite struct FleetMapTests {
    @Test(arguments: ["org/é", "org/é/", "org/é/*", " org/e\u{301}/** "])
    func `every way to write a subtree gives the same one`(pattern: String) throws {
        let subtree = try Subtree(pattern: pattern, buckets: 0...255)
        #expect(Array(subtree.prefix.utf8) == Array("org/\u{E9}".utf8) && subtree.buckets == nil)
        #expect(["org/é", "org/e\u{301}/x"].allSatisfy(subtree.contains))
        #expect(!["org", "org/éa", "org/e", "Org/é"].contains(where: subtree.contains))
    }

    @Test(arguments: [
        "", "*", "**", "/a", "a//b", "a/*/b", "a*", "a b", "a/..", "a\\b", "a\n/b", "_agents", "_registers/x",
    ])
    func `a pattern that no shard can own is refused`(pattern: String) {
        #expect(throws: Subtree.Invalid.self) { try Subtree(pattern: pattern) }
    }

    @Test func `a bucket is the first byte of the SHA-256 of the next segment`() throws {
        // The digest of "abc" begins with 0xba.
        #expect(try Subtree(pattern: "a", buckets: 0xBA...0xBA).contains("a/abc/deeper"))
        #expect(try !Subtree(pattern: "a", buckets: 0...0xB9).contains("a/abc"))
        #expect(try Subtree(pattern: "a", buckets: 0...0).contains("a"))
    }

    @Test(arguments: 1...20)
    func `a move changes the owner of exactly what its source had in the subtree`(seed: UInt64) throws {
        var state = seed
        func pick<Item>(_ items: [Item]) -> Item {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return items[Int(state >> 33) % items.count]
        }
        let segments = ["a", "a-b", "ab", "c"]
        let pairs = segments.flatMap { first in segments.map { "\(first)/\($0)" } }
        let namespaces = segments + pairs + pairs.flatMap { pair in segments.map { "\(pair)/\($0)" } }
        var map = FleetMap(root: "s1")
        var owners = namespaces.map { _ in "s1" }
        for number in UInt64(1)...25 {
            let buckets = pick([nil, nil, 0...99, 50...200, 100...255] as [ClosedRange<UInt8>?])
            let subtree = try Subtree(pattern: pick(pick([segments, pairs])), buckets: buckets)
            let target = pick(["s1", "s2", "s3"])
            let sources = map.sources(of: subtree).filter { $0 != target }
            guard let source = sources.first, sources.count == 1 else { continue }
            map = map.moving(subtree, to: target, move: number)
            owners = zip(namespaces, owners).map { $1 == source && subtree.contains($0) ? target : $1 }

            #expect(namespaces.map(map.owner) == owners)
            #expect([map.version, map.epoch(of: source), map.epoch(of: target)] == [number, number, number])
            #expect(try FleetMap(decoding: map.encoded) == map)
            let whole = try Subtree(pattern: subtree.prefix)
            let inside = zip(namespaces, owners).filter { whole.contains($0.0) }.map(\.1)
            #expect(Set(inside).isSubset(of: map.owners(within: subtree.prefix)))
        }
    }

    @Test func `buckets that return to one shard become one placement`() throws {
        var map = FleetMap(root: "s1")
        for buckets: ClosedRange<UInt8> in [0...127, 128...255] {
            map = map.moving(try Subtree(pattern: "agents", buckets: buckets), to: "s2", move: map.version + 1)
        }
        #expect(map.placements == [Placement(subtree: try Subtree(pattern: "agents"), shard: "s2")])
        #expect(map.owners(within: "agents") == ["s2"] && map.owners(within: nil) == ["s1", "s2"])
    }
}
