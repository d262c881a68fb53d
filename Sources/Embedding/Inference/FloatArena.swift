import Glibc

/// A bump allocator that hands out blocks of one aligned allocation.
///
/// Blocks never overlap and are never freed individually. Together they must fit the capacity chosen at creation.
final class FloatArena {
    /// Every block starts on a cache line.
    private static let blockAlignment = 64 / MemoryLayout<Float>.stride
    private static let hugePage = 2 << 20

    private let start: UnsafeMutablePointer<Float>
    private let count: Int
    private var used = 0

    /// - Parameter counts: The sizes of the blocks that will be taken, in any order.
    init(counts: [Int]) {
        count = counts.map(FloatArena.rounded).reduce(0, +)
        let byteCount = count * MemoryLayout<Float>.stride
        let isLarge = byteCount >= FloatArena.hugePage
        let memory = UnsafeMutableRawPointer.allocate(
            byteCount: byteCount, alignment: isLarge ? FloatArena.hugePage : 64)
        // A matrix product streams through all weights, so small pages would cost a page table walk every 4 KB. This is
        // only advice: if the kernel refuses it, only the speed changes.
        if isLarge { _ = madvise(memory, byteCount, MADV_HUGEPAGE) }
        start = memory.bindMemory(to: Float.self, capacity: count)
        start.initialize(repeating: 0, count: count)
    }

    deinit { start.deallocate() }

    func take(_ floatCount: Int) -> UnsafeMutablePointer<Float> {
        let block = start + used
        used += FloatArena.rounded(floatCount)
        precondition(used <= count, "the arena's capacity is exceeded")
        return block
    }

    /// Takes a block and copies `values` into it.
    func take(copying values: [Float]) -> UnsafePointer<Float> {
        let block = take(values.count)
        block.update(from: values, count: values.count)
        return UnsafePointer(block)
    }

    private static func rounded(_ count: Int) -> Int { (count + blockAlignment - 1) / blockAlignment * blockAlignment }
}
