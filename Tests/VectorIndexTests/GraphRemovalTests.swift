import TestFiles
import Testing

@testable import VectorIndex

/// Discarded slots leave the graph, and the others can still be found.
@Suite struct GraphRemovalTests {
    private let vectors = Array(RecallTests.vectors.prefix(2_000))
    private let directory: TestDirectory
    private let index: VectorIndex
    private var path: String { directory.path + "/index" }

    init() throws {
        directory = try TestDirectory()
        index = try VectorIndex.of(vectors)
    }

    /// Returns the index as a start would load it afterwards.
    private func erase(_ keys: some Sequence<Int>) throws -> VectorIndex {
        for key in keys { index.remove(key: Int64(key)) }
        index.discardRemovedVectors()
        try index.save(to: path, coveredIndex: 1)
        return try VectorIndexFile.open(path).index
    }

    private func links(of slot: Int, in index: VectorIndex) -> [Int] {
        let layers = 0...Int(index.storage.levels[slot])
        return layers.flatMap { index.storage.list(slot, layer: $0) }.filter { $0 != .max }.map { Int($0) }
    }

    private func missed(_ keys: [Int], in index: VectorIndex) throws -> [Int] {
        try keys.filter { try index.walkOnly(vectors[$0], count: 1, breadth: 100).first?.key != Int64($0) }
    }

    @Test(arguments: [2, 5, 20]) func `no link is left, and every other vector is found`(keptEvery: Int) throws {
        let kept = vectors.indices.filter { $0 % keptEvery == 0 }
        let erased = Set(vectors.indices).subtracting(kept)
        let loaded = try erase(erased)
        #expect(erased.count { !links(of: $0, in: loaded).isEmpty } == 0)
        #expect(kept.count { !erased.isDisjoint(with: links(of: $0, in: loaded)) } == 0)
        #expect(try missed(kept, in: loaded) == [])
    }

    @Test func `a series of erasures, each with the entry point, leaves the others reachable`() throws {
        for round in 0..<25 {
            let entry = try #require(GraphEntry(word: index.entry.load(ordering: .relaxed)))
            _ = try erase([Int(entry.slot)] + (20 * round..<20 * round + 20))
        }
        #expect(try missed(index.keysBySlot().map(\.slot), in: index) == [])
    }

    @Test func `one erasure changes only the links near it`() throws {
        let before = vectors.indices.map { links(of: $0, in: index) }
        let loaded = try erase([7])
        #expect((1...100).contains(vectors.indices.count { links(of: $0, in: loaded) != before[$0] }))
    }

    @Test func `a graph whose slots were all erased takes new ones`() throws {
        let loaded = try erase(vectors.indices)
        for key in 0..<300 { try loaded.append(key: Int64(key), vector: vectors[key]) }
        try loaded.linkAll()
        #expect(try missed(Array(0..<300), in: loaded) == [])
    }
}
