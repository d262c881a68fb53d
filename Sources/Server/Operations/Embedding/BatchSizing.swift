/// Chooses the number of texts in a request to an embedding endpoint, from the results of earlier ones.
struct BatchSizing {
    /// Queries wait behind a batch in the endpoint's server, so batches are sized to take about this long.
    private static let times = Duration.milliseconds(400)...Duration.milliseconds(800)
    /// A limit ends after this many batches, because the failures that set it may have had another cause.
    private static let limitedBatchCount = 50

    private(set) var size: Int
    private let sizeMax: Int
    private var limit = (size: 0, batchesLeft: 0)

    init(dimension: Int) {
        // The vectors of one batch become one log entry, of at most 512 KiB.
        sizeMax = min(256, (1 << 18) / max(1, dimension))
        size = min(16, sizeMax)
    }

    mutating func succeeded(count: Int, in time: Duration) {
        if time > Self.times.upperBound {
            shrink(from: count)
        } else if time < Self.times.lowerBound, 2 * count > size {
            size = min(limit.batchesLeft > 0 ? limit.size : sizeMax, 2 * size)
        }
        limit.batchesLeft = max(0, limit.batchesLeft - 1)
    }

    /// A limit on tokens per minute can be lower than one large batch.
    mutating func failed() {
        shrink(from: size)
        limit = (size, Self.limitedBatchCount)
    }

    /// Notes that a batch of two or more texts failed, although its halves succeeded.
    mutating func wasTooLarge(count: Int) {
        size = count / 2
        limit = (size, Self.limitedBatchCount)
    }

    private mutating func shrink(from count: Int) { size = min(size, max(8, count / 2)) }
}
