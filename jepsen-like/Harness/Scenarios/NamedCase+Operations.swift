import JSON

/// Cases S20 and S21: operations that v0.6.3 applies only on the node that received them.
extension NamedCase {
    static let operations = [
        NamedCase(
            "S20", "one node forgets, unlinks, imports, registers and votes",
            legacyBehaviour: "the others never learn of it",
            run: localOperations),
        NamedCase(
            "S21", "a memory is recalled on one node only", legacyBehaviour: "it expires on the others",
            run: lifetimes),
    ]

    @Sendable private static func localOperations(_ fixture: CaseFixture) async throws(CaseFailure) {
        let a = fixture.a
        let (x, y) = (try await a.create("X"), try await a.create("Y"))
        // 1. Forget a namespace.
        _ = try await a.create("old", ["namespace": "attic"])
        try await a.send("POST", "/api/v1/forget", ["namespace": "attic"]).expect(200)
        try await fixture.everywhere("the forgotten memories", is: []) { await $0.titles(in: "attic") }
        // 2. Invalidate a link, then delete it.
        var link: JSONValue = ["source_id": .string(x), "target_id": .string(y), "relation": "supersedes"]
        try await a.send("POST", "/api/v1/links", link).expect(201)
        let ended = try await a.send("POST", "/api/v1/kg/invalidate", link).expect(200)
        try await fixture.everywhere("the end of the link", is: ended["valid_until"]) {
            await $0.value("/api/v1/kg/timeline?source_id=\(x)", "events").arrayValue?.first?["valid_until"] ?? .null
        }
        link = ["source_id": .string(x), "target_id": .string(y)]
        try await a.send("DELETE", "/api/v1/links", link).expect(200)
        try await fixture.everywhere("the links of X", is: []) { await $0.value("/api/v1/links/\(x)", "links") }
        // 3. Create an entity and find it by its alias.
        let entity: JSONValue = ["canonical_name": "PostgreSQL", "namespace": "cases", "aliases": ["pg"]]
        let made = try await a.send("POST", "/api/v1/entities", entity).expect(201)
        try await fixture.everywhere("the agent named pg", is: made["entity_id"]) {
            await $0.value("/api/v1/entities/by_alias?alias=pg", "entity_id")
        }
        // 4. Import a row with old timestamps.
        let time: JSONValue = "2020-01-02T03:04:05+00:00"
        let row: JSONValue = [
            "id": "imported", "title": "of 2020", "content": "c", "namespace": "cases", "tier": "long", "tags": [],
            "priority": 5, "confidence": 1.0, "source": "api", "access_count": 0, "created_at": time,
            "updated_at": time,
        ]
        try await a.send("POST", "/api/v1/import", ["memories": [row]]).expect(200)
        try await fixture.everywhere("the imported row", is: time) { await $0.memory("imported", "created_at") }
        try await votes(fixture)
    }

    /// Approves an action that needs two votes, which arrive through different nodes.
    private static func votes(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        let policy: JSONValue = ["governance": ["write": "approve", "approver": ["consensus": 2]]]
        try await a.send("POST", "/api/v1/namespaces/governed/standard", policy).expect(201)
        for agent in ["ada", "bob"] {
            try await a.send("POST", "/api/v1/agents", ["agent_id": .string(agent), "agent_type": "human"]).expect(201)
        }
        let proposal = try await a.store("plan", ["namespace": "governed"]).expect(202)
        let path = "/api/v1/pending/\(proposal["pending_id"].stringValue ?? "")/approve"
        try await a.send("POST", path, headers: ["X-Agent-Id": "ada"]).expect(202)
        let decision = try await b.send("POST", path, headers: ["X-Agent-Id": "bob"]).expect(200)
        try await fixture.everywhere("the result of two votes", is: "plan") {
            await $0.memory(decision["memory_id"].stringValue ?? "", "title")
        }
        // The decision is final.
        try await c.send("POST", path, headers: ["X-Agent-Id": "ada"]).expect(403)
    }

    @Sendable private static func lifetimes(_ fixture: CaseFixture) async throws(CaseFailure) {
        let (a, b, c) = (fixture.a, fixture.b, fixture.c)
        // 1. M and N expire in five seconds. They are imported, because a recall never extends an expiry that was set
        // by a store. M is recalled on A only, which extends its expiry.
        try await fixture.makeLeader(b)
        let (m, n) = ("walnut", "harbour")
        let now = JSONValue.string(UnixSeconds.text(UnixSeconds.now))
        let end = JSONValue.string(UnixSeconds.text(UnixSeconds.now + 5))
        for (id, title) in [(m, "M"), (n, "N")] {
            let row: JSONValue = [
                "id": .string(id), "title": .string(title), "content": .string(id), "namespace": "cases", "tier": "mid",
                "tags": [], "priority": 5, "confidence": 1.0, "source": "api", "access_count": 0, "created_at": now,
                "updated_at": now, "expires_at": end,
            ]
            try await a.send("POST", "/api/v1/import", ["memories": [row]]).expect(200)
        }
        let short = await a.memory(m, "expires_at")
        let term = await fixture.mneme.status(of: b.index)?.term
        let recalled = await a.read("/api/v1/recall?context=walnut&namespace=cases")
        try fixture.requireSetup("A recalled M", recalled["memories"].arrayValue?.first?["id"] == .string(m))
        try await fixture.eventually("M lives longer") { () async throws(CaseFailure) in
            if await ![short, .null].contains(a.memory(m, "expires_at")) { return true }
            // A recall is reported to the leader only once, so it may be lost if the leader changes.
            try fixture.requireSetup(
                "B was the leader throughout", await fixture.mneme.status(of: b.index)?.term == term)
            return false
        }
        // 2. All nodes must agree on the new expiry.
        let long = try await fixture.everywhere("M's expiry") { await $0.memory(m, "expires_at") }
        // 3. After five seconds, garbage collection is requested at C. It must remove N and keep M on every node.
        try await fixture.eventually("N has expired") { () async throws(CaseFailure) in await c.titles() == ["M"] }
        try await c.send("POST", "/api/v1/gc").expect(200)
        try await fixture.everywhere("N", is: .null) { await $0.memory(n) }
        try await fixture.everywhere("M's expiry", is: long) { await $0.memory(m, "expires_at") }
        try await fixture.everywhere("all titles", is: ["M"]) { await $0.titles() }
    }
}
