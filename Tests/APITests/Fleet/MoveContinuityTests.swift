import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport
@testable import Webhooks

/// What began before a move goes on after it: deliveries, retention, waits, reverts and retries.
@Suite(.timeLimit(.minutes(2))) struct MoveContinuityTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    private func attemptMove(of name: String) async throws -> Move {
        var mover = TestMover(fleet)
        try await mover.begin(name, to: "s2")
        return try await mover.finish()
    }

    /// Returns a shard's waiting deliveries, each with the number in its header.
    private func deliveries(on shard: String) throws -> [(change: Int64, header: Int64)] {
        try fleet[shard].service.store.read { reader throws(StoreError) in
            var scheduler = WebhookScheduler()
            try scheduler.poll(from: reader, wallNanoseconds: 0)
            return scheduler.queues.values.flatMap(\.waiting).map { item in
                let headers = WebhookMessage(item.delivery, secretHash: [], nowNanoseconds: 0).headers
                return (item.delivery.number, Int64(headers.first { $0.name == "x-mneme-delivery" }?.value ?? "") ?? 0)
            }
        }
    }

    @Test func `delivery numbers keep rising, and name dead letters`() async throws {
        let hook = "{'url':'https://example.com/hook','namespace_filter':'eu'}"
        let id = try #require(await node.expect(201, "POST subscriptions", hook)["id"]?.stringValue)
        for number in 0..<12 { try await node.store("t\(number)", in: "us") }
        var last: Int64 = 0
        for (round, shard) in ["s1", "s2", "s3"].enumerated() {
            if round > 0 { try await fleet.move("eu", to: shard) }
            let memory = try await node.store(shard, in: "eu")
            let (change, header) = try #require(try deliveries(on: shard).first)
            #expect(header > last)
            last = header
            let letter = DeadLetter(change: change, kind: "stored", id: memory, reason: "answered 400")
            let progress = RecordProgressCommand(
                subscribers: [SubscriberUpdate(id: id, cursor: change, deadLetters: [letter])],
                at: Timestamp.text(nanoseconds: TestClock.start))
            try await fleet.apply(.recordProgress(progress), on: shard)
        }
        #expect(await node.call("GET /cluster/v1/webhooks").text.contains("\"\(last)\""))
        let answer = try await node.expect(200, "POST /cluster/v1/webhooks/\(id)/resend", "{'delivery':'\(last)'}")
        expectSame(answer["resent"], 1)
        expectSame(try deliveries(on: "s3").map(\.header), [last])
    }

    @Test func `a new shard starts with the retention of the root`() async throws {
        let fleet = try TestFleet(unjoined: 2)
        let root = fleet.node("s1")
        let limits = await root.expect(
            200, "PUT /api/v2/retention", "{'history_secs':9000000,'outcomes':5000,'history_bytes':123456}", by: nil)
        await root.expect(200, "POST /fleet/v1/init", "{'name':'s1','addresses':['http://s1']}", by: nil)
        await root.expect(200, "POST /fleet/v1/shards", "{'name':'s2','addresses':['http://s2']}", by: nil)
        let taken = await fleet.node("s2").expect(200, "GET /api/v2/retention", by: nil)
        for limit in try #require(limits.objectValue).members { expectSame(taken[limit.key], limit.value) }
    }

    @Test(arguments: ["history_secs", "namespace_bytes"])
    func `a move names a lower limit, and aborts if that would drop history`(limit: String) async throws {
        try await node.expect(200, "PUT /api/v2/retention", "{'\(limit)':10}", [("X-Mneme-Shard", "s2")])
        try await node.expect(200, "PUT memories/\(node.store("a", in: "eu"))", "{'content':'new'}")
        fleet.advance(seconds: 20)
        let trial = try await FleetCoordinator(fleet["s1"].operations).surveyMove(
            MoveRequest(pattern: "eu", to: "s2"), .fleet)
        #expect(trial.survey.problems.joined().contains(limit))
        #expect(try await attemptMove(of: "eu").problems.joined().contains(limit))
        try await node.store("a", in: "us")
        let move = try await attemptMove(of: "us")
        #expect(move.state == .done && move.warnings.joined().contains(limit))
    }

    @Test func `those who wait for a lease keep their places`() async throws {
        let path = "/api/v2/leases/eu%2Fjob"
        var token = try await node.expect(200, "POST \(path)", "{'ttl_secs':600}")["token"]
        var waiters: [Task<APIResponse, Never>] = []
        for shard in fleet.names {
            let body = #"{"ttl_secs":600,"wait_secs":30}"#
            waiters.append(Task { [fleet] in await fleet[shard].send("POST", path, json: body) })
            while try node.column("SELECT 1 FROM leases", on: "s1").count <= waiters.count {
                try await Task.sleep(for: .milliseconds(2))
            }
        }
        try await fleet.move("eu", to: "s2")
        for waiter in waiters {
            try await node.expect(200, "POST \(path)/release", "{'token':\(try #require(token).text)}")
            token = try JSONValue.parse(await waiter.value.body)["token"]
        }
        expectSame(try node.column("SELECT token FROM leases", on: "s2"), [token?.text ?? ""])
    }

    @Test func `the remedy for an archived link works`() async throws {
        let (source, target) = (try await node.store("a", in: "us"), try await node.store("b", in: "eu"))
        try await node.expect(201, "POST links", node.link(source, target))
        try await node.expect(200, "POST archive", "{'ids':['\(source)']}")
        let problem = try await attemptMove(of: "eu").problems.joined()
        #expect(problem.contains("in the archive") && problem.hasSuffix("source is \(source)"))
        try await node.expect(200, "POST archive/\(source)/restore")
        try await node.expect(200, "DELETE links", node.link(source, target))
        try await fleet.move("eu", to: "s2")
    }

    @Test(arguments: [("eu", false), ("drafts", false), ("eu", true)])
    func `undo skips a text whose namespace is on another shard`(moved: String, isDeleted: Bool) async throws {
        let id = try await node.store("a", in: "drafts")
        let bot = [("X-Agent-Id", "bot")]
        let path = "/api/v1/memories/\(id)"
        _ = await fleet["s1"].send("PUT", path, headers: bot, json: #"{"content":"new","namespace":"eu"}"#)
        if isDeleted { _ = await fleet["s1"].send("DELETE", path, headers: bot) }
        try await fleet.move(moved, to: "s2")
        let plan = try await node.expect(200, "GET /api/v2/undo?agent_id=bot&since=2000-01-01T00:00:00Z&namespace=eu")
        let step = try #require(plan["steps"]?.arrayValue?.first)
        #expect(step["reason"] == "its earlier namespace is moving, or on another shard")
    }

    @Test(arguments: ["eu", "drafts"], ["eu", "drafts"])
    func `a move names a waiting change of namespace`(moved: String, governed: String) async throws {
        let id = try await node.store("a", in: "drafts")
        try await node.expect(201, "POST namespaces", "{'namespace':'\(governed)','governance':{'write':'approve'}}")
        let request = try await node.expect(202, "PUT memories/\(id)", "{'namespace':'eu'}")["pending_id"]?.stringValue
        #expect(try await attemptMove(of: moved).problems.joined().contains(try #require(request)))
    }

    private func importRows(_ ids: [String], in namespace: String) async throws {
        let rows = ids.map { KeyedNode.row($0, in: namespace) }.joined(separator: ",")
        try await node.expect(200, "POST import", "{'on_conflict':'skip','memories':[\(rows)]}")
    }

    @Test(arguments: [true, false])
    func `a removed id is no prefix after a move`(keepsHistory: Bool) async throws {
        try await fleet.place("eu", on: "s2")
        let removed = ["doc-2", "Doc-3", "doc-4"]
        try await importRows(removed + removed.map { $0 + "5" }, in: "eu")
        for id in removed { try await node.expect(200, "DELETE memories/\(id)") }
        if !keepsHistory {
            fleet.advance(seconds: 40 * 86_400)
            try await node.expect(200, "PUT /api/v2/retention", "{'history_secs':0}", [("X-Mneme-Shard", "s2")])
            expectSame(try node.column("SELECT id FROM changes WHERE id = 'doc-2'", on: "s2"), [])
        }
        try await fleet.move("eu", to: "s3", pageItemsMax: 1)
        if keepsHistory { try await importRows(removed, in: "eu") }
        for id in removed { try await node.expect(404, "DELETE memories/\(id)") }
        expectSame(try node.column("SELECT id FROM memories", on: "s3").count, 3)
    }

    @Test func `an id that was removed on another shard is no prefix`() async throws {
        try await fleet.place("eu", on: "s2")
        try await importRows(["document-2"], in: "eu")
        try await importRows(["document-25"], in: "us")
        try await node.expect(200, "DELETE memories/document-2")
        #expect(await node.call("PUT memories/document-2", "{'namespace':'us','content':'x'}").status == 404)
        fleet.stop("s2")
        try await node.expect(503, "DELETE memories/document-2")
    }

    @Test(arguments: ["eu", "us"])
    func `a retry that now spans shards gets its first outcome`(moved: String) async throws {
        let token = try await node.expect(200, "POST /api/v2/leases/us%2Fjob", "{'ttl_secs':600}")["token"]?.text
        let id = try await node.store("moving", in: "eu")
        let steps = ["eu", "us"].map { "{'op':'append','space':['\($0)'],'value':1}" }.joined(separator: ",")
        let stores = ["eu", "us"].map { "{'title':'t','content':'c','namespace':'\($0)'}" }
        let writes: [(line: String, body: String, headers: [(String, String)])] = [
            ("POST /api/v2/write", "{'steps':[\(steps)]}", []),
            ("POST memories/bulk", "[\(stores.joined(separator: ","))]", []),
            ("PUT memories/\(id)", "{'content':'fenced'}", [("If-Lease", "us/job/\(token ?? "")")]),
        ]
        func send(key: String, expecting status: Int) async throws -> [JSONValue] {
            var answers: [JSONValue] = []
            for (number, write) in writes.enumerated() {
                let headers = write.headers + [("Idempotency-Key", "\(key)\(number)")]
                answers.append(try await node.expect(status, write.line, write.body, headers))
            }
            return answers
        }
        let first = try await send(key: "k", expecting: 200)
        try await fleet.move(moved, to: "s2")
        expectSame(try await send(key: "k", expecting: 200), first)
        _ = try await send(key: "new", expecting: 409)
    }
}
