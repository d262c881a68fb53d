import Foundation

/// Throttles the embedding backlog while writes keep the CPUs busy.
///
/// A low thread priority is not enough. It covers computing a vector, but every node also logs, applies and indexes the
/// vector on the same queues as client writes. Each pause is bounded, so the backlog makes progress under any load.
struct BacklogThrottle: Sendable {
    /// A sample of monotonic counters. Load is measured as the difference between two samples.
    struct Reading: Sendable {
        var time: ContinuousClock.Instant
        var appliedIndex: UInt64
        /// CPU ticks summed over all cores: those spent on normal-priority work, and the total.
        var ticks: (urgent: UInt64, all: UInt64)

        /// Whether both the write rate and the CPU load are high. Many writes on idle CPUs leave spare capacity, and
        /// the low thread priority already handles a machine that is busy with other work.
        func isUnderPressure(since before: Reading) -> Bool {
            guard appliedIndex > before.appliedIndex, ticks.all > before.ticks.all, ticks.urgent > before.ticks.urgent
            else { return false }
            let rate = Double(appliedIndex - before.appliedIndex) / ((time - before.time) / .seconds(1))
            return rate >= entriesPerSecondMin
                && 2 * (ticks.urgent - before.ticks.urgent) >= ticks.all - before.ticks.all
        }
    }

    private static let entriesPerSecondMin = 500.0
    /// A pause lasts at most this many times as long as the work before it.
    private static let pauseFactor = 15
    private static let pauseMax = Duration.seconds(5)
    /// How often the load is checked during a pause, so that the backlog resumes soon after writes subside.
    private static let slice = Duration.milliseconds(100)

    var read: @Sendable () -> Reading
    var rest: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }

    /// Runs one round of work, then pauses if more work remains and writes need the CPUs.
    /// - Parameter round: Returns whether more work may remain. This function returns the same value.
    func throttled(_ round: () async throws -> Bool) async throws -> Bool {
        var before = read()
        guard try await round() else { return false }
        var now = read()
        let end = now.time + min((now.time - before.time) * Self.pauseFactor, Self.pauseMax)
        while now.time < end, now.isUnderPressure(since: before) {
            try await rest(Self.slice)
            before = now
            now = read()
        }
        return true
    }

    /// - Parameter text: the beginning of Linux's /proc/stat: `cpu`, then the ticks in user mode, in user mode at low
    ///   priority, in the kernel, idle, waiting for a disk, and in two kinds of interrupts. Anything else gives zeros.
    static func ticks(in text: String) -> (urgent: UInt64, all: UInt64) {
        let counts = text.prefix { $0 != "\n" }.split(separator: " ").dropFirst().prefix(7).compactMap { UInt64($0) }
        guard counts.count == 7 else { return (0, 0) }
        return (counts[0] &+ counts[2] &+ counts[5] &+ counts[6], counts.reduce(0, &+))
    }
}

extension BacklogThrottle {
    /// Creates a throttle that samples /proc/stat. If that file is unreadable, it never pauses.
    init(appliedIndex: @escaping @Sendable () -> UInt64) {
        self.init(read: {
            var bytes = [UInt8](repeating: 0, count: 256)
            if let file = fopen("/proc/stat", "re") {
                _ = fread(&bytes, 1, 255, file)
                fclose(file)
            }
            let ticks = BacklogThrottle.ticks(in: String(decoding: bytes, as: UTF8.self))
            return Reading(time: .now, appliedIndex: appliedIndex(), ticks: ticks)
        })
    }
}
