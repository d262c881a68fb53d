import Synchronization

/// A token bucket that refills at a constant rate and holds one second's worth of tokens.
struct TokenBucket {
    private let perSecond: Double
    private var tokens: Double
    private var updatedAt: ContinuousClock.Instant

    init(perSecond: Int, at now: ContinuousClock.Instant) {
        self.perSecond = Double(perSecond)
        tokens = Double(perSecond)
        updatedAt = now
    }

    /// Returns the seconds until a token is available, or nil if one is available now or there is no limit.
    mutating func secondsToWait(at now: ContinuousClock.Instant) -> Int? {
        spend(0, at: now)
        return perSecond <= 0 || tokens >= 1 ? nil : Int(((1 - tokens) / perSecond).rounded(.up))
    }

    func isFull(at now: ContinuousClock.Instant) -> Bool {
        var later = self
        later.spend(0, at: now)
        return perSecond <= 0 || later.tokens >= perSecond
    }

    /// Removes tokens. The balance may go negative, because the size of a response is known only afterwards.
    mutating func spend(_ amount: Int, at now: ContinuousClock.Instant) {
        let seconds: Double = updatedAt.duration(to: now) / .seconds(1)
        tokens = min(perSecond, tokens + max(0, seconds) * perSecond) - Double(amount)
        updatedAt = max(updatedAt, now)
    }
}

/// Enforces each key's limits on request rate, byte rate and concurrent requests.
///
/// Each node counts separately, and an issuer's limits hold for each of its agents. Keys without limits are not tracked.
final class KeyRateLimiter: Sendable {
    fileprivate struct Subject: Hashable {
        var key: KeyID
        var tokenAgent: String?
    }

    fileprivate struct Meter {
        var limits: AccessKey.Limits
        var requests: TokenBucket
        var bytes: TokenBucket
        var waitingCount = 0
    }

    static let metersMax = 20_000

    fileprivate let meters = Mutex([Subject: Meter]())
    fileprivate let clock: @Sendable () -> ContinuousClock.Instant
    let refusalCount = Atomic(0)

    init(clock: @escaping @Sendable () -> ContinuousClock.Instant) { self.clock = clock }

    var meterCount: Int { meters.withLock { $0.count } }

    /// Removes the meters that are as new. If that frees too few, all without an open request start again.
    private static func makeRoom(in meters: inout [Subject: Meter], at now: ContinuousClock.Instant) {
        meters = meters.filter { $1.waitingCount > 0 || !$1.requests.isFull(at: now) || !$1.bytes.isFull(at: now) }
        if meters.count > metersMax / 2 { meters = meters.filter { $1.waitingCount > 0 } }
    }

    /// Counts one request against the key's limits. Returns nil if the key has none, and throws if one is exceeded.
    func ticket(for permit: Permit) throws(OperationError) -> RateLimitTicket? {
        let limits = permit.key.limits
        let id = Subject(key: permit.id, tokenAgent: permit.token?.agentID)
        guard limits != AccessKey.Limits() else { return nil }
        let now = clock()
        let excess = meters.withLock { meters -> (limit: String, seconds: Int)? in
            if meters.count >= Self.metersMax { Self.makeRoom(in: &meters, at: now) }
            var meter = Meter(
                limits: limits, requests: TokenBucket(perSecond: limits.requestsPerSecond, at: now),
                bytes: TokenBucket(perSecond: limits.bytesPerSecond, at: now),
                waitingCount: meters[id]?.waitingCount ?? 0
            )
            if let known = meters[id], known.limits == limits { meter = known }
            if let wait = meter.bytes.secondsToWait(at: now) {
                return ("\(limits.bytesPerSecond) bytes a second", wait)
            }
            if let wait = meter.requests.secondsToWait(at: now) {
                return ("\(limits.requestsPerSecond) requests a second", wait)
            }
            if limits.waitingRequests > 0, meter.waitingCount >= limits.waitingRequests {
                return ("\(limits.waitingRequests) concurrent requests", 1)
            }
            meter.requests.spend(1, at: now)
            meter.waitingCount += 1
            meters[id] = meter
            return nil
        }
        guard let excess else { return RateLimitTicket(id, self) }
        refusalCount.add(1, ordering: .relaxed)
        throw .limited(
            id.tokenAgent.map { "agent '\($0)'" } ?? "key \(id.key)", to: excess.limit, seconds: excess.seconds)
    }
}

/// One in-flight request of a rate-limited key. It counts against the concurrency limit until `finish` is called or the
/// response stream that holds the ticket ends.
public final class RateLimitTicket: Sendable {
    private let id: KeyRateLimiter.Subject
    private let owner: KeyRateLimiter
    private let isFinished = Atomic(false)

    fileprivate init(_ id: KeyRateLimiter.Subject, _ owner: KeyRateLimiter) {
        self.id = id
        self.owner = owner
    }

    deinit { finish() }

    /// Charges request or response bytes to the key's byte rate limit.
    public func spend(bytes: Int) { owner.meters.withLock { $0[id]?.bytes.spend(bytes, at: owner.clock()) } }

    /// Releases the request's concurrency slot. Calling it again has no effect.
    public func finish() {
        guard !isFinished.exchange(true, ordering: .relaxed) else { return }
        owner.meters.withLock { $0[id]?.waitingCount -= 1 }
    }
}
