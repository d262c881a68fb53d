import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport
@testable import Webhooks

/// Delivery to one subscriber: backoff, rejections, poison events and gaps in the change stream.
@Suite struct SubscriberQueueTests {
    private static let second: UInt64 = 1_000_000_000

    private static func line(events: Int64, told: Int64? = nil) -> SubscriberQueue {
        var line = SubscriberQueue(.example("s"), cursor: told)
        let changes = (0..<events).map { Change(number: $0 + 1, kind: .stored, id: "m\($0 + 1)", other: "n") }
        line.enqueue(ChangePage(changes: changes, end: events, last: events))
        return line
    }

    /// Makes each attempt as soon as it is due, until the queue is empty or `attempts` is reached.
    /// - Returns: The delivery number and the time in seconds of each attempt, in order.
    private static func run(
        _ line: inout SubscriberQueue, attempts: Int, _ respond: (Int64) -> WebhookResult
    ) -> [(number: Int64, second: UInt64)] {
        var made: [(Int64, UInt64)] = []
        var now: UInt64 = 0
        while made.count < attempts, !line.waiting.isEmpty {
            guard let item = line.next(nowNanoseconds: now) else {
                now += second / 4
                continue
            }
            made.append((item.delivery.number, now / second))
            _ = line.recordAttempt(item, respond(item.delivery.number), nowNanoseconds: now) { $0 }
        }
        return made
    }

    @Test("no event is dropped while a subscriber is down, and the backoff grows to five minutes")
    func subscriberDown() {
        var line = Self.line(events: 3)
        let made = Self.run(&line, attempts: 60) { _ in .failed(reason: "no connection") }
        #expect(made.prefix(4).map(\.second) == [0, 2, 6, 14])
        #expect(made[59].second - made[58].second == 300)
        #expect(line.waiting.count == 3 && line.pendingUpdate?.deadLetters == [])
        // Once the subscriber is back, it receives all events.
        let rest = Self.run(&line, attempts: 9) { _ in .delivered }
        #expect(rest.map(\.number).sorted() == [1, 2, 3] && line.waiting.isEmpty)
        #expect(line.pendingUpdate?.cursor == 3 && line.pendingUpdate?.deliveredCount == 3)
    }

    @Test("an event that always fails is dead-lettered only after a later one succeeds")
    func poisoned() {
        var line = Self.line(events: 4)
        let made = Self.run(&line, attempts: 99) { $0 == 1 ? .failed(reason: "answered 500") : .delivered }
        #expect(made.map(\.number) == Array(repeating: 1, count: SubscriberQueue.attemptsBeforeProbe) + [2, 1, 3, 4])
        #expect(
            line.pendingUpdate?.deadLetters.map(\.change) == [1]
                && line.pendingUpdate?.deadLetters.first?.reason == "answered 500")
        #expect(line.pendingUpdate?.deliveredCount == 3 && line.pendingUpdate?.cursor == 4)
    }

    @Test("a rejection is dead-lettered at once, and Retry-After is honoured up to an hour")
    func refused() {
        var line = Self.line(events: 2)
        var made = Self.run(&line, attempts: 1) { _ in WebhookResult(status: 410) }
        #expect(line.pendingUpdate?.deadLetters.map(\.id) == ["m1"])
        made = Self.run(&line, attempts: 2) { _ in WebhookResult(status: 429, pauseSeconds: 90) }
        #expect(made.map(\.second) == [0, 90])
        made = Self.run(&line, attempts: 2) { _ in WebhookResult(status: 503, pauseSeconds: .max) }
        #expect(made.last.map { $0.second - made[0].second } == 3_600)
    }

    @Test("transient statuses are retried, and all other non-2xx statuses are rejections")
    func statuses() {
        for status in [408, 425, 429, 500, 502, 503, 599, 101] {
            #expect(WebhookResult(status: status) == .failed(reason: "answered \(status)"))
        }
        for status in [301, 302, 400, 401, 404, 410, 422, 499] {
            #expect(WebhookResult(status: status) == .refused(reason: "answered \(status)"))
        }
        #expect([200, 202, 204].allSatisfy { WebhookResult(status: $0) == .delivered })
    }

    @Test("a gap in the retained change stream is dead-lettered, and delivery continues after it")
    func gap() {
        var line = SubscriberQueue(.example("s"), cursor: 5)
        let change = Change(number: 900, kind: .stored, id: "m", other: "n")
        line.enqueue(ChangePage(changes: [change], end: 950, last: 950, removedThrough: 800))
        #expect(line.pendingUpdate?.deadLetters.map(\.change) == [800] && line.position == 950)
        #expect(line.pendingUpdate?.cursor == 899)
    }

    @Test("outbox entries from an earlier feature level go first and are dropped after three tries")
    func outbox() {
        var line = Self.line(events: 1)
        line.enqueue(outbox: [.example(-9), .example(-8)])
        let made = Self.run(&line, attempts: 9) { $0 == -9 ? .failed(reason: "no") : .delivered }
        #expect(made.map(\.number) == [-9, -9, -9, -8, 1])
        #expect(line.unsettled == [-9: false, -8: true])
        line.enqueue(outbox: [.example(-8)])
        #expect(line.waiting.isEmpty && line.unsettled == [-8: true])
        line.markSettled(-8)
        #expect(line.unsettled.isEmpty)
    }

    @Test("delivery pauses when too many results are not yet recorded in the log")
    func unrecorded() {
        var line = Self.line(events: 0)
        var count: Int64 = 0
        while count < 2 * SubscriberQueue.uncommittedMax {
            let change = Change(number: count + 1, kind: .stored, id: "m", other: "n")
            line.enqueue(ChangePage(changes: [change], end: count + 1, last: count + 1))
            guard let item = line.next(nowNanoseconds: 0) else { break }
            _ = line.recordAttempt(item, .delivered, nowNanoseconds: 0) { $0 }
            count += 1
        }
        #expect(count == SubscriberQueue.uncommittedMax)
        if let news = line.pendingUpdate { line.markCommitted(news) }
        #expect(line.next(nowNanoseconds: 0) != nil)
    }
}
