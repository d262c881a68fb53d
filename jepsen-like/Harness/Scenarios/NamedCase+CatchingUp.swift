import JSON

/// S15 to S19: nodes that were away and come back to something incomplete.
extension NamedCase {
    static let catchingUp = [
        NamedCase(
            "S15", "a node missed a thousand rows of one time", before: "it gets the first page and never the rest",
            play: thousandRows),
        NamedCase(
            "S16", "a node missed one good row behind 500 bad ones", before: "it fetches the bad ones for ever",
            play: poisonRows),
        NamedCase(
            "S17", "a clock was an hour ahead for a single write", before: "nothing written in the next hour arrives",
            hasShims: true, play: futureTime),
        NamedCase(
            "S18", "a restart names the peers in another order", before: "rows are skipped: places are mixed up",
            play: peerOrder),
        NamedCase(
            "S19", "an empty node joins while others write", before: "what is written at that moment never arrives",
            joiners: 1, hasShims: true, play: firstContact),
    ]

    @Sendable private static func thousandRows(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, c) = (stage.a, stage.c)
        // A cluster that was just founded takes no import before every node was heard; this one has come further.
        let agent: JSONValue = ["agent_id": "ada", "agent_type": "human"]
        try await a.sendUntilKnown("POST", "/api/v1/agents", agent, key: "ada").expect(201)
        // 1. C is cut off, and a thousand rows of one time are taken in by ten requests. They are 3 MB: too much for a
        // single message to C.
        try await stage.lead(a)
        await stage.isolate(c)
        let titles = (1_000..<2_000).map { "row \($0)" }
        for first in stride(from: 0, to: titles.count, by: 100) {
            let rows = titles[first..<first + 100].map { largeRow($0) }
            let taken = try await a.send("POST", "/api/v1/import", ["memories": .array(rows)]).expect(200)
            try stage.expect("rows taken in", taken["imported"], is: 100)
        }
        let all = await a.read("/api/v1/memories?limit=1000&namespace=bulk")
        let times = Set((all["memories"].arrayValue ?? []).map { $0["updated_at"] })
        try stage.provoked("all rows have one time", times.count == 1)
        try stage.provoked("C has none of them", await c.titles(in: "bulk", .stale) == [])
        try stage.provoked("C lacks ten entries of the log", await stage.entriesLacking(at: c, upTo: all) >= 10)
        // 2. The links are back. C has every single one.
        await stage.heal()
        try await stage.everywhere("the rows", is: .array(titles.map { .string($0) })) { await $0.titles(in: "bulk") }
        // 3. Pages of 300 end between rows of one time, and lose none either.
        try await stage.everywhere("rows seen page by page", is: 1_000) { node in
            var (seen, cursor): (Set<JSONValue>, String?) = ([], "")
            while let place = cursor {
                let page = await node.read("/api/v1/memories?limit=300&namespace=bulk&cursor=\(place)")
                seen.formUnion((page["memories"].arrayValue ?? []).compactMap { $0["id"] })
                cursor = page["next"].stringValue
            }
            return .integer(Int64(seen.count))
        }
    }

    /// A row of another store, with about 3 KB that do not compress.
    private static func largeRow(_ title: String) -> JSONValue {
        let time: JSONValue = "2026-01-02T03:04:05+00:00"
        let words = (0..<230).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }
        return [
            "id": .string("id of \(title)"), "title": .string(title), "content": .string(words.joined(separator: " ")),
            "namespace": "bulk", "tier": "mid", "tags": [], "priority": 5, "confidence": 1.0, "source": "api",
            "access_count": 0, "created_at": time, "updated_at": time,
        ]
    }

    @Sendable private static func poisonRows(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b) = (stage.a, stage.b)
        // 1. A is cut off. B is asked 500 times to delete what there never was, and then to store a good row. With a
        // whole id such a request goes into the log, and every node that comes to it there has to refuse it.
        try await stage.lead(b)
        await stage.isolate(a)
        let refused = await stage.atOnce(Array(0..<20)) { client -> [CaseReply] in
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
        try stage.provoked("A lacks the good row", await a.memory(good, nil, .stale) == .null)
        try stage.provoked("A lacks the 500 before it", await stage.entriesLacking(at: a, upTo: stored) > 500)
        // 2. The links are back. A gets past the bad ones at once, and has the good row.
        await stage.heal()
        try stage.expect("the good row at A", await a.memory(good, "title"), is: "good")
        try await stage.everywhere("all titles", is: ["good"]) { await $0.titles() }
    }

    @Sendable private static func futureTime(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b) = (stage.a, stage.b)
        // 1. B's clock is an hour ahead for a single write, which A receives.
        try await stage.lead(b)
        try await stage.setClock(b, secondsAhead: 3_600)
        let first = try await b.create("of the future")
        try await stage.setClock(b, secondsAhead: 0)
        try await stage.everywhere("the first title", is: "of the future") { await $0.memory(first, "title") }
        // 2. A is cut off while B writes again, at the right time.
        await stage.isolate(a)
        let second = try await b.create("of today")
        let times = (
            await b.memory(first, "updated_at").stringValue ?? "",
            await b.memory(second, "updated_at").stringValue ?? ""
        )
        try stage.provoked("the second row is older by its time", times.1 < times.0)
        try stage.provoked("A lacks the second row", await a.memory(second, nil, .stale) == .null)
        // 3. The links are back, and A has both.
        await stage.heal()
        try await stage.everywhere("all titles", is: ["of the future", "of today"]) { await $0.titles() }
    }

    @Sendable private static func peerOrder(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        // 1. A leads, and C is cut off: what A knows of B's progress is far ahead of what it knows of C's.
        try await stage.lead(a)
        try await stage.everywhere("all titles", is: []) { await $0.titles() }
        await stage.isolate(c)
        let titles = (100..<160).map { "row \($0)" }
        for title in titles { _ = try await a.create(title) }
        try stage.provoked("C has none of the rows", await c.titles(in: CaseNode.namespace, .stale) == [])
        // 2. A is restarted with its peers in reverse order, leads again, and B is the one that is away now.
        try await stage.restart(a, naming: [c, b, a])
        try await stage.lead(a)
        await stage.heal()
        await stage.isolate(b)
        // 3. C has every row although only A can send them, and so has B when it is back.
        try stage.expect("the titles at C", await c.titles(), is: .array(titles.map { .string($0) }))
        _ = try await a.create("z")
        await stage.heal()
        try await stage.everywhere("all titles", is: .array((titles + ["z"]).map { .string($0) })) { await $0.titles() }
    }

    @Sendable private static func firstContact(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, d) = (stage.a, stage.b, stage.d)
        // 1. The clocks of B and D are an hour slow. A has a row; D is empty and asks to be taken in.
        for node in [b, d] { try await stage.setClock(node, secondsAhead: -3_600) }
        let first = try await a.create("0")
        try await stage.join(d)
        // 2. B writes all the time until D is a full member, and D does as soon as it belongs to the cluster at all.
        var (titles, ofD) = (["0"], "")
        try await stage.eventually("D is a full member", within: .seconds(120)) { () async throws(CaseFailure) in
            let membership = await d.value("/cluster/v1/status", "membership", .stale)
            let isMember = membership == "joining" || membership == "voter"
            // The list at the end shows a thousand rows at most; some are left for D.
            let writers = isMember ? [b, d] : [b]
            for node in writers where titles.count < (isMember ? 900 : 800) {
                let title = "\(titles.count)"
                let stored = try await node.storeUntilKnown(title, key: title).expect(201)
                titles.append(title)
                if node.place == d.place { ofD = stored["id"].stringValue ?? "" }
            }
            return membership == "voter"
        }
        let times = (
            await a.memory(first, "created_at").stringValue ?? "", await a.memory(ofD, "created_at").stringValue ?? ""
        )
        try stage.provoked("what D wrote later has the earlier time", !ofD.isEmpty && times.1 < times.0)
        // 3. D has all of it, and the other nodes too.
        let all = JSONValue.array(titles.sorted().map { .string($0) })
        try await stage.everywhere("all titles", is: all) { await $0.titles() }
    }
}
