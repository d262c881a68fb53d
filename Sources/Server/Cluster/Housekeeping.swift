import Logging
import Raft
import Service
import StateMachine

/// What the cluster does by itself: expired memories are collected, old archives purged. The leader proposes it, like
/// any other writer, so that every node removes the same rows at the same index.
///
/// A node never removes anything on its own, and each proposed command must be quick to apply.
struct Housekeeping: Sendable {
    struct Options: Sendable {
        /// Pause between two looks.
        var intervalSeconds: Int64 = 1_800
        var archivesOnCollect = true
        /// Archived memories older than this many days are purged; nil keeps them.
        var archiveDaysMax: Int64?
        var step: RemovalStep
    }
    private static let batch = 500
    /// Clocks are compared more often than this.
    private static let agreementNanosecondsMax: UInt64 = 900 * 1_000_000_000
    private static let nanosecondsPerDay: Int64 = 86_400_000_000_000

    let service: MemoryCluster
    let options: Options
    let isLeader: @Sendable () -> Bool
    let clock: ClusterClock
    let logger: Logger

    /// Until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            do { try await Task.sleep(for: .seconds(options.intervalSeconds)) } catch { return }
            guard isLeader(), service.hasBaseline(), isTimeAgreed() else { continue }
            do throws(ServiceError) {
                try await collect()
                try await purge()
            } catch {
                // Whoever leads next tries again; nothing depends on when it happens.
                logger.notice("housekeeping was put off: \(error)")
            }
        }
    }

    /// Whether there is a time to go by: what is gone by a wrong clock is gone for good.
    private func isTimeAgreed() -> Bool {
        guard service.featureLevel() >= FeatureLevel.changes else { return true }
        if let age = clock.agreementAgeNanoseconds, age < Self.agreementNanosecondsMax { return true }
        logger.warning("nothing is collected or purged: no majority of the nodes' clocks agrees on the time")
        return false
    }

    /// - Returns: memories collected.
    @discardableResult
    func collect() async throws(ServiceError) -> Int {
        let now = clock.wallNanoseconds()
        let at = Timestamp.text(nanoseconds: now)
        var total = 0
        while try await service.read({ reader throws(StoreError) in try reader.hasExpired(at: at) }) {
            let command = CollectCommand(at: at, archives: options.archivesOnCollect, countMax: Self.batch)
            var envelope = CommandEnvelope(timeNanoseconds: now, command: .collect(command))
            if service.featureLevel() >= FeatureLevel.rules { envelope.terms = CommandTerms() }
            envelope.terms?.step = options.step
            let committed = try await service.submit(envelope, timeoutMilliseconds: 10_000)
            if case .unfinished(let count, _) = committed.outcome {
                total += count
                continue
            }
            guard case .counted(let count) = committed.outcome, count > 0 else { break }
            total += count
        }
        if total > 0 { logger.info("collected \(total) expired memories") }
        return total
    }

    private func purge() async throws(ServiceError) {
        guard let days = options.archiveDaysMax else { return }
        let now = clock.wallNanoseconds()
        let (age, overflow) = days.multipliedReportingOverflow(by: Self.nanosecondsPerDay)
        guard !overflow else { return }
        let before = Timestamp.text(nanoseconds: now.subtractingSaturated(age))
        var total = 0
        let batch = min(Self.batch, options.step.rowsMax)
        while true {
            let command = PurgeCommand(archivedBefore: before, countMax: batch)
            let committed = try await service.submit(
                CommandEnvelope(timeNanoseconds: now, command: .purge(command)), timeoutMilliseconds: 10_000)
            guard case .counted(let count) = committed.outcome else { break }
            total += count
            if count < batch { break }
        }
        if total > 0 { logger.info("purged \(total) archived memories") }
    }
}
