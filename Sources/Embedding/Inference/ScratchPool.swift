import Synchronization

/// A pool of scratch buffers, each lent to one embedding call at a time.
///
/// A caller never waits: if no buffer is idle, the pool allocates another. After a burst it keeps at most `idleMax` of
/// them (3 MB each for a MiniLM).
final class ScratchPool: Sendable {
    private let idleMax: Int
    private let family: Encoder.Family
    private let idle = Mutex<[EncoderScratch]>([])

    init(idleMax: Int, for family: Encoder.Family) {
        self.idleMax = idleMax
        self.family = family
    }

    var idleCount: Int { idle.withLock { $0.count } }

    func with<Result>(_ body: (EncoderScratch) -> Result) -> Result {
        let scratch = idle.withLock { $0.popLast() } ?? EncoderScratch(for: family)
        // Last in, first out, because the most recently used buffer is still in the CPU caches.
        defer { idle.withLock { if $0.count < idleMax { $0.append(scratch) } } }
        return body(scratch)
    }
}
