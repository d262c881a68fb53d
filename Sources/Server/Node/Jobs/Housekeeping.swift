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
    /// The delay after start-up, and between checks while the cluster has no agreed time.
    private static let shortPauseSeconds: Int64 = 10
    private static let firstPause = Duration.milliseconds(100)
    /// Passes are skipped if a majority of the nodes last agreed on the time longer ago than this. The nodes normally
    /// compare their clocks more often.
    private static let agreementNanosecondsMax: UInt64 = 900 * 1_000_000_000

    let service: ReplicatedMemoryService
    /// The interval between passes.
    let intervalSeconds: Int64
    let options: TimedRemoval.Options
    let isLeader: @Sendable () -> Bool
    let clock: ClusterClock
    let trustedClock: TrustedClock
    let logger: Logger

    /// Runs until the task is cancelled. The first pass comes as soon as the time is agreed, because a node that starts on
    /// demand may run for only a second.
    func run() async {
        let shortPause = Duration.seconds(min(intervalSeconds, Self.shortPauseSeconds))
        var pause = Self.firstPause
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
            if isLeader() { await pass() } else if isStarting { continue }
            pause = .seconds(intervalSeconds)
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
            let times = trustedClock.read()
            let removal = isTimeAgreed ? TimedRemoval.records : .deletedRecords
            var context = ReadContext(name: "collect records")
            context.skipsOpenTransaction = true
            do throws(ServiceError) {
                let soon = Timestamp.adding(seconds: 2 * FolderWatch.silenceMax.components.seconds, to: times.trusted)
                let (envelope, hasWorkSoon) = try await service.read(context, in: nil) {
                    reader throws(StoreError) -> (CommandEnvelope?, Bool) in
                    guard try reader.hasRecordsToCollect(at: soon) else { return (nil, false) }
                    return (try removal.nextCommand(reader, options, at: times), true)
                }
                expectsWork = hasWorkSoon
                guard let envelope else { continue }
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

    private func pass() async {
        let times = trustedClock.read()
        do throws(ServiceError) {
            _ = try await remove(.history, at: times)
            let purged = try await remove(.archive, at: times)
            if purged > 0 { logger.info("purged \(purged) archived memories") }
            // Collecting comes last, because a full disk may refuse it.
            let collected = try await remove(.memories, at: times)
            if collected > 0 { logger.info("collected \(collected) expired memories") }
        } catch {
            // This leader or the next one retries; nothing depends on when it happens.
            logger.notice("housekeeping postponed: \(error)")
        }
    }

    /// - Returns: The number of removed rows.
    private func remove(_ removal: TimedRemoval, at times: TrustedTime.Times) async throws(ServiceError) -> Int {
        var total = 0
        while let envelope = try await service.read({ reader throws(StoreError) in
            try removal.nextCommand(reader, options, at: times)
        }) {
            switch try await service.submit(envelope, timeoutMilliseconds: 10_000).outcome {
            case .unfinished(let count, _): total += count
            case .counted(let count) where count > 0: total += count
            default: return total
            }
        }
        return total
    }
}
