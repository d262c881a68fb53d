import CVectorKernels
import Synchronization

/// An HNSW index of unit vectors by key, for approximate nearest-neighbour search.
///
/// The index is derived data and can always be rebuilt from the rows. Each appended vector takes the next position,
/// called a slot. It is searchable as soon as `append` returns: every search scans it until the owner's background
/// thread has linked it into the graph (`linkNext`). A search never waits for an insertion and never returns a removed
/// vector.
///
/// Three kinds of operations can run concurrently:
/// - `append` and `remove` are serialized by the registry mutex, which they hold for a few microseconds.
/// - `linkNext` is serialized by the linker mutex and never takes the registry mutex. It writes different memory than
///   `append` and `remove`; see `SlotStorage`.
/// - Searches are lock-free. They load `entry`, then `linkedCount`, then `count` with acquire ordering. Each is stored
///   with release ordering *after* the data that it refers to, and `entry` after the `linkedCount` that includes it.
///   Every search therefore sees entry < linked <= count, with all those slots fully written. The graph search ignores
///   links at or beyond `linked`, and the slots from `linked` to `count` are scanned, so no slot is missed or visited
///   by both.
public final class VectorIndex: Sendable {
    struct Registry {
        var slots: [Int64: UInt32] = [:]
        var removedCount = 0
        /// The calls of `discardRemovedVectors`, and how many of them `clearDiscardedSlots` has handled.
        var discards = 0
        var clearedDiscards = 0
    }

    struct Linker {
        let scratch: SearchScratch
        /// The last slot in the lists of copies of some nodes, which spares an insertion the walk through them.
        var lastCopies: [Int: Int] = [:]
    }

    public let parameters: VectorIndexParameters
    let storage: SlotStorage
    let kernels: VectorKernels
    let scratches: SearchScratchPool
    let registry: Guarded<Registry>
    let linker: Guarded<Linker>
    /// The number of slots ever appended.
    let count = Atomic<Int>(0)
    /// The number of slots in the graph. They are always the first ones.
    let linkedCount = Atomic<Int>(0)
    let removedCount = Atomic<Int>(0)
    /// The number of upper-layer link lists. It is written under the linker lock.
    let upperLists = Atomic<Int>(0)
    let entry = Atomic<UInt64>(GraphEntry.noneWord)
    /// While this is above 0, `linkNext` does nothing, because the index is being saved.
    let linkPauses = Atomic<Int>(0)
    /// See `discardRemovedVectors`.
    let discardedBelow = Atomic<Int>(0)
    let readFailure = Guarded<VectorIndexError?>(nil)
    let demand = Mutex(GraphDemand())

    public convenience init(parameters: VectorIndexParameters = VectorIndexParameters()) throws(VectorIndexError) {
        try self.init(parameters: parameters, kernels: .best)
    }

    init(parameters: VectorIndexParameters, kernels: VectorKernels) throws(VectorIndexError) {
        self.parameters = parameters
        self.kernels = kernels
        storage = try SlotStorage(parameters: parameters)
        scratches = SearchScratchPool(dimension: parameters.dimension)
        registry = Guarded(Registry())
        linker = Guarded(Linker(scratch: SearchScratch(dimension: parameters.dimension)))
    }

    // MARK: writing

    /// Adds a vector, which is searchable immediately. It replaces any previous vector of the key.
    /// - Returns: the vector's slot, which stays valid until the vector is removed.
    @discardableResult
    public func append(key: Int64, vector: [Float]) throws(VectorIndexError) -> Int {
        try vector.withUnsafeBufferPointer { buffer in
            Result { () throws(VectorIndexError) in try append(key: key, vector: buffer) }
        }.get()
    }

    func append(key: Int64, vector: UnsafeBufferPointer<Float>) throws(VectorIndexError) -> Int {
        try storage.quantizer.check(vector)
        guard let base = vector.baseAddress else { throw .vector("has no components") }
        return try registry.withLock { (registry) throws(VectorIndexError) in
            try append(key: key, vector: base, &registry)
        }
    }

    private func append(
        key: Int64, vector: UnsafePointer<Float>, _ registry: inout Registry
    ) throws(VectorIndexError) -> Int {
        let slot = count.load(ordering: .relaxed)
        try storage.grow(slots: slot + 1)
        storage.vectors.set(slot, to: vector)
        storage.quantizer.encode(vector, into: storage.code(slot))
        storage.keys[slot] = key
        storage.levels[slot] = UInt8(SlotStorage.level(key: key, links: parameters.links))
        storage.tombstones[slot] = 0
        storage.list(slot, layer: 0).update(repeating: UInt32.max)
        storage.nextCopies[slot] = .max
        count.store(slot + 1, ordering: .releasing)
        // Publish the new vector before removing the old one, so that a concurrent search may see both but never
        // neither.
        if let old = registry.slots.updateValue(UInt32(slot), forKey: key) { markRemoved(Int(old), &registry) }
        return slot
    }

    /// Removes a key's vector. No search that starts after this call returns it.
    /// - Returns: whether the key had a vector.
    @discardableResult
    public func remove(key: Int64) -> Bool {
        registry.withLock { registry in
            guard let slot = registry.slots.removeValue(forKey: key) else { return false }
            markRemoved(Int(slot), &registry)
            return true
        }
    }

    private func markRemoved(_ slot: Int, _ registry: inout Registry) {
        mneme_store_flag(storage.tombstones + slot, 1)
        registry.removedCount += 1
        removedCount.store(registry.removedCount, ordering: .releasing)
    }

    /// Links up to `limit` appended slots into the graph. It takes up to a millisecond per slot, so call it on a
    /// background thread. It blocks neither searches nor appends.
    /// - Returns: the number of slots linked, which is 0 while the index is being saved.
    @discardableResult
    public func linkNext(_ limit: Int) throws(VectorIndexError) -> Int {
        try linker.withLock { (linker) throws(VectorIndexError) in try linkNext(limit, &linker) }
    }

    private func linkNext(_ limit: Int, _ linker: inout Linker) throws(VectorIndexError) -> Int {
        let builder = GraphBuilder(storage: storage, kernels: kernels, scratch: linker.scratch)
        var done = 0
        while done < limit {
            let slot = linkedCount.load(ordering: .relaxed)
            // Load `count` before `linkPauses`. A concurrent `capture` whose pause is not seen here then reads `count`
            // later, so the saved file includes this slot.
            let appended = count.load(ordering: .sequentiallyConsistent)
            guard slot < appended, linkPauses.load(ordering: .sequentiallyConsistent) == 0 else { break }
            try reserveUpperLists(slot)
            let old = GraphEntry(word: entry.load(ordering: .relaxed))
            var new = old
            if old == nil || !isDiscarded(slot) {
                switch builder.insert(slot: slot, entry: old) {
                case .node(let entry): new = entry
                case .copy(let node): linker.add(copy: slot, of: node, storage)
                }
            }
            linkedCount.store(slot + 1, ordering: .releasing)
            if let new, new != old { entry.store(new.word, ordering: .releasing) }
            done += 1
        }
        return done
    }

    private func reserveUpperLists(_ slot: Int) throws(VectorIndexError) {
        let level = Int(storage.levels[slot])
        guard level > 0 else { return }
        let start = upperLists.load(ordering: .relaxed)
        try storage.grow(upperLists: start + level)
        storage.upperStarts[slot] = UInt32(start)
        for layer in 1...level { storage.list(slot, layer: layer).update(repeating: UInt32.max) }
        upperLists.store(start + level, ordering: .relaxed)
    }

    // MARK: reading

    /// The number of vectors that have not been removed.
    public var liveCount: Int { count.load(ordering: .acquiring) - removedCount.load(ordering: .acquiring) }

    /// The number of slots used, including removed ones. It is one more than the highest slot.
    public var slotCount: Int { count.load(ordering: .acquiring) }

    /// The number of slots not yet linked into the graph. Every search scans them.
    public var unlinkedCount: Int {
        let linked = linkedCount.load(ordering: .acquiring)
        return count.load(ordering: .acquiring) - linked
    }

    /// Returns the slot that holds the vector for `key`, or nil if the key is not indexed.
    public func slot(of key: Int64) -> Int? {
        registry.withLock { $0.slots[key].map { Int($0) } }
    }

    /// The slots of these keys, for `search(allowed:)`.
    public func bitmap(keys: some Sequence<Int64>) -> SlotBitmap {
        registry.withLock { registry in
            var bitmap = SlotBitmap(slots: count.load(ordering: .relaxed))
            for key in keys {
                if let slot = registry.slots[key] { bitmap.insert(Int(slot)) }
            }
            return bitmap
        }
    }

    /// The vector of a key, as it was appended.
    public func vector(key: Int64) -> [Float]? { slot(of: key).flatMap { vector(slot: $0) } }

    /// Returns the slot and key of every live vector from slot `first` onward, in slot order.
    public func keysBySlot(from first: Int = 0) -> [(slot: Int, key: Int64)] {
        let slots = first..<max(first, slotCount)
        var live: [(slot: Int, key: Int64)] = []
        live.reserveCapacity(slots.count)
        for slot in slots where !storage.isRemoved(slot) { live.append((slot, storage.keys[slot])) }
        return live
    }

    /// The dot product of a query and a key's vector; nil if the key has none.
    public func score(key: Int64, query: [Float]) throws(VectorIndexError) -> Float? {
        try scores(keys: CollectionOfOne(key), query: query)[0]
    }

    /// Returns the dot product of a query and each key's vector, in the order of `keys`, with nil for a key that has
    /// none.
    public func scores(keys: some Collection<Int64>, query: [Float]) throws(VectorIndexError) -> [Float?] {
        guard query.count == parameters.dimension else {
            throw .vector("has \(query.count) components, not \(parameters.dimension)")
        }
        let reader = VectorReader(self)
        return keys.map { slot(of: $0).flatMap { reader.score(slot: $0, query: query) } }
    }

    public var memory: MemoryReport {
        let stored = storage.vectors.storedCount
        let slots = slotCount
        let upperLists = upperLists.load(ordering: .relaxed)
        let table = registry.withLock { $0.slots.capacity }
        return MemoryReport(
            slots: slots,
            codes: slots * parameters.dimension,
            links: slots * (parameters.baseLinks + 1) * 4,
            upperLinks: upperLists * parameters.links * 4 + slots * 4,
            vectors: (slots - stored) * parameters.dimension * 4,
            // A dictionary is at most three quarters full. Each bucket takes 12 bytes for the key and slot, plus one
            // bit.
            keys: slots * (8 + 1 + 1 + 4) + table * 4 / 3 * 12 + table / 6)
    }
}
