/// Decides who a caller is, from its API key, token or client certificate.
///
/// It owns the rate limits, the counts of refusals, and the caches of tokens and signing keys. It may read the key ring,
/// wait for a read barrier and ask `FleetView`, and it never writes to the store.
public final class Authenticator: Sendable {
    let service: any MemoryService
    let fleetView: FleetView
    let options: OperationOptions
    let barrier: ReadBarrier
    let rateLimiter: KeyRateLimiter
    let authCounters: AuthCounters
    let verifiedTokens = VerifiedTokens()
    let tokenRefusals = TokenRefusals()
    let signingKeys: SigningKeyCache

    public init(service: any MemoryService, fleetView: FleetView, options: OperationOptions = OperationOptions()) {
        self.service = service
        self.fleetView = fleetView
        self.options = options
        barrier = ReadBarrier(service: service, options: options)
        rateLimiter = KeyRateLimiter(clock: options.monotonicClock)
        authCounters = AuthCounters(clock: options.monotonicClock)
        signingKeys = SigningKeyCache(clock: options.monotonicClock, logger: options.logger)
    }
}
