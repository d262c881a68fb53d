/// Measures how long a rising position, such as the applied index, takes to reach one target after another.
struct WaitTimer: Hashable, Sendable {
    private var start: UInt64 = 0
    private var target: UInt64 = 0
    /// The ticks spent waiting for the current target, or zero if there is nothing to wait for.
    private(set) var waitedTicks = 0
    private var previousTicks = 0
    /// The longest of the finished waits, each reduced by a quarter for every later one.
    private var peakTicks = 0
    /// The previous wait, if the current one followed it without a pause.
    private var carriedTicks = 0
    private var idleTicks = 0

    /// How long the work took last, or has taken so far if that is longer.
    var latestTicks: Int { max(waitedTicks, previousTicks) }
    /// How long the work has taken lately. One quick result among slow ones hardly lowers it.
    var recentTicks: Int { max(waitedTicks, peakTicks) }
    /// How far the position is behind. It does not drop to zero with each new target, but only on catching up.
    var lagTicks: Int { max(waitedTicks, carriedTicks) }

    /// - Parameters:
    ///   - next: The target to wait for once the current one is reached.
    ///   - memoryTicks: After this long without work, the finished waits no longer say anything about the next.
    mutating func tick(position: UInt64, next: UInt64, memoryTicks: Int = .max) {
        guard position >= target else {
            waitedTicks += 1
            return
        }
        idleTicks += 1
        if idleTicks >= memoryTicks {
            previousTicks = 0
            peakTicks = 0
        }
        if position > start {
            idleTicks = 0
            previousTicks = waitedTicks
            peakTicks = max(waitedTicks, peakTicks * 3 / 4)
        }
        start = position
        target = next
        carriedTicks = next > position ? waitedTicks : 0
        waitedTicks = next > position ? 1 : 0
    }
}
