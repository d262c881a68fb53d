import JSON
import MnemeStore
import Testing

@testable import Server
@testable import TestSupport
@testable import Webhooks

/// Webhook dispatch: payloads and signatures, retries, isolation between subscribers, and results recorded in the log.
@Suite struct WebhookTests {
    private static let hook = "https://example.com/hook"
    private static let other = "https://example.org/hook"

    @Test("the signature over timestamp, dot and body matches the published test vector")
    func signature() {
        let body =
            #"{"event":"memory_store","memory_id":"m-1","namespace":"ops","agent_id":null,"#
            + #""delivered_at":"2026-01-02T03:04:05+00:00"}"#
        let signature = WebhookMessage.signature(
            key: SHA256Digest.of(Array("correct horse".utf8)), timestamp: "1767323045", body: Array(body.utf8))
        #expect(signature == "c3093200a3e849e32e102bb9ffa8fe1b10a8a51a810ad20ffca2ea823973d95f")
    }

    @Test("a store is delivered once to matching subscribers, in the contract's key order, and counted")
    func delivered() async throws {
        try await DispatcherFixture.run { fixture in
            try await fixture.subscribe(Self.hook, more: #","secret":"s","namespace_filter":"ops""#)
            _ = await fixture.api.send(
                "POST", "/api/v1/subscriptions", json: #"{"namespace":"ops","agent_id":"bob"}"#)
            let id = try await fixture.api.create(
                #"{"title":"t","content":"c","namespace":"ops"}"#, headers: [("X-Agent-Id", "ada")])
            try await fixture.store("elsewhere")
            try await fixture.events.wait(for: "settled") { await fixture.counts(Self.hook) == [1, 0] }
            try await fixture.waitForPolls()
            #expect(fixture.receiver.count == 1)
            let got = try #require(fixture.receiver.requests(to: Self.hook).first)
            #expect(
                got.body
                    == #"{"event":"memory_store","memory_id":"\#(id)","namespace":"ops","agent_id":"ada","#
                    + #""delivered_at":"\#(TestClock.startText)"}"#)
            #expect(got.headers["x-ai-memory-timestamp"] == "1767323045")
            #expect(got.headers["user-agent"] == "ai-memory/0.6.0.0")
            #expect(got.headers["x-ai-memory-signature"]?.utf8.count == 7 + 64)
        }
    }

    @Test func `polls force a commit only while there are subscribers`() async throws {
        try await DispatcherFixture.run { fixture in
            try await fixture.waitForPolls()
            try await fixture.subscribe(Self.hook)
            try await fixture.waitForPolls()
            let count = fixture.service.readsWithoutCommit
            #expect(count > 0)
            try await fixture.waitForPolls()
            #expect(fixture.service.readsWithoutCommit == count)
        }
    }

    @Test("a failing subscriber gets all events in order once it recovers, and blocks no others")
    func retried() async throws {
        try await DispatcherFixture.run { fixture in
            try await fixture.subscribe(Self.hook)
            try await fixture.subscribe(Self.other, more: #","namespace_filter":"ops""#)
            fixture.receiver.fail(Self.hook, "answered 500")
            try await fixture.store("t")
            try await fixture.events.wait(for: "the first attempt") { fixture.receiver.count == 1 }
            try await fixture.waitForPolls(5)
            #expect(fixture.receiver.count == 1, "no retry before the backoff ends")
            try await fixture.store("u", namespace: "ops")
            try await fixture.events.wait(for: "the other") { await fixture.counts(Self.other) == [1, 0] }
            #expect(fixture.receiver.requests(to: Self.hook).count == 1, "in order: u waits for t")
            try await fixture.events.wait(for: "many attempts") {
                fixture.clock.advance(seconds: 400)
                return fixture.receiver.requests(to: Self.hook).count > 12
            }
            #expect(await fixture.counts(Self.hook) == [0, 0], "no event is dropped")
            fixture.receiver.fail(Self.hook, nil)
            try await fixture.events.wait(for: "both") {
                fixture.clock.advance(seconds: 400)
                return await fixture.counts(Self.hook) == [2, 0]
            }
            #expect(Set(fixture.receiver.requests(to: Self.hook).map(\.number)).count == 2)
        }
    }

    @Test("a rejected event is dead-lettered with its reason, blocks nothing and can be resent")
    func refused() async throws {
        try await DispatcherFixture.run { fixture in
            try await fixture.subscribe(Self.hook)
            fixture.receiver.fail(Self.hook, "answered 400")
            let id = try await fixture.api.create(#"{"title":"t","content":"c"}"#)
            try await fixture.events.wait(for: "refused") { await fixture.counts(Self.hook) == [1, 1] }
            fixture.receiver.fail(Self.hook, nil)
            try await fixture.store("u")
            try await fixture.events.wait(for: "the next") { await fixture.counts(Self.hook) == [2, 1] }

            func row() async throws -> JSONValue {
                let listed = await fixture.api.send("GET", "/cluster/v1/webhooks")
                return try #require(listed.json["webhooks"]?.arrayValue?.first, "\(listed.text)")
            }
            let before = try await row()
            let refused = try #require(before["refused"]?.arrayValue)
            #expect(refused.map { $0["memory_id"]?.stringValue } == [id] && before["waiting"] == 0)
            #expect(refused.first?["reason"] == "answered 400")
            #expect(refused.first?["delivery"]?.stringValue == "\(fixture.receiver.requests(to: Self.hook)[0].number)")

            let hook = try #require(before["id"]?.stringValue)
            let again = await fixture.api.send("POST", "/cluster/v1/webhooks/\(hook)/resend")
            #expect(again.status == 200 && again.json["resent"] == 1, "\(again.text)")
            try await fixture.events.wait(for: "the resent event is accepted") {
                await fixture.counts(Self.hook) == [3, 1]
            }
            #expect(try await row()["refused"] == [])
            #expect(
                fixture.receiver.requests(to: Self.hook).map(\.number).last
                    == fixture.receiver.requests(to: Self.hook).first?.number)
            #expect(await fixture.api.send("POST", "/cluster/v1/webhooks/nobody/resend").status == 404)
        }
    }

    @Test("a subscriber that never responds takes one slot, and its backlog blocks no others")
    func deadSubscriber() async throws {
        try await DispatcherFixture.run(
            prepare: { fixture in
                try await fixture.subscribe(Self.hook, more: #","namespace_filter":"dead""#)
                fixture.receiver.silence(Self.hook)
                for number in 0..<200 { try await fixture.store("d\(number)", namespace: "dead") }
            },
            { fixture in
                try await fixture.events.wait(for: "the dead one is tried") { fixture.receiver.count == 1 }
                try await fixture.subscribe(Self.other, more: #","namespace_filter":"live""#)
                for number in 0..<100 { try await fixture.store("l\(number)", namespace: "live") }
                try await fixture.events.wait(for: "the live one has everything") {
                    await fixture.counts(Self.other) == [100, 0]
                }
                let numbers = fixture.receiver.requests(to: Self.other).map(\.number)
                #expect(numbers.count == 100 && numbers == numbers.sorted(), "once each, in order")
                #expect(fixture.receiver.requests(to: Self.hook).count == 1 && fixture.receiver.peakInFlightPerURL == 1)
            })
    }

    @Test("slots are refilled as they become free, up to the limit and one per subscriber")
    func slots() async throws {
        let urls = (0..<40).map { "https://example.com/\($0)" }
        try await DispatcherFixture.run(
            prepare: { fixture in
                for url in urls { try await fixture.subscribe(url) }
                for url in urls.dropLast(20) { fixture.receiver.silence(url) }
                for number in 0..<3 { try await fixture.store("t\(number)") }
            },
            { fixture in
                for url in urls.suffix(20) {
                    try await fixture.events.wait(for: "all of \(url)") { await fixture.counts(url) == [3, 0] }
                }
                #expect(
                    fixture.receiver.peakInFlight <= WebhookScheduler.runningMax
                        && fixture.receiver.peakInFlightPerURL == 1)
                #expect(urls.dropLast(20).allSatisfy { fixture.receiver.requests(to: $0).count == 1 })
            })
    }

    @Test("if recording a delivery fails, only the recording is retried, not the delivery")
    func unsettled() async throws {
        try await DispatcherFixture.run(
            prepare: { fixture in
                try await fixture.subscribe(Self.hook)
                try await fixture.store("t")
                try await fixture.store("u")
                fixture.api.service.failSubmits(.overloaded(reason: "disk full"))
            },
            { fixture in
                try await fixture.events.wait(for: "both are sent") { fixture.receiver.count >= 2 }
                let before = fixture.service.failures
                try await fixture.events.wait(for: "refused again and again") { fixture.service.failures > before + 5 }
                fixture.api.service.failSubmits(nil)
                try await fixture.events.wait(for: "settled") { await fixture.counts(Self.hook) == [2, 0] }
                try await fixture.waitForPolls()
                #expect(fixture.receiver.count == 2)
            })
    }

    @Test("a re-elected leader resends unrecorded deliveries with the same number")
    func leadership() async throws {
        try await DispatcherFixture.run(
            prepare: { fixture in
                try await fixture.subscribe(Self.hook)
                try await fixture.store("t")
                fixture.api.service.failSubmits(.unavailable(reason: "no leader"))
            },
            { fixture in
                try await fixture.events.wait(for: "not settled") { fixture.service.failures > 1 }
                try await fixture.loseLeadership()
                try await fixture.events.wait(for: "sent again") { fixture.receiver.count == 2 }
                #expect(Set(fixture.receiver.requests(to: Self.hook).map(\.number)).count == 1)
                fixture.api.service.failSubmits(nil)
                try await fixture.events.wait(for: "settled") { await fixture.counts(Self.hook) == [1, 0] }
            })
    }

    @Test("removing a subscription drops its queued deliveries")
    func removed() async throws {
        try await DispatcherFixture.run(
            prepare: { fixture in
                let made = await fixture.api.send(
                    "POST", "/api/v1/subscriptions", json: #"{"url":"\#(Self.hook)"}"#)
                try await fixture.store("t")
                let id = try #require(made.json["id"]?.stringValue)
                _ = await fixture.api.send("DELETE", "/api/v1/subscriptions?id=\(id)")
            },
            { fixture in
                try await fixture.waitForPolls(3)
                #expect(fixture.receiver.count == 0)
            })
    }

    @Test("waiting for background tasks has a time limit")
    func backgroundTasks() async throws {
        let (events, event) = AsyncStream.makeStream(of: Void.self)
        // This task ignores cancellation and ends only when the event is sent.
        let task = Task.detached {
            await withUnsafeContinuation { (done: UnsafeContinuation<Void, Never>) in
                Task.detached {
                    for await _ in events { break }
                    done.resume()
                }
            }
        }
        task.cancel()
        #expect(await !BackgroundTasks.waitUntilFinished([task], within: .milliseconds(20)))
        event.yield()
        #expect(await BackgroundTasks.waitUntilFinished([task, Task {}], within: .seconds(20)))
        #expect(await BackgroundTasks.waitUntilFinished([], within: .seconds(20)))
    }
}
