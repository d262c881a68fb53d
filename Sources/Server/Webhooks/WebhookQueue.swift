import StateMachine

/// Decides which subscriptions send their next event, using one `SubscriberQueue` per subscription.
///
/// It limits concurrent deliveries so that failing subscribers cannot occupy all slots, and tracks each subscription's
/// position in the change stream. It never schedules a finished event again, even if the result is not committed yet.
/// The caller performs the deliveries and the commits.
struct WebhookQueue: Sendable {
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
    struct News: Sendable {
        var subscribers: [SubscriberNote]
        var settled: [SettleCommand.Result]
        var isEmpty: Bool { subscribers.isEmpty && settled.isEmpty }
        var count: Int { subscribers.count + settled.count }
    }

    /// The queue of each subscription, by subscription id.
    private(set) var lines: [String: WebhookLine] = [:]
    private var running: [String: Int64] = [:]
    private var lastTurns: [String: UInt64] = [:]
    private var turn: UInt64 = 0
    /// Incremented whenever leadership is lost. Results of attempts that started under an earlier value are ignored.
    private var leadership: UInt64 = 0

    var runningCount: Int { running.count }

    /// Discards all state except the attempts in flight, because the new leader's deliveries will make it stale.
    mutating func leadershipEnded() {
        let (running, before) = (running, leadership)
        self = WebhookQueue()
        self.running = running
        leadership = before + 1
    }

    // MARK: Input

    mutating func look(at reader: StoreReader) throws(StoreError) {
        let subscriptions = try reader.subscriptions(owner: nil)
        guard !subscriptions.isEmpty || !lines.isEmpty else { return }
        take(subscriptions, cursors: try reader.cursors())
        // Read as many rows as possible, because other subscribers' rows may lie behind one subscriber's backlog.
        let outbox = Dictionary(grouping: try reader.deliveries(limit: StoreReader.limitMax)) { $0.subscriptionID }
        for id in lines.keys { lines[id]?.take(outbox: outbox[id] ?? []) }
        for (id, changes) in try reader.announcementsAgain(limit: Self.scanMax) { lines[id]?.take(again: changes) }
        for position in scans {
            let page = try reader.announcements(after: position, limit: Self.scanMax)
            fill(position, page)
        }
    }

    mutating func take(_ subscriptions: [Subscription], cursors: [String: Int64]) {
        var kept: [String: WebhookLine] = [:]
        for subscription in subscriptions where !subscription.url.hasPrefix(Subscription.unaddressed) {
            var queue = lines[subscription.id] ?? WebhookLine(subscription, told: cursors[subscription.id])
            queue.subscription = subscription
            kept[subscription.id] = queue
        }
        lines = kept
        lastTurns = lastTurns.filter { kept[$0.key] != nil }
    }

    /// The stream positions to read from, starting with the subscriptions that have the shortest queues.
    private var scans: [Int64] {
        var needs: [Int64: Int] = [:]
        for queue in lines.values where queue.hasRoom {
            needs[queue.position] = min(needs[queue.position] ?? .max, queue.waiting.count)
        }
        return needs.sorted { ($0.value, $0.key) < ($1.value, $1.key) }.prefix(Self.scansMax).map(\.key)
    }

    mutating func fill(_ position: Int64, _ page: AnnouncementPage) {
        for (id, queue) in lines where queue.hasRoom && queue.position == position { lines[id]?.take(page) }
    }

    // MARK: Delivery

    /// Returns the deliveries to start now. Each counts as in flight until `recordAttempt` is called for it.
    mutating func next(nowNanoseconds now: UInt64) -> [Due] {
        guard running.count < Self.runningMax else { return [] }
        let candidates = lines.compactMap { id, queue -> Due? in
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
        var failingCount = running.keys.count { lines[$0]?.isFailing ?? false }
        var due: [Due] = []
        for each in alternatingAgents(ordered) {
            guard running.count < Self.runningMax else { break }
            let id = each.subscription.id
            if lines[id]?.isFailing ?? false {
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
        for id in running.keys { counts[lines[id]?.subscription.createdBy ?? "", default: 0] += 1 }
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
    mutating func ended(
        _ due: Due, _ result: WebhookAnswer, nowNanoseconds now: UInt64,
        random: (UInt64) -> UInt64 = { .random(in: 0...$0) }
    ) -> Int? {
        let id = due.subscription.id
        if running[id] == due.item.delivery.number { running[id] = nil }
        guard due.leadership == leadership else { return nil }
        return lines[id]?.ended(due.item, result, nowNanoseconds: now, random: random)
    }

    // MARK: Progress to commit

    func news(countMax: Int) -> News {
        let subscribers = lines.values.compactMap(\.news).sorted { $0.id < $1.id }
        let settled = lines.values.flatMap(\.unsettled).sorted { $0.key < $1.key }
        return News(
            subscribers: Array(subscribers.prefix(countMax)),
            settled: settled.prefix(countMax).map { .init(number: $0.key, isDelivered: $0.value) })
    }

    /// Records that the update has been committed.
    mutating func wasTold(_ update: News) {
        for subscriber in update.subscribers { lines[subscriber.id]?.wasNoted(subscriber) }
        for id in lines.keys { for result in update.settled { lines[id]?.wasSettled(result.number) } }
    }
}
