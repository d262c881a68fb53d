import JSON

/// Cases S8 to S12: deletions that are missed, reordered, forgotten or undone.
extension NamedCase {
    static let deletes = [
        NamedCase(
            "S8", "a node misses a deletion and is read meanwhile",
            legacyBehaviour: "the memory comes back on all nodes",
            run: missedDeletion),
        NamedCase(
            "S9", "a deletion arrives before the store it follows",
            legacyBehaviour: "the memory comes back on all nodes",
            run: overtakenStore),
        NamedCase(
            "S10", "deletions and decisions fail in a partition and are tried again",
            legacyBehaviour: "404, and the others keep the memory",
            run: repeatedAfterFailure),
        NamedCase(
            "S11", "a node updates a memory without knowing that it was archived",
            legacyBehaviour: "archived and live at once",
            run: updateAfterMissedArchive),
        NamedCase(
            "S12", "nodes are restarted after a deletion", legacyBehaviour: "a restart fetches what was deleted",
            run: deletionInSnapshot),
    ]

    @Sendable private static func missedDeletion(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. M is on all nodes. Messages to C are dropped, but C's own still arrive. A deletes M.
        try await fixture.makeLeader(a)
        let id = try await a.create("M", ["content": "walnut"])
        try await fixture.everywhere("M's content", is: "walnut") { await $0.memory(id, "content") }
        await fixture.drop(from: a, to: c)
        await fixture.drop(from: b, to: c)
        let deleted = try await a.delete(id).expect(200)
        // 2. C is unaware of the deletion, and M is recalled there five times, which is enough to promote it
        // permanently.
        for _ in 0..<5 {
            let found = await c.read("/api/v1/recall?context=walnut&namespace=\(CaseNode.namespace)", .stale)
            try fixture.requireSetup("C still finds M", found["memories"].arrayValue?.first?["id"] == .string(id))
        }
        // C keeps reporting recalls to the leader for as long as it knows a leader, which is at least half a second.
        try await fixture.until("a recall at C comes after the deletion in the log", within: .seconds(5)) {
            () async throws(CaseFailure) in
            await fixture.mneme.status(of: a.index)?.committed ?? 0 > deleted.index ?? .max
        }
        // 3. The links are healed. C must apply the deletion before it serves anything, so it cannot update M.
        await fixture.heal()
        try await c.update(id, ["content": "again"]).expect(404)
        try fixture.expect("M at C", await c.memory(id), is: .null)
        try await fixture.everywhere("M", is: .null) { await $0.memory(id) }
    }

    @Sendable private static func overtakenStore(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. A's messages to C are held. A and B store M, and the client deletes it immediately.
        try await fixture.makeLeader(a)
        await fixture.hold(from: a, to: c)
        let id = try await a.create("M")
        try fixture.requireSetup("C has not received M", await c.memory(id, nil, .stale) == .null)
        let deleted = try await a.delete(id).expect(200)
        // 2. B becomes the leader and brings C up to date, so C gets the deletion before A's held messages.
        try await fixture.makeLeader(b)
        try await fixture.eventually("C has the deletion") { () async throws(CaseFailure) in
            // An election may make A the leader again, and C cannot receive from A.
            try await fixture.makeLeader(b)
            return await c.read("/api/v1/memories/\(id)", .stale).index ?? 0 >= deleted.index ?? .max
        }
        // 3. Only now are the held messages delivered, which contain the store of M.
        let before = await fixture.forwarded(from: a, to: c)
        await fixture.heal()
        try await fixture.until("the old messages arrive") { () async throws(CaseFailure) in
            await fixture.forwarded(from: a, to: c) > before
        }
        try await fixture.everywhere("M", is: .null) { await $0.memory(id) }
    }

    @Sendable private static func repeatedAfterFailure(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        let (gone, back, kept) = (try await a.create("gone"), try await a.create("back"), try await a.create("kept"))
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(back)]]).expect(200)
        let (yes, no) = (try await proposal("yes", a), try await proposal("no", a))
        // 1. A leads and is cut off from both others. Five clients send it a request each, and get 503 or no response.
        let requests: [(path: String, method: String, body: JSONValue?)] = [
            ("/api/v1/memories/\(gone)", "DELETE", nil), ("/api/v1/archive/\(back)/restore", "POST", nil),
            ("/api/v1/archive", "POST", ["ids": [.string(kept)]]), ("/api/v1/pending/\(yes)/approve", "POST", nil),
            ("/api/v1/pending/\(no)/reject", "POST", nil),
        ]
        try await fixture.makeLeader(a)
        await fixture.isolate(a)
        let failed = await fixture.concurrently(requests) {
            await a.send($0.method, $0.path, $0.body, key: $0.path, within: .seconds(2))
        }
        for reply in failed {
            try fixture.expect("whether \(reply.request), alone, may be repeated", .bool(reply.isTemporary), is: true)
        }
        // 2. The links are healed. Each client retries at A and again at C, and must get the real outcome both times,
        // never 404.
        await fixture.heal()
        for request in requests {
            let outcome = try await a.sendUntilKnown(request.method, request.path, request.body, key: request.path)
                .expect(200)
            let again = try await c.sendUntilKnown(request.method, request.path, request.body, key: request.path)
                .expect(200)
            try fixture.expect("\(again.request), repeated", again.body, is: outcome.body)
        }
        // 3. Each request must have taken effect exactly once, on all nodes.
        try await fixture.everywhere("the live memories", is: ["back"]) { await $0.titles() }
        try await fixture.everywhere("the decisions", is: ["_standard:governed", "yes"]) {
            await $0.titles(in: "governed")
        }
        try await fixture.everywhere("the archived memories", is: [.string(kept)]) {
            .array((await $0.value("/api/v1/archive", "archived").arrayValue ?? []).compactMap { $0["id"] })
        }
    }

    /// Requests a store that needs approval, and returns the id of the pending action.
    private static func proposal(_ title: String, _ node: CaseNode) async throws(CaseFailure) -> String {
        let policy: JSONValue = ["governance": ["write": "approve"]]
        try await node.send("POST", "/api/v1/namespaces/governed/standard", policy).expect(201)
        let reply = try await node.store(title, ["namespace": "governed"]).expect(202)
        return reply["pending_id"].stringValue ?? ""
    }

    @Sendable private static func updateAfterMissedArchive(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, c) = (fixture.a, fixture.c)
        // 1. C is cut off, and A archives M.
        try await fixture.makeLeader(a)
        let id = try await a.create("M", ["content": "old"])
        try await fixture.everywhere("M's content", is: "old") { await $0.memory(id, "content") }
        await fixture.isolate(c)
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(id)]]).expect(200)
        try fixture.requireSetup("M is live at C", await c.memory(id, "content", .stale) == "old")
        // 2. The links are healed, and M is updated through C. The update is ordered after the archiving, so it gets
        // 404.
        await fixture.heal()
        try await c.update(id, ["content": "x"]).expect(404)
        try await fixture.everywhere("M while it is archived", is: .null) { await $0.memory(id) }
        // 3. M can be restored, and is then live and no longer in the archive.
        try await c.send("POST", "/api/v1/archive/\(id)/restore").expect(200)
        try await fixture.everywhere("M's content after it was restored", is: "old") { await $0.memory(id, "content") }
        try await fixture.everywhere("the archive", is: []) { await $0.value("/api/v1/archive", "archived") }
    }

    @Sendable private static func deletionInSnapshot(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. M is on all nodes. C is cut off, and A deletes M.
        try await fixture.makeLeader(a)
        let id = try await a.create("M")
        try await fixture.everywhere("M's title", is: "M") { await $0.memory(id, "title") }
        await fixture.isolate(c)
        try await a.delete(id).expect(200)
        let known = await c.read("/api/v1/memories/\(id)", .stale).index ?? 0
        // 2. Write until both A and B have truncated the log entries that C still needs.
        try await fixture.until("the deletion is in snapshots only", within: .seconds(60)) {
            () async throws(CaseFailure) in
            await fill(fixture)
            let first = await fixture.concurrently([a, b]) {
                await $0.value("/cluster/v1/status", "first_index").integerValue ?? 0
            }
            return first.allSatisfy { $0 > Int(known) + 1 }
        }
        try fixture.requireSetup("M is live at C", await c.memory(id, "title", .stale) == "M")
        // 3. All nodes are restarted and the links are healed. C gets a snapshot that includes the deletion.
        for node in fixture.nodes { try await fixture.kill(node) }
        await fixture.heal()
        for node in fixture.nodes { try await fixture.start(node) }
        try await fixture.everywhere("M", is: .null) { await $0.memory(id) }
    }

    /// Writes about a megabyte of incompressible data.
    private static func fill(_ fixture: CaseFixture) async {
        _ = await fixture.concurrently(Array(0..<100)) { number in
            let words = (0..<600).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }
            return await fixture.a.send(
                "PUT", "/cluster/v1/registers/fill-\(number)", .string(words.joined())
            ).isSuccess
        }
    }
}
