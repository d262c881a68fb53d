/// Working buffers for one search or insertion, reused between operations.
///
/// The buffers are not locked, so only one thread may use them at a time.
final class SearchScratch {
    static let blockSlots = 256

    /// The visited set: a slot has been visited in the current search if its stamp equals `epoch`.
    private(set) var stamps: UnsafeMutablePointer<UInt8>
    private var stampsCount: Int
    private(set) var epoch: UInt8 = 0

    let found: UnsafeMutablePointer<UInt32>
    let scores: UnsafeMutablePointer<Int32>
    let query: UnsafeMutablePointer<Int8>
    var querySum: Int32 = 0
    /// The quantization scale of the query.
    var queryScale: Float = 1
    let code: UnsafeMutablePointer<UInt8>
    /// A second quantized query, for comparing stored vectors with one another.
    let otherQuery: UnsafeMutablePointer<Int8>
    private(set) var pool: CandidatePool
    private(set) var best: CandidatePool
    var frontier = CandidateHeap()

    init(dimension: Int) {
        stampsCount = 0
        stamps = .allocate(capacity: 1)
        found = .allocate(capacity: Self.blockSlots)
        scores = .allocate(capacity: Self.blockSlots)
        query = .allocate(capacity: dimension)
        code = .allocate(capacity: dimension)
        otherQuery = .allocate(capacity: dimension)
        pool = CandidatePool(capacity: 512)
        best = CandidatePool(capacity: 128)
    }

    deinit {
        stamps.deallocate()
        found.deallocate()
        scores.deallocate()
        query.deallocate()
        code.deallocate()
        otherQuery.deallocate()
        pool.deallocate()
        best.deallocate()
    }

    /// Returns a bound on the error of a quantized score that holds in almost all cases. It is five standard deviations
    /// of the rounding error of both unit vectors, assuming a uniform error of up to half a step per component.
    func roundingError(codeScale: Float) -> Float {
        5 * (1.0 / 12).squareRoot() * (1 / (codeScale * codeScale) + 1 / (queryScale * queryScale)).squareRoot()
    }

    /// Marks all slots below `slots` as unvisited.
    func beginWalk(slots: Int) {
        if slots > stampsCount {
            stamps.deallocate()
            stampsCount = slots + slots / 4 + 1_024
            stamps = .allocate(capacity: stampsCount)
            stamps.initialize(repeating: 0, count: stampsCount)
            epoch = 0
        }
        if epoch == UInt8.max {
            stamps.update(repeating: 0, count: stampsCount)
            epoch = 0
        }
        epoch += 1
    }

    /// Returns the emptied search pool, limited to `limit` candidates.
    func emptyPool(limit: Int) -> CandidatePool {
        Self.prepare(&pool, limit: limit)
        return pool
    }

    /// Returns the emptied result pool, which has separate memory from the search pool.
    func emptyBest(limit: Int) -> CandidatePool {
        Self.prepare(&best, limit: limit)
        return best
    }

    private static func prepare(_ pool: inout CandidatePool, limit: Int) {
        if limit > pool.capacity {
            pool.deallocate()
            pool = CandidatePool(capacity: limit + limit / 2)
        }
        pool.reset(limit: limit)
    }
}

/// A pool of idle scratch buffers. Each is either in the pool or owned by the one thread that took it.
final class SearchScratchPool: Sendable {
    private static let keptMax = 16
    private let idle = Guarded<[SearchScratch]>([])
    private let dimension: Int

    init(dimension: Int) { self.dimension = dimension }

    func take() -> SearchScratch {
        idle.withLock { $0.popLast() } ?? SearchScratch(dimension: dimension)
    }

    func checkIn(_ scratch: SearchScratch) {
        idle.withLock { if $0.count < Self.keptMax { $0.append(scratch) } }
    }
}
