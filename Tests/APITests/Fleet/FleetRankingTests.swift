import HTTPServer
import JSON
import Synchronization
import Testing

@testable import API
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Three uneven shards rank as one store with the same memories does.
struct FleetRankingTests {
    /// One store and a fleet that get the same requests. JSON is written with single quotes.
    private struct Pair {
        let single: APIFixture
        let fleet: TestFleet
        var headers: [(String, String)] = []

        init(_ embedding: EmbeddingService? = nil) async throws {
            let judge = ScriptedJudge()
            single = try APIFixture(embedding: embedding) { $0.judge = { judge } }
            fleet = try await TestFleet(shards: 3, placing: ["org/b": "s2", "org/b/c": "s3"], embedding: embedding) {
                $1.judge = { judge }
            }
        }

        /// Returns the responses of the store and of the fleet.
        @discardableResult
        func post(_ path: String, _ json: String) async throws -> (single: JSONValue, fleet: JSONValue) {
            let body = json.replacing("'", with: "\"")
            return try Self.bodies(
                await single.send("POST", path, headers: headers, json: body),
                await fleet["s2"].send("POST", path, headers: headers, json: body))
        }

        func get(_ target: String) async throws -> (single: JSONValue, fleet: JSONValue) {
            try Self.bodies(await single.send("GET", target), await fleet["s2"].send("GET", target))
        }

        private static func bodies(_ single: APIResponse, _ fleet: APIResponse) throws -> (JSONValue, JSONValue) {
            try #require(single.status < 300 && fleet.status == single.status, "\(single.text) \(fleet.text)")
            return (single.json, fleet.json)
        }

        func advance(seconds: Int64) {
            single.clock.advance(seconds: seconds)
            fleet.advance(seconds: seconds)
        }

        /// Stores a memory every six hours. Each word is common in one namespace and rare in the others.
        func fill(count: Int) async throws {
            for (number, text) in FleetRankingTests.texts(count).enumerated() {
                let fields = "'title':'n\(number)','content':'\(text.content)','priority':\(1 + number % 3)"
                try await post("/api/v1/memories", "{\(fields),'namespace':'\(text.namespace)','tier':'long'}")
                advance(seconds: 6 * 3_600)
            }
            try await storeVectors()
        }

        /// Does the work of the leader's backlog, because a query computes missing vectors only for a limited time.
        func storeVectors() async throws {
            let embedder = HashingEmbedder()
            for node in [single] + fleet.names.map({ fleet[$0] }) {
                var memories = SetPassagesCommand(model: embedder.model.tag, items: [])
                var records = SetRecordPassagesCommand(model: embedder.model.tag, items: [])
                for row in node.service.store.takeRowsWithoutVector(limit: 1_000) {
                    let found = try await node.service.read { (reader) throws(StoreError) in
                        try reader.embeddedRow(row)
                    }
                    guard let found else { continue }
                    let vectors = [embedder.embed(found.texts[0])]
                    if let version = VectorRow.recordVersion(row) {
                        records.items.append(.init(version: version, vectors: vectors))
                    } else {
                        memories.items.append(.init(id: found.id, text: TextDigest(found.wholeText), vectors: vectors))
                    }
                }
                guard !memories.items.isEmpty || !records.items.isEmpty else { continue }
                let command: Command = records.items.isEmpty ? .setPassages(memories) : .setRecordPassages(records)
                _ = try await node.service.submit(
                    CommandEnvelope(timeNanoseconds: node.clock.nanoseconds, command: command), timeoutMilliseconds: 0)
                #expect(node.service.store.vectorCount() == memories.items.count)
            }
        }
    }

    private static let words = [
        "harbour", "lanterns", "deploy", "freeze", "audit", "billing", "orchard", "violin", "ferry", "granite",
        "yesterday",
        "10:30",
    ]

    private static func texts(_ count: Int) -> [(namespace: String, content: String)] {
        let random = SeededRandom(seed: 5)
        return (0..<count).map { number in
            let home = [0, 0, 0, 0, 0, 0, 1, 1, 1, 2][number % 10]
            let chosen = (0..<2 + random.next() % 7).map { _ in
                let draw = Int(random.next() % 60)
                return draw < words.count ? words[draw] : draw < 30 ? words[4 * home + draw % 4] : "w\(draw)"
            }
            let event = number == 19 ? ["the", "merger"] : []
            return (["org", "org/b", "org/b/c"][home], (chosen + event).joined(separator: " "))
        }
    }

    /// Ids differ between the two, so hits with equal scores may be in any order, and the last may be any of them.
    private static func expectSameRanking(_ lists: [JSONValue?], by key: String = "title", _ comment: Comment) {
        let ranked = lists.map { ($0?.arrayValue ?? []).map { ($0[key]?.stringValue, $0["score"]?.doubleValue ?? -1) } }
        #expect(ranked[0].count == ranked[1].count && ranked[0].count > 2, comment)
        for (one, other) in zip(ranked[0], ranked[1]) {
            let own = ranked[0].first { $0.0 == other.0 }?.1 ?? ranked[0].last?.1 ?? -1
            #expect(abs(one.1 - other.1) < 0.0021 && abs(own - other.1) < 0.0021, "\(comment): \(ranked)")
        }
    }

    @Test(arguments: [false, true])
    func `recall gives the scores of one store`(hasModel: Bool) async throws {
        let embedding = hasModel ? EmbeddingService(HashingEmbedder()) : nil
        let pair = try await Pair(embedding)
        try await pair.fill(count: 40)
        let questions = [
            "harbour ferry", "deploying the audit violin", "lantern/zeppelin granite audit", "billing at 10:30",
            "freeze orchard yesterday", "harbour audit before the merger",
        ]
        let options =
            ["'ranking':'default'", "'ranking':'keyword'", "'ranking':'compat'", "'namespace':'org/b/c'"]
            + ["'min_score':0.1", "'budget_tokens':60"] + (hasModel ? ["'ranking':'vector'"] : [])
        for question in questions {
            for option in question == questions[1] ? options : [options[0], options[2]] {
                let (single, fleet) = try await pair.post(
                    "/api/v1/recall", "{'context':'\(question)','touch':false,'limit':8,\(option)}")
                Self.expectSameRanking([single["memories"], fleet["memories"]], "\(question), \(option)")
                #expect(single["mode"] == fleet["mode"])
            }
        }
        try await embedding?.stop()
    }

    @Test func `related memories and later facts are those of one store`() async throws {
        let embedding = EmbeddingService(HashingEmbedder())
        let pair = try await Pair(embedding)
        let facts = [
            ("org", "we deploy on Mondays"), ("org/b/c", "we deploy on Tuesdays"),
            ("org/b/c", "now we deploy each Friday, not on Tuesdays at noon"),
        ]
        for (count, (namespace, text)) in facts.enumerated() {
            pair.advance(seconds: 1)
            let (single, fleet) = try await pair.post(
                "/api/v2/remember", "{'content':'\(text)','namespace':'\(namespace)'}")
            expectSame([single, fleet].map { $0["related"]?.arrayValue?.count }, [count, count])
        }
        let (single, fleet) = try await pair.get("/api/v1/recall?context=on+Tuesdays+we+deploy")
        for answer in [single, fleet] {
            expectSame(
                answer["memories"]?.arrayValue?.compactMap { $0["content"]?.stringValue }, facts.reversed().map(\.1))
        }
        try await embedding.stop()
    }

    @Test func `the scores of a narrow key count only what it may read`() async throws {
        var pair = try await Pair()
        try await pair.fill(count: 60)
        for (agent, grants) in [("root", "admin:**"), ("ada", "read:org read:org/b/c")] {
            let body = KeyedNode.body(agent, grants).replacing("'", with: "\"")
            for node in [pair.single, pair.fleet["s1"]] {
                try #require(await node.send("POST", KeyedNode.keys, headers: pair.headers, json: body).status == 201)
            }
            pair.headers = [("X-API-Key", "mneme_" + agent)]
        }
        for ranking in ["default", "compat"] {
            let (single, fleet) = try await pair.post(
                "/api/v1/recall", "{'context':'audit ferry harbour','touch':false,'ranking':'\(ranking)'}")
            Self.expectSameRanking([single["memories"], fleet["memories"]], "\(ranking)")
        }
    }

    @Test func `search and the duplicate check answer as one store`() async throws {
        let embedding = EmbeddingService(HashingEmbedder())
        let pair = try await Pair(embedding)
        try await pair.fill(count: 60)
        for query in ["harbour", "audit", "ferry&limit=3", "billing+orchard", "granite&namespace=org&subtree=true"] {
            let (single, fleet) = try await pair.get("/api/v1/search?q=\(query)")
            let titles = [single, fleet].map { $0["results"]?.arrayValue?.map { $0["title"] } ?? [] }
            #expect(titles[0] == titles[1] && titles[0].count > 1, "\(query)")
        }
        let copy = "{'title':'n9','content':'\(Self.texts(10)[9].content)'}"
        let (single, fleet) = try await pair.post("/api/v1/check_duplicate", copy)
        #expect(fleet["nearest"]?["namespace"] == "org/b/c" && fleet["is_duplicate"] == true)
        #expect(fleet["candidates_scanned"] == single["candidates_scanned"])
        try await embedding.stop()
    }

    @Test func `records of several shards get the scores of one store`() async throws {
        let embedding = EmbeddingService(HashingEmbedder())
        let pair = try await Pair(embedding)
        for (number, text) in Self.texts(40).enumerated() {
            let space = text.namespace.replacing("/", with: "','")
            let step = "{'op':'put','space':['\(space)'],'key':'n\(number)','value':1,'text':'\(text.content)'}"
            try await pair.post("/api/v2/write", "{'steps':[\(step)]}")
        }
        try await pair.storeVectors()
        let reads = ["'harbour ferry'", "'audit lantern/granite','offset':3"].map {
            "{'prefix':['org'],'limit':9,'query':\($0)}"
        }
        let (single, fleet) = try await pair.post("/api/v2/read", "{'reads':[\(reads.joined(separator: ","))]}")
        for index in reads.indices {
            let lists = [single, fleet].map { $0["results"]?.arrayValue?[index]["records"] }
            Self.expectSameRanking(lists, by: "key", "\(reads[index])")
        }
        try await embedding.stop()
    }

    @Test func `only the winners are touched, each on its shard, and a correction takes its place`() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["b": "s2", "c": "s3"])
        _ = try await fleet["s1"].create(#"{"title":"a","content":"harbour and many other words","namespace":"a"}"#)
        let old = try await fleet["s2"].create(#"{"title":"b","content":"harbour ferry","namespace":"b"}"#)
        for title in ["x", "y", "z"] {
            _ = try await fleet["s3"].create(#"{"title":"\#(title)","content":"tea","namespace":"c"}"#)
        }
        let new = await fleet["s2"].send("POST", "/api/v2/memories/\(old)/correct", json: #"{"content":"a bridge"}"#)
        let id = try #require(new.json["id"]?.stringValue)
        let found = await fleet["s3"].send("GET", "/api/v1/recall?context=harbour+ferry&limit=1").json
        #expect(found["memories"]?.arrayValue?.map { $0["id"] } == [.string(id)])
        let deadline = ContinuousClock.now + .seconds(60)
        while fleet["s2"].service.touched.isEmpty, .now < deadline { try await Task.sleep(for: .milliseconds(2)) }
        #expect(fleet.names.map { fleet[$0].service.touched } == [[], [[id]], []])
    }

    @Test func `a missing shard is an error, or is named and asked only once`() async throws {
        let pair = try await Pair()
        try await pair.fill(count: 20)
        pair.fleet.stop("s3")
        for target in ["/api/v1/recall?context=harbour&touch=false", "/api/v1/search?q=harbour"] {
            #expect(await pair.fleet["s1"].send("GET", target).status == 503)
            let attempts = Counter()
            pair.fleet.network.intercept { _, address in
                if address == TestFleet.address(of: "s3") { attempts.value.withLock { $0 += 1 } }
                return .delivered
            }
            let partial = await pair.fleet["s1"].send("GET", target + "&partial=true").json
            #expect(partial["missing_shards"] == ["s3"] && partial["count"] != 0)
            #expect(attempts.value.withLock { $0 } == 1)
        }
    }

    @Test func `without the root, a ranked read answers from its own shard and names the root`() async throws {
        let embedding = EmbeddingService(HashingEmbedder())
        let fleet = try await TestFleet(shards: 2, placing: ["org/b": "s2"], embedding: embedding)
        _ = try await fleet["s2"].create(#"{"title":"b","content":"harbour","namespace":"org/b"}"#)
        let root = fleet.node("s1")
        await root.expect(201, "POST " + KeyedNode.keys, KeyedNode.body("root", "admin:**"), by: nil)
        await root.grant("ada", "read:org/b/**")
        await root.grant("bob", "read:org/b/** read:hr")
        fleet.stop("s1")
        let node = fleet.node("s2")
        // The root owns the ancestor `org` and the inboxes.
        let recall = "GET recall?context=harbour&touch=false"
        for (request, agent) in [
            (recall + "&namespace=org/b", "root"), (recall, "ada"), ("GET search?q=harbour", "ada"),
        ] {
            let found = await node.expect(200, request, by: agent)
            #expect(found["count"] == 1 && found["missing_shards"] == ["s1"], "\(request)")
            #expect(found["hint"]?.stringValue?.hasSuffix("did not answer: s1") == true)
        }
        let check = await node.expect(200, "POST check_duplicate", "{'title':'b','content':'harbour'}", by: "ada")
        #expect(check["is_duplicate"] == true && check["missing_shards"] == ["s1"])
        for (options, agent) in [("", "root"), ("", "bob"), ("&namespace=org&subtree=true", "root")] {
            await node.expect(503, recall + options, by: agent)
        }
        fleet.start("s1")
        fleet.stop("s2")
        for options in ["", "&namespace=org/b"] { await root.expect(503, recall + options, by: "ada") }
        await root.expect(503, recall + "&namespace=org/b", by: "root")
        try await embedding.stop()
    }

    @Test func `the node that was asked reranks the candidates of all shards as one store does`() async throws {
        let pair = try await Pair()
        try await pair.fill(count: 40)
        var options = RerankingService.Options()
        (options.budgetMilliseconds, options.candidates) = (60_000, 8)
        options.isOptional = false
        let reranking = RerankingService(LengthReranker(), options: options)
        for option in ["", ",'namespace':'org/b/c'", ",'budget_tokens':40"] {
            var answers: [JSONValue] = []
            for fixture in [pair.single, pair.fleet["s2"]] {
                var node = KeyedNode(fixture)
                node.api = MemoryAPI(
                    MemoryOperations(
                        service: fixture.service, reranking: reranking, options: fixture.operations.options))
                let body = "{'context':'harbour audit ferry','touch':false,'explain':true,'limit':5\(option)}"
                answers.append(await node.expect(200, "POST recall", body, by: nil))
            }
            Self.expectSameRanking(answers.map { $0["memories"] }, "\(option)")
            #expect(answers.map { $0["reranked"] } == [8, 8])
        }
        try await reranking.stop()
    }

    /// Prefers long texts, which the ranking by words does not.
    private struct LengthReranker: TextReranking {
        let name = "length"
        func logit(of text: String, for question: String) -> Float { Float(text.utf8.count) / 5 - 10 }
    }

    private final class Counter: Sendable {
        let value = Mutex(0)
    }
}
