import Logging
import Synchronization

/// Measures how long each claim to a lease has gone without renewal, and reports that through the log.
///
/// Every node measures on its monotonic clock, from the moment at which it saw the renewal. That is after the client
/// sent it, so the measured age is never too high. Followers measure too, so an election loses no time, and the leader
/// records ages periodically, so a restart loses little.
/// A lease thus ends even if every node restarts more often than its time to live.
public final class LeaseTimer: Sendable {
    private typealias Instant = ContinuousClock.Instant

    private struct Timing {
        var claim: LeaseClaim
        /// The latest moment at which the claim can have been renewed.
        var start: Instant
    }

    private struct State {
        /// The timing of each claim, by the log index of its last renewal.
        var timings: [UInt64: Timing] = [:]
        var firstExpiry: Instant?
        /// The applied index of the state that `timings` was read from.
        var index: UInt64 = 0
    }

    private static let tick = Duration.milliseconds(100)
    /// How often the leader records the ages of all claims.
    private static let recordingInterval = Duration.seconds(5)
    /// A smaller increase of a claim's age is not worth a log entry.
    private static let recordedStepMilliseconds: UInt64 = 500

    private let clock: @Sendable () -> ContinuousClock.Instant
    private let state = Mutex(State())

    public init(clock: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) { self.clock = clock }

    /// Whether any lease is held or awaited.
    public var isTiming: Bool { state.withLock { $0.firstExpiry != nil } }

    /// Runs until the task is cancelled.
    public func run(
        _ service: any MemoryService, _ activity: Activity, isLeader: @Sendable () -> Bool, logger: Logger
    ) async {
        var nextRecording = clock()
        var due: Instant?
        let listener = activity.makeListener()
        while await listener.wait(atLeast: Self.tick, atMost: due.map { $0 - clock() }) {
            due = nil
            do throws(ServiceError) {
                try await refresh(service)
                guard isLeader() else { continue }
                let isRecordingDue = clock() >= nextRecording
                if try await report(to: service, includingUnexpired: isRecordingDue), isRecordingDue {
                    nextRecording = clock() + Self.recordingInterval
                }
                due = state.withLock { $0.firstExpiry }.map { min($0, nextRecording) }
            } catch {
                due = clock()
                // This leader or the next one retries, and until then leases last longer.
                logger.debug("expiry of leases postponed: \(error)")
            }
        }
    }

    /// Starts timing the renewals that this node has applied since the last call.
    func refresh(_ service: any MemoryService) async throws(ServiceError) {
        if let changed = service.lastLeaseChange(), changed <= state.withLock({ $0.index }) { return }
        let (index, claims) = try await service.read { reader throws(StoreError) in
            (reader.appliedIndex, try reader.leaseClaims())
        }
        let now = clock()
        state.withLock { state in
            guard index > state.index else { return }
            var timings: [UInt64: Timing] = [:]
            for claim in claims {
                let start = min(now - .milliseconds(claim.ageMilliseconds), state.timings[claim.version]?.start ?? now)
                timings[claim.version] = Timing(claim: claim, start: start)
            }
            let expiries = timings.values.lazy.map { $0.start + .milliseconds($0.claim.ttlMilliseconds) }
            state = State(timings: timings, firstExpiry: expiries.min(), index: index)
        }
    }

    /// Ends the claims that have expired by this node's measurement.
    /// - Parameter includingUnexpired: Whether to record the ages of the other claims too.
    /// - Returns: Whether there was anything to report.
    @discardableResult
    func report(to service: any MemoryService, includingUnexpired: Bool = false) async throws(ServiceError) -> Bool {
        let now = clock()
        let reports = state.withLock { state -> [AgeLeasesCommand.Report] in
            guard let firstExpiry = state.firstExpiry, includingUnexpired || firstExpiry <= now else { return [] }
            return state.timings.values.compactMap { timing in
                let claim = timing.claim
                let age = UInt64(max(0, (now - timing.start) / .milliseconds(1)))
                let isRecorded = includingUnexpired && age >= claim.ageMilliseconds + Self.recordedStepMilliseconds
                guard isRecorded || age >= claim.ttlMilliseconds else { return nil }
                return AgeLeasesCommand.Report(number: claim.number, version: claim.version, ageMilliseconds: age)
            }
        }
        guard !reports.isEmpty else { return false }
        // The command needs no time of day, and zero never advances the time of the store.
        let envelope = CommandEnvelope(timeNanoseconds: 0, command: .ageLeases(AgeLeasesCommand(reports: reports)))
        _ = try await service.submit(envelope, timeoutMilliseconds: 5_000)
        try await refresh(service)
        return true
    }
}
