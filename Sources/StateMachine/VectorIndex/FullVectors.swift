import CChecksum
import CVectorKernels
import Glibc
import Synchronization

/// The single-precision vectors of an index, by slot. The first `storedCount` are in a file, and the rest in memory.
///
/// A new vector goes to memory, so an append never waits for the disk, and a full disk only costs memory. The file is
/// then mapped in its place. Every read goes through `read`, so that a damaged file gives an error and no signal.
final class FullVectors: @unchecked Sendable {
    // Sendable: a slot's bytes and checksum are written before `stored` includes it, and again only if it is discarded.

    private static let blockBytes = 128 << 10
    /// Readahead brings a file of up to this size back into the page cache within a few searches. A larger file may not
    /// fit there, and each search would then read many times what it needs.
    private static let readaheadBytesMax = 256 << 20

    /// The CRC32C of each stored vector. The index file has them, which ties it to the file of the vectors.
    let checksums: UnsafeMutablePointer<UInt32>
    private let checksumMemory: ReservedMemory
    private let memory: ReservedMemory
    private let vectorBytes: Int
    private let stored = Atomic(0)
    private let mappedFile = Guarded<OpenFile?>(nil)
    private let writing = Guarded(())

    init(_ parameters: VectorIndexParameters) throws(VectorIndexError) {
        vectorBytes = parameters.dimension * 4
        memory = try ReservedMemory(bytes: parameters.slotsMax * vectorBytes)
        checksumMemory = try ReservedMemory(bytes: parameters.slotsMax * 4)
        checksums = checksumMemory.base.assumingMemoryBound(to: UInt32.self)
    }

    var storedCount: Int { stored.load(ordering: .acquiring) }
    var file: OpenFile? { mappedFile.withLock { $0 } }

    func grow(slots count: Int) throws(VectorIndexError) {
        try memory.grow(to: count * vectorBytes)
        try checksumMemory.grow(to: count * 4)
    }

    /// Sets the vector of a slot that is not published yet.
    func set(_ slot: Int, to vector: UnsafePointer<Float>) {
        (memory.base + slot * vectorBytes).copyMemory(from: vector, byteCount: vectorBytes)
    }

    /// Starts to load a vector into the processor's cache. This cannot fault.
    func prefetch(_ slot: Int) {
        mneme_prefetch(memory.base + slot * vectorBytes, vectorBytes)
        mneme_prefetch(checksums + slot, 4)
    }

    /// Reads vectors, and verifies those from the file. A discarded one may be zero.
    func read(
        _ slots: Range<Int>, into target: UnsafeMutableRawPointer, isDiscarded: (Int) -> Bool
    ) throws(VectorIndexError) {
        let checked = slots.prefix(max(0, storedCount - slots.lowerBound))
        guard mneme_copy_mapped(target, memory.base + bytes(of: slots).lowerBound, bytes(of: slots).count) != 0 else {
            throw .damaged("\(file?.path ?? "") ends early or cannot be read")
        }
        for (position, slot) in checked.enumerated() {
            let vector = target + position * vectorBytes
            if mneme_crc32c(0, vector, vectorBytes) == checksums[slot] { continue }
            guard isDiscarded(slot) else {
                throw .damaged("checksum mismatch in vector \(slot) of \(file?.path ?? "")")
            }
            memset(vector, 0, vectorBytes)
        }
    }

    /// Uses the file of a saved index, whose checksums are loaded, and verifies its end.
    func open(_ path: String, count: Int) throws(VectorIndexError) {
        let file = try OpenFile(path, O_RDWR)
        let lastPage = ReservedMemory.pageStart(count * vectorBytes)
        try file.read(into: memory.base + lastPage, count: count * vectorBytes - lastPage, atBytes: lastPage)
        try use(file, for: 0..<count)
        try verify((0..<count).suffix(VectorIndex.storeBatch)) { _ in false }
    }

    func verify(_ slots: Range<Int>, isDiscarded: (Int) -> Bool) throws(VectorIndexError) {
        try forEachBlock(in: slots, isDiscarded: isDiscarded) { _, _ in }
    }

    /// Overwrites the discarded vectors in the present file, which needs no disk space.
    func overwrite(where isDiscarded: (Int) -> Bool) throws(VectorIndexError) {
        try writing.withLock { (_) throws(VectorIndexError) in
            guard let file else { return }
            for slot in 0..<storedCount where isDiscarded(slot) {
                try write(slot..<slot + 1, to: file, isDiscarded: isDiscarded)
            }
        }
    }

    /// Moves the vectors below `count` to a file. If the earlier ones are in another file, they are copied.
    func store(
        below count: Int, at path: String, isTemporary: Bool, isDiscarded: (Int) -> Bool
    ) throws(VectorIndexError) {
        try writing.withLock { (_) throws(VectorIndexError) in
            let kept = self.file?.path == path && (isTemporary || access(path, F_OK) == 0) ? self.file : nil
            let file = if let kept { kept } else { try OpenFile(creating: path, isTemporary: isTemporary) }
            let slots = (kept == nil ? 0 : storedCount)..<max(count, storedCount)
            do throws(VectorIndexError) { try write(slots, to: file, isDiscarded: isDiscarded) } catch {
                if kept == nil { unlink(path) }
                throw error
            }
            try use(file, for: slots)
        }
    }

    private func use(_ file: OpenFile, for slots: Range<Int>) throws(VectorIndexError) {
        try memory.map(file, bytes: bytes(of: slots))
        let mapped = 0..<ReservedMemory.pageStart(bytes(of: slots).upperBound)
        if mapped.count > Self.readaheadBytesMax { memory.advise(MADV_RANDOM, bytes: mapped) }
        mappedFile.withLock { $0 = file }
        stored.store(slots.upperBound, ordering: .releasing)
    }

    private func bytes(of slots: Range<Int>) -> Range<Int> {
        slots.lowerBound * vectorBytes..<slots.upperBound * vectorBytes
    }

    private func write(_ slots: Range<Int>, to file: OpenFile, isDiscarded: (Int) -> Bool) throws(VectorIndexError) {
        try forEachBlock(in: slots, isDiscarded: isDiscarded) { (block, bytes) throws(VectorIndexError) in
            for (position, slot) in block.enumerated() {
                let vector = bytes + position * vectorBytes
                if isDiscarded(slot) { memset(vector, 0, vectorBytes) }
                let checksum = mneme_crc32c(0, vector, vectorBytes)
                if checksums[slot] != checksum { checksums[slot] = checksum }
            }
            try file.write(bytes, count: block.count * vectorBytes, atBytes: block.lowerBound * vectorBytes)
        }
    }

    private func forEachBlock(
        in slots: Range<Int>, isDiscarded: (Int) -> Bool,
        _ body: (Range<Int>, UnsafeMutableRawPointer) throws(VectorIndexError) -> Void
    ) throws(VectorIndexError) {
        let bytes = UnsafeMutableRawPointer.allocate(byteCount: Self.blockBytes, alignment: 64)
        defer { bytes.deallocate() }
        var rest = slots
        while case let block = rest.prefix(Self.blockBytes / vectorBytes), !block.isEmpty {
            memory.advise(MADV_WILLNEED, bytes: self.bytes(of: block))
            try read(block, into: bytes, isDiscarded: isDiscarded)
            try body(block, bytes)
            rest.removeFirst(block.count)
        }
    }
}
