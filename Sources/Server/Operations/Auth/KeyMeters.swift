// What each key has used of its limits on this node. A key without limits is not counted.

import Synchronization

/// An allowance that grows evenly, and holds what one second brings.
struct Allowance {
    private let perSecond: Double
    private var left: Double
    private var at: ContinuousClock.Instant

    init(perSecond: Int, at now: ContinuousClock.Instant) {
        (self.perSecond, left, at) = (Double(perSecond), Double(perSecond), now)
    }

    /// - Returns: nil when something is left, or there is no limit.
    mutating func secondsToWait(at now: ContinuousClock.Instant) -> Int? {
        spend(0, at: now)
        return perSecond <= 0 || left >= 1 ? nil : Int(((1 - left) / perSecond).rounded(.up))
    }

    /// The size of an answer is known only afterwards, so the allowance can be overdrawn.
    mutating func spend(_ amount: Int, at now: ContinuousClock.Instant) {
        let seconds: Double = at.duration(to: now) / .seconds(1)
        (left, at) = (min(perSecond, left + max(0, seconds) * perSecond) - Double(amount), max(at, now))
    }
}

final class KeyMeters: Sendable {
    fileprivate struct Meter {
        var limits: AccessKey.Limits
        var requests: Allowance
        var bytes: Allowance
        var waitingCount = 0
    }

    private static let metersMax = 20_000

    fileprivate let meters = Mutex([KeyID: Meter]())
    fileprivate let clock: @Sendable () -> ContinuousClock.Instant
    let refusalCount = Atomic(0)

    init(clock: @escaping @Sendable () -> ContinuousClock.Instant) { self.clock = clock }

    func ticket(for permit: Permit) throws(OperationError) -> KeyTicket? {
        let limits = permit.key.limits
        let id = permit.id
        guard limits != AccessKey.Limits() else { return nil }
        let now = clock()
        let excess = meters.withLock { meters -> (limit: String, seconds: Int)? in
            // There are more meters than keys only when keys have come and gone.
            if meters.count >= Self.metersMax { meters = meters.filter { $0.value.waitingCount > 0 } }
            var meter = Meter(
                limits: limits, requests: Allowance(perSecond: limits.requestsPerSecond, at: now),
                bytes: Allowance(perSecond: limits.bytesPerSecond, at: now), waitingCount: meters[id]?.waitingCount ?? 0
            )
            if let known = meters[id], known.limits == limits { meter = known }
            if let wait = meter.bytes.secondsToWait(at: now) {
                return ("\(limits.bytesPerSecond) bytes a second", wait)
            }
            if let wait = meter.requests.secondsToWait(at: now) {
                return ("\(limits.requestsPerSecond) requests a second", wait)
            }
            if limits.waitingRequests > 0, meter.waitingCount >= limits.waitingRequests {
                return ("\(limits.waitingRequests) waiting requests", 1)
            }
            meter.requests.spend(1, at: now)
            meter.waitingCount += 1
            meters[id] = meter
            return nil
        }
        guard let excess else { return KeyTicket(id, self) }
        refusalCount.add(1, ordering: .relaxed)
        throw .limited("key \(id)", to: excess.limit, seconds: excess.seconds)
    }
}

/// One request of a key with limits. It counts as waiting until `finish`, or until the stream that holds it has ended.
public final class KeyTicket: Sendable {
    private let id: KeyID
    private let owner: KeyMeters
    private let isFinished = Atomic(false)

    fileprivate init(_ id: KeyID, _ owner: KeyMeters) {
        self.id = id
        self.owner = owner
    }

    deinit { finish() }

    public func spend(bytes: Int) { owner.meters.withLock { $0[id]?.bytes.spend(bytes, at: owner.clock()) } }

    public func finish() {
        guard !isFinished.exchange(true, ordering: .relaxed) else { return }
        owner.meters.withLock { $0[id]?.waitingCount -= 1 }
    }
}
