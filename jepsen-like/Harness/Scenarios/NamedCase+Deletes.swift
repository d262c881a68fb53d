import JSON

/// S8 to S12: deletions that are missed, overtaken, forgotten or undone.
extension NamedCase {
    static let deletes = [
        NamedCase(
            "S8", "a node misses a deletion and is read meanwhile", before: "the memory comes back on all nodes",
            play: missedDeletion),
        NamedCase(
            "S9", "a deletion arrives before the store it follows", before: "the memory comes back on all nodes",
            play: overtakenStore),
        NamedCase(
            "S10", "deletions and decisions fail in a partition and are tried again",
            before: "404, and the others keep the memory",
            play: repeatedAfterFailure),
        NamedCase(
            "S11", "a node changes what was archived behind its back", before: "archived and live at once",
            play: archivedBehindItsBack),
        NamedCase(
            "S12", "nodes are restarted after a deletion", before: "a restart fetches what was deleted",
            play: deletionInSnapshot),
    ]

    @Sendable private static func missedDeletion(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        // 1. M is everywhere. C hears nothing any more but is still heard, and A deletes M.
        try await stage.lead(a)
        let id = try await a.create("M", ["content": "walnut"])
        try await stage.everywhere("M's content", is: "walnut") { await $0.memory(id, "content") }
        await stage.drop(from: a, to: c)
        await stage.drop(from: b, to: c)
        let deleted = try await a.delete(id).expect(200)
        // 2. C does not know, and M is recalled there five times: enough to promote it for good.
        for _ in 0..<5 {
            let found = await c.read("/api/v1/recall?context=walnut&namespace=\(CaseNode.namespace)", .stale)
            try stage.provoked("C still finds M", found["memories"].arrayValue?.first?["id"] == .string(id))
        }
        // C still tells the leader of the recalls, for as long as it remembers one: half a second or more.
        try await stage.until("a recall at C comes after the deletion in the log", within: .seconds(5)) {
            () async throws(CaseFailure) in
            await stage.mneme.standing(of: a.place)?.committed ?? 0 > deleted.index ?? .max
        }
        // 3. The links are back. C must know of the deletion before it serves anything, and cannot change M.
        await stage.heal()
        try await c.update(id, ["content": "again"]).expect(404)
        try stage.expect("M at C", await c.memory(id), is: .null)
        try await stage.everywhere("M", is: .null) { await $0.memory(id) }
    }

    @Sendable private static func overtakenStore(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        // 1. What A sends to C waits on its way. A and B store M, and the client deletes it at once.
        try await stage.lead(a)
        await stage.hold(from: a, to: c)
        let id = try await a.create("M")
        try stage.provoked("C has not heard of M", await c.memory(id, nil, .stale) == .null)
        let deleted = try await a.delete(id).expect(200)
        // 2. C hears of the deletion first: B leads now and tells it everything.
        try await stage.lead(b)
        try await stage.eventually("C has the deletion") { () async throws(CaseFailure) in
            // An election may bring A back, which C does not hear.
            try await stage.lead(b)
            return await c.read("/api/v1/memories/\(id)", .stale).index ?? 0 >= deleted.index ?? .max
        }
        // 3. Only now the old messages arrive, with the store in them.
        let before = await stage.passed(from: a, to: c)
        await stage.heal()
        try await stage.until("the old messages arrive") { () async throws(CaseFailure) in
            await stage.passed(from: a, to: c) > before
        }
        try await stage.everywhere("M", is: .null) { await $0.memory(id) }
    }

    @Sendable private static func repeatedAfterFailure(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, c) = (stage.a, stage.c)
        let (gone, back, kept) = (try await a.create("gone"), try await a.create("back"), try await a.create("kept"))
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(back)]]).expect(200)
        let (yes, no) = (try await proposal("yes", a), try await proposal("no", a))
        // 1. A leads and is cut off from both others. Five clients ask it for something, and get 503 or no answer.
        let requests: [(path: String, method: String, body: JSONValue?)] = [
            ("/api/v1/memories/\(gone)", "DELETE", nil), ("/api/v1/archive/\(back)/restore", "POST", nil),
            ("/api/v1/archive", "POST", ["ids": [.string(kept)]]), ("/api/v1/pending/\(yes)/approve", "POST", nil),
            ("/api/v1/pending/\(no)/reject", "POST", nil),
        ]
        try await stage.lead(a)
        await stage.isolate(a)
        let failed = await stage.atOnce(requests) {
            await a.send($0.method, $0.path, $0.body, key: $0.path, within: .seconds(2))
        }
        for reply in failed {
            try stage.expect("whether \(reply.question), alone, may be repeated", .bool(reply.isTemporary), is: true)
        }
        // 2. The links are back. Each repeats its request at A, and once more at C: always the real outcome, never 404.
        await stage.heal()
        for request in requests {
            let outcome = try await a.sendUntilKnown(request.method, request.path, request.body, key: request.path)
                .expect(200)
            let again = try await c.sendUntilKnown(request.method, request.path, request.body, key: request.path)
                .expect(200)
            try stage.expect("\(again.question), repeated", again.body, is: outcome.body)
        }
        // 3. Each took effect once, everywhere.
        try await stage.everywhere("what is live", is: ["back"]) { await $0.titles() }
        try await stage.everywhere("what was decided", is: ["_standard:governed", "yes"]) {
            await $0.titles(in: "governed")
        }
        try await stage.everywhere("what is archived", is: [.string(kept)]) {
            .array((await $0.value("/api/v1/archive", "archived").arrayValue ?? []).compactMap { $0["id"] })
        }
    }

    /// Something to decide on: stored only when it is approved.
    private static func proposal(_ title: String, _ node: CaseNode) async throws(CaseFailure) -> String {
        let policy: JSONValue = ["governance": ["write": "approve"]]
        try await node.send("POST", "/api/v1/namespaces/governed/standard", policy).expect(201)
        let reply = try await node.store(title, ["namespace": "governed"]).expect(202)
        return reply["pending_id"].stringValue ?? ""
    }

    @Sendable private static func archivedBehindItsBack(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, c) = (stage.a, stage.c)
        // 1. C is cut off, and A archives M.
        try await stage.lead(a)
        let id = try await a.create("M", ["content": "old"])
        try await stage.everywhere("M's content", is: "old") { await $0.memory(id, "content") }
        await stage.isolate(c)
        try await a.send("POST", "/api/v1/archive", ["ids": [.string(id)]]).expect(200)
        try stage.provoked("M is live at C", await c.memory(id, "content", .stale) == "old")
        // 2. The links are back, and C is asked to change M. That comes after the archiving, so there is nothing.
        await stage.heal()
        try await c.update(id, ["content": "x"]).expect(404)
        try await stage.everywhere("M while it is archived", is: .null) { await $0.memory(id) }
        // 3. It can be restored, and is then live only.
        try await c.send("POST", "/api/v1/archive/\(id)/restore").expect(200)
        try await stage.everywhere("M's content after it was restored", is: "old") { await $0.memory(id, "content") }
        try await stage.everywhere("the archive", is: []) { await $0.value("/api/v1/archive", "archived") }
    }

    @Sendable private static func deletionInSnapshot(_ stage: CaseStage) async throws(CaseFailure) {
        let (a, b, c) = (stage.a, stage.b, stage.c)
        // 1. M is everywhere. C is cut off, and A deletes M.
        try await stage.lead(a)
        let id = try await a.create("M")
        try await stage.everywhere("M's title", is: "M") { await $0.memory(id, "title") }
        await stage.isolate(c)
        try await a.delete(id).expect(200)
        let known = await c.read("/api/v1/memories/\(id)", .stale).index ?? 0
        // 2. So much is written that the log no longer reaches back to what C knows, on either of the others.
        try await stage.until("the deletion is in snapshots only", within: .seconds(60)) {
            () async throws(CaseFailure) in
            await fill(stage)
            let first = await stage.atOnce([a, b]) {
                await $0.value("/cluster/v1/status", "first_index").integerValue ?? 0
            }
            return first.allSatisfy { $0 > Int(known) + 1 }
        }
        try stage.provoked("M is live at C", await c.memory(id, "title", .stale) == "M")
        // 3. All are restarted, and the links are back: C gets a snapshot, and the deletion with it.
        for node in stage.nodes { try await stage.kill(node) }
        await stage.heal()
        for node in stage.nodes { try await stage.start(node) }
        try await stage.everywhere("M", is: .null) { await $0.memory(id) }
    }

    /// Writes about a megabyte that does not compress.
    private static func fill(_ stage: CaseStage) async {
        _ = await stage.atOnce(Array(0..<100)) { place in
            let words = (0..<600).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }
            return await stage.a.send(
                "PUT", "/cluster/v1/registers/fill-\(place)", .string(words.joined())
            ).isSuccess
        }
    }
}
