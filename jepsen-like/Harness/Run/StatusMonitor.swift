import HistoryCheckers
import JSON
import Synchronization

/// Polls the status of every node several times per second during a run.
///
/// It records role changes for the report's leadership chart, and compares state digests whenever two nodes are seen at
/// the same applied index. It waits at most one second for a node's response.
public final class StatusMonitor: Sendable {
    private static let interval = Duration.milliseconds(250)
    /// If the harness's own timers are later than this, client latencies may be due to the harness instead of the
    /// cluster.
    private static let lagMax = Duration.milliseconds(200)
    private struct Position: Hashable {
        var shard: Range<Int>
        var applied: UInt64
    }
    private struct State {
        var last: [String: ReplicaStatus] = [:]
        /// The digest at each position, with the node that reported it first.
        var digests: [Position: (digest: String, node: String)] = [:]
        var compared = 0
        var differences: [String] = []
        var longestLag = Duration.zero
    }
    private let bed: TestBed
    private let state = Mutex(State())

    public init(bed: TestBed) { self.bed = bed }

    /// Polls until the run is over or the task is cancelled.
    public func run() async {
        while !bed.isOver {
            let statuses = await bed.database.statuses()
            for shard in bed.database.shards {
                for case let status? in statuses[shard] { record(status, in: shard) }
            }
            let begun = ContinuousClock.now
            guard await pause(Self.interval) else { return }
            // Timer lateness shows whether this process is short of CPU time.
            let lag = ContinuousClock.now - begun - Self.interval
            state.withLock { $0.longestLag = max($0.longestLag, lag) }
        }
    }

    private func record(_ status: ReplicaStatus, in shard: Range<Int>) {
        let position = Position(shard: shard, applied: status.applied)
        let hasChanged = state.withLock { state -> Bool in
            if let digest = status.digest, status.applied > 0 {
                if let other = state.digests[position] {
                    if other.node != status.node { state.compared += 1 }
                    if other.digest != digest {
                        state.differences.append(
                            """
                            at index \(status.applied) node \(status.node) and node \(other.node) hold different states
                            """
                        )
                    }
                } else {
                    state.digests[position] = (digest, status.node)
                }
            }
            let last = state.last.updateValue(status, forKey: status.node)
            return last?.role != status.role || last?.term != status.term
        }
        guard hasChanged else { return }
        bed.recorder.nemesis(
            "status",
            [
                "node": .string(status.node), "role": .string(status.role), "term": .integer(Int64(status.term)),
                "commit": .integer(Int64(status.committed)), "applied": .integer(Int64(status.applied)),
            ])
        if status.isLeader {
            bed.recorder.nemesis("leader", ["node": .string(status.node), "term": .integer(Int64(status.term))])
        }
    }

    /// Whether two nodes were seen at the same applied index.
    var hasCompared: Bool { state.withLock { $0.compared > 0 } }

    /// Reports any nodes that had different digests at the same applied index.
    public func check() -> CheckResult {
        var judgement = CheckResult("states")
        let state = state.withLock { $0 }
        for difference in state.differences { judgement.addViolation(difference) }
        judgement.addStatistic("states_compared", state.compared)
        if bed.mneme != nil { judgement.requireAny(state.digests.count, "node that reported its state digest") }
        judgement.addStatistic("harness_lag_ms", Int(state.longestLag.milliseconds))
        if let remark = Self.remark(onLag: state.longestLag) {
            judgement.statistics.append(("availability_figures", .string(remark)))
        }
        return judgement
    }

    /// Returns a warning if the harness lagged. It does not make the run inconclusive, because correctness does not
    /// depend on client speed.
    static func remark(onLag lag: Duration) -> String? {
        guard lag > lagMax else { return nil }
        return "unreliable: the harness itself waited \(lag.milliseconds) ms for a CPU"
    }
}
