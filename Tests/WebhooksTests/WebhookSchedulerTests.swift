import Testing

@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport
@testable import Webhooks

/// Scheduling among subscriptions, and how far the change stream is read for each.
@Suite struct WebhookSchedulerTests {
    private static let second: UInt64 = 1_000_000_000

    /// Returns a queue of subscriptions that each filter on the namespace with their own name.
    private static func queue(_ names: [String], cursors: [String: Int64] = [:]) -> WebhookScheduler {
        var queue = WebhookScheduler()
        queue.setSubscriptions(names.map { Subscription.example($0, namespace: $0) }, cursors: cursors)
        return queue
    }

    private static func page(_ parts: [(id: String, count: Int)], after number: Int64 = 0) -> ChangePage {
        var changes: [Change] = []
        for part in parts {
            for _ in 0..<part.count {
                let next = number + Int64(changes.count) + 1
                changes.append(Change(number: next, kind: .stored, id: "m\(next)", other: part.id))
            }
        }
        return ChangePage(changes: changes, end: number + Int64(changes.count), last: number + Int64(changes.count))
    }

    @Test("each subscription gets one delivery at a time, in log order, despite another's backlog")
    func order() {
        var queue = Self.queue(["a", "b"])
        queue.fill(0, Self.page([("a", 500), ("b", 2)]))
        let first = queue.next(nowNanoseconds: 0)
        #expect(first.map(\.item.delivery.number) == [1, 501])
        #expect(queue.next(nowNanoseconds: 0).isEmpty)
        #expect(queue.recordAttempt(first[1], .delivered, nowNanoseconds: 0) == nil)
        #expect(queue.next(nowNanoseconds: 0).map(\.item.delivery.number) == [502])
        let news = queue.pendingUpdate(countMax: 9)
        #expect(news.subscribers.map(\.id) == ["a", "b"])
        #expect(news.subscribers.map(\.cursor) == [0, 501] && news.subscribers.map(\.deliveredCount) == [0, 1])
        queue.markCommitted(news)
        #expect(queue.pendingUpdate(countMax: 9).isEmpty)
        // The rest of a backlog stays in the change stream until the queue has capacity.
        #expect(queue.queues["a"]?.position == Int64(SubscriberQueue.waitingMax))
        #expect(queue.queues["b"]?.position == 502)
    }

    @Test("concurrent deliveries are bounded, and failing subscribers leave slots for the others")
    func slots() {
        let dead = (0..<40).map { "dead\($0)" }
        var queue = Self.queue(dead + ["live"])
        queue.fill(0, Self.page(dead.map { ($0, 3) }))
        let first = queue.next(nowNanoseconds: 0)
        #expect(first.count == WebhookScheduler.runningMax && queue.runningCount == WebhookScheduler.runningMax)
        for each in first { _ = queue.recordAttempt(each, .failed(reason: "no"), nowNanoseconds: 0) { _ in 0 } }
        // The eight subscriptions that have not had a turn yet go first.
        let second = queue.next(nowNanoseconds: 9 * Self.second)
        #expect(second.prefix(8).allSatisfy { !first.map(\.subscription.id).contains($0.subscription.id) })
        for each in second {
            _ = queue.recordAttempt(each, .failed(reason: "no"), nowNanoseconds: 9 * Self.second) { _ in 0 }
        }
        #expect(queue.next(nowNanoseconds: 20 * Self.second).count == WebhookScheduler.failingRunningMax)
        queue.fill(120, Self.page([("live", 1)], after: 120))
        #expect(queue.next(nowNanoseconds: 20 * Self.second).map(\.subscription.id) == ["live"])
    }

    @Test("a finished delivery makes the scheduler examine only its own subscription")
    func crowd() throws {
        let names = (0..<700).map { "s\($0)" }
        var queue = Self.queue(names)
        queue.fill(0, Self.page(names.map { ($0, 1) }))
        queue.markCommitted(queue.pendingUpdate(countMax: names.count))
        var running = queue.next(nowNanoseconds: 0)
        var served: [String] = []
        while let due = running.popLast() {
            served.append(due.subscription.id)
            _ = queue.recordAttempt(due, .delivered, nowNanoseconds: 0)
            try #require(queue.progressed == [due.subscription.id])
            queue.markCommitted(queue.pendingUpdate(countMax: names.count))
            try #require(Set(queue.unexamined) == [due.subscription.id])
            running += queue.next(nowNanoseconds: 0)
        }
        #expect(served.sorted() == names.sorted())
    }

    @Test("one page serves the subscriptions at all positions that it covers, each from its own")
    func sharedPage() {
        var queue = Self.queue(["a", "b", "c"], cursors: ["a": 0, "b": 3, "c": 9])
        queue.fill(0, Self.page([("a", 1), ("b", 3), ("c", 1)]))
        #expect(queue.next(nowNanoseconds: 0).map(\.item.delivery.number) == [1, 4])
        #expect(["a", "b", "c"].map { queue.queues[$0]?.position } == [5, 5, 9])
    }

    @Test("subscriptions take turns")
    func turns() {
        let names = (0..<50).map { "s\($0)" }
        var queue = Self.queue(names)
        queue.fill(0, Self.page(names.map { ($0, 9) }))
        var served: [String: Int] = [:]
        for _ in 0..<25 {
            for each in queue.next(nowNanoseconds: 0) {
                served[each.subscription.id, default: 0] += 1
                _ = queue.recordAttempt(each, .delivered, nowNanoseconds: 0)
            }
            if served.count == 50 { break }
        }
        #expect(served.count == 50 && served.values.allSatisfy { $0 <= 2 }, "\(served)")
    }

    @Test("a removed subscription leaves no state, and events up to a cursor are not sent again")
    func forgotten() {
        var queue = Self.queue(["a", "b"], cursors: ["a": 7])
        #expect(queue.queues["a"]?.position == 7 && queue.queues["b"]?.position == 0)
        queue.fill(0, Self.page([("b", 1)]))
        let due = queue.next(nowNanoseconds: 0)
        queue.setSubscriptions([], cursors: [:])
        #expect(queue.queues.isEmpty && queue.pendingUpdate(countMax: 9).isEmpty)
        _ = queue.recordAttempt(due[0], .delivered, nowNanoseconds: 0)
        #expect(queue.runningCount == 0)
    }

    @Test("losing leadership drops all state, and running attempts keep their slot but are ignored")
    func leadership() {
        var queue = Self.queue(["a", "b", "c"])
        let page = Self.page([("a", 2), ("b", 1), ("c", 1)])
        queue.fill(0, page)
        let due = queue.next(nowNanoseconds: 0)
        _ = queue.recordAttempt(due[1], .delivered, nowNanoseconds: 0)
        _ = queue.recordAttempt(due[2], .failed(reason: "no"), nowNanoseconds: 0)
        queue.leadershipEnded()
        #expect(queue.queues.isEmpty && queue.next(nowNanoseconds: 0).isEmpty)
        queue.setSubscriptions(["a", "b", "c"].map { .example($0, namespace: $0) }, cursors: [:])
        queue.fill(0, page)
        #expect(queue.next(nowNanoseconds: 0).map(\.subscription.id) == ["b", "c"])
        #expect(queue.recordAttempt(due[0], .delivered, nowNanoseconds: 0) == nil)
        #expect(queue.pendingUpdate(countMax: 9).subscribers.allSatisfy { $0.deliveredCount == 0 })
        #expect(queue.next(nowNanoseconds: 0).map(\.item.delivery.number) == [1])
    }
}
