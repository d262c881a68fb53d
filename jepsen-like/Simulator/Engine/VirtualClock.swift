import Raft

/// The monotonic and wall clocks of one simulated machine. Both can drift, and the wall clock can be stepped.
///
/// Both are functions of virtual time. Stepping the wall clock never moves the monotonic clock.
public final class VirtualClock: Clock, @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private let time: VirtualTime
    private let node: UInt16
    /// The virtual time of the last drift change, at which the monotonic clock read `monotonicAtAnchor`.
    private var anchorNanoseconds: UInt64 = 0
    private var monotonicAtAnchor: UInt64
    private var wallOffsetNanoseconds: Int64 = 0
    /// The drift in parts per million. Positive values run fast, and negative values run slow.
    public private(set) var driftPerMillion: Int64

    public init(time: VirtualTime, node: NodeID, bootNanoseconds: UInt64 = 0, driftPerMillion: Int64 = 0) {
        self.time = time
        self.node = UInt16(truncatingIfNeeded: node.rawValue)
        self.monotonicAtAnchor = bootNanoseconds
        self.driftPerMillion = driftPerMillion
    }

    public func monotonicNanoseconds() -> UInt64 {
        let passed = Int64(time.nowNanoseconds - anchorNanoseconds)
        return monotonicAtAnchor &+ UInt64(passed + passed / 1_000_000 * driftPerMillion)
    }

    public func wallNanoseconds() -> Int64 {
        1_700_000_000_000_000_000 + Int64(monotonicNanoseconds()) + wallOffsetNanoseconds
    }

    public func after(nanoseconds: UInt64, on queue: any SerialQueue, _ work: @escaping @Sendable () -> Void) {
        let delay = Int64(nanoseconds) - Int64(nanoseconds) / 1_000_000 * driftPerMillion
        if let queue = queue as? VirtualQueue {
            time.scheduleTimer(afterNanoseconds: UInt64(delay), on: queue, node: node, work)
        } else {
            time.scheduleTimer(afterNanoseconds: UInt64(delay), on: nil, node: node) { queue.submit(work) }
        }
    }

    /// Changes the drift from now on, without making the clock jump.
    public func setDrift(perMillion: Int64) {
        monotonicAtAnchor = monotonicNanoseconds()
        anchorNanoseconds = time.nowNanoseconds
        driftPerMillion = perMillion
    }

    /// Steps the wall clock forwards or backwards.
    public func stepWall(byNanoseconds step: Int64) { wallOffsetNanoseconds += step }
}
