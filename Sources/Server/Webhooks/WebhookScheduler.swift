import MnemeStore

/// Decides which subscriptions send their next event, using one `SubscriberQueue` per subscription.
///
/// It limits concurrent deliveries so that failing subscribers cannot occupy all slots, and tracks each subscription's
/// position in the change stream. It never schedules a finished event again, even if the result is not committed yet.
/// The caller performs the deliveries and the commits. Only a poll examines all subscriptions, so a delivery costs the
/// same at any number of them.
struct WebhookScheduler: Sendable {
    /// The maximum number of deliveries in flight, in total and to subscribers whose last attempt failed.
    static let runningMax = 32
    static let failingRunningMax = 24
    /// The maximum number of stream reads per poll, and of events per read. A read serves every subscription whose
    /// position it covers.
    static let scansMax = 32
    static let scanMax = 256

    struct Due: Sendable {
        var item: WebhookItem
        var subscription: Subscription
        fileprivate var leadership: UInt64
    }

    /// The delivery progress to commit to the log.
    struct ProgressUpdate: Sendable {
        var subscribers: [SubscriberUpdate]
        var settled: [SettleDeliveriesCommand.Result]
        var isEmpty: Bool { subscribers.isEmpty && settled.isEmpty }
        var count: Int { subscribers.count + settled.count }
    }

    /// The time at which a subscription's backoff ends.
    private struct Alarm: Comparable, Sendable {
        var nanoseconds: UInt64
        var id: String
        static func < (left: Alarm, right: Alarm) -> Bool { left.nanoseconds < right.nanoseconds }
    }

    /// The subscriptions that wait for a slot or for the end of a backoff.
    private struct Waiting: Sendable {
        var healthy = ReadySubscribers()
        var failing = ReadySubscribers()
        /// In descending order.
        var alarms: [Alarm] = []
        /// The ids in all three.
        var ids: Set<String> = []
    }

    /// The queue of each subscription, by subscription id.
    private(set) var queues: [String: SubscriberQueue] = [:]
    private var running: [String: Int64] = [:]
    private var waiting = Waiting()
    /// The subscriptions that may have become ready since the last call of `next`.
    private(set) var unexamined: [String] = []
    /// The subscriptions that may have progress to commit.
    private(set) var progressed: Set<String> = []
    private var lastTurns: [String: UInt64] = [:]
    private var turn: UInt64 = 0
    /// Incremented whenever leadership is lost. Results of attempts that started under an earlier value are ignored.
    private var leadership: UInt64 = 0

    var runningCount: Int { running.count }

    /// Discards all state except the attempts in flight, because the new leader's deliveries will make it stale.
    mutating func leadershipEnded() {
        let running = running
        let before = leadership
        self = WebhookScheduler()
        self.running = running
        leadership = before + 1
    }

    // MARK: Input

    mutating func poll(from reader: StoreReader, wallNanoseconds: Int64) throws(StoreError) {
        let subscriptions = try reader.activeSubscriptions(owner: nil, at: wallNanoseconds)
        guard !subscriptions.isEmpty || !queues.isEmpty else { return }
        setSubscriptions(subscriptions, cursors: try reader.cursors())
        // Read as many rows as possible, because other subscribers' rows may lie behind one subscriber's backlog.
        let outbox = Dictionary(grouping: try reader.deliveries(limit: StoreReader.limitMax)) { $0.subscriptionID }
        for id in queues.keys { queues[id]?.enqueue(outbox: outbox[id] ?? []) }
        for (id, changes) in try reader.webhookEventsToRetry(limit: Self.scanMax) {
            queues[id]?.enqueue(redeliveries: changes)
        }
        var covered: [Range<Int64>] = []
        for position in scanPositions where covered.count < Self.scansMax {
            guard !covered.contains(where: { $0.contains(position) }) else { continue }
            let page = try reader.changes(after: position, limit: Self.scanMax, onlyAnnounced: true)
            enqueue(page, after: position)
            covered.append(position..<max(position, page.end))
        }
        reexamineAll()
    }

    mutating func setSubscriptions(_ subscriptions: [Subscription], cursors: [String: Int64]) {
        var kept: [String: SubscriberQueue] = [:]
        for subscription in subscriptions where !subscription.url.hasPrefix(Subscription.placeholderURLPrefix) {
            var queue = queues[subscription.id] ?? SubscriberQueue(subscription, cursor: cursors[subscription.id])
            queue.subscription = subscription
            kept[subscription.id] = queue
        }
        queues = kept
        lastTurns = lastTurns.filter { kept[$0.key] != nil }
        reexamineAll()
    }

    /// The stream positions to read from, starting with the subscriptions that have the shortest queues.
    private var scanPositions: [Int64] {
        var needs: [Int64: Int] = [:]
        for queue in queues.values where queue.hasCapacity {
            needs[queue.position] = min(needs[queue.position] ?? .max, queue.waiting.count)
        }
        return needs.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.map(\.key)
    }

    mutating func fill(_ position: Int64, _ page: ChangePage) {
        enqueue(page, after: position)
        reexamineAll()
    }

    private mutating func reexamineAll() {
        waiting = Waiting()
        unexamined = queues.compactMap { $1.waiting.isEmpty ? nil : $0 }
        progressed = Set(queues.compactMap { $1.hasProgress ? $0 : nil })
    }

    private mutating func enqueue(_ page: ChangePage, after position: Int64) {
        let positions = position...max(position, page.end)
        let ids = queues.compactMap { $1.hasCapacity && positions.contains($1.position) ? $0 : nil }
        for id in ids { queues[id]?.enqueue(page) }
    }

    // MARK: Delivery

    /// Returns the deliveries to start now. Each counts as in flight until `recordAttempt` is called for it.
    mutating func next(nowNanoseconds now: UInt64) -> [Due] {
        guard running.count < Self.runningMax else { return [] }
        examine(nowNanoseconds: now)
        var inFlight: [String: Int] = [:]
        for id in running.keys { inFlight[queues[id]?.subscription.createdBy ?? "", default: 0] += 1 }
        var failingCount = running.keys.count { queues[$0]?.isFailing ?? false }
        var due: [Due] = []
        while running.count < Self.runningMax {
            let healthy = waiting.healthy.first(inFlight: inFlight)
            let failing = failingCount < Self.failingRunningMax ? waiting.failing.first(inFlight: inFlight) : nil
            guard let ticket = [healthy, failing].compactMap({ $0 }).min(by: { $0 < $1 })?.ticket else { break }
            if ticket == failing?.ticket {
                waiting.failing.removeFirst(of: ticket.agent)
                failingCount += 1
            } else {
                waiting.healthy.removeFirst(of: ticket.agent)
            }
            waiting.ids.remove(ticket.id)
            guard let queue = queues[ticket.id], let item = queue.next(nowNanoseconds: now) else { continue }
            turn += 1
            lastTurns[ticket.id] = turn
            running[ticket.id] = item.delivery.number
            inFlight[ticket.agent, default: 0] += 1
            due.append(Due(item: item, subscription: queue.subscription, leadership: leadership))
        }
        return due
    }

    /// Gives a ticket to each subscription that has become ready, and an alarm to each that has begun a backoff.
    private mutating func examine(nowNanoseconds now: UInt64) {
        while let alarm = waiting.alarms.last, alarm.nanoseconds <= now {
            waiting.alarms.removeLast()
            waiting.ids.remove(alarm.id)
            unexamined.append(alarm.id)
        }
        var tickets: [(ticket: ReadySubscribers.Ticket, isFailing: Bool)] = []
        for id in exchange(&unexamined, with: []) where running[id] == nil && !waiting.ids.contains(id) {
            guard let queue = queues[id] else { continue }
            if queue.nextNanoseconds > now {
                let alarm = Alarm(nanoseconds: queue.nextNanoseconds, id: id)
                waiting.alarms.insert(alarm, at: waiting.alarms.descendingPosition(of: alarm))
            } else {
                guard let item = queue.next(nowNanoseconds: now) else { continue }
                let ticket = ReadySubscribers.Ticket(
                    lastTurn: lastTurns[id] ?? 0, deliveryNumber: item.delivery.number,
                    subscriptionNumber: queue.subscription.number, id: id, agent: queue.subscription.createdBy)
                tickets.append((ticket, queue.isFailing))
            }
            waiting.ids.insert(id)
        }
        for (ticket, isFailing) in tickets.sorted(by: { $0.ticket > $1.ticket }) {
            if isFailing { waiting.failing.insert(ticket) } else { waiting.healthy.insert(ticket) }
        }
    }

    /// Records the result of an attempt and frees its slot.
    /// - Parameter random: Returns a random number from zero through its argument.
    /// - Returns: The number of consecutive failed attempts, or nil if the attempt succeeded or started under an
    ///   earlier leadership.
    mutating func recordAttempt(
        _ due: Due, _ result: WebhookResult, nowNanoseconds now: UInt64,
        random: (UInt64) -> UInt64 = { .random(in: 0...$0) }
    ) -> Int? {
        let id = due.subscription.id
        if running[id] == due.item.delivery.number { running[id] = nil }
        unexamined.append(id)
        guard due.leadership == leadership else { return nil }
        progressed.insert(id)
        return queues[id]?.recordAttempt(due.item, result, nowNanoseconds: now, random: random)
    }

    // MARK: Progress to commit

    func pendingUpdate(countMax: Int) -> ProgressUpdate {
        let subscribers = progressed.compactMap { queues[$0]?.pendingUpdate }.sorted { $0.id < $1.id }
        let settled = progressed.flatMap { queues[$0]?.unsettled ?? [:] }.sorted { $0.key < $1.key }
        return ProgressUpdate(
            subscribers: Array(subscribers.prefix(countMax)),
            settled: settled.prefix(countMax).map { .init(number: $0.key, isDelivered: $0.value) })
    }

    /// Records that the update has been committed.
    mutating func markCommitted(_ update: ProgressUpdate) {
        for subscriber in update.subscribers { queues[subscriber.id]?.markCommitted(subscriber) }
        for id in progressed { for result in update.settled { queues[id]?.markSettled(result.number) } }
        // Uncommitted progress may have held these subscriptions back.
        unexamined += progressed
        progressed = progressed.filter { queues[$0]?.hasProgress == true }
    }
}
