import JSON

/// Cases S15 to S19: nodes that must catch up after being disconnected.
extension NamedCase {
    static let catchingUp = [
        NamedCase(
            "S15", "a node missed a thousand rows with the same timestamp",
            legacyBehaviour: "it gets the first page and never the rest",
            run: thousandRows),
        NamedCase(
            "S16", "a node missed one good row behind 500 bad ones",
            legacyBehaviour: "it fetches the bad ones for ever",
            run: poisonRows),
        NamedCase(
            "S17", "a clock was ahead for a single write",
            legacyBehaviour: "nothing written before that time arrives",
            hasShims: true, run: futureTime),
        NamedCase(
            "S18", "a restart names the peers in another order",
            legacyBehaviour: "rows are skipped: the peers' cursors are mixed up",
            run: peerOrder),
        NamedCase(
            "S19", "an empty node joins while others write",
            legacyBehaviour: "what is written at that moment never arrives",
            joinerCount: 1, hasShims: true, run: firstContact),
    ]

    @Sendable private static func thousandRows(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        // A newly bootstrapped cluster accepts no import until it has heard from every node. This write gets it past
        // that point.
        let agent: JSONValue = ["agent_id": "ada", "agent_type": "human"]
        try await a.sendUntilKnown("POST", "/api/v1/agents", agent, key: "ada").expect(201)
        // 1. C is cut off, and ten requests import a thousand rows with the same timestamp. At 3 MB they do not fit
        // into a single message to C.
        try await fixture.makeLeader(a)
        await fixture.isolate(c)
        let titles = (1_000..<2_000).map { "row \($0)" }
        for first in stride(from: 0, to: titles.count, by: 100) {
            let rows = titles[first..<first + 100].map { largeRow($0) }
            let taken = try await a.send("POST", "/api/v1/import", ["memories": .array(rows)]).expect(200)
            try fixture.expect("rows imported", taken["imported"], is: 100)
        }
        let all = await a.read("/api/v1/memories?limit=1000&namespace=bulk")
        let times = Set((all["memories"].arrayValue ?? []).map { $0["updated_at"] })
        try fixture.requireSetup("all rows have the same timestamp", times.count == 1)
        try fixture.requireSetup("C has none of them", await c.titles(in: "bulk", .stale) == [])
        try fixture.requireSetup("C lacks ten entries of the log", await fixture.entriesLacking(at: c, upTo: all) >= 10)
        // 2. The links are healed, and C must get every row.
        await fixture.heal()
        try await fixture.everywhere("the rows", is: .array(titles.map { .string($0) })) { await $0.titles(in: "bulk") }
        // 3. Pages of 300 end between rows with the same timestamp, and must not skip any row.
        try await fixture.everywhere("rows seen page by page", is: 1_000) { node in
            var (seen, cursor): (Set<JSONValue>, String?) = ([], "")
            while let current = cursor {
                let page = await node.read("/api/v1/memories?limit=300&namespace=bulk&cursor=\(current)")
                seen.formUnion((page["memories"].arrayValue ?? []).compactMap { $0["id"] })
                cursor = page["next"].stringValue
            }
            return .integer(Int64(seen.count))
        }
    }

    /// Returns a row to import, with about 3 KB of incompressible content.
    private static func largeRow(_ title: String) -> JSONValue {
        let time: JSONValue = "2026-01-02T03:04:05+00:00"
        let words = (0..<230).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }
        return [
            "id": .string("id of \(title)"), "title": .string(title), "content": .string(words.joined(separator: " ")),
            "namespace": "bulk", "tier": "mid", "tags": [], "priority": 5, "confidence": 1.0, "source": "api",
            "access_count": 0, "created_at": time, "updated_at": time,
        ]
    }

    @Sendable private static func poisonRows(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        // 1. A is cut off. B gets 500 deletions of ids that never existed, and then stores a valid row. A request with
        // a full id goes into the log, so every node must reject it when applying it.
        try await fixture.makeLeader(b)
        await fixture.isolate(a)
        let refused = await fixture.concurrently(Array(0..<20)) { client -> [CaseReply] in
            var replies: [CaseReply] = []
            for number in 0..<25 {
                let path = "/api/v1/memories/00000000-0000-4000-8000-\(100_000_000_000 + 25 * client + number)"
                replies.append(await b.sendUntilKnown("DELETE", path, key: path))
            }
            return replies
        }
        for reply in refused.joined() { try reply.expect(404) }
        let stored = try await b.store("good").expect(201)
        let good = stored["id"].stringValue ?? ""
        try fixture.requireSetup("A lacks the good row", await a.memory(good, nil, .stale) == .null)
        try fixture.requireSetup("A lacks the 500 before it", await fixture.entriesLacking(at: a, upTo: stored) > 500)
        // 2. The links are healed. A must get past the rejected entries promptly and have the valid row.
        await fixture.heal()
        try fixture.expect("the good row at A", await a.memory(good, "title"), is: "good")
        try await fixture.everywhere("all titles", is: ["good"]) { await $0.titles() }
    }

    @Sendable private static func futureTime(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        // 1. B's clock is ahead for a single write, which A receives.
        try await fixture.makeLeader(b)
        try await fixture.setClock(b, secondsAhead: CaseFixture.toleratedSkewSeconds)
        let first = try await b.create("of the future")
        try await fixture.setClock(b, secondsAhead: 0)
        try await fixture.everywhere("the first title", is: "of the future") { await $0.memory(first, "title") }
        // 2. A is cut off while B writes again, with a correct clock.
        await fixture.isolate(a)
        let second = try await b.create("of today")
        let times = (
            await b.memory(first, "updated_at").stringValue ?? "",
            await b.memory(second, "updated_at").stringValue ?? ""
        )
        try fixture.requireSetup("the second row has the earlier timestamp", times.1 < times.0)
        try fixture.requireSetup("A lacks the second row", await a.memory(second, nil, .stale) == .null)
        // 3. The links are healed, and A must have both rows.
        await fixture.heal()
        try await fixture.everywhere("all titles", is: ["of the future", "of today"]) { await $0.titles() }
    }

    @Sendable private static func peerOrder(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. A leads and C is cut off, so A's replication progress for B gets far ahead of that for C.
        try await fixture.makeLeader(a)
        try await fixture.everywhere("all titles", is: []) { await $0.titles() }
        await fixture.isolate(c)
        let titles = (100..<160).map { "row \($0)" }
        for title in titles { _ = try await a.create(title) }
        try fixture.requireSetup("C has none of the rows", await c.titles(in: CaseNode.namespace, .stale) == [])
        // 2. A is restarted with its peers in reverse order and leads again. Now B is cut off instead of C.
        try await fixture.restart(a, naming: [c, b, a])
        try await fixture.makeLeader(a)
        await fixture.heal()
        await fixture.isolate(b)
        // 3. C must get every row, although only A can send them. B must have them all after it reconnects.
        try fixture.expect("the titles at C", await c.titles(), is: .array(titles.map { .string($0) }))
        _ = try await a.create("z")
        await fixture.heal()
        try await fixture.everywhere("all titles", is: .array((titles + ["z"]).map { .string($0) })) {
            await $0.titles()
        }
    }

    @Sendable private static func firstContact(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, d) = (fixture.a, fixture.b, fixture.d)
        // 1. The clocks of B and D are an hour behind. A has one row. D is empty and requests to join.
        for node in [b, d] { try await fixture.setClock(node, secondsAhead: -3_600) }
        let first = try await a.create("0")
        try await fixture.join(d)
        // 2. B writes continuously until D is a voter. D writes too, as soon as it is a member at all.
        var (titles, ofD) = (["0"], "")
        try await fixture.eventually("D is a full member", within: .seconds(120)) { () async throws(CaseFailure) in
            let membership = await d.value("/cluster/v1/status", "membership", .stale)
            let isMember = membership == "joining" || membership == "voter"
            // The final list returns at most a thousand rows, so leave some of them for D.
            let writers = isMember ? [b, d] : [b]
            for node in writers where titles.count < (isMember ? 900 : 800) {
                let title = "\(titles.count)"
                let stored = try await node.storeUntilKnown(title, key: title).expect(201)
                titles.append(title)
                if node.index == d.index { ofD = stored["id"].stringValue ?? "" }
            }
            return membership == "voter"
        }
        let times = (
            await a.memory(first, "created_at").stringValue ?? "", await a.memory(ofD, "created_at").stringValue ?? ""
        )
        try fixture.requireSetup("D's later write has the earlier timestamp", !ofD.isEmpty && times.1 < times.0)
        // 3. Every node, including D, must have all rows.
        let all = JSONValue.array(titles.sorted().map { .string($0) })
        try await fixture.everywhere("all titles", is: all) { await $0.titles() }
    }
}
