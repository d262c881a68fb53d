/// A token bucket that limits the combined rate of snapshot transfers to all peers. The caller supplies the time.
struct SnapshotRate: Hashable, Sendable {
    /// The lowest allowed rate. Below it, a single chunk would take longer than the transfer timeout.
    static let bytesPerSecondMin = 64 << 10
    private static let second: UInt64 = 1_000_000_000

    private let bytesPerSecond: Int64
    /// The bucket's capacity: a tenth of a second of data, because tokens are checked only once per tick.
    private let burstBytes: Int64
    private var tokens: Int64
    private var filledNanoseconds: UInt64?

    init(bytesPerSecondMax: Int, chunkBytes: Int) {
        let rate = Int64(min(max(bytesPerSecondMax, Self.bytesPerSecondMin), 1 << 40))
        bytesPerSecond = rate
        burstBytes = max(Int64(chunkBytes), rate / 10)
        tokens = burstBytes
    }

    mutating func refill(nowNanoseconds now: UInt64) {
        guard let before = filledNanoseconds else {
            filledNanoseconds = now
            return
        }
        guard now > before else { return }
        let elapsed = Double(now - before) / Double(Self.second)
        let gained = Int64(min(elapsed * Double(bytesPerSecond), Double(1 << 50)))
        // If less than one byte was earned, keep the old timestamp so that the time counts in the next call.
        guard gained > 0 else { return }
        filledNanoseconds = now
        tokens = min(burstBytes, tokens + gained)
    }

    /// Returns true if a chunk may be sent now. A chunk may overdraw the bucket, which delays the next one.
    mutating func spend(_ bytes: Int) -> Bool {
        guard tokens > 0 else { return false }
        tokens -= Int64(bytes)
        return true
    }
}
