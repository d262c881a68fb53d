import Foundation

/// Lets the backlog of vectors rest while writes keep the cores busy.
///
/// A low priority is not enough. It covers the computing of a vector, but every node also logs, applies and indexes it,
/// on the lanes that writes use. The rests are bounded, so the backlog moves on under any load.
struct BacklogPace: Sendable {
    /// Counters that only grow; what they say is in the difference of two readings.
    struct Reading: Sendable {
        var time: ContinuousClock.Instant
        var appliedIndex: UInt64
        /// Ticks of all cores of the machine: those spent on work of normal priority, and all of them.
        var ticks: (urgent: UInt64, all: UInt64)

        /// Both must hold: many writes on idle cores leave room, and a machine that is busy with something else is
        /// what the low priority is for.
        func isPressed(since before: Reading) -> Bool {
            guard appliedIndex > before.appliedIndex, ticks.all > before.ticks.all, ticks.urgent > before.ticks.urgent
            else { return false }
            let rate = Double(appliedIndex - before.appliedIndex) / ((time - before.time) / .seconds(1))
            return rate >= entriesPerSecondMin
                && 2 * (ticks.urgent - before.ticks.urgent) >= ticks.all - before.ticks.all
        }
    }

    private static let entriesPerSecondMin = 500.0
    /// A rest is at most so many times as long as the work before it.
    private static let restFactor = 15
    private static let restMax = Duration.seconds(5)
    /// So soon after the writes have subsided the backlog goes on.
    private static let slice = Duration.milliseconds(100)

    var read: @Sendable () -> Reading
    var rest: @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }

    /// Does one round of work, and rests afterwards if there is more and writes need the cores.
    /// - Parameter round: returns whether there may be more to do, and so does this.
    func paced(_ round: () async throws -> Bool) async throws -> Bool {
        var before = read()
        guard try await round() else { return false }
        var now = read()
        let end = now.time + min((now.time - before.time) * Self.restFactor, Self.restMax)
        while now.time < end, now.isPressed(since: before) {
            try await rest(Self.slice)
            (before, now) = (now, read())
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

extension BacklogPace {
    /// Where /proc/stat cannot be read, the backlog never rests.
    init(appliedIndex: @escaping @Sendable () -> UInt64) {
        self.init(read: {
            var bytes = [UInt8](repeating: 0, count: 256)
            if let file = fopen("/proc/stat", "re") {
                _ = fread(&bytes, 1, 255, file)
                fclose(file)
            }
            let ticks = BacklogPace.ticks(in: String(decoding: bytes, as: UTF8.self))
            return Reading(time: .now, appliedIndex: appliedIndex(), ticks: ticks)
        })
    }
}
