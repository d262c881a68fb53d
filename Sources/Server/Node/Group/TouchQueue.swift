import Raft
import Service
import StateMachine
import Synchronization

/// Batches the access-count updates (touches) of recalls into one command per caller.
///
/// One round of commands is in flight at a time, and new touches wait for the next round. The queue is bounded and
/// never delays a response. It does not retry: a lost touch costs only one access count, but a duplicate would make the
/// count wrong.
final class TouchQueue: Sendable {
    private typealias Round = [(recaller: RecallCaller, ids: [String])]

    private struct State {
        var waiting: [RecallCaller: [String]] = [:]
        /// The keys of `waiting`, in round-robin order.
        var order: [RecallCaller] = []
        var idCount = 0
        var commandsInFlight = 0

        /// - Returns: An empty round while the previous round is in flight.
        mutating func takeRound() -> Round {
            guard commandsInFlight == 0 else { return [] }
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

    private let state = Mutex(State())
    private let clock: any Clock
    private let propose: @Sendable ([UInt8], @escaping @Sendable () -> Void) -> Void

    init(
        clock: any Clock, propose: @escaping @Sendable ([UInt8], @escaping @Sendable () -> Void) -> Void
    ) {
        self.clock = clock
        self.propose = propose
    }

    func add(_ ids: [String], by recaller: RecallCaller) {
        let round = state.withLock { state -> Round in
            let held = state.waiting[recaller]?.count ?? 0
            let taken = ids.prefix(Self.idLimit.available(held: held, total: state.idCount))
            guard !taken.isEmpty else { return [] }
            if held == 0 { state.order.append(recaller) }
            state.waiting[recaller, default: []].append(contentsOf: taken)
            state.idCount += taken.count
            return state.takeRound()
        }
        start(round)
    }

    private func start(_ round: Round) {
        for (recaller, ids) in round {
            let envelope = recaller.touch(ids, atNanoseconds: clock.wallNanoseconds())
            propose(CommandCodec.encode(envelope)) { [weak self] in self?.commandEnded() }
        }
    }

    private func commandEnded() {
        let round = state.withLock { state in
            state.commandsInFlight -= 1
            return state.takeRound()
        }
        start(round)
    }
}
