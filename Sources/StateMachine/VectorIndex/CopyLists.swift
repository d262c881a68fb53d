import CVectorKernels

// Equal vectors share one node of the graph. As nodes of their own, they would fill each other's links and a search's
// candidates, and no walk could leave them.
//
// Invariant: a linked slot is either a node, or a copy, which has no links and is in the list of exactly one node. The
// lists run through `nextCopies` in ascending order of slots.

extension SlotStorage {
    /// The squared distance up to which two unit vectors are copies, which is a cosine of 0.999. Models behind an endpoint
    /// do not always return the same digits for a text.
    private static let copyDistanceMax: Float = 0.002

    func areCopies(_ first: Int, _ second: Int) -> Bool {
        let left = code(first)
        let right = code(second)
        var sum: Int32 = 0
        for position in 0..<dimension {
            let difference = Int32(left[position]) &- Int32(right[position])
            sum &+= difference &* difference
        }
        return Float(sum) <= Self.copyDistanceMax * quantizer.scale * quantizer.scale
    }

    /// Returns a slot and the copies that follow it in its list.
    /// - Parameter limit: the linked count that a search has loaded. Later slots may not be fully written.
    func withCopies(_ slot: Int, below limit: Int) -> UnfoldFirstSequence<Int> {
        sequence(first: slot) { [nextCopies] slot in
            let next = Int(mneme_load_link(nextCopies + slot))
            return next < limit ? next : nil
        }
    }

    /// Makes the slots follow each other in a list, which ends with the last.
    func listAsCopies(_ slots: [Int]) {
        for (slot, next) in zip(slots, slots.dropFirst().map { UInt32($0) } + [.max]) {
            mneme_store_link(nextCopies + slot, next)
        }
    }

    /// Returns which of the first slots are copies.
    func copies(below limit: Int) -> SlotBitmap {
        var copies = SlotBitmap(slots: limit)
        for slot in 0..<limit where nextCopies[slot] != .max { copies.insert(Int(nextCopies[slot])) }
        return copies
    }
}

extension VectorIndex.Linker {
    /// Appends a slot to the list of a node.
    mutating func add(copy slot: Int, of node: Int, _ storage: SlotStorage) {
        let last = storage.withCopies(lastCopies[node] ?? node, below: slot).max() ?? node
        storage.listAsCopies([last, slot])
        // Short lists need no entry, so that pairs of copies take no memory.
        if last != node { lastCopies[node] = slot }
    }
}
