import Client
import JSON

/// Cases S22 to S24: reads and writes during a partition.
extension NamedCase {
    static let partitions = [
        NamedCase(
            "S22", "a node that lags behind is read after an acknowledged write",
            legacyBehaviour: "the old value, then the new, then the old",
            run: readsBehind),
        NamedCase(
            "S23", "a write fails on an isolated node", legacyBehaviour: "it is read there, and later wins everywhere",
            run: failedWrite),
        NamedCase(
            "S24", "four nodes are split in halves, and one names other peers",
            legacyBehaviour: "both halves acknowledge, one write is lost",
            initialMemberCount: 4, run: halves),
    ]

    @Sendable private static func readsBehind(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        // 1. M is v1 on all nodes. A's messages to C are held, and M becomes v2 on A and B.
        try await fixture.makeLeader(a)
        let id = try await a.create("M", ["content": "v1"])
        try await fixture.everywhere("M's content", is: "v1") { await $0.memory(id, "content") }
        await fixture.hold(from: a, to: c)
        try await a.update(id, ["content": "v2"]).expect(200)
        try fixture.requireSetup("C still has v1", await c.memory(id, "content", .stale) == "v1")
        // 2. C gets linearizable and lease reads while it lags. It may block, but it must not return v1.
        let levels: [ReadLevel] = [.linearizable, .lease]
        let readAtC: @Sendable (ReadLevel, Duration) async -> CaseReply = { level, limit in
            await c.send("GET", "/api/v1/memories/\(id)", headers: ["X-Consistency": level.rawValue], within: limit)
        }
        async let waiting = fixture.concurrently(levels) { await readAtC($0, .seconds(15)) }
        let hasty = await fixture.concurrently(levels) { await readAtC($0, .milliseconds(500)) }
        try fixture.expect("M at A meanwhile", await a.memory(id, "content"), is: "v2")
        // 3. The held messages are delivered, and the blocked reads complete.
        await fixture.heal()
        for reply in hasty + (await waiting) where reply.status != 503 && reply.status != nil {
            try fixture.expect(reply.request, reply["content"], is: "v2")
        }
        for _ in 0..<3 { try await fixture.everywhere("M's content", is: "v2") { await $0.memory(id, "content") } }
    }

    @Sendable private static func failedWrite(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        // In a newly bootstrapped cluster, a node queries its peers before it accepts a write. This write gets it past
        // that point.
        try await a.send("POST", "/api/v1/agents", ["agent_id": "ada", "agent_type": "human"]).expect(201)
        // 1. A leads and is cut off. One client stores M at A, while others read from A.
        try await fixture.makeLeader(a)
        await fixture.isolate(a)
        async let storing = a.store("M", key: "M")
        let strict = await a.send("GET", "/api/v1/memories?namespace=cases", within: .seconds(2))
        try fixture.expect("whether A, alone, answers a strict read", .bool(strict.isSuccess), is: false)
        for _ in 0..<20 { try fixture.expect("titles at A", await a.titles(in: "cases", .stale), is: []) }
        let reply = await storing
        try fixture.expect("\(reply.request), alone", .bool(reply.isSuccess), is: false)
        try fixture.requireSetup("A had appended M to its log", reply["outcome"] == "unknown")
        try fixture.expect("titles at A after the failure", await a.titles(in: "cases", .stale), is: [])
        // 2. The links are healed. The client retries at B and learns the outcome. M must exist exactly once.
        await fixture.heal()
        let outcome = try await b.storeUntilKnown("M", key: "M").expect(201)
        try await fixture.everywhere("M's id", is: outcome["id"]) {
            await $0.value("/api/v1/memories?namespace=cases", "memories").arrayValue?.first?["id"] ?? .null
        }
        // 3. The same with N, but A is killed before the links are healed. No client has seen N, and none may ever see
        // it.
        try await fixture.makeLeader(a)
        await fixture.isolate(a)
        let before = await fixture.mneme.logExtent(of: a.index)?.last ?? .max
        let lost = await a.store("N", key: "N", within: .seconds(1))
        try fixture.expect("\(lost.request), alone", .bool(lost.isSuccess), is: false)
        let after = await fixture.mneme.logExtent(of: a.index)?.last ?? 0
        try fixture.requireSetup("A had appended N to its log", after > before)
        try await fixture.kill(a)
        await fixture.heal()
        try await fixture.everywhere("all titles without A", is: ["M"]) { await $0.titles() }
        try await fixture.start(a)
        try await fixture.everywhere("all titles", is: ["M"]) { await $0.titles() }
    }

    @Sendable private static func halves(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c, d) = (fixture.a, fixture.b, fixture.c, fixture.d)
        // 1. D is restarted with only C and D as peers. It must ignore that, because the membership is stored in the
        // log.
        try await fixture.everywhere("all titles", is: []) { await $0.titles() }
        try await fixture.restart(d, naming: [c, d])
        try await fixture.everywhere("members", is: [1, 2, 3, 4]) {
            .array((await $0.value("/cluster/v1/members", "members").arrayValue ?? []).compactMap { $0["id"] })
        }
        // 2. A and B are cut off from C and D. Clients on both sides store T, but two of four nodes are not a majority.
        try await fixture.makeLeader(a)
        await fixture.cut([a, b], from: [c, d])
        let sides = [(a, "left"), (d, "right")]
        let failed = await fixture.concurrently(sides) {
            await $0.0.store("T", ["content": .string($0.1)], key: $0.1, within: .seconds(5))
        }
        for reply in failed { try fixture.expect("\(reply.request), half", .bool(reply.isSuccess), is: false) }
        for node in fixture.nodes {
            try fixture.expect("titles at \(node.name)", await node.titles(in: "cases", .stale), is: [])
        }
        // 3. The links are healed and both clients retry. There must be one memory, with the content that is last in
        // the log.
        await fixture.heal()
        let replies = await fixture.concurrently(sides) {
            await $0.0.storeUntilKnown("T", ["content": .string($0.1)], key: $0.1)
        }
        for reply in replies { try reply.expect(201) }
        try fixture.expect("the id that D's client got", replies[1]["id"], is: replies[0]["id"])
        let last = replies[0].version ?? 0 > replies[1].version ?? 0 ? "left" : "right"
        let id = replies[0]["id"].stringValue ?? ""
        try await fixture.everywhere("T's content", is: .string(last)) { await $0.memory(id, "content") }
    }
}
