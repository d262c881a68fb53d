import Logging
import Synchronization

/// This node's copy of the providers' signing keys, by issuer. Callers share one fetch for each issuer.
final class SigningKeyCache: Sendable {
    struct KeySet {
        var keys: [JSONWebKey]
        /// Differs between any two fetches.
        var version: Int
        var expiry: ContinuousClock.Instant
    }

    /// The reason for a fetch, which decides how often one is made.
    enum Occasion { case creation, schedule, unknownKey }

    private struct Entry {
        var set: KeySet?
        var problem: String?
        var fetch: Task<Void, Never>?
        var nextScheduled: ContinuousClock.Instant
        var nextOnDemand: ContinuousClock.Instant
    }

    private static let refreshInterval = Duration.seconds(600)
    private static let retryInterval = Duration.seconds(5)
    private static let lifetime = Duration.seconds(86_400)

    private let entries = Mutex([String: Entry]())
    private let fetchCount = Atomic(0)
    private let clock: @Sendable () -> ContinuousClock.Instant
    private let logger: Logger

    init(clock: @escaping @Sendable () -> ContinuousClock.Instant, logger: Logger) {
        self.clock = clock
        self.logger = logger
    }

    /// The sets that have not expired.
    var sets: [String: KeySet] {
        entries.withLock { $0.compactMapValues(\.set) }.filter { clock() < $0.value.expiry }
    }

    /// Why the last fetch failed, or nil if it did not.
    func problem(of issuer: String) -> String? { entries.withLock { $0[issuer]?.problem } }

    /// Starts the fetches that are due, and drops the keys of other issuers when theirs would be.
    @discardableResult
    func refresh(_ issuers: Set<String>) -> [Task<Void, Never>] {
        entries.withLock { all in
            all = all.filter { issuers.contains($0.key) || $0.value.fetch != nil || clock() < $0.value.nextScheduled }
        }
        return issuers.compactMap { fetch($0, on: .schedule) }
    }

    /// Returns the running fetch or a new one, or nil if it is too early for another.
    func fetch(_ issuer: String, on occasion: Occasion) -> Task<Void, Never>? {
        let now = clock()
        return entries.withLock { all -> Task<Void, Never>? in
            var entry = all[issuer] ?? Entry(nextScheduled: now, nextOnDemand: now)
            if let running = entry.fetch { return running }
            guard occasion == .creation || now >= (occasion == .schedule ? entry.nextScheduled : entry.nextOnDemand)
            else { return nil }
            entry.fetch = Task { await self.load(issuer, on: occasion) }
            all[issuer] = entry
            return entry.fetch
        }
    }

    private func load(_ issuer: String, on occasion: Occasion) async {
        var set = KeySet?.none
        var problem = String?.none
        do {
            // An empty set replaces the old one too, because the provider has withdrawn those keys.
            let keys = try await ProviderDiscovery.keys(of: issuer)
            let version = fetchCount.add(1, ordering: .relaxed).newValue
            set = KeySet(keys: keys, version: version, expiry: clock() + Self.lifetime)
            if keys.isEmpty { problem = "its key set has no public key for \(JSONWebKey.usableKinds)" }
        } catch {
            problem = error.text
        }
        switch (self.problem(of: issuer), problem) {
        case (nil, let problem?): logger.warning("cannot get the signing keys of \(issuer): \(problem)")
        case (.some, nil): logger.notice("the signing keys of \(issuer) are available again")
        default: break
        }
        entries.withLock { all in
            guard var entry = all[issuer] else { return }
            entry.set = set ?? entry.set
            entry.problem = problem
            entry.fetch = nil
            entry.nextScheduled = clock() + (problem == nil ? Self.refreshInterval : Self.retryInterval)
            if occasion == .unknownKey { entry.nextOnDemand = clock() + Self.retryInterval }
            all[issuer] = entry
        }
    }
}
