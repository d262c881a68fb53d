import Logging
import MnemeStore
import Raft
import Retry
import Service

/// Garbage-collects expired memories and records, purges old archived ones, and trims the history.
///
/// The leader proposes each removal as an ordinary write, so that every node removes the same rows at the same index. A
/// node never removes rows on its own, and each proposed command must be quick to apply.
struct Housekeeping: Sendable {
    struct Options: Sendable {
        /// The interval between passes.
        var intervalSeconds: Int64 = 1_800
        var archivesOnCollect = true
        /// Archived memories older than this many days are purged; nil keeps them.
        var archiveDaysMax: Int64?
        var step: RemovalStep
    }
    private static let batch = 500
    /// The delay after start-up, and between checks while the cluster has no agreed time.
    private static let shortPauseSeconds: Int64 = 10
    private static let firstPause = Duration.milliseconds(100)
    /// Passes are skipped if a majority of the nodes last agreed on the time longer ago than this. The nodes normally
    /// compare their clocks more often.
    private static let agreementNanosecondsMax: UInt64 = 900 * 1_000_000_000
    private static let nanosecondsPerDay: Int64 = 86_400_000_000_000

    let service: ReplicatedMemoryService
    let options: Options
    let isLeader: @Sendable () -> Bool
    let clock: ClusterClock
    let logger: Logger

    /// Runs until the task is cancelled. The first pass comes as soon as the time is agreed, because a node that starts on
    /// demand may run for only a second.
    func run() async {
        let shortPause = Duration.seconds(min(options.intervalSeconds, Self.shortPauseSeconds))
        var pause = Self.firstPause
        var isFirstPass = true
        var hasWarned = false
        while true {
            guard await Task.pause(for: pause) else { return }
            let isStarting = pause < shortPause
            pause = min(pause * 2, shortPause)
            guard isTimeAgreed else {
                if isLeader(), !hasWarned, !isStarting {
                    logger.warning(
                        """
                        garbage collection and archive purging are paused: no majority of the nodes' clocks agrees on \
                        the time
                        """
                    )
                    hasWarned = true
                }
                continue
            }
            if isLeader() { await pass(isFirst: isFirstPass) } else if isStarting { continue }
            pause = .seconds(options.intervalSeconds)
            isFirstPass = false
            hasWarned = false
        }
    }

    /// Removes the rows of expired and deleted records until the task is cancelled. It checks every second while
    /// any are about to expire, because reads have to pass over those rows, and pauses after each step for as long as it
    /// took.
    func collectRecords() async {
        var pause = Duration.seconds(1)
        var expectsWork = false
        let listener = service.context.activity.makeListener()
        while await listener.wait(atLeast: pause, atMost: expectsWork ? .zero : nil) {
            pause = .seconds(1)
            expectsWork = isLeader()
            guard expectsWork else { continue }
            let start = ContinuousClock.now
            let now = clock.wallNanoseconds()
            let includesExpired = isTimeAgreed
            var context = ReadContext(name: "collect records")
            context.skipsOpenTransaction = true
            do throws(ServiceError) {
                let soon = Timestamp.adding(seconds: 2 * FolderWatch.silenceMax.components.seconds, to: now)
                let (hasWork, hasWorkSoon) = try await service.read(context, in: nil) {
                    reader throws(StoreError) -> (Bool, Bool) in
                    guard try reader.hasRecordsToCollect(at: soon) else { return (false, false) }
                    return (try reader.hasRecordsToCollect(at: includesExpired ? now : nil), true)
                }
                expectsWork = hasWorkSoon
                guard hasWork else { continue }
                let envelope = CommandEnvelope(
                    timeNanoseconds: now, command: .collectRecords(.init(includesExpired: includesExpired)))
                if try await service.submit(envelope, timeoutMilliseconds: 10_000).outcome != .counted(0) {
                    pause = max(.now - start, .milliseconds(50))
                }
            } catch {
                logger.debug("removal of absent records postponed: \(error)")
            }
        }
    }

    private var isTimeAgreed: Bool {
        clock.agreementAgeNanoseconds.map { $0 < Self.agreementNanosecondsMax } ?? false
    }

    /// - Parameter isFirst: The clock may have been wrong since start-up. The first pass therefore removes permanently only
    ///   what was due at a write that is at least one interval old.
    private func pass(isFirst: Bool) async {
        let now = clock.wallNanoseconds()
        do throws(ServiceError) {
            // Collecting comes last, because a full disk may refuse it.
            try await trimHistory(at: now)
            let latest = Timestamp.adding(seconds: -options.intervalSeconds, to: now)
            let trusted =
                isFirst
                ? try await service.read { reader throws(StoreError) in try reader.lastChangeTime(upTo: latest) } : now
            if let trusted { try await purge(dueBy: trusted, at: now) }
            if let due = options.archivesOnCollect ? now : trusted { try await collect(dueBy: due, at: now) }
        } catch {
            // This leader or the next one retries; nothing depends on when it happens.
            logger.notice("housekeeping postponed: \(error)")
        }
    }

    private func collect(dueBy due: Int64, at now: Int64) async throws(ServiceError) {
        let at = Timestamp.text(nanoseconds: due)
        var total = 0
        while try await service.read({ reader throws(StoreError) in try reader.hasExpired(at: at) }) {
            let command = CollectCommand(at: at, archives: options.archivesOnCollect, countMax: Self.batch)
            var envelope = CommandEnvelope(timeNanoseconds: now, command: .collect(command))
            var commandOptions = CommandOptions()
            commandOptions.step = options.step
            envelope.options = commandOptions
            let committed = try await service.submit(envelope, timeoutMilliseconds: 10_000)
            if case .unfinished(let count, _) = committed.outcome {
                total += count
                continue
            }
            guard case .counted(let count) = committed.outcome, count > 0 else { break }
            total += count
        }
        if total > 0 { logger.info("collected \(total) expired memories") }
    }

    private func trimHistory(at now: Int64) async throws(ServiceError) {
        while try await service.read({ reader throws(StoreError) in try reader.hasExpiredHistory(atNanoseconds: now) })
        {
            let envelope = CommandEnvelope(timeNanoseconds: now, command: .trimHistory(TrimHistoryCommand()))
            if try await service.submit(envelope, timeoutMilliseconds: 10_000).outcome == .counted(0) { return }
        }
    }

    private func purge(dueBy due: Int64, at now: Int64) async throws(ServiceError) {
        guard let days = options.archiveDaysMax else { return }
        let (age, overflow) = days.multipliedReportingOverflow(by: Self.nanosecondsPerDay)
        guard !overflow else { return }
        let before = Timestamp.text(nanoseconds: due.subtractingSaturated(age))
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
