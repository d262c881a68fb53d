import HistoryCheckers
/// Looks at every node several times a second while a run goes, for the leader strip of the report, and compares what
/// nodes hold whenever two are seen at one index.
///
/// It waits at most a second for a node's answer.
import JSON
import Synchronization

public final class StandingWatch: Sendable {
    private static let interval = Duration.milliseconds(250)
    /// Beyond this, what clients waited for may have been their own process.
    private static let lagMax = Duration.milliseconds(200)
    private struct State {
        var last: [String: Standing] = [:]
        /// Digest by applied index, with the node that had it first.
        var digests: [UInt64: (digest: String, node: String)] = [:]
        var compared = 0
        var differences: [String] = []
        var longestLag = Duration.zero
    }
    private let bed: TestBed
    private let state = Mutex(State())

    public init(bed: TestBed) { self.bed = bed }

    public func run() async {
        while !bed.isOver {
            for standing in await bed.database.standings() {
                if let standing { note(standing) }
            }
            let begun = ContinuousClock.now
            guard await pause(Self.interval) else { return }
            // How late a timer comes says whether this process gets the processor when it wants it.
            let lag = ContinuousClock.now - begun - Self.interval
            state.withLock { $0.longestLag = max($0.longestLag, lag) }
        }
    }

    private func note(_ standing: Standing) {
        let hasChanged = state.withLock { state -> Bool in
            if let digest = standing.digest, standing.applied > 0 {
                if let other = state.digests[standing.applied] {
                    if other.node != standing.node { state.compared += 1 }
                    if other.digest != digest {
                        state.differences.append(
                            "at index \(standing.applied) node \(standing.node) and node \(other.node) hold different states"
                        )
                    }
                } else {
                    state.digests[standing.applied] = (digest, standing.node)
                }
            }
            let last = state.last.updateValue(standing, forKey: standing.node)
            return last?.role != standing.role || last?.term != standing.term
        }
        guard hasChanged else { return }
        bed.recorder.nemesis(
            "status",
            [
                "node": .string(standing.node), "role": .string(standing.role), "term": .integer(Int64(standing.term)),
                "commit": .integer(Int64(standing.committed)), "applied": .integer(Int64(standing.applied)),
            ])
        if standing.isLeader {
            bed.recorder.nemesis("leader", ["node": .string(standing.node), "term": .integer(Int64(standing.term))])
        }
    }

    public func judge() -> Judgement {
        var judgement = Judgement("states")
        let state = state.withLock { $0 }
        for difference in state.differences { judgement.violated(difference) }
        judgement.fact("states_compared", state.compared)
        if bed.mneme != nil { judgement.need(state.digests.count, "node that said what it holds") }
        judgement.fact("harness_lag_ms", Int(state.longestLag.milliseconds))
        if let remark = Self.remark(onLag: state.longestLag) {
            judgement.facts.append(("availability_figures", .string(remark)))
        }
        return judgement
    }

    /// Said beside the verdicts and no doubt of any: whether a promise held does not depend on how fast clients were.
    static func remark(onLag lag: Duration) -> String? {
        guard lag > lagMax else { return nil }
        return "not to be relied on: this process itself had to wait \(lag.milliseconds) ms for a processor"
    }
}
