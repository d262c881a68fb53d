import JSON

/// Cases S1 to S7: acknowledged writes that are lost or that differ between nodes.
extension NamedCase {
    static let updates = [
        NamedCase(
            "S1", "two clients change one memory at the same time",
            legacyBehaviour: "one change vanishes, both are acknowledged",
            run: concurrentUpdates),
        NamedCase(
            "S2", "a node whose clock is ahead wrote last",
            legacyBehaviour: "acknowledged updates lose to the future timestamp",
            hasShims: true, run: skewedClock),
        NamedCase(
            "S3", "priority and confidence are lowered", legacyBehaviour: "the other nodes keep the highest ever",
            run: loweredFields),
        NamedCase(
            "S4", "a memory is renamed", legacyBehaviour: "the new title never leaves its node", run: rename),
        NamedCase(
            "S5", "two clients create the same title at the same time", legacyBehaviour: "two ids, and dangling links",
            run: twoCreators),
        NamedCase(
            "S6", "rows with the same title and timestamp arrive in two different orders",
            legacyBehaviour: "the order of arrival decides on each node",
            run: equalTimes),
        NamedCase(
            "S7", "a memory is restored while one clock is ahead",
            legacyBehaviour: "the next change is overwritten by a stale row",
            hasShims: true, run: restoreUnderSkew),
    ]

    @Sendable private static func concurrentUpdates(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        // 1. M is on all nodes. Messages are then delayed, so that two requests overlap.
        let id = try await a.create("M", ["content": "old"])
        await fixture.slowDown(milliseconds: 30)
        // 2. One client updates the content at A, and another the tags at B. Neither update may undo the other.
        async let content = a.update(id, ["content": "x"])
        async let tags = b.update(id, ["tags": ["y"]])
        let changes = await (content, tags)
        try fixture.requireSetup("both updates were concurrent", changes.0.overlaps(changes.1))
        try changes.0.expect(200)
        try changes.1.expect(200)
        try await fixture.everywhere("M after two changes", is: ["x", ["y"]]) {
            await $0.memory(id, ["content", "tags"])
        }
        // 3. Both update the content, conditional on the same version. One must get a conflict that shows the other's
        // content.
        let seen = ["If-Match": "\"\(await a.read("/api/v1/memories/\(id)").version ?? 0)\""]
        async let one = a.update(id, ["content": "of A"], headers: seen)
        async let other = b.update(id, ["content": "of B"], headers: seen)
        let replies = await [one, other].sorted { ($0.status ?? 0) < ($1.status ?? 0) }
        try fixture.requireSetup("both conditional updates were concurrent", replies[0].overlaps(replies[1]))
        try replies[0].expect(200)
        try replies[1].expect(409)
        try fixture.expect(
            "the response to the losing update", replies[1]["current"]["content"] ?? .null, is: replies[0]["content"])
        try await fixture.everywhere("M's content", is: replies[0]["content"]) { await $0.memory(id, "content") }
    }

    @Sendable private static func skewedClock(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        // 1. B leads, and its clock is ahead. M is written through B.
        try await fixture.makeLeader(b)
        try await fixture.setClock(b, secondsAhead: CaseFixture.toleratedSkewSeconds)
        let id = try await b.create("M", ["content": "old"])
        // 2. A's clock is correct, so its later write has an earlier timestamp.
        let later = try await a.create("N")
        let times = (
            await a.memory(id, "created_at").stringValue ?? "", await a.memory(later, "created_at").stringValue ?? ""
        )
        try fixture.requireSetup("M, written first, has the later timestamp", times.0 > times.1)
        // 3. A updates M, and all nodes must have the update.
        try await a.update(id, ["content": "x"]).expect(200)
        try await fixture.everywhere("M's content", is: "x") { await $0.memory(id, "content") }
        // 4. A is restarted, so it has only its state on disk. The old content must not come back.
        try await fixture.kill(a)
        try await fixture.start(a)
        try await fixture.everywhere("M's content after a restart", is: "x") { await $0.memory(id, "content") }
    }

    @Sendable private static func loweredFields(_ fixture: CaseFixture) async throws(CaseFailure) {
        // 1. M has a high priority and confidence, and A lowers both.
        let id = try await fixture.a.create("M", ["priority": 9, "confidence": 0.75])
        try await fixture.a.update(id, ["priority": 1, "confidence": 0.25]).expect(200)
        let values: @Sendable (CaseNode) async -> JSONValue = {
            await $0.memory(id, ["priority", "confidence", "content"])
        }
        try await fixture.everywhere("M after it was lowered", is: [1, 0.25, "something"], values)
        // 2. A later update at B must not restore the old values.
        try await fixture.b.update(id, ["content": "x"]).expect(200)
        try await fixture.everywhere("M after a change at B", is: [1, 0.25, "x"], values)
    }

    @Sendable private static func rename(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. T1 is on all nodes. Messages are delayed, so that C can be observed both before and after the rename.
        try await fixture.makeLeader(a)
        let id = try await a.create("T1")
        try await fixture.everywhere("the title", is: "T1") { await $0.memory(id, "title") }
        await fixture.slowDown(milliseconds: 30)
        // 2. A renames the memory while C is polled with stale reads.
        async let renaming = a.sendUntilKnown("PUT", "/api/v1/memories/\(id)", ["title": "T2"], key: "rename")
        var seen: [(index: UInt64, title: JSONValue)] = []
        try await fixture.eventually("C has the new title") { () async throws(CaseFailure) in
            let reply = await c.read("/api/v1/memories/\(id)", .stale)
            guard !reply.isTemporary else { return false }
            // The index is a lower bound on C's state. The row may be slightly newer, and its version then shows that.
            seen.append((max(reply.index ?? 0, reply.version ?? 0), reply["title"]))
            return reply["title"] == "T2"
        }
        // 3. The title must change on C exactly at the log index of the rename.
        let change = try await renaming.expect(200).version ?? 0
        try fixture.requireSetup("C was also seen with the old title", seen.contains { $0.title == "T1" })
        for sample in seen {
            try fixture.expect(
                "the title at C at index \(sample.index)", sample.title, is: sample.index >= change ? "T2" : "T1")
        }
        // 4. The old title is free: B creates another memory under it.
        let other = try await b.create("T1")
        try fixture.expect("whether the new T1 is another memory", .bool(other != id), is: true)
        try await fixture.everywhere("all titles", is: ["T1", "T2"]) { await $0.titles() }
        try await fixture.everywhere("the renamed memory", is: "T2") { await $0.memory(id, "title") }
    }

    @Sendable private static func twoCreators(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b) = (fixture.a, fixture.b)
        let friend = try await a.create("friend")
        await fixture.slowDown(milliseconds: 30)
        // 1. Two clients create T at A and at B at the same time.
        async let one = a.store("T", ["content": "of A"])
        async let other = b.store("T", ["content": "of B"])
        let replies = try await [one.expect(201), other.expect(201)].sorted { ($0.version ?? 0) < ($1.version ?? 0) }
        try fixture.requireSetup("both operations were concurrent", replies[0].overlaps(replies[1]))
        // 2. There must be one memory with one id, holding the content that is last in the log.
        try fixture.expect("the id that the second creator got", replies[1]["id"], is: replies[0]["id"])
        let id = replies[0]["id"].stringValue ?? ""
        let last: JSONValue = replies[1].request.hasSuffix("A") ? "of A" : "of B"
        try await fixture.everywhere("T's content", is: last) { await $0.memory(id, "content") }
        // 3. A link created with that id at A must be visible on all nodes, and so must a deletion at B.
        try await a.send("POST", "/api/v1/links", ["source_id": .string(id), "target_id": .string(friend)]).expect(201)
        try await fixture.everywhere("the target of T's link", is: .string(friend)) {
            await $0.value("/api/v1/links/\(id)", "links").arrayValue?.first?["target_id"] ?? .null
        }
        try await b.delete(id).expect(200)
        try await fixture.everywhere("T after its deletion", is: .null) { await $0.memory(id) }
    }

    @Sendable private static func equalTimes(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        // Import rows with the same title and timestamp but three different ids. The first is on all nodes before the
        // others arrive.
        let row: @Sendable (String, String) -> JSONValue = { title, id in
            let time: JSONValue = "2026-01-02T03:04:05+00:00"
            return [
                "memories": [
                    [
                        "id": .string("\(title)-\(id)"), "title": .string(title), "content": .string("of \(id)"),
                        "namespace": .string(CaseNode.namespace), "tier": "mid", "tags": [], "priority": 5,
                        "confidence": 1.0, "source": "api", "access_count": 0, "created_at": time, "updated_at": time,
                    ]
                ]
            ]
        }
        let importRow: @Sendable (CaseNode, JSONValue) async -> CaseReply = {
            await $0.send("POST", "/api/v1/import?on_conflict=replace", $1)
        }
        // 1. A receives c and then b, and C receives b and then c. The last to arrive must win, not the larger id.
        for (node, title, order) in [(a, "P", ["a", "c", "b"]), (c, "Q", ["a", "b", "c"])] {
            for id in order { try await importRow(node, row(title, id)).expect(200) }
            try await fixture.everywhere("the content of \(title)", is: .string("of \(order[2])")) {
                await $0.memory("\(title)-a", "content")
            }
        }
        // 2. The rows arrive at A and C concurrently. The log order decides, identically on all nodes.
        await fixture.slowDown(milliseconds: 20)
        for title in ["R1", "R2", "R3", "R4"] {
            try await importRow(a, row(title, "a")).expect(200)
            async let one = importRow(a, row(title, "b"))
            async let other = importRow(c, row(title, "c"))
            let (first, second) = try await (one.expect(200), other.expect(200))
            try fixture.requireSetup("both operations were concurrent", first.overlaps(second))
            let last: JSONValue = first.index ?? 0 > second.index ?? 0 ? "of b" : "of c"
            try await fixture.everywhere("the content of \(title)", is: last) {
                await $0.memory("\(title)-a", "content")
            }
        }
    }

    @Sendable private static func restoreUnderSkew(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        // 1. C's clock is ahead.
        try await fixture.setClock(c, secondsAhead: CaseFixture.toleratedSkewSeconds)
        let (early, id) = (try await c.create("by C"), try await a.create("M", ["content": "old"]))
        let times = (
            await a.memory(early, "created_at").stringValue ?? "", await a.memory(id, "created_at").stringValue ?? ""
        )
        try fixture.requireSetup("C's earlier write has the later timestamp", times.0 > times.1)
        // 2. M is archived and restored at A. Its new timestamps are assigned once, so the whole row must be identical
        // on all nodes.
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(id)]]).expect(200)
        try await a.send("POST", "/api/v1/archive/\(id)/restore").expect(200)
        let restored = try await fixture.everywhere("the restored row") { await $0.memory(id) }
        try fixture.expect("the tier of the restored row", restored["tier"] ?? .null, is: "long")
        // 3. A updates M before the time of that write, C becomes the leader, and A is restarted from its state on disk.
        try await a.update(id, ["content": "x"]).expect(200)
        try await fixture.makeLeader(c)
        try await fixture.kill(a)
        try await fixture.start(a)
        try await fixture.everywhere("M's content", is: "x") { await $0.memory(id, "content") }
    }
}
