import Client
import JSON

/// S22 to S24: what is read and written while nodes cannot reach each other.
extension NamedCase {
    static let partitions = [
        NamedCase(
            "S22", "a node that lags behind is read after an acknowledged write",
            before: "the old value, then the new, then the old",
            play: readsBehind),
        NamedCase(
            "S23", "a write fails on a node that is alone", before: "it is read there, and later wins everywhere",
            play: failedWrite),
        NamedCase(
            "S24", "four nodes are split in halves, and one names other peers",
            before: "both halves acknowledge, one write is lost",
            founders: 4, play: halves),
    ]

    @Sendable private static func readsBehind(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, c) = (stage.a, stage.c)
        // 1. M says v1 everywhere. What A sends to C waits on its way, and M becomes v2 at A and B.
        try await stage.lead(a)
        let id = try await a.create("M", ["content": "v1"])
        try await stage.everywhere("M's content", is: "v1") { await $0.memory(id, "content") }
        await stage.hold(from: a, to: c)
        try await a.update(id, ["content": "v2"]).expect(200)
        try stage.provoked("C still has v1", await c.memory(id, "content", .stale) == "v1")
        // 2. C is read at both strict levels while it lags. It may have to wait; it must not say v1.
        let levels: [ReadLevel] = [.linearizable, .lease]
        let ask: @Sendable (ReadLevel, Duration) async -> CaseReply = { level, limit in
            await c.send("GET", "/api/v1/memories/\(id)", headers: ["X-Consistency": level.rawValue], within: limit)
        }
        async let waiting = stage.atOnce(levels) { await ask($0, .seconds(15)) }
        let hasty = await stage.atOnce(levels) { await ask($0, .milliseconds(500)) }
        try stage.expect("M at A meanwhile", await a.memory(id, "content"), is: "v2")
        // 3. The messages arrive, and the reads that waited are answered.
        await stage.heal()
        for reply in hasty + (await waiting) where reply.status != 503 && reply.status != nil {
            try stage.expect(reply.question, reply["content"], is: "v2")
        }
        for _ in 0..<3 { try await stage.everywhere("M's content", is: "v2") { await $0.memory(id, "content") } }
    }

    @Sendable private static func failedWrite(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b) = (stage.a, stage.b)
        // A node of a cluster that was just founded asks the others before it takes a write; this one has come further.
        try await a.send("POST", "/api/v1/agents", ["agent_id": "ada", "agent_type": "human"]).expect(201)
        // 1. A leads and is cut off. A client stores M there, and others read at A while that goes on.
        try await stage.lead(a)
        await stage.isolate(a)
        async let storing = a.store("M", key: "M")
        let strict = await a.send("GET", "/api/v1/memories?namespace=cases", within: .seconds(2))
        try stage.expect("whether A, alone, answers a strict read", .bool(strict.isSuccess), is: false)
        for _ in 0..<20 { try stage.expect("titles at A", await a.titles(in: "cases", .stale), is: []) }
        let reply = await storing
        try stage.expect("\(reply.question), alone", .bool(reply.isSuccess), is: false)
        try stage.provoked("A had taken M into its log", reply["outcome"] == "unknown")
        try stage.expect("titles at A after the failure", await a.titles(in: "cases", .stale), is: [])
        // 2. The links are back. The client asks again, at B, and learns the outcome; M is there once.
        await stage.heal()
        let outcome = try await b.storeUntilKnown("M", key: "M").expect(201)
        try await stage.everywhere("M's id", is: outcome["id"]) {
            await $0.value("/api/v1/memories?namespace=cases", "memories").arrayValue?.first?["id"] ?? .null
        }
        // 3. Once more with N, and this time A dies before the links are back. Nobody has ever seen N, and nobody will.
        try await stage.lead(a)
        await stage.isolate(a)
        let before = await stage.mneme.logExtent(of: a.place)?.last ?? .max
        let lost = await a.store("N", key: "N", within: .seconds(1))
        try stage.expect("\(lost.question), alone", .bool(lost.isSuccess), is: false)
        let after = await stage.mneme.logExtent(of: a.place)?.last ?? 0
        try stage.provoked("A had taken N into its log", after > before)
        try await stage.kill(a)
        await stage.heal()
        try await stage.everywhere("all titles without A", is: ["M"]) { await $0.titles() }
        try await stage.start(a)
        try await stage.everywhere("all titles", is: ["M"]) { await $0.titles() }
    }

    @Sendable private static func halves(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c, d) = (stage.a, stage.b, stage.c, stage.d)
        // 1. D is restarted as if C and D were all there is. It knows better: who belongs to the cluster is in the log.
        try await stage.everywhere("all titles", is: []) { await $0.titles() }
        try await stage.restart(d, naming: [c, d])
        try await stage.everywhere("members", is: [1, 2, 3, 4]) {
            .array((await $0.value("/cluster/v1/members", "members").arrayValue ?? []).compactMap { $0["id"] })
        }
        // 2. A and B cannot reach C and D. Clients on both sides store T. Two of four are no majority.
        try await stage.lead(a)
        await stage.cut([a, b], from: [c, d])
        let sides = [(a, "left"), (d, "right")]
        let failed = await stage.atOnce(sides) {
            await $0.0.store("T", ["content": .string($0.1)], key: $0.1, within: .seconds(5))
        }
        for reply in failed { try stage.expect("\(reply.question), half", .bool(reply.isSuccess), is: false) }
        for node in stage.nodes {
            try stage.expect("titles at \(node.name)", await node.titles(in: "cases", .stale), is: [])
        }
        // 3. The links are back, and both ask again: one memory, and what came last in the log.
        await stage.heal()
        let replies = await stage.atOnce(sides) {
            await $0.0.storeUntilKnown("T", ["content": .string($0.1)], key: $0.1)
        }
        for reply in replies { try reply.expect(201) }
        try stage.expect("the id that D's client got", replies[1]["id"], is: replies[0]["id"])
        let last = replies[0].version ?? 0 > replies[1].version ?? 0 ? "left" : "right"
        let id = replies[0]["id"].stringValue ?? ""
        try await stage.everywhere("T's content", is: .string(last)) { await $0.memory(id, "content") }
    }
}
