import Randomness
import TestFiles
import Testing

@testable import VectorIndex

/// Equal vectors are all found, and hide no other vector.
@Suite struct CopyTests {
    private static let textCount = 10
    private static let copyCount = 300
    private static let distinct = TestVectors.clustered(1_000 + textCount, dimension: 64, clusters: 8)
    /// The copies come first, as when a program stores the same first memories for each user.
    private static let vectors = (0..<textCount * copyCount).map { distinct[$0 % textCount] } + distinct[textCount...]
    private static let others = textCount * copyCount..<vectors.count

    private func missed(in index: VectorIndex) throws -> Int {
        try Self.others.count { try index.walkOnly(Self.vectors[$0], count: 1, breadth: 40).first?.key != Int64($0) }
    }

    private func copies(of text: Int, in index: VectorIndex, allowed: SlotBitmap? = nil) throws -> [Int] {
        try index.walkOnly(Self.vectors[text], count: Self.copyCount, breadth: 40, allowed: allowed)
            .filter { $0.score > 0.999 }.map { Int($0.key) }.sorted()
    }

    private func keys(of text: Int, from first: Int = 0) -> [Int] {
        (first..<Self.copyCount).map { $0 * Self.textCount + text }
    }

    @Test(arguments: [0, 0.001] as [Float]) func `copies hide no other vector, even with noise`(noise: Float) throws {
        var random = SplitMix64(seed: 2)
        let noisy = Self.vectors.map { TestVectors.unit($0.map { $0 + noise * random.normal() }) }
        let index = try VectorIndex.of(noisy)
        #expect(try missed(in: index) == 0)
        for text in 0..<Self.textCount { #expect(try copies(of: text, in: index) == keys(of: text)) }
    }

    @Test func `a copy is found although the first one is filtered out or removed`() throws {
        let index = try VectorIndex.of(Self.vectors)
        let allowed = index.bitmap(keys: [2_003] + Self.others.map { Int64($0) })
        #expect(try copies(of: 3, in: index, allowed: allowed) == [2_003])
        #expect(try copies(of: 3, in: index, allowed: index.bitmap(keys: [2_003])) == [2_003])
        index.remove(key: 3)
        #expect(try copies(of: 3, in: index) == keys(of: 3, from: 1))
    }

    @Test(arguments: [true, false])
    func `an erasure leaves no trace of a copy, and the others stay`(keepsOthers: Bool) throws {
        let directory = try TestDirectory()
        let index = try VectorIndex.of(Self.vectors)
        let erased = Array(0..<2 * Self.textCount) + [1_004] + (keepsOthers ? [] : Array(Self.others))
        for key in erased { index.remove(key: Int64(key)) }
        index.discardRemovedVectors()
        try index.save(to: directory.path + "/index", coveredIndex: 1)
        for index in [index, try VectorIndexFile.open(directory.path + "/index").index] {
            let listed = index.storage.copies(below: index.slotCount)
            #expect(erased.count { listed.contains($0) || index.storage.nextCopies[$0] != .max } == 0)
            try index.append(key: 9_000, vector: Self.vectors[0])
            try index.linkAll()
            for text in 0..<Self.textCount {
                let kept = keys(of: text, from: 2).filter { $0 != 1_004 }
                #expect(try copies(of: text, in: index) == kept + (text == 0 ? [9_000] : []))
            }
            if keepsOthers { #expect(try missed(in: index) == 0) }
        }
    }

    @Test func `a file whose list of copies has a cycle is refused`() throws {
        let directory = try TestDirectory()
        let index = try VectorIndex.of(Array(Self.vectors.prefix(30)))
        index.storage.nextCopies[20] = 10
        try index.save(to: directory.path + "/index", coveredIndex: 1)
        #expect(throws: VectorIndexError.self) { try VectorIndexFile.open(directory.path + "/index") }
    }
}
