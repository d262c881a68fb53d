import CVectorKernels

/// Inserts slots into the HNSW graph (Malkov and Yashunin, 2016). In each layer it finds the nearest nodes, selects a
/// diverse subset of them, and links them with the new node in both directions.
///
/// Construction depends only on integer scores and slot order, so the same vectors in the same order give the same
/// graph on every machine. Links have a single writer: only one thread may build an index at a time.
struct GraphBuilder {
    /// What a slot has become.
    enum Insertion {
        /// It is in the graph, which now has this entry point.
        case node(entry: GraphEntry)
        /// It was left out, because this node has the same vector.
        case copy(of: Int)
    }

    /// Codes differ slightly in length, so a slot's best score may not be that of its copy.
    private static let copyCandidates = 4

    let storage: SlotStorage
    let kernels: VectorKernels
    let scratch: SearchScratch

    /// Links a new slot into the graph, unless it is a copy.
    func insert(slot: Int, entry: GraphEntry?) -> Insertion {
        let level = Int(storage.levels[slot])
        let own = GraphEntry(slot: UInt32(slot), level: level)
        guard let entry else { return .node(entry: own) }
        scratch.querySum = kernels.queryOfCode(storage.code(slot), storage.dimension, scratch.query)
        let walk = GraphWalk(storage: storage, kernels: kernels, scratch: scratch, limit: slot)
        var pool = scratch.emptyPool(limit: storage.parameters.constructionBreadth)
        _ = pool.insert(walk.descend(from: entry, to: min(level, entry.level)))
        let chosen = (0...min(level, entry.level)).reversed().map { layer in
            pool.clearExpandedFlags()
            walk.search(layer: layer, pool: &pool)
            return (layer: layer, neighbours: neighbours(among: pool))
        }
        for index in 0..<min(pool.count, Self.copyCandidates) where storage.areCopies(slot, Int(pool[index].slot)) {
            return .copy(of: Int(pool[index].slot))
        }
        for (layer, neighbours) in chosen { connect(slot, with: neighbours, layer: layer) }
        return .node(entry: level > entry.level ? own : entry)
    }

    /// Chooses new neighbours for a slot that is in the graph.
    func neighbours(of slot: Int, layer: Int, linked: Int, where passes: (Int) -> Bool) -> [UInt32] {
        scratch.querySum = kernels.queryOfCode(storage.code(slot), storage.dimension, scratch.query)
        let walk = GraphWalk(storage: storage, kernels: kernels, scratch: scratch, limit: linked)
        var pool = scratch.emptyPool(limit: storage.parameters.constructionBreadth)
        let start = Candidate(score: walk.score(UInt32(slot)), slot: UInt32(slot))
        _ = walk.searchFiltered(from: start, layer: layer, pool: &pool, scoresMax: .max, passes: passes)
        return neighbours(among: pool)
    }

    /// Adds links in both directions.
    func connect(_ slot: Int, with neighbours: [UInt32], layer: Int) {
        for neighbour in neighbours {
            link(slot, to: neighbour, layer: layer)
            link(Int(neighbour), to: UInt32(slot), layer: layer)
        }
    }

    private func neighbours(among candidates: CandidatePool) -> [UInt32] {
        let words = UnsafeBufferPointer(start: candidates.words, count: candidates.count)
        return [UInt32](unsafeUninitializedCapacity: storage.parameters.links) { chosen, count in
            count = choose(from: words, limit: storage.parameters.links, into: chosen)
        }
    }

    /// Adds `slot` to a neighbour's link list. If the list is full, the links are selected again from its current ones
    /// and `slot`.
    private func link(_ neighbour: Int, to slot: UInt32, layer: Int) {
        let list = storage.list(neighbour, layer: layer)
        guard let base = list.baseAddress, !list.contains(slot) else { return }
        if let free = list.firstIndex(of: UInt32.max) {
            // All later entries are free too, so the list now ends after this link.
            mneme_store_link(base + free, slot)
            return
        }
        let size = list.count + 1
        withUnsafeTemporaryAllocation(of: UInt32.self, capacity: size) { slots in
            for index in 0..<list.count { slots[index] = list[index] }
            slots[list.count] = slot
            withUnsafeTemporaryAllocation(of: UInt64.self, capacity: size) { words in
                rank(slots, for: neighbour, into: words)
                let count = choose(from: UnsafeBufferPointer(words), limit: list.count, into: slots)
                storage.store(UnsafeBufferPointer(rebasing: slots[..<count]), in: list)
            }
        }
    }

    /// Scores slots by their similarity to `node` and sorts them, best first.
    private func rank(
        _ slots: UnsafeMutableBufferPointer<UInt32>, for node: Int, into words: UnsafeMutableBufferPointer<UInt64>
    ) {
        let dimension = storage.dimension
        let sum = kernels.queryOfCode(storage.code(node), dimension, scratch.otherQuery)
        kernels.scoreRecords(
            storage.codes, dimension, slots.baseAddress, slots.count, scratch.otherQuery, sum, dimension,
            scratch.scores)
        for index in 0..<slots.count {
            words[index] = Candidate(score: scratch.scores[index], slot: slots[index]).word
        }
        var sorted = words
        sorted.sort(by: >)
    }

    /// HNSW's neighbour selection heuristic. It takes candidates best first, and skips any that is closer to an already
    /// selected one than to the node, so that the links point in different directions.
    private func choose(
        from candidates: UnsafeBufferPointer<UInt64>, limit: Int, into chosen: UnsafeMutableBufferPointer<UInt32>
    ) -> Int {
        let dimension = storage.dimension
        var count = 0
        for word in candidates {
            let candidate = Candidate(word: word)
            if count > 0 {
                let sum = kernels.queryOfCode(storage.code(Int(candidate.slot)), dimension, scratch.otherQuery)
                if isCovered(candidate, by: chosen, count: count, querySum: sum) { continue }
            }
            chosen[count] = candidate.slot
            count += 1
            if count == limit { break }
        }
        return count
    }

    /// Whether an already selected neighbour is closer to the candidate than the node is. `scratch.otherQuery` must
    /// hold the candidate's quantized vector, converted by `queryOfCode`.
    private func isCovered(
        _ candidate: Candidate, by chosen: UnsafeMutableBufferPointer<UInt32>, count: Int, querySum: Int32
    ) -> Bool {
        let dimension = storage.dimension
        guard let base = chosen.baseAddress else { return false }
        var start = 0
        while start < count {
            let step = min(4, count - start)
            kernels.scoreRecords(
                storage.codes, dimension, base + start, step, scratch.otherQuery, querySum, dimension, scratch.scores)
            for index in 0..<step where scratch.scores[index] > candidate.score { return true }
            start += step
        }
        return false
    }
}
