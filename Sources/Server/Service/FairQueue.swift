/// The order in which reads get a thread. It is a plain value without threads or clocks.
///
/// Half of the time goes to the oldest read and half to the cheapest. So a cheap read waits for one costly read at most,
/// and no read waits much more than twice as long as in a plain queue. Long reads never take the last thread.
struct FairQueue<Job> {
    struct Entry {
        var job: Job
        var turn: ReadTurn
        /// The processor time that the read is expected to take.
        var cost: Duration
        var isLong: Bool

        /// The processor time after which a short read counts as long. Strangers get little, because many may come at
        /// once. A read that was short before gets enough for a cold cache.
        var slice: Duration { (cost == FairQueue.unknownCost ? cost : FairQueue.shortCostMax) * 2 }
    }
    private struct Line {
        /// They stand in the order of their arrival.
        var entries: [Entry] = []
        /// So much may still pass the oldest entry.
        private var credit = Duration.zero

        mutating func take() -> Entry? {
            guard let cheapest = entries.indices.min(by: { entries[$0].cost < entries[$1].cost }) else { return nil }
            let passes = cheapest > 0 && (credit > .zero || entries[cheapest].turn.isFinishing)
            let entry = entries.remove(at: passes ? cheapest : 0)
            if !entry.turn.isFinishing { credit = passes ? credit - entry.cost : min(credit, .zero) + entry.cost }
            return entry
        }
    }
    private struct Habit: Hashable {
        var client: UInt64
        var name: String
    }

    /// A read that is expected to take more processor time than this is long.
    static var shortCostMax: Duration { .milliseconds(10) }
    /// What a client's first read of a kind is taken to cost.
    static var unknownCost: Duration { .milliseconds(1) }
    /// Finishing frees memory, so it counts as cheaper than every read but those known to be tiny, which need little.
    private static var finishingRank: Duration { .microseconds(900) }
    private static var unknownLongCost: Duration { .milliseconds(100) }
    private static var habitsMax: Int { 50_000 }

    private var longPlaces: Int
    private var short = Line()
    private var long = Line()
    private var costs: [Habit: Duration] = [:]
    /// What the last long read of each name took, whoever asked.
    private var longCosts: [String: Duration] = [:]

    /// - Parameter longPlaces: how many long reads may run at a time.
    init(longPlaces: Int) { self.longPlaces = longPlaces }

    var count: Int { short.entries.count + long.entries.count }
    var hasShort: Bool { !short.entries.isEmpty }

    /// - Parameter isLong: the read has given way once, and must not have to again.
    mutating func add(_ job: Job, _ turn: ReadTurn, isLong: Bool = false) {
        let known = habit(turn).flatMap { costs[$0] }
        var cost = turn.isFinishing ? Self.finishingRank : known ?? Self.unknownCost
        if isLong { cost = known ?? longCosts[turn.name] ?? Self.unknownLongCost }
        let entry = Entry(job: job, turn: turn, cost: cost, isLong: isLong || cost > Self.shortCostMax)
        if entry.isLong { long.entries.append(entry) } else { short.entries.append(entry) }
    }

    /// The read to run next. A long one holds a place until `leaveLongPlace`.
    mutating func take() -> Entry? {
        guard longPlaces > 0, let next = long.take() else { return short.take() }
        longPlaces -= 1
        return next
    }

    /// Gives a running read that turned out long a place, unless others wait for one.
    mutating func takeLongPlace() -> Bool {
        guard longPlaces > 0, long.entries.isEmpty else { return false }
        longPlaces -= 1
        return true
    }

    mutating func leaveLongPlace() { longPlaces += 1 }

    mutating func note(cost: Duration, of turn: ReadTurn) {
        guard !turn.isFinishing, let habit = habit(turn) else { return }
        // Most of them belong to connections that have ended; the others are learnt again with one read.
        if costs.count >= Self.habitsMax { costs.removeAll(keepingCapacity: true) }
        costs[habit] = cost
        if cost > Self.unknownCost * 2 { longCosts[turn.name] = cost }
    }

    mutating func remove(where isOver: (ReadTurn) -> Bool) -> [Job] {
        var removed: [Job] = []
        func takes(_ entry: Entry) -> Bool {
            guard isOver(entry.turn) else { return false }
            removed.append(entry.job)
            return true
        }
        short.entries.removeAll(where: takes)
        long.entries.removeAll(where: takes)
        return removed
    }

    private func habit(_ turn: ReadTurn) -> Habit? { turn.client.map { Habit(client: $0.number, name: turn.name) } }
}
