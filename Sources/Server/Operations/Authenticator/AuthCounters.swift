import Synchronization

/// An address that has sent requests without a key.
public struct KeylessCaller: Sendable {
    public var address: String
    /// The agent name that the caller last sent.
    public var name: String?
    public var requestCount = 0
    public var lastNanoseconds: Int64 = 0
}

/// This node's authentication mode and failure counts, for its status and metrics.
public struct AuthStatus: Sendable {
    public var mode: KeyRing.Mode
    /// Whether other machines can use this node without a key.
    public var isExposed: Bool
    /// The callers that would be rejected if keys were required, most recent first.
    public var keyless: [KeylessCaller]
    public var refusalCount: Int
    public var limitedCount: Int
    public var providers: [ProviderStatus]
    public var refusedTokens: [TokenRefusal]
}

/// Counts authentication failures, tracks keyless callers, and rate-limits invalid keys per address.
final class AuthCounters: Sendable {
    static let wrongKeysPerSecond = 100
    private static let addressesMax = 4_096
    private static let keylessMax = 64

    private let clock: @Sendable () -> ContinuousClock.Instant
    private let wrongKeys = Mutex([String: TokenBucket]())
    fileprivate let keyless = Mutex([String: KeylessCaller]())
    fileprivate let refusalCount = Atomic(0)

    init(clock: @escaping @Sendable () -> ContinuousClock.Instant) { self.clock = clock }

    func recordRefusal() { refusalCount.add(1, ordering: .relaxed) }

    /// Records an unknown key, and throws if the address exceeds its rate limit. Each unknown key costs a round trip to
    /// the leader. Valid keys from the same address are not affected.
    func recordWrongKey(from address: String?) throws(OperationError) {
        let address = address ?? "local"
        let now = clock()
        let wait = wrongKeys.withLock { all -> Int? in
            if all.count >= Self.addressesMax { all.removeAll() }
            var bucket = all[address] ?? TokenBucket(perSecond: Self.wrongKeysPerSecond, at: now)
            if let wait = bucket.secondsToWait(at: now) { return wait }
            bucket.spend(1, at: now)
            all[address] = bucket
            return nil
        }
        guard let wait else { return }
        recordRefusal()
        throw .limited("address \(address)", to: "\(Self.wrongKeysPerSecond) wrong API keys a second", seconds: wait)
    }

    func recordKeyless(_ caller: Caller, at nanoseconds: Int64) {
        let address = caller.address ?? "local"
        let name = caller.effectiveAgentID
        keyless.withLock { all in
            var seen = all[address] ?? KeylessCaller(address: address)
            seen.name = name ?? seen.name
            seen.lastNanoseconds = nanoseconds
            seen.requestCount += 1
            all[address] = seen
            guard all.count > Self.keylessMax,
                let oldest = all.values.min(by: { $0.lastNanoseconds < $1.lastNanoseconds })
            else { return }
            all[oldest.address] = nil
        }
    }
}

extension Authenticator {
    public var authStatus: AuthStatus {
        let ring = service.keyRing()
        let keyless: [KeylessCaller] =
            requiresAuthentication(ring) ? [] : authCounters.keyless.withLock { Array($0.values) }
        return AuthStatus(
            mode: requiresAuthentication(ring) ? .required : ring.mode,
            isExposed: options.auth.isExposed && !requiresAuthentication(ring),
            keyless: keyless.sorted { $0.lastNanoseconds > $1.lastNanoseconds },
            refusalCount: authCounters.refusalCount.load(ordering: .relaxed),
            limitedCount: rateLimiter.refusalCount.load(ordering: .relaxed),
            providers: providerStatus, refusedTokens: tokenRefusals.recent(at: options.clockNanoseconds()))
    }
}
