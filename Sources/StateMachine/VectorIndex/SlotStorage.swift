import CVectorKernels

/// The per-slot arrays of an index, in memory ranges that grow in place. A slot holds one vector, both in single
/// precision and quantized (its code).
///
/// Searches read without a lock, so a slot's bytes are never moved or freed while the index exists. These rules make
/// lock-free reads safe:
/// - `append` (under the registry lock) writes a slot's code, vector, key, level, tombstone and empty links *before* it
///   stores the index's new `count` with release ordering. A reader loads `count` with acquire ordering and accesses
///   only lower slots, so it sees them fully written. Only tombstones and links change afterwards, and the code of a
///   discarded slot, which no search returns.
/// - A tombstone changes from 0 to 1 once, atomically.
/// - Links (under the linker lock) can change at any time, one atomic word at a time. Every stored word is either the
///   end marker or a slot that was already fully written. A reader of a half-rewritten list sees a mix of old and new
///   links: it may miss a link or see one twice, but never sees an invalid one.
final class SlotStorage: @unchecked Sendable {
    // Sendable: the stored properties are immutable, and the memory that they point to follows the rules above.

    let parameters: VectorIndexParameters
    let quantizer: Quantizer
    private let codeMemory: ReservedMemory
    private let linkMemory: ReservedMemory
    private let copyMemory: ReservedMemory
    private let keyMemory: ReservedMemory
    private let levelMemory: ReservedMemory
    private let tombstoneMemory: ReservedMemory
    private let upperStartMemory: ReservedMemory
    private let upperLinkMemory: ReservedMemory

    let codes: UnsafeMutablePointer<UInt8>
    let links: UnsafeMutablePointer<UInt32>
    /// The next slot in each slot's list of copies, or `UInt32.max`. It changes like a link. See `CopyLists.swift`.
    let nextCopies: UnsafeMutablePointer<UInt32>
    let vectors: FullVectors
    let keys: UnsafeMutablePointer<Int64>
    let levels: UnsafeMutablePointer<UInt8>
    let tombstones: UnsafeMutablePointer<UInt8>
    /// The index of each slot's first upper-layer list (layer 1), counted in lists. It is valid only for slots above
    /// layer 0.
    let upperStarts: UnsafeMutablePointer<UInt32>
    let upperLinks: UnsafeMutablePointer<UInt32>

    var dimension: Int { parameters.dimension }

    init(parameters: VectorIndexParameters) throws(VectorIndexError) {
        try parameters.check()
        self.parameters = parameters
        quantizer = Quantizer(dimension: parameters.dimension)
        let slots = parameters.slotsMax
        codeMemory = try ReservedMemory(bytes: slots * parameters.dimension)
        linkMemory = try ReservedMemory(bytes: slots * parameters.baseLinks * 4)
        copyMemory = try ReservedMemory(bytes: slots * 4)
        vectors = try FullVectors(parameters)
        keyMemory = try ReservedMemory(bytes: slots * 8)
        levelMemory = try ReservedMemory(bytes: slots)
        tombstoneMemory = try ReservedMemory(bytes: slots)
        upperStartMemory = try ReservedMemory(bytes: slots * 4)
        // Reserve two lists per slot. That is twice the expected number for `links` = 2, and larger values need far
        // fewer.
        upperLinkMemory = try ReservedMemory(bytes: (slots * 2 + 64) * parameters.links * 4)
        codes = codeMemory.base.assumingMemoryBound(to: UInt8.self)
        links = linkMemory.base.assumingMemoryBound(to: UInt32.self)
        nextCopies = copyMemory.base.assumingMemoryBound(to: UInt32.self)
        keys = keyMemory.base.assumingMemoryBound(to: Int64.self)
        levels = levelMemory.base.assumingMemoryBound(to: UInt8.self)
        tombstones = tombstoneMemory.base.assumingMemoryBound(to: UInt8.self)
        upperStarts = upperStartMemory.base.assumingMemoryBound(to: UInt32.self)
        upperLinks = upperLinkMemory.base.assumingMemoryBound(to: UInt32.self)
    }

    /// Makes slots below `count` usable. The caller holds the registry's lock.
    func grow(slots count: Int) throws(VectorIndexError) {
        guard count <= parameters.slotsMax else { throw .full(slots: parameters.slotsMax) }
        try codeMemory.grow(to: count * dimension)
        try linkMemory.grow(to: count * parameters.baseLinks * 4)
        try copyMemory.grow(to: count * 4)
        try vectors.grow(slots: count)
        try keyMemory.grow(to: count * 8)
        try levelMemory.grow(to: count)
        try tombstoneMemory.grow(to: count)
        try upperStartMemory.grow(to: count * 4)
    }

    /// Makes `count` upper-layer lists usable. The caller holds the linker's lock.
    func grow(upperLists count: Int) throws(VectorIndexError) {
        try upperLinkMemory.grow(to: count * parameters.links * 4)
    }

    /// Moves the codes and links of the first slots to temporary files. The caller holds the linker's lock.
    func pageOut(slots count: Int, to path: String) throws(VectorIndexError) {
        try codeMemory.pageOut(below: count * dimension, to: path)
        try linkMemory.pageOut(below: count * parameters.baseLinks * 4, to: path)
    }

    /// Overwrites the files of `pageOut`, which outlast an abandoned compaction. The caller holds the linker's lock.
    func updateTemporaryFiles() throws(VectorIndexError) {
        try codeMemory.updateTemporaryFile()
        try linkMemory.updateTemporaryFile()
    }

    func code(_ slot: Int) -> UnsafeMutablePointer<UInt8> { codes + slot &* dimension }
    func isRemoved(_ slot: Int) -> Bool { mneme_load_flag(tombstones + slot) != 0 }

    /// Returns a slot's link list in a layer at its full capacity. Unused entries are `UInt32.max`.
    func list(_ slot: Int, layer: Int) -> UnsafeMutableBufferPointer<UInt32> {
        if layer == 0 {
            return UnsafeMutableBufferPointer(start: links + slot &* parameters.baseLinks, count: parameters.baseLinks)
        }
        let start = (Int(upperStarts[slot]) &+ layer &- 1) &* parameters.links
        return UnsafeMutableBufferPointer(start: upperLinks + start, count: parameters.links)
    }

    /// Overwrites a link list with atomic stores, because searches may be reading it.
    func store(_ slots: UnsafeBufferPointer<UInt32>, in list: UnsafeMutableBufferPointer<UInt32>) {
        guard let base = list.baseAddress else { return }
        for index in 0..<list.count {
            let value = index < slots.count ? slots[index] : UInt32.max
            if base[index] != value { mneme_store_link(base + index, value) }
        }
    }

    /// Returns the top HNSW layer for a key. It is derived from a hash of the key, so it is the same on every node and
    /// in every run.
    static func level(key: Int64, links: Int) -> Int {
        // The SplitMix64 finalizer (Steele, Lea, Flood 2014), in which every bit of the key affects every bit of the
        // result.
        var mixed = UInt64(bitPattern: key) &+ 0x9E37_79B9_7F4A_7C15
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        mixed ^= mixed >> 31
        var level = 0
        var bound = UInt64.max / UInt64(links)
        while mixed < bound && level < levelMax {
            level += 1
            bound /= UInt64(links)
        }
        return level
    }

    static let levelMax = 15
}
