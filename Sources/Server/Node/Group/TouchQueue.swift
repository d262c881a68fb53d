import Dispatch
import Logging
import MnemeStore
import Raft
import Retry
import Service
import Synchronization

/// Batches the access-count updates (touches) of recalls into one command per caller.
///
/// One round of commands is in flight at a time, and new touches wait for the next round. The queue is bounded and
/// never delays a response. It does not retry, because a duplicate would make the count wrong. It counts the touches that
/// it drops, and warns, because each access counts toward the promotion that removes a TTL.
///
/// Each round costs every node a sync and usually a commit. After a burst of rounds, touches that may wait therefore
/// gather for a round every 100 ms.
final class TouchQueue: Sendable {
    /// Proposes a command, and reports its result.
    typealias Propose = @Sendable ([UInt8], @escaping @Sendable (ProposalResult) -> Void) -> Void
    private typealias Round = [(recaller: RecallCaller, ids: [String])]

    private struct State {
        var waiting: [RecallCaller: [String]] = [:]
        /// The keys of `waiting`, in round-robin order.
        var order: [RecallCaller] = []
        var idCount = 0
        var droppedCount = 0
        var nextWarningNanoseconds: UInt64 = 0
        var commandsInFlight = 0
        /// Whether the queue must be emptied without a pause.
        var isUrgent = false
        /// The rounds that count against `burstRounds`. The timer runs while there are any, and removes one each time.
        var recentRounds = 0
        var isTimerSet = false

        /// - Returns: An empty round while the previous round is in flight, or while touches gather.
        mutating func takeRound() -> Round {
            let isFull = order.count >= TouchQueue.commandsPerRoundMax || idCount >= TouchQueue.idsPerCommandMax
            guard commandsInFlight == 0, !order.isEmpty, isUrgent || isFull || recentRounds < TouchQueue.burstRounds
            else { return [] }
            recentRounds = min(recentRounds + 1, TouchQueue.burstRounds)
            defer { if order.isEmpty { isUrgent = false } }
            let turns = Array(order.prefix(TouchQueue.commandsPerRoundMax))
            order.removeFirst(turns.count)
            commandsInFlight = turns.count
            return turns.map { recaller in
                let all = waiting.removeValue(forKey: recaller) ?? []
                let ids = Array(all.prefix(TouchQueue.idsPerCommandMax))
                idCount -= ids.count
                if ids.count < all.count {
                    waiting[recaller] = Array(all.dropFirst(ids.count))
                    order.append(recaller)
                }
                return (recaller, ids)
            }
        }
    }
    private static let idLimit = SharedLimit(capacity: 20_000)
    private static let idsPerCommandMax = 1_000
    private static let commandsPerRoundMax = 64
    private static let warningPauseNanoseconds: UInt64 = 60_000_000_000
    static let burstRounds = 32

    private let state = Mutex(State())
    private let clock: any Clock
    private let logger: Logger
    private let propose: Propose
    private let afterPause: @Sendable (@escaping @Sendable () -> Void) -> Void

    init(
        clock: any Clock, logger: Logger,
        afterPause: @escaping @Sendable (@escaping @Sendable () -> Void) -> Void = {
            DispatchQueue.global().asyncAfter(deadline: .now() + .milliseconds(100), execute: $0)
        },
        propose: @escaping Propose
    ) {
        self.clock = clock
        self.logger = logger
        self.afterPause = afterPause
        self.propose = propose
    }

    /// The touches that did not fit, were refused, or were not confirmed in time.
    var droppedCount: Int { state.withLock { $0.droppedCount } }

    /// - Parameter mayWait: False if a touch may extend a TTL.
    func add(_ ids: [String], by recaller: RecallCaller, mayWait: Bool = false) {
        var excess = 0
        update { state in
            let held = state.waiting[recaller]?.count ?? 0
            let taken = ids.prefix(Self.idLimit.available(held: held, total: state.idCount))
            excess = ids.count - taken.count
            guard !taken.isEmpty else { return }
            if held == 0 { state.order.append(recaller) }
            state.waiting[recaller, default: []].append(contentsOf: taken)
            state.idCount += taken.count
            if !mayWait { state.isUrgent = true }
        }
        if excess > 0 { recordDrop(of: excess, because: "too many are waiting") }
    }

    private func recordDrop(of count: Int, because reason: String) {
        let now = clock.monotonicNanoseconds()
        let warns = state.withLock { state in
            state.droppedCount += count
            guard now >= state.nextWarningNanoseconds else { return false }
            state.nextWarningNanoseconds = now + Self.warningPauseNanoseconds
            return true
        }
        if warns { logger.warning("\(RecallCaller.lostExtensionWarning): \(reason)") }
    }

    /// Proposes all waiting touches, and waits up to a second for them. Call it before the node stops.
    func drain() async {
        update { $0.isUrgent = true }
        for _ in 0..<200 where state.withLock({ $0.commandsInFlight > 0 }) {
            guard await Task.pause(for: .milliseconds(5)) else { return }
        }
    }

    /// Changes the state, and then starts a round and the timer if they are due.
    private func update(_ change: (inout State) -> Void) {
        let (round, setsTimer) = state.withLock { state in
            change(&state)
            let round = state.takeRound()
            return (round, state.recentRounds > 0 && !exchange(&state.isTimerSet, with: true))
        }
        if setsTimer { afterPause { [weak self] in self?.pauseEnded() } }
        for (recaller, ids) in round {
            let envelope = recaller.touch(ids, atNanoseconds: clock.wallNanoseconds())
            propose(CommandCodec.encode(envelope)) { [weak self] result in
                let missing = ids.count - Self.appliedCount(of: result)
                if missing > 0 { self?.recordDrop(of: missing, because: "they failed, or their memories are gone") }
                self?.update { $0.commandsInFlight -= 1 }
            }
        }
    }

    /// Apply refuses the touches of a key that is no longer valid, and skips memories that are gone or moving.
    private static func appliedCount(of result: ProposalResult) -> Int {
        // An outcome that cannot be decoded confirms nothing.
        guard case .applied(_, let bytes) = result, case .touched(let count) = try? OutcomeCodec.decode(bytes) else {
            return 0
        }
        return count
    }

    private func pauseEnded() {
        update { state in
            state.isTimerSet = false
            state.recentRounds -= 1
        }
    }
}
