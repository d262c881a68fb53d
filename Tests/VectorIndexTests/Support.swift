// Shared helpers of the vector index tests: clustered vectors, brute-force results and a temporary directory.

import Foundation
import Randomness
import Testing

@testable import VectorIndex

extension SplitMix64 {
    mutating func below(_ bound: Int) -> Int { Int(next() % UInt64(bound)) }

    /// Returns an approximately normal value with mean 0, computed as a sum of four uniform values.
    mutating func normal() -> Float {
        let sum = (0..<4).reduce(Float(0)) { sum, _ in sum + Float(next() >> 40) / Float(1 << 24) }
        return (sum - 2) * 1.732
    }
}

enum TestVectors {
    static func unit(_ vector: [Float]) -> [Float] {
        let length = vector.reduce(0) { $0 + $1 * $1 }.squareRoot()
        return vector.map { $0 / length }
    }

    /// Returns vectors clustered around a few centres. They are harder to search than uniform vectors because
    /// neighbours differ little.
    static func clustered(_ count: Int, dimension: Int, clusters: Int = 40, seed: UInt64 = 1) -> [[Float]] {
        var random = SplitMix64(seed: seed)
        let centres = (0..<clusters).map { _ in unit((0..<dimension).map { _ in random.normal() }) }
        return (0..<count).map { _ in
            let centre = centres[random.below(clusters)]
            let spread = 0.8 / Float(dimension).squareRoot()
            return unit(centre.map { $0 + random.normal() * spread })
        }
    }

    static func dot(_ left: [Float], _ right: [Float]) -> Float {
        VectorKernels.all[0].dotFloats(left, right, left.count)
    }

    /// Returns the keys of the nearest vectors by brute force. A vector's key is its position in `vectors`.
    static func nearest(
        _ query: [Float], in vectors: [[Float]], count: Int, where passes: (Int) -> Bool = { _ in true }
    )
        -> [Int64]
    {
        let scored = vectors.indices.filter(passes).map { ($0, dot(query, vectors[$0])) }
        return scored.sorted { $0.1 != $1.1 ? $0.1 > $1.1 : $0.0 < $1.0 }.prefix(count).map { Int64($0.0) }
    }

    static func recall(_ found: [[VectorMatch]], _ truth: [[Int64]]) -> Double {
        var hits = 0
        var all = 0
        for (matches, keys) in zip(found, truth) {
            hits += Set(matches.map(\.key)).intersection(keys).count
            all += keys.count
        }
        return Double(hits) / Double(max(1, all))
    }
}

extension VectorIndex {
    /// Builds an index in which each vector's key is its position in `vectors`.
    static func of(
        _ vectors: [[Float]], links: Int = 16, kernels: VectorKernels = .best, isLinked: Bool = true
    ) throws -> VectorIndex {
        let parameters = VectorIndexParameters(
            dimension: vectors[0].count, links: links, constructionBreadth: 100, slotsMax: 1 << 16)
        let index = try VectorIndex(parameters: parameters, kernels: kernels)
        for (position, vector) in vectors.enumerated() { try index.append(key: Int64(position), vector: vector) }
        if isLinked { try index.linkAll() }
        return index
    }

    func linkAll() throws {
        while try linkNext(1_000) > 0 {}
    }
}
