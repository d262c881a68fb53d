import Logging
import MnemeStore
import Raft
import Retry
import Synchronization

/// Feeds a `TrustedTime` with this node's clock and uptime, and keeps it in the file `trusted-time`.
final class TrustedClock: Sendable {
    private static let fileName = "trusted-time"
    /// The pause between two saves doubles, so that a kill loses at most half of a short run's uptime.
    private static let savePauses = Duration.seconds(1)...Duration.seconds(300)

    private let clock: ClusterClock
    /// The suspending clock stands still while the machine sleeps, which is a gap like downtime.
    private let state: Mutex<(time: TrustedTime, readAt: SuspendingClock.Instant)>
    private let disk: PosixDisk
    private let queue: ThreadQueue
    private let logger: Logger

    /// - Parameter agreed: The store's time at the start, which is trusted if there is no file.
    init(
        _ clock: ClusterClock, agreed: AgreedTime, _ configuration: ServeConfiguration, disk: PosixDisk,
        queue: ThreadQueue, logger: Logger
    ) {
        self.clock = clock
        self.disk = disk
        self.queue = queue
        self.logger = logger
        let interval = configuration.collectSeconds
        // A damaged file counts as missing, like that of a release without it.
        let words = try? MarkFile.read(Self.fileName, disk: disk)
        // A new cluster has nothing to lose yet, whereas a node that joins has not seen the gaps of its cluster.
        let first = configuration.bootstrap.isJoining ? 0 : clock.wallNanoseconds()
        let time =
            words.flatMap { TrustedTime(intervalSeconds: interval, words: $0) }
            ?? TrustedTime(intervalSeconds: interval, trusted: agreed.agreedRound > 0 ? agreed.nanoseconds : first)
        state = Mutex((time, .now))
        // The next start must not take the time that this run agrees on for a trusted one.
        if words == nil { save() }
    }

    func read() -> TrustedTime.Times {
        state.withLock { state in
            let now = SuspendingClock.now
            let elapsed = now - exchange(&state.readAt, with: now)
            return state.time.advance(by: Int64(elapsed / .nanoseconds(1)), to: clock.wallNanoseconds())
        }
    }

    /// Saves the uptime until the task is cancelled, and once more then.
    func run() async {
        _ = read()
        var pause = Self.savePauses.lowerBound
        while await Task.pause(for: pause) {
            save()
            pause = min(pause * 2, Self.savePauses.upperBound)
        }
        save()
    }

    private func save() {
        _ = read()
        let words = state.withLock { $0.time.words }
        queue.submit { [disk, logger] in
            do throws(DiskError) { try MarkFile.write(Self.fileName, words, disk: disk) } catch {
                logger.warning(
                    "cannot save this node's uptime, so removals by age may be late after a restart: \(error)")
            }
        }
    }
}
