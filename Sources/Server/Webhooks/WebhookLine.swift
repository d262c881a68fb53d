import StateMachine

/// One thing to tell, and from where it comes.
struct WebhookItem: Hashable, Sendable {
    enum Source: Hashable, Sendable {
        /// The stream of changes.
        case stream
        /// The stream too, but it was refused before and is told once more.
        case again
        /// The outbox of clusters before feature level 3.
        case outbox
    }
    var delivery: Delivery
    var source: Source
}

/// What one subscription is still to be told, in order, and what the log has to hear of it.
///
/// One delivery is under way at a time, and what the subscriber refuses is parked. While the subscriber fails, the
/// pauses grow, but no event is given up because it is away. An event is itself at fault, and parked too, only if one
/// behind it is taken and it fails once more after that. This type only decides: time and chance come in as input.
struct WebhookLine: Sendable {
    /// After so many tries the event behind is tried in between.
    static let triesMax = 6
    /// The outbox is bounded for all together, so nothing may stay in it for ever.
    static let triesOfOutboxMax = 3
    static let pauseNanosecondsMin: UInt64 = 250_000_000
    static let pauseSecondsMax: UInt64 = 300
    /// However long a subscriber asks for.
    static let askedSecondsMax: Int64 = 3_600
    static let waitingMax = 64
    /// Ended, and the log does not know: beyond this nothing is begun.
    static let unnotedMax: Int64 = 4_096
    /// Of those that the log is told one by one; a note has room for more.
    static let unnotedChangesMax = 500
    /// Behind what the log knows by this many entries, although there was nothing to tell.
    static let silentIndexesMax: UInt64 = 10_000

    private enum Suspicion {
        case none
        /// The next attempt is the event behind the first.
        case probing
        /// The one behind was taken: the subscriber works.
        case lastChance
    }

    var subscription: Subscription
    /// The stream was looked through up to this change.
    private(set) var position: Int64
    private(set) var waiting: [WebhookItem] = []
    private(set) var isFailing = false
    private var tries = 0
    private var nextNanoseconds: UInt64 = 0
    private var suspicion = Suspicion.none
    private var reason = ""
    /// The log knows that the subscriber was told up to here; nil: it knows nothing yet.
    private var noted: Int64?
    private var note: SubscriberNote
    /// Of the outbox: how it ended.
    private(set) var unsettled: [Int64: Bool] = [:]

    init(_ subscription: Subscription, told: Int64?) {
        self.subscription = subscription
        position = told ?? 0
        noted = told
        note = SubscriberNote(id: subscription.id)
    }

    var hasRoom: Bool { waiting.count < Self.waitingMax / 2 }

    // MARK: what comes in

    /// - Parameter page: of the stream, after this line's position.
    mutating func take(_ page: AnnouncementPage) {
        if let removed = page.removedThrough {
            note.parked.append(
                ParkedItem(
                    change: removed, kind: ChangeKind.stored.name, id: "",
                    reason: "what was stored before this is no longer kept, and was not told"))
        }
        for change in page.changes {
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

    /// - Parameter outbox: all of this subscription that is in it, oldest first.
    mutating func take(outbox: [Delivery]) {
        let numbers = Set(outbox.map(\.number))
        unsettled = unsettled.filter { numbers.contains($0.key) }
        let known = Set(waiting.filter { $0.source == .outbox }.map(\.delivery.number))
        let new = outbox.filter { !known.contains($0.number) && unsettled[$0.number] == nil }
        guard !new.isEmpty else { return }
        let place = waiting.firstIndex { $0.source != .outbox } ?? waiting.count
        waiting.insert(contentsOf: new.map { WebhookItem(delivery: $0, source: .outbox) }, at: place)
    }

    /// - Parameter changes: refused before, and to be told once more.
    mutating func take(again changes: [Change]) {
        let known = Set(waiting.filter { $0.source == .again }.map(\.delivery.number))
            .union(note.taken).union(note.parked.map(\.change))
        for change in changes where !known.contains(change.number) {
            waiting.append(WebhookItem(delivery: Delivery(change, for: subscription.id), source: .again))
        }
    }

    // MARK: what goes out

    /// nil: nothing yet.
    func next(nowNanoseconds now: UInt64) -> WebhookItem? {
        guard now >= nextNanoseconds, note.deliveredCount < Self.unnotedMax, unsettled.count < Self.unnotedMax,
            note.parked.count + note.taken.count < Self.unnotedChangesMax
        else { return nil }
        return suspicion == .probing && waiting.count > 1 ? waiting[1] : waiting.first
    }

    /// - Parameter random: a number up to its argument.
    /// - Returns: how many attempts in a row have failed; nil when it was taken.
    mutating func ended(
        _ item: WebhookItem, _ answer: WebhookAnswer, nowNanoseconds now: UInt64, random: (UInt64) -> UInt64
    ) -> Int? {
        guard let place = waiting.prefix(2).firstIndex(of: item) else { return nil }
        let isProbe = place == 1
        switch answer {
        case .taken:
            remove(at: place, isDelivered: true)
            isFailing = false
            nextNanoseconds = 0
            suspicion = isProbe ? .lastChance : .none
            if !isProbe { tries = 0 }
            return nil
        case .refused(let reason) where !isProbe:
            remove(at: 0, refusedFor: reason)
            suspicion = .none
            tries = 0
            nextNanoseconds = 0
            return 1
        case .refused(let reason), .failed(let reason, _):
            isFailing = true
            tries += 1
            if !isProbe { self.reason = reason }
            let isOver = suspicion == .lastChance || (item.source == .outbox && tries >= Self.triesOfOutboxMax)
            if isOver, !isProbe {
                defer { (tries, nextNanoseconds, suspicion) = (0, 0, .none) }
                remove(at: 0, refusedFor: self.reason)
                return tries
            }
            suspicion = tries >= Self.triesMax && !isProbe && item.source != .outbox ? .probing : .none
            var asked: Int64 = 0
            if case .failed(_, let seconds?) = answer { asked = min(max(0, seconds), Self.askedSecondsMax) }
            let longest = min(1 << UInt64(min(tries, 12)), Self.pauseSecondsMax) * 1_000_000_000
            nextNanoseconds = now + max(Self.pauseNanosecondsMin, random(longest), UInt64(asked) * 1_000_000_000)
            return tries
        }
    }

    private mutating func remove(at place: Int, isDelivered: Bool) {
        let item = waiting.remove(at: place)
        switch item.source {
        case .stream: note.deliveredCount += 1
        case .again: note.taken.append(item.delivery.number)
        case .outbox: unsettled[item.delivery.number] = isDelivered
        }
    }

    private mutating func remove(at place: Int, refusedFor reason: String) {
        let item = waiting[place]
        guard item.source != .outbox else { return remove(at: place, isDelivered: false) }
        waiting.remove(at: place)
        note.parked.append(
            ParkedItem(
                change: item.delivery.number, kind: ChangeKind.stored.name, id: item.delivery.memoryID, reason: reason))
    }

    // MARK: what the log is told

    /// nil: nothing that matters.
    var news: SubscriberNote? {
        var news = note
        // One that was taken out of turn is told again after a change of leader, under the same number.
        let told = waiting.first { $0.source == .stream }.map { $0.delivery.number - 1 } ?? position
        let hasEnded = news.deliveredCount > 0 || !news.parked.isEmpty || !news.taken.isEmpty
        let silentFrom = Change.index(ofNumber: noted ?? 0) + Self.silentIndexesMax
        guard hasEnded || noted == nil || Change.index(ofNumber: told) > silentFrom else { return nil }
        news.told = told
        return news
    }

    /// The log has it.
    mutating func wasNoted(_ news: SubscriberNote) {
        noted = max(noted ?? 0, news.told ?? 0)
        note.deliveredCount -= news.deliveredCount
        note.parked.removeFirst(min(news.parked.count, note.parked.count))
        note.taken.removeFirst(min(news.taken.count, note.taken.count))
    }

    mutating func wasSettled(_ number: Int64) { unsettled[number] = nil }
}

extension Delivery {
    /// - Parameter change: a memory that was stored.
    init(_ change: Change, for subscriptionID: String) {
        self.init(
            number: change.number, subscriptionID: subscriptionID, event: Subscription.storeEvent, memoryID: change.id,
            namespace: change.other ?? "", agentID: change.agentID,
            createdAt: Timestamp.text(nanoseconds: change.atNanoseconds))
    }
}
