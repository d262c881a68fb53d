import Synchronization

/// What goes wrong in a simulated fleet at the moment.
final class Faults: Sendable {
    typealias Action = @Sendable () async -> Void

    struct State {
        /// The share of messages and proposals that are lost or very late.
        var percent = 0
        /// The share of a move's steps and pages that arrive in a later phase, or arrive again then.
        var movePercent = 0
        /// Whether all steps and pages arrive late, except those that an abort needs.
        var stallsMoves = false
        /// The shards that have no majority, and that no other shard can reach.
        var stoppedShards = Set<String>()
        /// Whether those shards let requests time out, instead of refusing connections.
        var areSilent = false
        fileprivate var postponed: [Action] = []
    }

    let scheduler: Scheduler
    let state = Mutex(State())

    init(_ scheduler: Scheduler) { self.scheduler = scheduler }

    func strikes() -> Bool { scheduler.chance(percent: state.withLock { $0.percent }) }
    func strikesMove() -> Bool { scheduler.chance(percent: state.withLock { $0.movePercent }) }
    func isStopped(_ shard: String) -> Bool { state.withLock { $0.stoppedShards.contains(shard) } }

    func stop(_ shards: Set<String>, silently: Bool = false) {
        state.withLock { ($0.stoppedShards, $0.areSilent) = (shards, silently) }
    }

    /// Ends all faults. Postponed actions are lost.
    func end() { state.withLock { $0 = State() } }

    /// Waits for a message. A late one can outlast a whole move.
    func delay() async { await scheduler.wait(upTo: strikes() ? scheduler.pick([50, 50, 300, 300, 2_500]) : 4) }

    /// Runs an action shortly after some later change of a move's phase. A random delay rarely ends in a phase that
    /// lasts only milliseconds.
    func postpone(_ action: @escaping Action) { state.withLock { $0.postponed.append(action) } }

    func moveDidChangePhase() {
        for action in state.withLock({ exchange(&$0.postponed, with: []) }) {
            guard scheduler.chance(percent: 40) else {
                postpone(action)
                continue
            }
            scheduler.spawn { [scheduler] in
                await scheduler.wait(upTo: scheduler.pick([0, 30, 300]))
                await action()
            }
        }
    }
}
