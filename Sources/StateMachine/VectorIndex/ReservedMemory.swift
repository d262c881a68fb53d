import Glibc

/// A reserved range of virtual addresses that can grow without moving.
///
/// The whole range is reserved up front, which uses no physical memory, and is made accessible one chunk at a time.
/// Pointers into it therefore stay valid while other threads grow it. Only the first `usableBytes` may be accessed. The
/// mapping is released in deinit.
final class ReservedMemory: @unchecked Sendable {
    // Sendable: `base` and `reservedBytes` are immutable. Only `grow` accesses `usableBytes`, and its caller
    // holds the index's registry lock (or its linker lock, for the upper links). The linker lock guards `pagedOut`.

    /// A chunk is the size of a huge page, which avoids most TLB misses during searches.
    static let chunkBytes = 2 << 20

    let base: UnsafeMutableRawPointer
    let reservedBytes: Int
    private(set) var usableBytes = 0
    private var pagedOut: (file: OpenFile, bytes: Int)?
    private let mapping: UnsafeMutableRawPointer
    private let mappingBytes: Int

    init(bytes: Int) throws(VectorIndexError) {
        let chunk = Self.chunkBytes
        reservedBytes = (max(1, bytes) + chunk - 1) / chunk * chunk
        mappingBytes = reservedBytes + chunk
        let flags = MAP_PRIVATE | MAP_ANONYMOUS | Self.noReserve
        guard let mapping = mmap(nil, mappingBytes, PROT_NONE, flags, -1, 0), mapping != MAP_FAILED else {
            throw .system("reserve \(mappingBytes) bytes of address space: \(String(cString: strerror(errno)))")
        }
        self.mapping = mapping
        let misaligned = Int(bitPattern: mapping) % chunk
        base = mapping + (misaligned == 0 ? 0 : chunk - misaligned)
    }

    deinit { munmap(mapping, mappingBytes) }

    /// Makes at least the first `bytes` accessible. New memory is zeroed.
    func grow(to bytes: Int) throws(VectorIndexError) {
        guard bytes > usableBytes else { return }
        guard bytes <= reservedBytes else { throw .system("the reserved address space is exhausted") }
        let chunk = Self.chunkBytes
        let wanted = (bytes + chunk - 1) / chunk * chunk
        guard mprotect(base + usableBytes, wanted - usableBytes, PROT_READ | PROT_WRITE) == 0 else {
            throw .system("allocate \(wanted - usableBytes) bytes of memory: \(String(cString: strerror(errno)))")
        }
        // Huge pages are only advisory, so failure is ignored. The first chunk is excluded, so that small indexes stay
        // small.
        let first = max(usableBytes, chunk)
        if wanted > first { _ = madvise(base + first, wanted - first, Self.largePagesAdvice) }
        usableBytes = wanted
    }

    /// Replaces usable memory by the same bytes of a file, which the kernel can evict. Both bounds are rounded down to
    /// pages. Other threads may read those pages meanwhile, but must not write them.
    func map(_ file: OpenFile, bytes: Range<Int>) throws(VectorIndexError) {
        defer { extendLifetime(file) }
        let start = Self.pageStart(bytes.lowerBound)
        let count = Self.pageStart(bytes.upperBound) - start
        guard count > 0 else { return }
        let flags = MAP_PRIVATE | MAP_FIXED | Self.noReserve
        guard mmap(base + start, count, PROT_READ | PROT_WRITE, flags, file.descriptor, off_t(start)) == base + start
        else {
            throw VectorIndexFile.failure("map \(file.path)")
        }
    }

    /// Advice is optional, so failure is ignored.
    func advise(_ advice: Int32, bytes: Range<Int>) {
        let start = Self.pageStart(bytes.lowerBound)
        _ = madvise(base + start, bytes.upperBound - start, advice)
    }

    static func pageStart(_ offset: Int) -> Int { offset - offset % Int(getpagesize()) }

    /// Moves the whole chunks within the first `bytes` to a mapped file. It is unlinked, so it cannot be truncated.
    func pageOut(below bytes: Int, to path: String) throws(VectorIndexError) {
        let count = bytes / Self.chunkBytes * Self.chunkBytes
        guard count > 0 else { return }
        let file = try OpenFile(creating: path, isTemporary: true)
        try file.write(base, count: count, atBytes: 0)
        try file.sync()
        try map(file, bytes: 0..<count)
        advise(MADV_RANDOM, bytes: 0..<count)
        pagedOut = (file, count)
    }

    /// Writes the changes since `pageOut` to its file. The mapping is private, so they do not reach it otherwise.
    func updateTemporaryFile() throws(VectorIndexError) {
        if let pagedOut { try pagedOut.file.write(base, count: pagedOut.bytes, atBytes: 0) }
    }

    /// MADV_HUGEPAGE, which not every C library module exports.
    private static let largePagesAdvice: Int32 = 14

    private static var noReserve: Int32 {
        MAP_NORESERVE
    }
}
