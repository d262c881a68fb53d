// Reclaims the slots of removed vectors by building a compact copy while the index keeps serving.
//
// Copying does not block the index. Changes made in the meantime are carried over before the copy replaces it.

import CVectorKernels
import Synchronization

/// A compact copy of an index that is still being built.
public struct VectorIndexRebuild: Sendable {
    public let index: VectorIndex
    let source: VectorIndex
    /// The number of source slots processed so far.
    var copied: Int
    /// Maps each slot of the copy to the slot of the source that it was taken from.
    var sources: [UInt32] = []

    /// The completed copy, and the changes that `finish` made to it.
    public struct Finished: Sendable {
        public let index: VectorIndex
        /// The keys that `finish` removed from the copy.
        public let removed: [Int64]
        /// The first slot that `finish` appended to the copy.
        public let firstNewSlot: Int
    }
}

extension VectorIndex {
    static let removedShareMax = 0.25
    static let removedIgnored = 1_000

    /// Whether removed vectors occupy enough slots to slow down searches and waste memory.
    public var needsRebuild: Bool {
        let removed = removedCount.load(ordering: .acquiring)
        let isFull = slotCount > parameters.slotsMax / 10 * 9 && removed > parameters.slotsMax / 10
        return isFull || removed > Self.removedIgnored && Double(removed) > Double(slotCount) * Self.removedShareMax
    }

    /// Copies the live vectors into a new index and, if the graph is wanted, links those that existed at the start. It
    /// takes as long as a full build, so run it on a background thread.
    ///
    /// The owner must then call `finish` while excluding appends and removals, and switch to the copy.
    /// - Parameters:
    ///   - temporaryPath: the name for temporary files. With it, this index leaves private memory before the copy is built,
    ///     and the copy's vectors go to a file.
    ///   - shouldStop: polled periodically. If it returns true, the rebuild is abandoned and the result is nil.
    ///     A call of `discardRemovedVectors` abandons it too, because the copy may have those vectors.
    public func rebuilt(
        temporaryPath: String? = nil, shouldStop: () -> Bool = { false }
    ) throws(VectorIndexError) -> VectorIndexRebuild? {
        try clearDiscardedSlots()
        if let temporaryPath {
            try linker.withLock { (_) throws(VectorIndexError) in
                try storage.pageOut(slots: slotCount, to: temporaryPath)
            }
        }
        let copy = try VectorIndex(parameters: parameters, kernels: kernels)
        // The directory may be gone later.
        if let temporaryPath { try copy.storeVectors(beside: temporaryPath, isTemporary: true) }
        var rebuild = VectorIndexRebuild(index: copy, source: self, copied: 0)
        let first = slotCount
        while rebuild.copied < first {
            if shouldStop() || hasUnclearedSlots { return nil }
            try rebuild.copySlots(below: min(first, rebuild.copied + 256))
            if let temporaryPath, copy.shouldStoreVectors(beside: temporaryPath) {
                try copy.storeVectors(beside: temporaryPath, isTemporary: true)
            }
            while isGraphWanted, try copy.linkNext(64) > 0 { if shouldStop() { return nil } }
        }
        // Vectors appended in the meantime are copied now but linked later, because linking may not keep up with
        // appends.
        while slotCount - rebuild.copied > 256 { try rebuild.copySlots(below: slotCount) }
        return rebuild
    }
}

extension VectorIndexRebuild {
    mutating func copySlots(below limit: Int) throws(VectorIndexError) {
        let storage = source.storage
        while copied < limit {
            if !storage.isRemoved(copied) {
                guard let vector = source.vector(slot: copied) else { throw source.damage ?? .damaged("no vector") }
                try index.append(key: storage.keys[copied], vector: vector)
                sources.append(UInt32(copied))
            }
            copied += 1
        }
    }

    /// Brings the copy up to date with the source, which takes a few milliseconds per million slots. The source must
    /// not be modified during the call. Slot numbers differ from the source's, so bitmaps must be rebuilt.
    public consuming func finish() throws(VectorIndexError) -> Finished {
        if source.isGraphWanted { index.requestGraph() }
        let firstNewSlot = index.slotCount
        try copySlots(below: source.slotCount)
        var removed: [Int64] = []
        for slot in 0..<firstNewSlot where source.storage.isRemoved(Int(sources[slot])) {
            let key = index.storage.keys[slot]
            // If the key's vector was replaced, the copy already has the new one and has removed this slot.
            if !index.storage.isRemoved(slot) { index.remove(key: key) }
            if index.slot(of: key) == nil { removed.append(key) }
        }
        if source.discardedBelow.load(ordering: .acquiring) > 0 { index.discardRemovedVectors() }
        return Finished(index: index, removed: removed, firstNewSlot: firstNewSlot)
    }
}
