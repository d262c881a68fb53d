import CVectorKernels

/// Searches the HNSW graph for the nodes nearest to a query.
///
/// A search borrows its storage and scratch memory. It must not access a slot at or beyond `limit`, the linked count
/// that was loaded before it began, because only the slots below that are known to be fully written.
struct GraphWalk {
    let storage: SlotStorage
    let kernels: VectorKernels
    let scratch: SearchScratch
    let limit: Int

    /// Scores one slot.
    func score(_ slot: UInt32) -> Int32 {
        var slots = slot
        var result: Int32 = 0
        kernels.scoreRecords(
            storage.codes, storage.dimension, &slots, 1, scratch.query, scratch.querySum, storage.dimension, &result)
        return result
    }

    /// Descends greedily from the entry point to the layer above `layer`. In each layer it stops at a node that has no
    /// closer neighbour.
    func descend(from entry: GraphEntry, to layer: Int) -> Candidate {
        var nearest = Candidate(score: score(entry.slot), slot: entry.slot)
        guard entry.level > layer else { return nearest }
        // These layers share one visited set, because a node that was rejected in a higher layer is no closer in a
        // lower one.
        scratch.beginWalk(slots: limit)
        scratch.stamps[Int(entry.slot)] = scratch.epoch
        for upper in stride(from: entry.level, to: layer, by: -1) {
            var isMoving = true
            while isMoving {
                isMoving = false
                let count = expand(nearest.slot, layer: upper)
                for index in 0..<count {
                    let candidate = Candidate(score: scratch.scores[index], slot: scratch.found[index])
                    if candidate.word > nearest.word {
                        nearest = candidate
                        isMoving = true
                    }
                }
            }
        }
        return nearest
    }

    /// Collects a node's unvisited neighbours and prefetches their quantized vectors.
    @inline(__always)
    func gather(_ slot: UInt32, layer: Int, into found: UnsafeMutablePointer<UInt32>) -> Int {
        let list = storage.list(Int(slot), layer: layer)
        return mneme_gather_links(
            list.baseAddress, list.count, UInt32(truncatingIfNeeded: limit), scratch.stamps, scratch.epoch,
            storage.codes, storage.dimension, storage.dimension, found)
    }

    /// Collects a node's unvisited neighbours and scores them.
    @inline(__always)
    func expand(_ slot: UInt32, layer: Int) -> Int {
        let dimension = storage.dimension
        let count = gather(slot, layer: layer, into: scratch.found)
        kernels.scoreRecords(
            storage.codes, dimension, scratch.found, count, scratch.query, scratch.querySum, dimension, scratch.scores)
        return count
    }

    /// Fills `pool` with the nodes of a layer that are nearest to the query, starting from the pool's current
    /// candidates.
    ///
    /// One candidate's neighbours are scored while the next candidate's are prefetched, which takes about as long. The
    /// next candidate is therefore chosen before the previous scores are known. This does not reduce recall, because
    /// every candidate that stays in the pool is eventually expanded.
    func search(layer: Int, pool: inout CandidatePool) {
        scratch.beginWalk(slots: limit)
        for index in 0..<pool.count { scratch.stamps[Int(pool[index].slot)] = scratch.epoch }
        let scores = scratch.scores
        var fetched = scratch.found
        var fetching = scratch.found + SearchScratch.blockSlots / 2
        var fetchedCount = 0
        var cursor = 0
        while true {
            while cursor < pool.count, pool[cursor].isExpanded { cursor &+= 1 }
            var fetchingCount = 0
            if cursor < pool.count {
                pool.markExpanded(cursor)
                fetchingCount = gather(pool[cursor].slot, layer: layer, into: fetching)
                cursor &+= 1
            } else if fetchedCount == 0 {
                return
            }
            kernels.scoreRecords(
                storage.codes, storage.dimension, fetched, fetchedCount, scratch.query, scratch.querySum,
                storage.dimension, scores)
            for index in 0..<fetchedCount {
                let neighbour = Candidate(score: scores[index], slot: fetched[index])
                if let position = pool.insert(neighbour) {
                    if position < cursor { cursor = position }
                    let list = storage.list(Int(neighbour.slot), layer: layer)
                    mneme_prefetch(list.baseAddress, list.count &* 4)
                }
            }
            swap(&fetched, &fetching)
            fetchedCount = fetchingCount
        }
    }

    /// Searches a layer, adding only slots accepted by `passes` to the pool. Other slots are still traversed.
    /// - Parameter scoresMax: the search is aborted after scoring more than this many slots.
    /// - Returns: whether the search completed.
    func searchFiltered(
        from start: Candidate, layer: Int = 0, pool: inout CandidatePool, scoresMax: Int, passes: (Int) -> Bool
    ) -> Bool {
        scratch.beginWalk(slots: limit)
        scratch.stamps[Int(start.slot)] = scratch.epoch
        scratch.frontier.reset()
        scratch.frontier.push(start)
        if passes(Int(start.slot)) { _ = pool.insert(start) }
        var scored = 0
        while let candidate = scratch.frontier.popBest() {
            if candidate.word < pool.threshold { break }
            let count = expand(candidate.slot, layer: layer)
            for index in 0..<count {
                let neighbour = Candidate(score: scratch.scores[index], slot: scratch.found[index])
                if neighbour.word <= pool.threshold { continue }
                scratch.frontier.push(neighbour)
                if passes(Int(neighbour.slot)) { _ = pool.insert(neighbour) }
            }
            scored &+= count
            if scored > scoresMax { return false }
        }
        return true
    }
}

/// The entry point of the HNSW graph, where every search starts.
struct GraphEntry: Equatable {
    let slot: UInt32
    let level: Int

    init(slot: UInt32, level: Int) {
        self.slot = slot
        self.level = level
    }

    static let noneWord = UInt64.max

    /// Unpacks an entry point. It is stored as one word, so that readers load the slot and level atomically.
    init?(word: UInt64) {
        guard word != Self.noneWord else { return nil }
        slot = UInt32(truncatingIfNeeded: word)
        level = Int(word >> 32)
    }

    var word: UInt64 { UInt64(level) << 32 | UInt64(slot) }
}
