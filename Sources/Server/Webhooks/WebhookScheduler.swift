import StateMachine

/// Decides which subscriptions send their next event, using one `SubscriberQueue` per subscription.
///
/// It limits concurrent deliveries so that failing subscribers cannot occupy all slots, and tracks each subscription's
/// position in the change stream. It never schedules a finished event again, even if the result is not committed yet.
/// The caller performs the deliveries and the commits.
struct WebhookScheduler: Sendable {
    /// The maximum number of deliveries in flight, in total and to subscribers whose last attempt failed.
    static let runningMax = 32
    static let failingRunningMax = 24
    /// The maximum number of stream reads per poll, and of events per read. Subscriptions at the same position share
    /// one read.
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

    /// The queue of each subscription, by subscription id.
    private(set) var queues: [String: SubscriberQueue] = [:]
    private var running: [String: Int64] = [:]
    private var lastTurns: [String: UInt64] = [:]
    private var turn: UInt64 = 0
    /// Incremented whenever leadership is lost. Results of attempts that started under an earlier value are ignored.
    private var leadership: UInt64 = 0

    var runningCount: Int { running.count }

    /// Discards all state except the attempts in flight, because the new leader's deliveries will make it stale.
    mutating func leadershipEnded() {
        let (running, before) = (running, leadership)
        self = WebhookScheduler()
        self.running = running
        leadership = before + 1
    }

    // MARK: Input

    mutating func poll(from reader: StoreReader) throws(StoreError) {
        let subscriptions = try reader.subscriptions(owner: nil)
        guard !subscriptions.isEmpty || !queues.isEmpty else { return }
        setSubscriptions(subscriptions, cursors: try reader.cursors())
        // Read as many rows as possible, because other subscribers' rows may lie behind one subscriber's backlog.
        let outbox = Dictionary(grouping: try reader.deliveries(limit: StoreReader.limitMax)) { $0.subscriptionID }
        for id in queues.keys { queues[id]?.enqueue(outbox: outbox[id] ?? []) }
        for (id, changes) in try reader.webhookEventsToRetry(limit: Self.scanMax) {
            queues[id]?.enqueue(redeliveries: changes)
        }
        for position in scanPositions {
            let page = try reader.changes(after: position, limit: Self.scanMax, onlyAnnounced: true)
            fill(position, page)
        }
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
    }

    /// The stream positions to read from, starting with the subscriptions that have the shortest queues.
    private var scanPositions: [Int64] {
        var needs: [Int64: Int] = [:]
        for queue in queues.values where queue.hasCapacity {
            needs[queue.position] = min(needs[queue.position] ?? .max, queue.waiting.count)
        }
        return needs.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.prefix(Self.scansMax).map(\.key)
    }

    mutating func fill(_ position: Int64, _ page: ChangePage) {
        for (id, queue) in queues where queue.hasCapacity && queue.position == position { queues[id]?.enqueue(page) }
    }

    // MARK: Delivery

    /// Returns the deliveries to start now. Each counts as in flight until `recordAttempt` is called for it.
    mutating func next(nowNanoseconds now: UInt64) -> [Due] {
        guard running.count < Self.runningMax else { return [] }
        let candidates = queues.compactMap { id, queue -> Due? in
            guard running[id] == nil, let item = queue.next(nowNanoseconds: now) else { return nil }
            return Due(item: item, subscription: queue.subscription, leadership: leadership)
        }
        // The subscription that was served least recently goes first.
        let ordered = candidates.sorted { left, right in
            let leftTurn = lastTurns[left.subscription.id] ?? 0
            let rightTurn = lastTurns[right.subscription.id] ?? 0
            return (leftTurn, left.item.delivery.number, left.subscription.number)
                < (rightTurn, right.item.delivery.number, right.subscription.number)
        }
        var failingCount = running.keys.count { queues[$0]?.isFailing ?? false }
        var due: [Due] = []
        for each in alternatingAgents(ordered) {
            guard running.count < Self.runningMax else { break }
            let id = each.subscription.id
            if queues[id]?.isFailing ?? false {
                guard failingCount < Self.failingRunningMax else { continue }
                failingCount += 1
            }
            turn += 1
            lastTurns[id] = turn
            running[id] = each.item.delivery.number
            due.append(each)
        }
        return due
    }

    /// Puts the agents with the fewest deliveries in flight first, so that an agent with many subscriptions cannot
    /// delay the others.
    private func alternatingAgents(_ ordered: [Due]) -> [Due] {
        var counts: [String: Int] = [:]
        for id in running.keys { counts[queues[id]?.subscription.createdBy ?? "", default: 0] += 1 }
        let ranks: [Int] = ordered.map { due in
            counts[due.subscription.createdBy, default: 0] += 1
            return counts[due.subscription.createdBy, default: 0]
        }
        return ordered.indices.sorted { (ranks[$0], $0) < (ranks[$1], $1) }.map { ordered[$0] }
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
        guard due.leadership == leadership else { return nil }
        return queues[id]?.recordAttempt(due.item, result, nowNanoseconds: now, random: random)
    }

    // MARK: Progress to commit

    func pendingUpdate(countMax: Int) -> ProgressUpdate {
        let subscribers = queues.values.compactMap(\.pendingUpdate).sorted { $0.id < $1.id }
        let settled = queues.values.flatMap(\.unsettled).sorted { $0.key < $1.key }
        return ProgressUpdate(
            subscribers: Array(subscribers.prefix(countMax)),
            settled: settled.prefix(countMax).map { .init(number: $0.key, isDelivered: $0.value) })
    }

    /// Records that the update has been committed.
    mutating func markCommitted(_ update: ProgressUpdate) {
        for subscriber in update.subscribers { queues[subscriber.id]?.markCommitted(subscriber) }
        for id in queues.keys { for result in update.settled { queues[id]?.markSettled(result.number) } }
    }
}
