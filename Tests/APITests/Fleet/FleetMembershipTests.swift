import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Founding a fleet, spreading the settings, and adding, replacing and removing shards.
@Suite(.timeLimit(.minutes(2))) struct FleetMembershipTests {
    private static let (add, status) = ("POST /fleet/v1/shards", "GET /fleet/v1/status")
    private let fleet: TestFleet
    private let s1: KeyedNode
    private let s2: KeyedNode
    private let s3: KeyedNode

    /// Founds a fleet on `s1`, which has a memory and requires keys. The other clusters have not joined.
    init() async throws {
        fleet = try TestFleet(unjoined: 3)
        (s1, s2, s3) = (KeyedNode(fleet["s1"]), KeyedNode(fleet["s2"]), KeyedNode(fleet["s3"]))
        await s1.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        await s1.store(in: "old", by: "root")
        expectSame(await s1.expect(200, Self.status, by: "root")["id"], .null)
        await s1.expect(409, Self.add, Self.shard("s2"), by: "root")
        for _ in 0..<2 { await s1.expect(200, "POST /fleet/v1/init", Self.shard("s1"), by: "root") }
    }

    private static func shard(_ name: String, at host: String? = nil, _ more: String = "") -> String {
        "{'name':'\(name)','addresses':['http://\(host ?? name)']\(more)}"
    }

    private func join(_ names: String...) async {
        for name in names { await s1.expect(200, Self.add, Self.shard(name), by: "root") }
    }

    /// Does what a shard's leader does in the background, and returns the number of pages that it took.
    @discardableResult
    private func poll(_ shard: APIFixture) async throws -> Int {
        let root = try #require(shard.service.fleet()?.shard(named: "s1"))
        var pages = 0
        while try await FleetCoordinator(shard.operations).pullSettings(from: root) { pages += 1 }
        return pages
    }

    private func settings(of shard: APIFixture) throws -> [Setting] {
        let state = try #require(shard.service.fleet())
        return try shard.service.store.read { reader throws(StoreError) in
            try reader.database.settings(after: [], state)
        }
    }

    /// Starts a cluster with a new identity from a backup, which here is a shard's log.
    private func restore(_ backup: [CommandEnvelope], at host: String) async throws -> APIFixture {
        let cluster = try APIFixture(identity: 90 + UInt64(host.utf8.last ?? 0)) { $0.fleetTransport = fleet.network }
        for envelope in backup { _ = try await cluster.service.submit(envelope, timeoutMilliseconds: 1_000) }
        fleet.network.listen(cluster.api, at: "http://\(host)")
        return cluster
    }

    private func replace(
        _ name: String, at host: String, through node: KeyedNode, _ status: Int = 200
    ) async -> JSONValue {
        await node.expect(status, "POST /fleet/v1/shards/\(name)/replace", "{'addresses':['\(host)']}", by: "root")
    }

    @Test func `a new shard has the fleet's keys instead of its own, and serves the root's data`() async throws {
        await s2.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("own", "admin:**"), by: nil)
        await s1.expect(403, Self.add, Self.shard("s2"), by: "root")
        for _ in 0..<2 { await s1.expect(200, Self.add, Self.shard("s2", ",'key':'mneme_own'"), by: "root") }
        await s2.expect(200, Self.add, Self.shard("s3"), by: "root")
        for agent in ["own", nil] { await s2.expect(401, "GET memories", by: agent) }
        expectSame(await s3.expect(200, "GET memories?namespace=old", by: "root")["count"], 1)
        let status = await s2.expect(200, Self.status, by: "root")
        expectSame(status.column("name", of: "shards"), ["s1", "s2", "s3"])
        #expect(status["shard"] == "s2" && status["root"] == "s1")
        let secret = try #require(fleet["s1"].service.fleet()?.secret)
        #expect(!status.text.contains(hexadecimal(secret)) && !"\(fleet["s1"].service.submitted)".contains("\(secret)"))
    }

    @Test func `a cluster that cannot join is told why, and stays as it is`() async throws {
        func refusal(_ status: Int, _ body: String) async -> String {
            await s1.expect(status, Self.add, body, by: "root")["error"]?.stringValue ?? ""
        }
        await s2.store(in: "own", by: nil)
        #expect(await refusal(409, Self.shard("s2")).contains("only an empty one"))
        await s3.expect(200, "POST /fleet/v1/init", Self.shard("other"), by: nil)
        #expect(await refusal(409, Self.shard("s3")).contains("shard 'other' of another fleet"))
        #expect(await refusal(409, Self.shard("s1", at: "s2")).contains("another cluster is shard 's1'"))
        #expect(await refusal(409, Self.shard("s4", at: "s1", ",'key':'mneme_root'")).contains("'s1' of this fleet"))
        let older = try APIFixture(identity: 8)
        older.service.reportedLevel.withLock { $0 = FeatureLevel.min - 1 }
        fleet.network.listen(older.api, at: "http://older")
        #expect(await refusal(409, Self.shard("older")).contains("below feature level"))
        let peers = FederationInfo(quorumWrites: 1, health: PeerHealth())
        let federated = MemoryOperations(service: try LocalService(identity: 9), peers: peers)
        fleet.network.listen(MemoryAPI(federated), at: "http://federated")
        #expect(await refusal(409, Self.shard("federated")).contains("--quorum-peers"))
        for body in [
            Self.shard("S 4"), Self.shard("s4", at: "a:b@s4"), Self.shard("s4", at: "s4/x"),
            "{'name':'s4','addresses':[]}",
        ] {
            #expect(await !refusal(400, body).contains("a:b"))
        }
        expectSame(fleet["s1"].service.fleet()?.shards.count, 1)
        expectSame(await s2.expect(200, "GET memories", by: nil)["count"], 1)
    }

    @Test func `every address must be a node of the one new cluster, and a dry run changes nothing`() async throws {
        for (other, status) in [("typo", 503), ("s3", 409)] {
            await s1.expect(status, Self.add, "{'name':'s2','addresses':['s2','\(other)']}", by: "root")
        }
        await s1.expect(200, Self.add, Self.shard("s2", ",'dry_run':true"), by: "root")
        for (host, status) in [("s2", 200), ("s3", 409)] {
            await s3.expect(status, Self.add, Self.shard("s2", at: host, ",'dry_run':true"), by: nil)
        }
        #expect(fleet["s2"].service.fleet() == nil && fleet["s3"].service.fleet() == nil)
        expectSame(fleet["s1"].service.fleet()?.shards.count, 1)
    }

    @Test func `a root that only a shared key protects takes no shard without one`() async throws {
        let fleet = try TestFleet(unjoined: 3) { name, options in
            if name != "s2" { options.auth.sharedKeyHash = SHA256Digest.of(Array("shared".utf8)) }
        }
        let root = fleet.node("s1").with("x-api-key", "shared")
        await root.expect(200, "POST /fleet/v1/init", Self.shard("s1"), by: nil)
        #expect(await root.expect(409, Self.add, Self.shard("s2"), by: nil).text.contains("--api-key-file"))
        let keyed = Self.shard("s3", ",'key':'shared'")
        await fleet.node("s2").expect(200, "POST /fleet/v1/init", Self.shard("s2"), by: nil)
        #expect(await fleet.node("s2").expect(409, Self.add, keyed, by: nil).text.contains("the fleet does not"))
        await root.expect(200, Self.add, keyed, by: nil)
    }

    @Test func `a shard that owns nothing is removed while it is down, and its name can be used again`() async throws {
        await join("s2", "s3")
        try await fleet.move("old", to: "s3")
        for name in ["s1", "s3", "s9"] { await s1.expect(409, "DELETE /fleet/v1/shards/\(name)", by: "root") }
        var mover = TestMover(fleet)
        try await mover.begin("old", to: "s2")
        await s1.expect(409, "DELETE /fleet/v1/shards/s2", by: "root")
        expectSame(try await mover.finish().state, .done)
        fleet.stop("s3")
        for _ in 0..<2 { await s2.expect(200, "DELETE /fleet/v1/shards/s3", by: "root") }
        expectSame(await s2.expect(200, Self.status, by: "root").column("name", of: "shards"), ["s1", "s2"])
        await s1.expect(409, "POST /fleet/v1/moves", "{'pattern':'old','to':'s3'}", by: "root")
        await s2.grant("ada", "read:**")

        fleet.start("s3")
        await FleetCoordinator(fleet["s3"].operations).confirmMembership()
        try await poll(fleet["s3"])
        let status = await s3.expect(200, "GET /cluster/v1/status", by: "root")
        #expect(status["shard"]?["problem"]?.stringValue?.contains("was removed") == true)
        await s1.expect(409, Self.add, Self.shard("s3", ",'key':'mneme_root'"), by: "root")
        let new = try await restore([], at: "new3")
        await s1.expect(200, Self.add, Self.shard("s3", at: "new3"), by: "root")
        expectSame(new.service.fleet()?.shards.map(\.number), [1, 2, 3])
        expectSame(await KeyedNode(new).expect(200, "GET stats", by: "ada")["total"], 1)
    }

    @Test func `an empty cluster takes the place of a shard that is lost without a backup`() async throws {
        await join("s2")
        try await fleet.move("old", to: "s2")
        let (route, body) = ("POST /fleet/v1/shards/s2/replace", "{'addresses':['s3'],'empty':true}")
        await s1.expect(409, route, body, by: "root")
        fleet.stop("s2")
        await s1.expect(503, "GET stats", by: "root")
        expectSame(await s1.expect(200, route, body, by: "root")["warnings"], ["old/** has lost all its data"])
        await s1.store(in: "old", by: "root")
        await s1.expect(200, route, body, by: "root")
        expectSame(await s3.expect(200, "GET stats", by: "root")["total"], 1)
    }

    @Test(arguments: ["probe", "join", "catch-up", "settings"], [TestNetwork.Fate.refused, .answerLost])
    func `joining can be repeated after any message is lost`(call: String, fate: TestNetwork.Fate) async throws {
        fleet.network.intercept { request, _ in request.target.hasSuffix("/" + call) ? fate : .delivered }
        await s1.expect(["probe", "join"].contains(call) ? 503 : 202, Self.add, Self.shard("s2"), by: "root")
        if fleet["s2"].service.fleet() != nil { #expect(await s2.call("GET memories", by: nil).status != 200) }
        fleet.network.intercept(nil)
        await join("s2")
        #expect(try settings(of: fleet["s2"]) == settings(of: fleet["s1"]))
    }

    @Test func `a revocation is 202 while a shard is cut off, which goes on and catches up with one page`() async throws
    {
        await join("s2", "s3")
        try await fleet.move("eu", to: "s2")
        await s2.grant("ada", "write:eu")
        fleet.stop("s2")
        expectSame(await s1.expect(202, "DELETE " + KeyedNode.path("ada"), by: "root")["pending_shards"], ["s2"])
        await s3.store(401, in: "eu", by: "ada")
        fleet.stop("s1")
        await s2.store(in: "eu", by: "ada")
        await s2.expect(503, "DELETE " + KeyedNode.path("ada"), by: "root")
        fleet.start("s1")
        expectSame(try await poll(fleet["s2"]), 1)
        guard case .fleet(.adopt(let last))? = fleet["s2"].service.submitted.last?.command else {
            throw CancellationError()
        }
        expectSame(last.page.settings.map(\.kind), [.key])
        await s2.store(401, in: "eu", by: "ada")
    }

    @Test func `every kind of setting reaches a shard, and only the root changes one`() async throws {
        await join("s2")
        try await fleet.move("eu", to: "s2")
        await s1.grant("ada", "write:eu")
        await s2.expect(201, "POST subscriptions", "{'url':'https://example.com/h','namespace_filter':'eu'}", by: "ada")
        await s2.expect(
            201, "POST \(KeyedNode.path("ada"))/rotate", "{'secret_sha256':'\(KeyedNode.hash("new"))'}", by: "root")
        await s2.expect(
            201, "POST /api/v2/signers", "{'agent_id':'ada','public_key':'\(KeyedNode.hash("any"))'}", by: "root")
        let model = await s2.expect(202, "PUT /cluster/v1/model", "{'name':'e5-small-v2','force':true}", by: "root")
        #expect(model["warning"]?.stringValue?.contains("in shard 's2', node 2 lacks") == true)
        await s2.expect(200, "PUT /api/v2/subtrees", "{'pattern':'us','governance':{'write':'approve'}}", by: "root")
        await s2.expect(200, "PUT /cluster/v1/access", "{'required':false}", by: "root")
        let adopted = try settings(of: fleet["s2"])
        #expect(
            try adopted == settings(of: fleet["s1"])
                && Set(adopted.map(\.kind)).count == Setting.Kind.allCases.count - 1)
        expectSame(await s2.expect(200, "GET subscriptions", by: "new")["count"], 1)
        let changes: [Command] = [
            .key(.require(true)), .signer(SignerCommand(name: "ada", publicKey: nil)), .model(.choice(.clear)),
        ]
        for command in changes {
            var envelope = CommandEnvelope(timeNanoseconds: TestClock.start, command: command)
            envelope.credential = Credential(.shared)
            let committed = try await fleet["s2"].service.submit(envelope, timeoutMilliseconds: 1_000)
            expectSame(committed.outcome, .refused(.elsewhere, detail: "s1"))
        }
    }

    @Test func `a shard that is far behind takes all settings in pages, and a late page changes nothing`() async throws
    {
        await join("s2")
        await s1.grant("ada", "read:**")
        let late = try #require(fleet["s2"].service.submitted.last)
        fleet.stop("s2")
        await s1.expect(202, "DELETE " + KeyedNode.path("ada"), by: "root")
        let signers = (0...ApplyContext.settingChangesMax).map { SignerCommand(name: "a\($0)", publicKey: [1]) }
        let rows = MergeRowsCommand(rows: ImportCommand(memories: [], links: [], at: ""), rule: .skip)
        let imported = SignedImportCommand(
            signers: signers, rows: FullImportCommand(rows, extras: ExportExtras()), links: [])
        try await fleet.apply(.signedImport(imported), on: "s1")
        expectSame(try await poll(fleet["s2"]), 2)
        _ = try await fleet["s2"].service.submit(late, timeoutMilliseconds: 1_000)
        #expect(try settings(of: fleet["s2"]) == settings(of: fleet["s1"]))
        await s2.expect(401, "GET memories", by: "ada")
    }

    @Test func `a restored shard serves nothing until it replaces the former one`() async throws {
        await join("s2", "s3")
        await s1.grant("ada", "write:**")
        for (name, shard) in [("stays", "s2"), ("leaves", "s2"), ("comes", "s3")] {
            try await fleet.move(name, to: shard)
            await s1.store(in: name, by: "root")
        }
        let backup = fleet["s2"].service.submitted
        try await fleet.move("leaves", to: "s3")
        try await fleet.move("comes", to: "s2")
        await s1.expect(200, "DELETE " + KeyedNode.path("ada"), by: "root")
        let restored = try await restore(backup, at: "new2")
        let node = KeyedNode(restored)
        expectSame(try await poll(restored), 0)
        await node.store(503, in: "stays", by: "ada")
        await node.expect(503, "GET memories?namespace=stays", by: "ada")
        await node.expect(200, "GET health", by: nil)
        try await restored.operations.requireResidency(
            ofNew: [.init(id: nil, address: "a:1", priority: 100, isLearner: false, replaces: nil)])

        _ = await replace("s3", at: "new2", through: s1, 503)
        fleet.stop("s2")
        let warnings = await replace("s2", at: "new2", through: s3)["warnings"]?.arrayValue
        expectSame(warnings?.map { $0.stringValue?.prefix(8) }, ["comes/**"])
        await node.store(401, in: "stays", by: "ada")
        let counts = await node.expect(200, "GET namespaces", by: "root")
        expectSame(counts.column("namespace", of: "namespaces").sorted(), ["leaves", "old", "stays"])
        expectSame(await node.expect(200, "GET stats", by: "root")["total"], 3)
        await #expect(throws: OperationError.self) { try await poll(fleet["s2"]) }
        await s2.store(503, in: "stays", by: "root")
    }

    @Test func `a restored root recovers the map and the keys from the other shards`() async throws {
        await s1.grant("ada", "write:**")
        await join("s2")
        let backup = fleet["s1"].service.submitted
        await join("s3")
        try await fleet.move("old", to: "s3")
        await s1.expect(200, "DELETE " + KeyedNode.path("ada"), by: "root")
        fleet.stop("s1")
        let root = KeyedNode(try await restore(backup, at: "new1"))
        await root.expect(503, "GET memories?namespace=old", by: "ada")
        expectSame(await replace("s1", at: "new1", through: s2)["warnings"], [])
        for node in [root, s2, s3] {
            await node.store(401, in: "global", by: "ada")
            expectSame(await node.expect(200, "GET stats", by: "root")["total"], 1)
        }
        await s3.grant("bob", "read:**")
        await s2.expect(200, "GET memories", by: "bob")
    }

    @Test func `a root whose backup lacks a move learns it from the backup of a party`() async throws {
        await join("s2")
        let root = KeyedNode(try await restore(fleet["s1"].service.submitted, at: "new1"))
        try await fleet.move("old", to: "s2")
        _ = try await restore(fleet["s2"].service.submitted, at: "new2")
        for name in ["s1", "s2"] { fleet.stop(name) }
        _ = await replace("s1", at: "new1", through: root, 202)
        _ = await replace("s2", at: "new2", through: root)
        expectSame(await root.expect(200, Self.status, by: "root").column("shard", of: "placements"), ["s2"])
    }

    @Test func `a whole fleet is restored at new addresses, the root first`() async throws {
        await join("s2")
        try await fleet.move("old", to: "s2")
        let first = fleet["s1"].service.submitted
        await s1.grant("ada", "read:**")
        let root = KeyedNode(try await restore(first, at: "new1"))
        let other = try await restore(fleet["s2"].service.submitted, at: "new2")
        for name in ["s1", "s2"] { fleet.stop(name) }
        let answer = await replace("s1", at: "new1", through: root, 202)
        #expect(answer["pending_shards"] == ["s2"] && answer["warnings"]?.arrayValue?.count == 1)
        expectSame(await replace("s2", at: "new2", through: root)["warnings"], [])
        expectSame(await root.expect(200, "GET memories?namespace=old", by: "root")["count"], 1)
        await KeyedNode(other).expect(200, "GET memories", by: "ada")
    }
}
