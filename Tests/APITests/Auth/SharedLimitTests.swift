import JSON
import Logging
import Raft
import Service
import Synchronization
import Testing

@testable import HTTPServer
@testable import MnemeStore
@testable import Server
@testable import StateMachine
@testable import TestSupport
@testable import Webhooks

/// One agent can use only a share of a limit that applies to all agents.
struct SharedLimitTests {
    @Test func `each agent leaves a share for the next until the capacity is reached`() {
        let limit = SharedLimit(capacity: 16)
        var shares: [Int] = []
        for _ in 0..<6 { shares.append(limit.available(held: 0, total: shares.reduce(0, +))) }
        expectSame(shares, [8, 4, 2, 1, 1, 0])
        expectSame([7, 8].map { limit.available(held: $0, total: $0) }, [1, 0])
    }

    @Test func `an agent with 1,000 subscriptions does not block others`() async throws {
        let node = try await KeyedNode.withTeams()
        func subscribe(_ status: Int, _ team: String) async {
            await node.expect(status, "POST subscriptions", "{'namespace':'\(team)'}", by: team)
        }
        let rows = (1..<1_000).map {
            """
            {'id':'h\($0)','url':'http://localhost/_ns/x','events':'*','created_by':'red','created_at':\(KeyedNode.day)}
            """
        }
        let body = "{'memories':[],'restores':true,'subscriptions':[\(rows.joined(separator: ","))]}"
        await node.expect(200, "POST import", body, by: "root")
        await subscribe(201, "red")
        await subscribe(400, "red")
        await subscribe(201, "blue")
        await subscribe(400, "red")
    }

    @Test(arguments: [false, true])
    func `an agent's writes evict its own idempotency keys first`(isLimitedByBytes: Bool) async throws {
        var options = StoreOptions()
        if isLimitedByBytes { options.apply.outcomeBytesMax = 400 } else { options.apply.outcomeRowsMax = 8 }
        let node = try await KeyedNode.withTeams(options: options)
        func store(_ key: String, by team: String) async -> String? {
            let body = "{'title':'t','content':'c','namespace':'\(team)'}"
            return await node.with("Idempotency-Key", key).call("POST memories", body, by: team).headers["etag"]
        }
        let first = try #require(await store("first", by: "blue"))
        for number in 0..<20 { _ = await store("k\(number)", by: "red") }
        _ = await store("second", by: "blue")
        expectSame(await store("first", by: "blue"), first)
    }

    @Test func `an agent's listeners leave slots for others and free their slots when they end`() async throws {
        let node = try await KeyedNode.withTeams()
        func listen(by team: String) async -> APIResponse {
            await node.rpc("subscriptions/listen", "'notifications':{}", by: team)
        }
        var streams: [APIResponse] = []
        for _ in 0..<2_049 { streams.append(await listen(by: "red")) }
        expectSame(streams.count { $0.stream != nil }, 2_048)
        await node.expect(503, "GET /api/v2/watch", by: "red")
        expectSame(await listen(by: "blue").stream != nil, true)
        streams.removeAll()
        try await waitUntil("a slot is free") { await listen(by: "red").stream != nil }
    }

    @Test func `an agent that holds all pinned reads loses one to another agent`() throws {
        var options = StoreOptions()
        options.pinnedReadsMax = 4
        let service = try LocalService(options: options)
        func pin(_ agent: String) throws -> PinnedRead? {
            try service.store.read { (reader) throws(StoreError) in try reader.restricted(to: nil, agentID: agent).pin()
            }
        }
        let red = try (0..<4).compactMap { _ in try pin("red") }
        let blue = try pin("blue")
        #expect(red.count == 4 && blue != nil)
        let readable = red.map { read in Result { try read.read { _ in true } } }
        expectSame(readable.count { if case .success = $0 { true } else { false } }, 3)
        withExtendedLifetime((service, red, blue)) {}
    }

    @Test func `an agent's many webhooks do not delay another agent's`() {
        var subscriptions = (0..<100).map { Subscription.example("red\($0)", namespace: "red") }
        var blue = Subscription.example("blue", namespace: "blue")
        blue.createdBy = "blue"
        subscriptions.append(blue)
        var queue = WebhookScheduler()
        queue.setSubscriptions(subscriptions, cursors: [:])
        let changes = [
            Change(number: 1, kind: .stored, id: "a", other: "red"),
            Change(number: 2, kind: .stored, id: "b", other: "blue"),
        ]
        queue.fill(0, ChangePage(changes: changes, end: 2, last: 2))
        let due = queue.next(nowNanoseconds: 0).map(\.subscription.id)
        #expect(due.count == WebhookScheduler.runningMax && due.contains("blue"))
    }

    @Test func `one agent's touches do not crowd out another's, and each names its own agent`() throws {
        let proposed = Mutex([(bytes: [UInt8], done: @Sendable (ProposalResult) -> Void)]())
        let queue = TouchQueue(clock: ManualClock(), logger: Logger(label: "test")) { bytes, done in
            proposed.withLock { $0.append((bytes, done)) }
        }
        for _ in 0..<30 { queue.add(Array(repeating: "r", count: 1_000), by: RecallCaller(agentID: "red")) }
        queue.add(["b"], by: RecallCaller(agentID: "blue"))
        var counts: [String: Int] = [:]
        while let next = proposed.withLock({ $0.popLast() }) {
            let envelope = try CommandCodec.decode(next.bytes)
            if case .touch(let touch) = envelope.command {
                counts[envelope.caller ?? "", default: 0] += touch.ids.count
            }
            next.done(.touched(1_000))
        }
        expectSame(counts, ["red": 11_000, "blue": 1])
        expectSame(queue.droppedCount, 19_000)
    }
}
