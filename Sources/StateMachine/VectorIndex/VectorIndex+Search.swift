import CVectorKernels
import Synchronization

/// Nearest-neighbour search: the choice of strategy, and the final rescoring in single precision.
///
/// A search either traverses the HNSW graph or scans, whichever is estimated to be cheaper. Neither returns a slot that
/// was removed or that the caller's filter excludes.
extension VectorIndex {
    /// The index's entry point and counters, loaded once at the start of a search.
    struct View {
        let entry: GraphEntry?
        let linked: Int
        let count: Int
        let removed: Int
        let mode: Mode
    }

    /// Costs in nanoseconds, measured on 10,000 to 100,000 vectors of 384 dimensions; only their ratios matter.
    enum Cost {
        static let scan = 8_000.0
        static let scannedSlot = 16.0
        /// The cost of scoring one slot of a bitmap, which needs a random memory access.
        static let pickedSlot = 22.0
        static let walk = 5_000.0
        /// The cost of one candidate in a graph search. Expanding it scores about fifteen new neighbours.
        static let candidate = 600.0
        static let walkedSlot = 30.0

        static func walk(breadth: Int, passing share: Double) -> Double {
            walk + Double(breadth) * candidate / max(share, 1e-9)
        }
    }

    /// Returns the vectors nearest to `query`, best first, with ties ordered by key.
    /// - Parameters:
    ///   - count: the maximum number of results.
    ///   - breadth: the size of the HNSW candidate list (`ef`). A larger value improves recall but is slower.
    ///   - allowed: the slots that may be returned; nil allows all.
    ///   - later: filters the slots appended after `allowed` was built. If nil, none of them is returned.
    ///   - reader: a reader of this index, which keeps the vectors that the search reads.
    public func search(
        _ query: [Float], count wanted: Int, breadth: Int = 100, allowed: SlotBitmap? = nil, later: SlotsAfter? = nil,
        reader: VectorReader? = nil
    ) throws(VectorIndexError) -> [VectorMatch] {
        let search = Search(wanted: wanted, breadth: breadth, allowed: allowed, later: later, mode: .cheapest)
        return try run(search, query, reader ?? VectorReader(self))
    }

    /// Like `search`, but always uses the graph. It is for tests and benchmarks on small indexes, which would otherwise
    /// be scanned.
    func walkOnly(
        _ query: [Float], count wanted: Int, breadth: Int, allowed: SlotBitmap? = nil
    ) throws(VectorIndexError) -> [VectorMatch] {
        try run(
            Search(wanted: wanted, breadth: breadth, allowed: allowed, later: nil, mode: .walk), query,
            VectorReader(self))
    }

    /// The parameters of one search.
    struct Search {
        var wanted: Int
        var breadth: Int
        var allowed: SlotBitmap?
        var later: SlotsAfter?
        var mode: Mode
    }

    /// Scores slots in single precision.
    struct ExactQuery {
        let vector: UnsafeBufferPointer<Float>
        let reader: VectorReader

        func score(_ slot: Int) -> Float? { reader.score(slot, vector) }
    }

    enum Mode {
        case cheapest
        case walk
    }

    private func run(
        _ search: Search, _ query: [Float], _ reader: VectorReader
    ) throws(VectorIndexError) -> [VectorMatch] {
        try query.withUnsafeBufferPointer { buffer in
            Result { () throws(VectorIndexError) in
                try storage.quantizer.check(buffer)
                guard search.wanted > 0 else { return [] }
                let scratch = scratches.take()
                defer { scratches.checkIn(scratch) }
                scratch.queryScale = storage.quantizer.encodeQuery(buffer, code: scratch.code)
                scratch.querySum = kernels.queryOfCode(scratch.code, parameters.dimension, scratch.query)
                let matches = run(search, ExactQuery(vector: buffer, reader: reader), scratch)
                if let damage { throw damage }
                return matches
            }
        }.get()
    }

    private func run(
        _ search: Search, _ query: ExactQuery, _ scratch: SearchScratch
    ) -> [VectorMatch] {
        let entry = GraphEntry(word: self.entry.load(ordering: .acquiring))
        let linked = linkedCount.load(ordering: .acquiring)
        let total = count.load(ordering: .acquiring)
        let removed = removedCount.load(ordering: .acquiring)
        let view = View(entry: entry, linked: linked, count: total, removed: removed, mode: search.mode)
        let wanted = min(search.wanted, VectorIndexParameters.breadthMax)
        let breadth = min(max(search.breadth, wanted), VectorIndexParameters.breadthMax)
        // Rescore extra candidates in single precision, so that quantization error rarely hides a true result.
        var best = scratch.emptyBest(limit: wanted + max(wanted / 2, 8))
        let isWalked =
            if let allowed = search.allowed {
                walkAllowed(allowed, view, wanted: wanted, breadth: breadth, scratch, &best)
            } else {
                walkAll(view, wanted: wanted, breadth: breadth, scratch, &best)
            }
        var matches =
            isWalked
            ? rank(query, best, wanted: wanted)
            : scanExactly(query, view, search.allowed, wanted: wanted, scratch)
        if let later = search.later ?? (search.allowed == nil ? SlotsAfter(first: view.count) { _ in true } : nil) {
            addSlotsAppendedDuringSearch(later, to: &matches, query, wanted: wanted)
        }
        return matches
    }

    /// - Returns: false if the caller must scan instead, because a scan is cheaper or all nearby vectors were removed.
    private func walkAll(
        _ view: View, wanted: Int, breadth: Int, _ scratch: SearchScratch, _ best: inout CandidatePool
    ) -> Bool {
        let share = Double(view.count - view.removed) / Double(max(1, view.count))
        // A walk saves scanning the linked slots. Without a graph, the question is what a complete one would save.
        let scanCost = Cost.scan + Double(view.entry == nil ? view.count : view.linked) * Cost.scannedSlot
        let passes = view.removed == 0 ? nil : { (slot: Int) in !self.storage.isRemoved(slot) }
        guard
            walk(view, wanted: wanted, breadth: breadth, share: share, scanCost: scanCost, scratch, &best, passes)
        else { return false }
        scan(view.linked..<view.count, scratch, &best)
        return true
    }

    /// - Returns: false if the caller must scan instead, because a scan is cheaper or all allowed vectors are far from
    ///   the query.
    private func walkAllowed(
        _ allowed: SlotBitmap, _ view: View, wanted: Int, breadth: Int, _ scratch: SearchScratch,
        _ best: inout CandidatePool
    ) -> Bool {
        let passing = allowed.count
        let share = Double(passing) / Double(max(1, view.count))
        let scanCost = Cost.scan + Double(passing) * Cost.pickedSlot
        let isWalked = walk(
            view, wanted: wanted, breadth: breadth, share: share, scanCost: scanCost, scratch, &best
        ) { allowed.contains($0) && !self.storage.isRemoved($0) }
        guard isWalked else { return false }
        scan(allowed, below: view.count, from: view.linked, scratch, &best)
        return true
    }

    /// Searches the graph for slots that pass the filter. `share` is the estimated fraction of such slots.
    ///
    /// It first runs an unfiltered search with a proportionally larger pool. That is a third cheaper than a filtered
    /// search and has the same recall, unless passing slots are rarer near the query than elsewhere. In that case a
    /// filtered search follows.
    private func walk(
        _ view: View, wanted: Int, breadth: Int, share: Double, scanCost: Double, _ scratch: SearchScratch,
        _ best: inout CandidatePool, _ passes: ((Int) -> Bool)?
    ) -> Bool {
        // The counters were loaded separately and may be inconsistent, so clamp the fraction.
        let share = min(max(share, 0), 1)
        // A filtered search visits more nodes per result, so its breadth can be smaller. Measured for shares from 100 %
        // to 10 %, scaling the breadth by the square root of the share gives the same recall as an unfiltered search.
        let breadth = passes == nil ? breadth : max(wanted + wanted / 2, Int(Double(breadth) * share.squareRoot()))
        let walkCost = Cost.walk(breadth: breadth, passing: share)
        guard view.mode == .walk || scanCost > walkCost else { return false }
        guard let entry = view.entry else {
            requestGraph()
            return false
        }
        let walk = GraphWalk(storage: storage, kernels: kernels, scratch: scratch, limit: view.linked)
        let start = walk.descend(from: entry, to: 0)
        var pool = scratch.emptyPool(
            limit: max(breadth, min(Int(Double(breadth) / max(share, 1e-3)), Self.poolSizeMax)))
        _ = pool.insert(start)
        walk.search(layer: 0, pool: &pool)
        // The graph is tiny, or `GraphRemoval` has just taken the start out of it.
        guard pool.isFull || view.mode == .walk else { return false }
        if let passes {
            func anyCopyPasses(_ node: Int) -> Bool {
                storage.withCopies(node, below: view.linked).contains(where: passes)
            }
            let hasSeenAll = !pool.isFull
            pool.keep(where: { anyCopyPasses(Int($0.slot)) })
            if !hasSeenAll && pool.count < max(wanted, breadth / 2) {
                pool = scratch.emptyPool(limit: breadth)
                let scoresMax = view.mode == .walk ? Int.max : Int(scanCost / Cost.walkedSlot)
                guard walk.searchFiltered(from: start, pool: &pool, scoresMax: scoresMax, passes: anyCopyPasses),
                    pool.count > 0
                else {
                    return false
                }
            }
        }
        best.take(pool, of: walk, where: passes ?? { _ in true })
        return true
    }

    /// Maximum pool size. A larger sorted pool costs more to maintain than the heap of a filtered search.
    private static let poolSizeMax = 2_000

    func rank(_ query: ExactQuery, _ best: CandidatePool, wanted: Int) -> [VectorMatch] {
        rank(query, slots: (0..<best.count).map { Int(best[$0].slot) }, wanted: wanted)
    }

    func rank(_ query: ExactQuery, slots: [Int], wanted: Int) -> [VectorMatch] {
        var matches: [VectorMatch] = []
        matches.reserveCapacity(slots.count)
        for (index, slot) in slots.enumerated() {
            // Loading a later vector overlaps with the arithmetic for this one.
            if index + 2 < slots.count {
                mneme_prefetch(storage.tombstones + slots[index + 2], 1)
                mneme_prefetch(storage.keys + slots[index + 2], MemoryLayout<Int64>.size)
                storage.vectors.prefetch(slots[index + 2])
            }
            // The slot may have been removed after the search found it.
            guard !storage.isRemoved(slot), let score = query.score(slot) else { continue }
            matches.append(VectorMatch(key: storage.keys[slot], slot: slot, score: score))
        }
        sort(&matches, wanted: wanted)
        return matches
    }
}

extension CandidatePool {
    /// Inserts those of the best nodes of a graph search, and of their copies, that pass.
    mutating func take(_ nodes: CandidatePool, of walk: GraphWalk, where passes: (Int) -> Bool) {
        for index in 0..<nodes.count {
            let node = nodes[index].unexpanded
            guard node.word > threshold else { return }
            for slot in walk.storage.withCopies(Int(node.slot), below: walk.limit) where passes(slot) {
                let score = slot == node.slot ? node.score : walk.score(UInt32(slot))
                _ = insert(Candidate(score: score, slot: UInt32(slot)))
            }
        }
    }
}
