import MnemeStore
import Retry
import Service

/// One event to deliver, and its source.
struct WebhookItem: Hashable, Sendable {
    enum Source: Hashable, Sendable {
        /// The change stream, the replicated and numbered record of recent changes.
        case stream
        /// An event that was set aside after a failure (a dead letter) and is being redelivered.
        case redelivery
        /// The outbox table, which may still hold events from below feature level 3.
        case outbox
    }
    var delivery: Delivery
    var source: Source
}

/// The ordered queue of events for one subscription, and the delivery progress that is not yet committed.
///
/// One delivery is in flight at a time, and an event that the subscriber refuses is dead-lettered. While the subscriber
/// fails, the backoff grows, but no event from the change stream is dropped because of an outage. A failing event is
/// dead-lettered only if the next event is accepted and the first then fails again. The type does no I/O: time and
/// randomness are passed in.
struct SubscriberQueue: Sendable {
    /// The number of failed attempts after which the next event is sent as a probe.
    static let attemptsBeforeProbe = 6
    /// The attempts for an outbox event. All subscribers share the bounded outbox, so no event may stay in it forever.
    static let outboxAttemptsMax = 3
    static let backoff = Backoff(milliseconds: 1_000...300_000, retryAfterSecondsMax: 3_600)
    static let backoffNanosecondsMin: UInt64 = 250_000_000
    static let waitingMax = 64
    /// No delivery starts while this many finished deliveries are uncommitted.
    static let uncommittedMax: Int64 = 4_096
    /// The same limit for results that are committed individually (dead letters and redeliveries). It is below the
    /// capacity of one update.
    static let uncommittedChangesMax = 500
    /// The cursor is committed, even without deliveries, once the stored cursor lags by this many log entries.
    static let cursorLagIndexesMax: UInt64 = 10_000

    private enum ProbeState {
        case none
        /// The next attempt sends the second event in the queue.
        case probing
        /// The second event was accepted, so the subscriber works. The first is dead-lettered if it fails again.
        case lastChance
    }

    var subscription: Subscription
    /// The last change of the stream that has been scanned.
    private(set) var position: Int64
    private(set) var waiting: [WebhookItem] = []
    private(set) var isFailing = false
    private var tries = 0
    /// No attempt starts before this time.
    private(set) var nextNanoseconds: UInt64 = 0
    private var probeState = ProbeState.none
    private var reason = ""
    /// The committed cursor (the last change that needs no further delivery), or nil if none has been committed yet.
    private var committedCursor: Int64?
    private var uncommitted: SubscriberUpdate
    /// The uncommitted results of outbox deliveries by number: true if delivered.
    private(set) var unsettled: [Int64: Bool] = [:]

    init(_ subscription: Subscription, cursor: Int64?) {
        self.subscription = subscription
        position = cursor ?? 0
        committedCursor = cursor
        uncommitted = SubscriberUpdate(id: subscription.id)
    }

    var hasCapacity: Bool { waiting.count < Self.waitingMax / 2 }

    // MARK: Input

    /// - Parameter page: A page of the change stream that starts at or before `position`.
    mutating func enqueue(_ page: ChangePage) {
        if let removed = page.removedThrough, removed > position {
            uncommitted.deadLetters.append(
                DeadLetter(
                    change: removed, kind: ChangeKind.stored.name, id: "",
                    reason: "earlier events were removed from the change stream before they could be delivered"))
        }
        for change in page.changes where change.number > position {
            position = change.number
            guard
                subscription.wants(
                    Subscription.storeEvent, namespace: change.other ?? "", agent: change.agentID)
            else { continue }
            waiting.append(WebhookItem(delivery: Delivery(change, for: subscription.id), source: .stream))
            if waiting.count >= Self.waitingMax { return }
        }
        position = max(position, page.end)
    }

    /// - Parameter outbox: All of this subscription's outbox rows, oldest first.
    mutating func enqueue(outbox: [Delivery]) {
        let numbers = Set(outbox.map(\.number))
        unsettled = unsettled.filter { numbers.contains($0.key) }
        let known = Set(waiting.filter { $0.source == .outbox }.map(\.delivery.number))
        let new = outbox.filter { !known.contains($0.number) && unsettled[$0.number] == nil }
        guard !new.isEmpty else { return }
        let index = waiting.firstIndex { $0.source != .outbox } ?? waiting.count
        waiting.insert(contentsOf: new.map { WebhookItem(delivery: $0, source: .outbox) }, at: index)
    }

    /// - Parameter changes: Dead letters that are scheduled for redelivery.
    mutating func enqueue(redeliveries changes: [Change]) {
        let known = Set(waiting.filter { $0.source == .redelivery }.map(\.delivery.number))
            .union(uncommitted.redelivered).union(uncommitted.deadLetters.map(\.change))
        for change in changes where !known.contains(change.number) {
            waiting.append(WebhookItem(delivery: Delivery(change, for: subscription.id), source: .redelivery))
        }
    }

    // MARK: Delivery

    /// Returns the event to send now, or nil if none is due.
    func next(nowNanoseconds now: UInt64) -> WebhookItem? {
        guard now >= nextNanoseconds, uncommitted.deliveredCount < Self.uncommittedMax,
            unsettled.count < Self.uncommittedMax,
            uncommitted.deadLetters.count + uncommitted.redelivered.count < Self.uncommittedChangesMax
        else { return nil }
        return probeState == .probing && waiting.count > 1 ? waiting[1] : waiting.first
    }

    /// Records the result of an attempt and sets the backoff.
    /// - Parameter random: Returns a random number from zero through its argument.
    /// - Returns: The number of consecutive failed attempts, or nil if the event was delivered or is no longer queued.
    mutating func recordAttempt(
        _ item: WebhookItem, _ result: WebhookResult, nowNanoseconds now: UInt64, random: (UInt64) -> UInt64
    ) -> Int? {
        guard let index = waiting.prefix(2).firstIndex(of: item) else { return nil }
        let isProbe = index == 1
        switch result {
        case .delivered:
            remove(at: index, isDelivered: true)
            isFailing = false
            nextNanoseconds = 0
            probeState = isProbe ? .lastChance : .none
            if !isProbe { tries = 0 }
            return nil
        case .refused(let reason) where !isProbe:
            remove(at: 0, refusedFor: reason)
            probeState = .none
            tries = 0
            nextNanoseconds = 0
            return 1
        case .refused(let reason), .failed(let reason, _):
            isFailing = true
            tries += 1
            if !isProbe { self.reason = reason }
            let isOver = probeState == .lastChance || (item.source == .outbox && tries >= Self.outboxAttemptsMax)
            if isOver, !isProbe {
                defer {
                    tries = 0
                    nextNanoseconds = 0
                    probeState = .none
                }
                remove(at: 0, refusedFor: self.reason)
                return tries
            }
            probeState = tries >= Self.attemptsBeforeProbe && !isProbe && item.source != .outbox ? .probing : .none
            let requested: Int64? = if case .failed(_, let seconds) = result { seconds } else { nil }
            let delay = Self.backoff.nanoseconds(afterFailures: tries, retryAfterSeconds: requested, jitter: random)
            nextNanoseconds = now + max(Self.backoffNanosecondsMin, delay)
            return tries
        }
    }

    private mutating func remove(at index: Int, isDelivered: Bool) {
        let item = waiting.remove(at: index)
        switch item.source {
        case .stream: uncommitted.deliveredCount += 1
        case .redelivery: uncommitted.redelivered.append(item.delivery.number)
        case .outbox: unsettled[item.delivery.number] = isDelivered
        }
    }

    private mutating func remove(at index: Int, refusedFor reason: String) {
        let item = waiting[index]
        guard item.source != .outbox else { return remove(at: index, isDelivered: false) }
        waiting.remove(at: index)
        uncommitted.deadLetters.append(
            DeadLetter(
                change: item.delivery.number, kind: ChangeKind.stored.name, id: item.delivery.memoryID, reason: reason))
    }

    // MARK: Progress to commit

    /// The progress to commit, or nil if there is none worth a log entry.
    var pendingUpdate: SubscriberUpdate? {
        var update = uncommitted
        // An event that was delivered out of order as a probe is sent again after a leader change, with the same
        // number.
        let cursor = waiting.first { $0.source == .stream }.map { $0.delivery.number - 1 } ?? position
        let hasEnded = update.deliveredCount > 0 || !update.deadLetters.isEmpty || !update.redelivered.isEmpty
        let silentFrom = Change.index(ofNumber: committedCursor ?? 0) + Self.cursorLagIndexesMax
        guard hasEnded || committedCursor == nil || Change.index(ofNumber: cursor) > silentFrom else { return nil }
        update.cursor = cursor
        return update
    }

    var hasProgress: Bool { !unsettled.isEmpty || pendingUpdate != nil }

    /// Removes progress that has been committed from the pending update.
    mutating func markCommitted(_ update: SubscriberUpdate) {
        committedCursor = max(committedCursor ?? 0, update.cursor ?? 0)
        uncommitted.deliveredCount -= update.deliveredCount
        uncommitted.deadLetters.removeFirst(min(update.deadLetters.count, uncommitted.deadLetters.count))
        uncommitted.redelivered.removeFirst(min(update.redelivered.count, uncommitted.redelivered.count))
    }

    mutating func markSettled(_ number: Int64) { unsettled[number] = nil }
}

extension Delivery {
    /// - Parameter change: The change that stored the memory.
    init(_ change: Change, for subscriptionID: String) {
        self.init(
            number: change.number, subscriptionID: subscriptionID, event: Subscription.storeEvent, memoryID: change.id,
            namespace: change.other ?? "", agentID: change.agentID,
            createdAt: Timestamp.text(nanoseconds: change.atNanoseconds))
        if change.deliveryNumber != number { sentNumber = change.deliveryNumber }
    }
}
