/// A search candidate: a slot (a vector's position in the index) and its score, packed into one 64-bit word.
///
/// Comparing packed words orders candidates by higher score and then by lower slot, so ties break the same way on every
/// machine. The packing requires slots below 2^31.
struct Candidate {
    /// The upper 32 bits are the order-preserving score, the next 31 are the inverted slot, and the last bit is set
    /// once the candidate has been expanded, that is, its neighbours have been visited.
    let word: UInt64

    @inline(__always)
    init(score: Int32, slot: UInt32) {
        let sortable = UInt32(bitPattern: score) ^ 0x8000_0000
        word = UInt64(sortable) << 32 | UInt64((0x7FFF_FFFF &- slot) << 1)
    }

    @inline(__always)
    init(word: UInt64) { self.word = word }

    @inline(__always)
    var slot: UInt32 { 0x7FFF_FFFF &- UInt32(truncatingIfNeeded: word) >> 1 }

    @inline(__always)
    var score: Int32 { Int32(bitPattern: UInt32(truncatingIfNeeded: word >> 32) ^ 0x8000_0000) }

    @inline(__always)
    var isExpanded: Bool { word & 1 == 1 }

    @inline(__always)
    var unexpanded: Candidate { Candidate(word: word & ~1) }
}

/// A sorted array of the best candidates so far, best first, with at most `limit` entries.
struct CandidatePool {
    // The `SearchScratch` that created the pool owns this memory. `limit` never exceeds the allocated capacity.
    let words: UnsafeMutablePointer<UInt64>
    let capacity: Int
    private(set) var count = 0
    private(set) var limit: Int

    init(capacity: Int) {
        words = .allocate(capacity: max(1, capacity))
        self.capacity = max(1, capacity)
        limit = self.capacity
    }

    func deallocate() { words.deallocate() }

    @inline(__always)
    mutating func reset(limit: Int) {
        self.limit = min(max(1, limit), capacity)
        count = 0
    }

    @inline(__always)
    subscript(index: Int) -> Candidate { Candidate(word: words[index]) }

    @inline(__always)
    var isFull: Bool { count == limit }

    /// The word that a candidate must exceed to be inserted; 0 while the pool is not full.
    @inline(__always)
    var threshold: UInt64 { count == limit ? words[count &- 1] : 0 }

    @inline(__always)
    func markExpanded(_ index: Int) { words[index] |= 1 }

    /// - Returns: the index at which the candidate was inserted, or nil if it is below the threshold.
    @inline(__always)
    mutating func insert(_ candidate: Candidate) -> Int? {
        let word = candidate.word
        if count == limit {
            if word <= words[count &- 1] { return nil }
            count &-= 1
        }
        var low = 0
        var high = count
        while low < high {
            let middle = (low &+ high) >> 1
            if words[middle] > word { low = middle &+ 1 } else { high = middle }
        }
        (words + low + 1).update(from: words + low, count: count &- low)
        words[low] = word
        count &+= 1
        return low
    }

    /// Clears all expanded flags, so that the pool can seed the search of another layer.
    mutating func clearExpandedFlags() {
        for index in 0..<count { words[index] &= ~1 }
    }

    mutating func keep(where passes: (Candidate) -> Bool) {
        var kept = 0
        for index in 0..<count where passes(Candidate(word: words[index])) {
            words[kept] = words[index]
            kept &+= 1
        }
        count = kept
    }
}

/// A binary max-heap of the candidates that have not been expanded yet.
struct CandidateHeap {
    private var words: [UInt64] = []

    mutating func reset() { words.removeAll(keepingCapacity: true) }

    var best: Candidate? { words.first.map { Candidate(word: $0) } }

    mutating func push(_ candidate: Candidate) {
        words.append(candidate.word)
        words.withUnsafeMutableBufferPointer { heap in
            var child = heap.count &- 1
            while child > 0 {
                let parent = (child &- 1) >> 1
                if heap[parent] >= heap[child] { break }
                heap.swapAt(parent, child)
                child = parent
            }
        }
    }

    mutating func popBest() -> Candidate? {
        guard let best = words.first, let last = words.popLast() else { return nil }
        guard !words.isEmpty else { return Candidate(word: best) }
        words.withUnsafeMutableBufferPointer { heap in
            var parent = 0
            while true {
                var child = parent &* 2 &+ 1
                if child >= heap.count { break }
                if child &+ 1 < heap.count && heap[child &+ 1] > heap[child] { child &+= 1 }
                if heap[child] <= last { break }
                heap[parent] = heap[child]
                parent = child
            }
            heap[parent] = last
        }
        return Candidate(word: best)
    }
}
