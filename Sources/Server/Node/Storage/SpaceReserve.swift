import MnemeStore
import Raft
import Service
import Synchronization

/// Refuses writes that add data while the disk still has room for the commands that remove data.
///
/// Raft cannot tell commands apart, and refuses all of them at half the low watermark. The node that receives a write
/// therefore decides by its own disk. Equal disks fill together, so all nodes then keep their reserve.
///
/// Near the watermark, the store also truncates its write-ahead file at checkpoints, and merges the full-text index as
/// soon as 1/64 of its memories have gone. If free space shrinks further, the node goes through these stages:
///
/// 1. Less than 1.5 low watermarks plus a segment is free, or something is waiting for space. The node compacts the log
///    to half a segment, and removes snapshots that are not in transit.
/// 2. Less than half the low watermark (`storageLowBytes`) is free, or the disk has refused a segment or a transaction.
///    The node accepts no command and no snapshot. A leader refuses proposals with `diskFull` and transfers leadership,
///    and a follower acknowledges only part of an append. Clients get 503 once no majority has space.
/// 3. The same, and the other nodes have continued writing. The node accepts another 32 entries of up to 512 bytes, and
///    then stays behind. If a second node of three fails, writes and membership changes wait, and after a leader change
///    so do all linearizable reads.
/// 4. Nothing is free, or a quota is exhausted. A transaction that fails is rolled back, the reserve segment is
///    removed, and the entries are retried at least once a second. Stale reads continue, unless acknowledged writes
///    were waiting for their commit. A checkpoint syncs the write-ahead file instead, which is equally durable.
///
/// From stage 2 on, the node still writes votes, terms, truncations, configurations, a leader's first entry, and
/// entries that it had already accepted. They go into the current segment, the spare and the reserve, which at 64 MiB
/// holds about 700 000 votes. After that an append waits, and nothing is acknowledged. The node makes a checkpoint
/// every second, so that whole segments can be freed.
final class SpaceReserve: Sendable {
    private struct State {
        /// The cost of the admitted writes that this node has not applied yet.
        var pendingBytes = 0
        /// The cost that may be admitted until `creditEnd` without measuring again, which takes system calls.
        var creditBytes = 0
        var creditEnd = ContinuousClock.now
        var isLow = false
        /// The space that a forget needs, if one has begun below half the low watermark during this shortage.
        var forgetNeedsBytes: Int?
    }

    private static let advice = """
        Removals still work, and `mneme doctor` shows what takes the space. Drop history with \
        `mneme retention --history 0s` (none is kept until you set the time back), memories with \
        `mneme forget --namespace NAME` and then `mneme archive purge --namespace NAME` (repeat both if the first \
        stops), or records with `mneme records erase NAME --no-wait`
        """

    private let budget: StorageBudget
    private let store: MemoryStore
    private let gauges: NodeGauges
    private let state = Mutex(State())

    init(budget: StorageBudget, store: MemoryStore, gauges: NodeGauges) {
        self.budget = budget
        self.store = store
        self.gauges = gauges
    }

    /// The space that is left and the space that writes need, or nil if there is enough.
    var shortage: DiskSpace? {
        let available = availableBytes
        return available < budget.lowMarkBytes ? Self.space(available, needed: budget.lowMarkBytes) : nil
    }

    /// A compacted log alternates between one segment and two, so the second never counts as available.
    private var availableBytes: Int {
        let secondSegment = gauges.current.logBytes > budget.segmentBytes ? 0 : budget.segmentBytes
        return Int(store.availableBytes ?? .max) - secondSegment
    }

    /// Returns the largest step of a forget that fits.
    func forgetStepBytes(atMost bytes: Int) -> Int {
        availableBytes < budget.lowMarkBytes / 2 ? min(bytes, max(1, budget.lowMarkBytes / 16)) : bytes
    }

    /// Admits a command or throws.
    /// - Returns: its cost, to be passed to `release` when the write has ended.
    func admit(_ envelope: CommandEnvelope, commandBytes: Int) throws(ServiceError) -> Int {
        switch envelope.command.spaceUse {
        case .frees: return 0
        case .prepares:
            let available = availableBytes
            let needed = neededBytes(toPrepare: envelope, available: available)
            guard available < needed else { return 0 }
            throw .overloaded(
                reason: """
                    this node's disk is nearly full (\(Self.space(available, needed: needed).summary)), and this request \
                    needs space before it frees any. Run `mneme archive purge --namespace NAME`, \
                    `mneme retention --history 0s` or `mneme erase ID --no-wait`, and repeat it
                    """)
        case .adds:
            // Indexes and history take about as much again as the command's own data.
            let cost = 2 * commandBytes + 512
            guard let space = state.withLock({ take(cost, from: &$0) }) else { return cost }
            throw .overloaded(
                reason: "this node's disk is nearly full (\(space.summary)), so new data is refused. \(Self.advice)")
        }
    }

    func release(_ cost: Int) { state.withLock { $0.pendingBytes -= cost } }

    /// A disk can be below half the low watermark with nothing to purge, for example if an earlier release filled it.
    /// A forget then gets a small allowance, once, which each purge earns back.
    private func neededBytes(toPrepare envelope: CommandEnvelope, available: Int) -> Int {
        let mark = budget.lowMarkBytes
        guard case .forget = envelope.command else { return mark / 2 }
        return state.withLock { state in
            if state.forgetNeedsBytes == nil, available < mark / 2, envelope.options?.step?.cursor == nil {
                // With less, the log might not resume after a pause, and would refuse the purge too.
                state.forgetNeedsBytes = max(available - mark / 16, mark / 8 * 3)
            }
            return state.forgetNeedsBytes ?? mark / 2
        }
    }

    /// - Returns: the shortage, if the write does not fit.
    private func take(_ cost: Int, from state: inout State) -> DiskSpace? {
        if state.creditBytes < cost || ContinuousClock.now >= state.creditEnd {
            let available = availableBytes
            let mark = budget.lowMarkBytes
            // Small writes may cross the mark, so that the node reports a shortage by the time it refuses them.
            let needed = mark + max(0, state.pendingBytes + cost - mark / 8)
            if state.isLow != (available < mark) {
                state.isLow.toggle()
                let text = state.isLow ? "is nearly full, so new data is refused. \(Self.advice)" : "has room again"
                gauges.problems.log("the database's disk \(text)", state.isLow)
            }
            state.creditBytes = min(available - needed, mark / 32)
            state.creditEnd = .now + .milliseconds(100)
            guard available >= needed else { return Self.space(available, needed: needed) }
        }
        state.forgetNeedsBytes = nil
        state.creditBytes -= cost
        state.pendingBytes += cost
        return nil
    }

    private static func space(_ available: Int, needed: Int) -> DiskSpace {
        DiskSpace(freeBytes: UInt64(clamping: available), wantedBytes: UInt64(clamping: needed), isLow: true)
    }
}
