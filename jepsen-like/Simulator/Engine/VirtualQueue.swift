import Raft

/// A serial queue of a simulated node. It runs tasks in submission order, each after a random delay.
///
/// The queue pauses with its machine and runs nothing after its process has ended.
public final class VirtualQueue: SerialQueue, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private let time: VirtualTime
    private let kind: VirtualTime.Kind
    private let node: UInt16
    private let latency: QueueLatency
    private var slot: UInt32 = 0
    private var tasks: [@Sendable () -> Void] = []
    private var head = 0
    private var lastNanoseconds: UInt64 = 0
    private var isRunning = false
    private var isAlive = true
    private var isPaused = false
    /// The number of tasks that became due during a pause.
    private var overdueCount = 0
    /// Called after every task.
    var afterTask: () -> Void = {}
    /// Returns whether the next task will sync, and therefore take `QueueLatency.syncNanoseconds`.
    var willSync: () -> Bool = { false }
    private var syncEndNanoseconds: UInt64?

    init(time: VirtualTime, kind: VirtualTime.Kind, node: NodeID, latency: QueueLatency) {
        self.time = time
        self.kind = kind
        self.node = UInt16(truncatingIfNeeded: node.rawValue)
        self.latency = latency
        slot = time.register(self)
    }

    /// Creates a standalone queue, for tests of a single component of a node.
    public convenience init(time: VirtualTime, delayNanosecondsMax: UInt64) {
        let load = QueueLatency(
            random: SplitMix64(seed: 1), processorNanosecondsMax: delayNanosecondsMax,
            applyNanosecondsMax: delayNanosecondsMax, diskNanosecondsMax: delayNanosecondsMax)
        self.init(time: time, kind: .core, node: NodeID(0), latency: load)
    }

    public func submit(_ work: @escaping @Sendable () -> Void) {
        guard isAlive else { return }
        tasks.append(work)
        lastNanoseconds = max(lastNanoseconds, time.nowNanoseconds &+ latency.nextNanoseconds(kind))
        time.push(at: lastNanoseconds, kind: kind, node: node, slot: slot)
    }

    func runNext() {
        guard isAlive else { return }
        guard !isPaused else {
            overdueCount += 1
            return
        }
        // `unstall` can leave more scheduled events than there are tasks.
        guard head < tasks.count else { return }
        if syncEndNanoseconds == nil, latency.syncNanoseconds > 0, willSync() {
            syncEndNanoseconds = time.nowNanoseconds &+ latency.syncNanoseconds
        }
        if let end = syncEndNanoseconds, time.nowNanoseconds < end {
            return time.push(at: end, kind: kind, node: node, slot: slot)
        }
        syncEndNanoseconds = nil
        let work = tasks[head]
        head += 1
        if head == tasks.count {
            tasks.removeAll(keepingCapacity: true)
            head = 0
        } else if head == 64 {
            tasks.removeSubrange(..<head)
            head = 0
        }
        isRunning = true
        work()
        isRunning = false
        if isAlive { afterTask() }
    }

    func pause() { isPaused = true }

    func resume() {
        guard isPaused, isAlive else { return }
        isPaused = false
        for _ in 0..<overdueCount { time.push(at: time.nowNanoseconds, kind: kind, node: node, slot: slot) }
        overdueCount = 0
    }

    /// Discards all pending tasks because the process has ended.
    func end() {
        isAlive = false
        tasks = []
        afterTask = {}
        time.unregister(slot: slot)
    }

    /// Simulates a hung disk: tasks submitted from now on run only after `nanoseconds` have passed.
    public func stall(forNanoseconds nanoseconds: UInt64) {
        lastNanoseconds = max(lastNanoseconds, time.nowNanoseconds &+ nanoseconds)
    }

    /// Ends a stall, so that waiting tasks run immediately.
    func unstall() {
        lastNanoseconds = time.nowNanoseconds
        for _ in head..<max(head, tasks.count) {
            time.push(at: lastNanoseconds, kind: kind, node: node, slot: slot)
        }
    }

    public func assertCurrent() {
        precondition(isRunning, "called from outside its lane")
    }
}

/// Draws the delays of one machine's queues, which model the speed of its processor and disk.
///
/// It has its own RNG stream, which no other machine may share.
public final class QueueLatency: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private var random: SplitMix64
    public var processorNanosecondsMax: UInt64
    public var applyNanosecondsMax: UInt64
    public var diskNanosecondsMin: UInt64
    public var diskNanosecondsMax: UInt64
    /// The time that a slow disk adds to every write of the log.
    public var syncNanoseconds: UInt64 = 0
    /// Whether one disk operation in a thousand takes twenty times as long.
    public var hasSlowDiskTail = false
    /// Multiplies processor and apply delays. It is 1 on a healthy machine and 10 to 100 under CPU contention.
    public var slowness: UInt64 = 1

    public init(
        random: SplitMix64, processorNanosecondsMax: UInt64, applyNanosecondsMax: UInt64,
        diskNanosecondsMin: UInt64 = 1,
        diskNanosecondsMax: UInt64
    ) {
        self.random = random
        self.processorNanosecondsMax = processorNanosecondsMax
        self.applyNanosecondsMax = applyNanosecondsMax
        self.diskNanosecondsMin = diskNanosecondsMin
        self.diskNanosecondsMax = diskNanosecondsMax
    }

    func nextNanoseconds(_ kind: VirtualTime.Kind) -> UInt64 {
        switch kind {
        case .log, .background:
            let nanoseconds = random.between(diskNanosecondsMin, max(diskNanosecondsMin, diskNanosecondsMax))
            return hasSlowDiskTail && random.chance(perThousand: 1) ? nanoseconds &* 20 : nanoseconds
        case .apply:
            return applyNanosecondsMax == 0 ? 0 : random.between(1, applyNanosecondsMax) &* slowness
        case .core, .timer, .delivery, .script:
            return processorNanosecondsMax == 0 ? 0 : random.between(1, processorNanosecondsMax) &* slowness
        }
    }
}
