import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// What a move carries to the target, and what clients see of it.
@Suite struct MoveTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    @Test func `every table has exactly one rule`() throws {
        let tables = try node.column(
            "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'memories_fts*' ORDER BY 1", on: "s1"
        )
        expectSame(Table.all.map(\.name).sorted(), tables)
    }

    @Test func `an item's tables keep their released order, on which digests depend`() {
        let released: [ItemKind: String] = [
            .live: "archive set_lives aliases links archived_links link_history link_signatures",
            .standard: "standards stewards named_parents", .subscription: "subscriptions key_subscriptions parked",
            .request: "pending", .lease: "leases", .leaseRequests: "pending_leases", .outcome: "sessions",
        ]
        for (kind, names) in released {
            expectSame(RowSelection.carried(with: kind).map(\.table.name).joined(separator: " "), names)
        }
    }

    @Test func `every kind of row is the same after a move and after the move back`() async throws {
        let ids = try await node.fill()
        let before = try await node.view(of: ids, on: "s1")
        for (source, target, pageItemsMax) in [("s1", "s2", 2), ("s2", "s1", 256)] {
            try await fleet.move("org/eu/**", to: target, pageItemsMax: pageItemsMax)
            expectSame(try await node.view(of: ids, on: target), before)
            try node.expectEmpty(source)
            expectSame(try node.column("SELECT id FROM erasures", on: source), ["(move)"])
        }
        let pending = try await node.expect(200, "GET pending").column("id", of: "pending")
        try await node.expect(200, "POST pending/\(try #require(pending.first))/reject")
        try await node.expect(200, "POST archive/\(ids[2])/restore")
        expectSame(try await node.expect(200, "GET links/\(ids[0])")["links"]?.arrayValue?.count, 2)
    }

    @Test func `link signatures and dead letters move too`() async throws {
        let (first, second) = (try await node.store("first"), try await node.store("second"))
        let secret = [UInt8](repeating: 7, count: 32)
        let publicKey = hexadecimal(try Ed25519.publicKey(of: secret))
        try await node.expect(201, "POST /api/v2/signers", "{'public_key':'\(publicKey)'}")
        let message = MemorySignature.message(source: first, target: second, relation: "related_to")
        let signature = MemorySignature(signer: "ann", bytes: try Ed25519.sign(message, with: secret)).json.text
        try await node.expect(201, "POST links", "\(node.link(first, second).dropLast()),'signature':\(signature)}")
        let hook = "{'url':'https://example.com/hook','namespace_filter':'org/eu'}"
        let id = try #require(await node.expect(201, "POST subscriptions", hook)["id"]?.stringValue)
        let change = try #require(
            try node.column("SELECT max(number) FROM changes", on: "s1").first.flatMap { Int64($0) })
        let letter = DeadLetter(change: change, kind: "stored", id: first, reason: "answered 400")
        let progress = RecordProgressCommand(
            subscribers: [SubscriberUpdate(id: id, deadLetters: [letter])], at: fleet["s1"].operations.now().text)
        try await fleet.apply(.recordProgress(progress), on: "s1")
        let links = try await node.expect(200, "GET links/\(first)")
        for (source, target) in [("s1", "s2"), ("s2", "s1")] {
            try await fleet.move("org/eu", to: target)
            expectSame(try await node.expect(200, "GET links/\(first)"), links)
            expectSame(try node.column("SELECT signer FROM link_signatures", on: target), ["ann"])
            expectSame(try node.column("SELECT id FROM parked", on: target), [first])
            expectSame(try await node.expect(200, "POST /cluster/v1/webhooks/\(id)/resend")["resent"], 0)
            try node.expectEmpty(source)
        }
    }

    @Test func `replaying a shard's log in one batch gives the same store, with sound indexes`() async throws {
        _ = try await node.fill()
        for target in ["s2", "s1", "s2"] { try await fleet.move("org/eu", to: target, pageItemsMax: 5) }
        for shard in ["s1", "s2"] {
            let (original, replica) = (fleet[shard].service, try LocalService())
            let log = zip((replica.index + 1)..., original.submitted).map {
                LogCommand(index: $0, term: 1, command: CommandCodec.encode($1))
            }
            _ = try replica.store.apply(log)
            expectSame(replica.store.applied().digest, original.store.applied().digest)
            expectSame(try replica.store.contentDigest(), try original.store.contentDigest())
            expectSame(try original.store.problems(), [])
        }
    }

    @Test func `writes between the steps of a move all arrive`() async throws {
        var mover = TestMover(fleet, pageItemsMax: 1)
        let ids = try await node.fill()
        let (left, right) = (try await node.store("a"), try await node.store("b"))
        var writes: [(String, String?)] = [
            ("PUT memories/\(left)", "{'title':'z'}"), ("PUT memories/\(right)", "{'title':'a'}"),
            ("PUT memories/\(ids[0])", "{'title':'0'}"), ("POST archive/\(ids[2])/restore", nil),
            ("POST /api/v2/memories/\(ids[3])/erase", nil), ("PUT memories/\(left)", "{'title':'b'}"),
            ("DELETE memories/\(ids[1])", nil), ("POST archive", "{'ids':['\(right)']}"),
            ("POST /api/v2/write", "{'steps':[{'op':'put','space':['org','eu'],'key':'a','value':3}]}"),
            ("POST /api/v2/write", "{'steps':[{'op':'put','space':['org','eu'],'key':'k','value':4}]}"),
            ("POST /api/v2/write", "{'steps':[{'op':'pop','space':['org','eu','log']}]}"),
        ]
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .staging, on: "s2")
        while !writes.isEmpty {
            for _ in 0..<8 { await mover.step(on: "s1") }
            let (line, json) = writes.removeFirst()
            let response = await node.call(line, json)
            try #require(response.status < 300, "\(line): \(response.text)")
        }
        let kept = [ids[0], ids[1], ids[2], left, right]
        let before = try await node.view(of: kept, on: "s1")
        expectSame(try await node.export(of: "s2"), [])
        expectSame(try await mover.finish().state, .done)
        expectSame(try await node.view(of: kept, on: "s2"), before)
        expectSame(try node.column("SELECT 1 FROM changes WHERE id = '\(ids[3])' AND length(before) > 0", on: "s2"), [])
        expectSame(try node.column("SELECT id FROM erasures", on: "s2"), ["(move)"])
    }

    @Test func `a version is never given out twice, also from a long log to a short one and back`() async throws {
        for number in 0..<30 { try await node.store("filler \(number)", in: "other") }
        let id = try await node.store("counter")
        func version() async throws -> Int {
            try #require(
                await node.call("GET memories/\(id)").headers["etag"].flatMap { Int($0.dropFirst().dropLast()) })
        }
        var versions = [try await version()]
        for target in ["s2", "s1"] {
            try await fleet.move("org/eu", to: target)
            for _ in 0..<3 {
                let condition = [("If-Match", "\"\(versions[versions.count - 1])\"")]
                try await node.expect(200, "PUT memories/\(id)", "{'content':'text \(versions.count)'}", condition)
                try await node.expect(409, "PUT memories/\(id)", "{'content':'stale'}", condition)
                versions.append(try await version())
            }
        }
        #expect(zip(versions, versions.dropFirst()).allSatisfy { $0 < $1 }, "\(versions)")
        let history = try await node.expect(200, "GET /api/v2/memories/\(id)/history")["versions"]?.arrayValue
        expectSame(history?.map { $0["version"] }, versions.reversed().map { JSONValue.count($0) })
        expectSame(history?.map { $0["kind"] }, versions.map { _ in "stored" })
        let reverted = try await node.expect(200, "POST /api/v2/memories/\(id)/revert", "{'version':\(versions[2])}")
        expectSame(reverted["content"], "text 2")
    }

    @Test func `lease tokens, record versions and appended keys keep rising`() async throws {
        func numbers() async throws -> [Int] {
            let lease = try await node.expect(200, "POST /api/v2/leases/org%2Feu", "{'ttl_secs':60}")
            let token = try #require(lease["token"]?.text)
            try await node.expect(200, "POST /api/v2/leases/org%2Feu/release", "{'token':\(token)}")
            let steps = "{'op':'append','space':['org','eu'],'value':1},{'op':'pop','space':['org','eu']}"
            let result = try await node.expect(200, "POST /api/v2/write", "{'steps':[\(steps)]}")["results"]?
                .arrayValue?.first
            return try [token, result?["version"]?.text, result?["key"]?.stringValue].map {
                try #require($0.flatMap { Int($0) })
            }
        }
        _ = try await numbers()
        let before = try await numbers()
        try await fleet.move("org/eu", to: "s2")
        #expect(try await zip(before, numbers()).allSatisfy { $0 < $1 })
    }

    @Test func `a retry after a move gets the first outcome, and changes nothing`() async throws {
        let store = "{'title':'note','content':'first','namespace':'org/eu'}"
        let stored = try await node.expect(201, "POST memories", store, [("Idempotency-Key", "store")])
        let (id, doomed) = (try #require(stored["id"]?.stringValue), try await node.store("doomed"))
        try await node.expect(200, "DELETE memories/\(doomed)", nil, [("Idempotency-Key", "delete")])
        try await node.expect(200, "PUT memories/\(id)", "{'content':'second'}")
        try await fleet.move("org/eu", to: "s2")
        expectSame(
            try await node.expect(201, "POST memories", store, [("Idempotency-Key", "store")])["id"], stored["id"])
        try await node.expect(200, "DELETE memories/\(doomed)", nil, [("Idempotency-Key", "delete")])
        expectSame(try await node.expect(200, "GET memories/\(id)")["memory"]?["content"], "second")
        expectSame(try node.column("SELECT key FROM sessions", on: "s1"), [])
    }

    @Test func `the feed hears of a move, and the audit log and webhooks do not`() async throws {
        func feed(_ shard: String, after page: JSONValue? = nil) async throws -> JSONValue {
            let query = page?["position"]?.stringValue.map { "?after=\($0)" } ?? ""
            return try await node.expect(200, "GET /api/v2/feed\(query)", nil, [("X-Mneme-Shard", shard)])
        }
        let id = try await node.store("note")
        let (source, target) = (try await feed("s1"), try await feed("s2"))
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        expectSame(try await feed("s2").column("id"), [])
        try await mover.run(until: .active, on: "s2")
        let early = try await feed("s2", after: target)
        #expect(early.column("id").isEmpty && early["complete_index"] == .null)
        try await mover.finish()
        #expect(try await feed("s2", after: target)["complete_index"]?.integerValue != nil)
        expectSame(try await feed("s1", after: source)["gone"], .strings([id]))
        expectSame(try await feed("s2", after: target).column("id"), [id])
        for (shard, kinds) in [("s1", ["stored"]), ("s2", [])] {
            let audit = try await node.expect(200, "GET /api/v2/audit?id=\(id)", nil, [("X-Mneme-Shard", shard)])
            expectSame(audit.column("kind", of: "changes"), kinds)
        }
        expectSame(try node.column("SELECT id FROM changes WHERE detail = 'announced'", on: "s2"), [])
        expectSame(try node.column("SELECT id FROM tombstones", on: "s1"), [])
    }

    @Test func `a move by buckets takes the namespaces of those buckets, in any spelling`() async throws {
        let names = (0..<8).map { "caf\u{E9}/a\($0)" } + (8..<16).map { "cafe\u{301}/a\($0)" } + ["caf\u{E9}s"]
        for name in names { try await node.store("note", in: name) }
        try await fleet.move("caf\u{E9}/*", buckets: "0-127", to: "s2")
        let subtree = try Subtree(pattern: "caf\u{E9}", buckets: 0...127)
        #expect((3...13).contains(names.count(where: subtree.contains)))
        for (shard, isMoved) in [("s1", false), ("s2", true)] {
            let found = try node.column("SELECT namespace FROM memories", on: shard)
            expectSame(Set(found), Set(names.filter { subtree.contains($0) == isMoved }))
        }
    }

    @Test func `ties across the cut are listed by a dry run, and abort the move`() async throws {
        let (inside, outside) = (try await node.store("inside"), try await node.store("outside", in: "org/us"))
        try await node.expect(201, "POST links", node.link(outside, inside))
        try await node.expect(201, "POST namespaces", "{'namespace':'org/eu/law','id':'\(outside)'}")
        try await node.expect(
            201, "POST subscriptions", "{'url':'https://example.com/hook','namespace_filter':'org/**'}")
        let estimate = try await node.expect(
            200, "POST /fleet/v1/moves", "{'pattern':'org/eu','to':'s2','dry_run':true}")
        expectSame([estimate["memories"], estimate["items"], estimate["from"]], [1, 3, "s1"])
        expectSame([estimate["problems"], estimate["warnings"]].map { $0?.arrayValue?.count }, [2, 1])
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        let move = try await mover.finish()
        expectSame(move.state, .aborted)
        expectSame([.strings(move.problems), .strings(move.warnings)], [estimate["problems"], estimate["warnings"]])
    }

    @Test func `a policy over both sides, or an id that the target has, aborts the move`() async throws {
        var mover = TestMover(fleet)
        try await node.expect(201, "POST namespaces", "{'namespace':'team/**','governance':{'write':'approve'}}")
        try await mover.begin("team/a", to: "s2")
        #expect(try await mover.finish().problems.first?.contains("'team/**' would cover two shards") == true)
        try await fleet.move("there", to: "s2")
        for namespace in ["there", "org/eu"] {
            try await fleet.store(id: "twin", in: namespace)
        }
        try await mover.begin("org/eu", to: "s2")
        #expect(try await mover.finish().problems.first?.contains("twin") == true)
        expectSame(try node.column("SELECT namespace FROM memories", on: "s2"), ["there"])
    }

    @Test func `the routes begin one move at a time, and none under a hold`() async throws {
        let body = "{'pattern':'org/eu','to':'s2'}"
        try await node.expect(200, "PUT /fleet/v1/hold", "{'ttl_seconds':60,'name':'backup'}")
        try await node.expect(409, "POST /fleet/v1/moves", body)
        expectSame(try await node.expect(200, "DELETE /fleet/v1/hold")["released"], false)
        fleet["s1"].clock.advance(seconds: 60)
        for _ in 0..<2 {
            expectSame(
                try await node.expect(202, "POST /fleet/v1/moves", body, [("Idempotency-Key", "k")])["number"], 1)
        }
        try await node.expect(409, "POST /fleet/v1/moves", "{'pattern':'other','to':'s3'}")
        expectSame(try await node.expect(200, "PUT /fleet/v1/hold", "{'ttl_seconds':60}")["running_move"], 1)
        var mover = TestMover(fleet)
        try await mover.run(until: .frozen, on: "s1")
        expectSame(try await node.expect(200, "GET /fleet/v1/moves/1")["phase"], "frozen")
        try await mover.finish()
        expectSame(try await node.expect(200, "GET /fleet/v1/moves/1")["state"], "done")
        try await node.expect(409, "DELETE /fleet/v1/moves/1")
        try await node.expect(404, "GET /fleet/v1/moves/2")
        expectSame(try await node.expect(200, "POST /fleet/v1/moves", body)["number"], .null)
        try await node.expect(409, "POST /fleet/v1/moves", "{'pattern':'x','to':'s9'}")
        for bad in ["'pattern':'**'", "'pattern':'x','buckets':'9-3'", "'pattern':'x','buckets':'0-256'"] {
            try await node.expect(400, "POST /fleet/v1/moves", "{\(bad),'to':'s2'}")
        }
    }
}
