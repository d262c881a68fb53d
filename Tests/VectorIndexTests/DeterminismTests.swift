import CVectorKernels
import Randomness
import Testing

@testable import VectorIndex

/// Every CPU builds the same graph and computes the same scores.
@Suite struct DeterminismTests {
    @Test func `all kernels give the same sums, in every dimension`() {
        var random = SplitMix64(seed: 9)
        for dimension in [16, 32, 48, 64, 80, 112, 128, 144, 192, 240, 384, 400, 768, 4_096] {
            let codes = (0..<5 * dimension).map { position -> UInt8 in
                // The first code has extreme values, whose sums would overflow narrow arithmetic.
                position < dimension ? (position % 2 == 0 ? 255 : 1) : UInt8(1 + random.below(255))
            }
            let query = (0..<dimension).map { Int8(truncatingIfNeeded: $0 % 2 == 0 ? 127 : -127) }
            let sum = query.reduce(Int32(0)) { $0 + Int32($1) }
            let expected = (0..<5).map { row in
                (0..<dimension).reduce(Int32(0)) { $0 + (Int32(codes[row * dimension + $1]) - 128) * Int32(query[$1]) }
            }
            let floats = (0..<2 * dimension).map { _ in random.normal() }
            let reference = floats.withUnsafeBufferPointer {
                VectorKernels.all[0].dotFloats($0.baseAddress, $0.baseAddress.map { $0 + dimension }, dimension)
            }
            for kernels in VectorKernels.all {
                var scores = [Int32](repeating: 0, count: 5)
                kernels.scoreRecords(codes, dimension, [4, 3, 2, 1, 0], 5, query, sum, dimension, &scores)
                #expect(scores == expected.reversed(), "\(kernels.name) \(dimension)")
                kernels.scoreRange(codes, dimension, 5, query, sum, dimension, &scores)
                #expect(scores == expected, "\(kernels.name) \(dimension)")
                let product = floats.withUnsafeBufferPointer {
                    kernels.dotFloats($0.baseAddress, $0.baseAddress.map { $0 + dimension }, dimension)
                }
                #expect(product.bitPattern == reference.bitPattern, "\(kernels.name) \(dimension)")
            }
        }
    }

    @Test func `all kernels build the same graph on every run`() throws {
        let vectors = TestVectors.clustered(1_500, dimension: 96, seed: 3)
        var hashes: Set<UInt64> = []
        for kernels in VectorKernels.all + [.best] {
            hashes.insert(try VectorIndex.of(vectors, kernels: kernels).baseLayerHash)
        }
        // The graph is also the same when appends, linking and removals interleave.
        let index = try VectorIndex.of(Array(vectors[..<100]))
        for (position, vector) in vectors.enumerated().dropFirst(100) {
            try index.append(key: Int64(position), vector: vector)
            if position % 7 == 0 { try index.linkNext(position % 12) }
            if position % 50 == 0 { index.remove(key: Int64(position)) }
        }
        try index.linkAll()
        hashes.insert(index.baseLayerHash)
        #expect(hashes.count == 1)
        #expect(VectorKernels.all.count >= 1)
    }

    @Test func `levels are derived from keys, and each layer has a sixteenth of the one below`() {
        let levels = (0..<100_000).map { SlotStorage.level(key: Int64($0), links: 16) }
        let upper = levels.filter { $0 >= 1 }.count
        let second = levels.filter { $0 >= 2 }.count
        #expect((5_800...6_700).contains(upper) && (320...460).contains(second))
    }

    @Test func `codes round to even and stay within bounds`() {
        var code = [UInt8](repeating: 0, count: 16)
        let vector: [Float] = [
            0, 1, -1, 0.5, 1.5, 2.5, -0.5, -1.5, 126.5, 127, 500, -500, .infinity, -.infinity, 0.49, 3,
        ]
        mneme_quantize(vector, 1, 16, &code)
        #expect(code == [128, 129, 127, 128, 130, 130, 128, 126, 254, 255, 255, 1, 255, 1, 128, 131])
    }
}
