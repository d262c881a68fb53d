import Synchronization

/// Takes slots out of the graph, because their codes and their neighbours reveal much of an erased text.
///
/// The graph tolerates a few missing links, so only the slots that lose many get new ones.
struct GraphRemoval {
    /// Counts the links to or from a slot.
    private struct Loss {
        var links: UInt32 = 0
        var lost: UInt32 = 0
        var needsRepair: Bool { 2 * lost > links }

        mutating func count(isLost: Bool) {
            links += 1
            if isLost { lost += 1 }
        }
    }

    let builder: GraphBuilder
    let removed: SlotBitmap
    /// The number of slots in the graph.
    let linked: Int
    private var storage: SlotStorage { builder.storage }

    func run(layer: Int) {
        let slots = (0..<linked).filter { Int(storage.levels[$0]) >= layer }
        // These searches come first, because the way to the other slots may lead only through removed ones.
        let repairs = slotsToRepair(among: slots, layer: layer).map { slot in
            (slot, builder.neighbours(of: slot, layer: layer, linked: linked) { $0 != slot && !removed.contains($0) })
        }
        for slot in slots {
            let list = storage.list(slot, layer: layer)
            guard removed.contains(slot) || list.contains(where: isRemoved) else { continue }
            let kept = removed.contains(slot) ? [] : list.filter { !isRemoved($0) }
            kept.withUnsafeBufferPointer { storage.store($0, in: list) }
        }
        for (slot, neighbours) in repairs { builder.connect(slot, with: neighbours, layer: layer) }
    }

    /// Takes the removed slots out of the lists of copies. The first remaining copy of a removed node becomes a node of
    /// layer 0. Its only link is to the removed one, so `run` gives it neighbours.
    /// - Returns: a remaining node for the entry point, from the highest layer.
    func shortenCopyLists() -> GraphEntry? {
        let copies = storage.copies(below: linked)
        var successor: Int?
        for node in 0..<linked where storage.nextCopies[node] != .max && !copies.contains(node) {
            let all = Array(storage.withCopies(node, below: linked))
            let kept = all.filter { !removed.contains($0) }
            if let first = kept.first, first != node {
                builder.connect(first, with: [UInt32(node)], layer: 0)
                successor = first
            }
            storage.listAsCopies(kept)
            for slot in all where removed.contains(slot) { storage.listAsCopies([slot]) }
        }
        let nodes = (0..<linked).lazy.filter { !removed.contains($0) && !copies.contains($0) }
        let top = nodes.max { storage.levels[$0] < storage.levels[$1] } ?? successor
        return top.map { GraphEntry(slot: UInt32($0), level: Int(storage.levels[$0])) }
    }

    private func isRemoved(_ link: UInt32) -> Bool { link != .max && removed.contains(Int(link)) }

    private func slotsToRepair(among slots: [Int], layer: Int) -> [Int] {
        var incoming = [Loss](repeating: Loss(), count: linked)
        var outgoing = incoming
        for slot in slots {
            for link in storage.list(slot, layer: layer) where link != .max {
                outgoing[slot].count(isLost: isRemoved(link))
                incoming[Int(link)].count(isLost: removed.contains(slot))
            }
        }
        return slots.filter { !removed.contains($0) && (incoming[$0].needsRepair || outgoing[$0].needsRepair) }
    }
}

extension VectorIndex {
    /// The removed slots at one moment.
    struct Tombstones {
        let flags: [UInt8]
        /// The number of calls of `discardRemovedVectors` until then.
        let discards: Int
    }

    func tombstones(_ registry: Registry) -> Tombstones {
        Tombstones(
            flags: Array(UnsafeBufferPointer(start: storage.tombstones, count: slotCount)), discards: registry.discards)
    }

    var hasUnclearedSlots: Bool { registry.withLock { $0.clearedDiscards < $0.discards } }

    /// Clears the codes and links of all removed slots, if `discardRemovedVectors` was called since the last time.
    public func clearDiscardedSlots() throws(VectorIndexError) {
        guard hasUnclearedSlots else { return }
        try linker.withLock { (linker) throws(VectorIndexError) in
            try clearDiscardedSlots(&linker, registry.withLock { tombstones($0) })
        }
    }

    /// - Parameter tombstones: those of the state that will be written, in which a slot that was removed later is live.
    func clearDiscardedSlots(_ linker: inout Linker, _ tombstones: Tombstones) throws(VectorIndexError) {
        guard registry.withLock({ $0.clearedDiscards }) < tombstones.discards else { return }
        let discarded = tombstones.flags.indices.filter { tombstones.flags[$0] != 0 }
        if !discarded.isEmpty, let old = GraphEntry(word: entry.load(ordering: .relaxed)) {
            var removed = SlotBitmap(slots: slotCount)
            for slot in discarded { removed.insert(slot) }
            let linked = linkedCount.load(ordering: .relaxed)
            let builder = GraphBuilder(storage: storage, kernels: kernels, scratch: linker.scratch)
            let removal = GraphRemoval(builder: builder, removed: removed, linked: linked)
            linker.lastCopies = [:]
            entry.store((removal.shortenCopyLists() ?? old).word, ordering: .releasing)
            for layer in 0...old.level { removal.run(layer: layer) }
        }
        let zero = [Float](repeating: 0, count: parameters.dimension)
        for slot in discarded { storage.quantizer.encode(zero, into: storage.code(slot)) }
        try storage.updateTemporaryFiles()
        registry.withLock { $0.clearedDiscards = tombstones.discards }
    }
}
