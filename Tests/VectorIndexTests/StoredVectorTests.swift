import Foundation
import TestFiles
import Testing

@testable import VectorIndex

/// Single-precision vectors that have left memory. These are so long that a few hundred fill a chunk of memory.
@Suite struct StoredVectorTests {
    private static let vectors = TestVectors.clustered(600, dimension: 4_096, seed: 3)
    private let directory: TestDirectory
    private let index: VectorIndex
    private var path: String { directory.path + "/index" }

    init() throws {
        directory = try TestDirectory()
        index = try VectorIndex(parameters: VectorIndexParameters(dimension: 4_096, slotsMax: 1_000))
        for key in 0..<550 { try index.append(key: Int64(key), vector: Self.vectors[key]) }
    }

    private func results(of index: VectorIndex, reader: VectorReader? = nil) throws -> [[VectorMatch]] {
        try Self.vectors[590...].map { try index.search($0, count: 10, reader: reader) }
    }

    /// Returns paths to this process's open files whose names begin with a prefix, even if they are unlinked.
    private func openFiles(named prefix: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").map { "/proc/self/fd/" + $0 }.filter {
            var target = [UInt8](repeating: 0, count: 4_096)
            return readlink($0, &target, 4_096) > 0 && target.starts(with: prefix.utf8)
        }
    }

    @Test func `scores are the same from memory, a file, a shared reader and a compaction`() throws {
        let expected = try results(of: index)
        try index.storeVectors(beside: path)
        #expect(index.memory.vectors == 0)
        #expect(try results(of: index) == expected)
        #expect(try results(of: index, reader: VectorReader(index)) == expected)
        let copy = try #require(try index.rebuilt(temporaryPath: path + ".new")).index
        #expect(try openFiles(named: path + ".new (deleted)") != [])
        #expect(try results(of: copy) == expected)
        #expect(try results(of: index) == expected)
        try index.append(key: 550, vector: Self.vectors[550])
        try index.storeVectors(beside: path + "2")
        #expect((0...550).allSatisfy { index.vector(slot: $0) == Self.vectors[$0] })
    }

    @Test func `a reader returns the right vector when slots displace each other`() throws {
        let vectors = TestVectors.clustered(5_000, dimension: 16, seed: 4)
        let index = try VectorIndex(parameters: VectorIndexParameters(dimension: 16, slotsMax: vectors.count))
        for (key, vector) in vectors.enumerated() { try index.append(key: Int64(key), vector: vector) }
        let reader = VectorReader(index)
        let slots = vectors.indices.flatMap { [$0, $0 / 2, $0 % 100] }
        #expect(slots.first { reader.vector(slot: $0) != vectors[$0] } == nil)
    }

    @Test func `vectors stay in memory if their file cannot be written`() throws {
        let expected = try results(of: index)
        #expect(throws: VectorIndexError.self) { try index.storeVectors(beside: path + "/missing") }
        #expect(try results(of: index) == expected)
    }

    @Test(arguments: [false, true]) func `a truncated or changed file is an error`(keepsSize: Bool) throws {
        try index.save(to: path, coveredIndex: 1)
        #expect(truncate(path + ".floats", 0) == 0)
        if keepsSize { #expect(truncate(path + ".floats", 550 * 4_096 * 4) == 0) }
        #expect(throws: VectorIndexError.self) { try results(of: index) }
        #expect(throws: VectorIndexError.self) { try VectorIndexFile.open(path) }
    }

    @Test func `a discarded vector and its code are in no new file, and the graph stays`() throws {
        let index = try FileTests.sample()
        let forms = [3, 1_010].flatMap { slot in
            [FileTests.vectors[slot].withUnsafeBytes { Data($0) }, Data(bytes: index.storage.code(slot), count: 48)]
        }
        let nearest = try FileTests.searchResults(index).map(\.first)
        func traces(at path: String) throws -> Int {
            try index.save(to: path, coveredIndex: 1)
            let data = try Data(contentsOf: URL(filePath: path)) + Data(contentsOf: URL(filePath: path + ".floats"))
            return forms.count { data.range(of: $0) != nil }
        }
        index.remove(key: 1_010)
        #expect(try traces(at: path) == 4)
        index.discardRemovedVectors()
        try index.overwriteDiscardedVectors(unlessBeside: path + "2")
        #expect(index.vector(slot: 3) == Array(repeating: 0, count: 48))
        #expect(try traces(at: path + "2") == 0)
        let loaded = try VectorIndexFile.open(path + "2").index
        #expect(loaded.unlinkedCount == 30)
        #expect(try FileTests.searchResults(loaded).map(\.first) == nearest)
    }

    @Test func `an erasure ends a compaction, and its code leaves the temporary files`() throws {
        let code = Data(bytes: index.storage.code(3), count: 4_096)
        func traces() throws -> Int {
            try openFiles(named: path).count { try Data(contentsOf: URL(filePath: $0)).range(of: code) != nil }
        }
        let rebuild = try index.rebuilt(temporaryPath: path) {
            index.remove(key: 3)
            index.discardRemovedVectors()
            return false
        }
        #expect(rebuild == nil)
        #expect(try traces() > 0)
        try index.clearDiscardedSlots()
        #expect(try traces() == 0)
    }
}
