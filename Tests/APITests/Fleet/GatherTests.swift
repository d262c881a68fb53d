import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A gathered read gives the answer of one store with the same data, or says which shards it lacks.
@Suite(.timeLimit(.minutes(2))) struct GatherTests {
    /// One store and a fleet that get the same writes. JSON is written with single quotes.
    private struct Twins {
        static let namespaces = ["global", "org", "org/eu", "org/eu/x", "org/us", "org/us/y", "team", "team/a", "up"]

        let store: APIFixture
        let fleet: TestFleet
        /// The agent whose key the requests carry.
        var agent: String?

        init() async throws {
            store = try APIFixture()
            fleet = try await TestFleet(shards: 3, placing: ["org": "s2", "org/us": "s3", "team/a": "s3", "up": "s3"])
        }

        func call(_ node: APIFixture, _ line: String, _ json: String? = nil) async -> APIResponse {
            let (method, target) = line.splitOnce(" ") ?? ("", "")
            let path = target.hasPrefix("/") ? target : "/api/v1/" + target
            let headers = agent.map { [("x-api-key", "mneme_\($0)")] } ?? [("x-agent-id", "ada")]
            guard let json else { return await node.send(method, path, headers: headers) }
            return await node.send(method, path, headers: headers, json: json.replacing("'", with: "\""))
        }

        func write(_ line: String, _ json: String) async throws {
            for node in [store, fleet["s1"]] {
                let response = await call(node, line, json)
                try #require(response.status < 300, "\(line): \(response.text)")
            }
            store.clock.advance(seconds: 1)
            fleet.advance(seconds: 1)
        }

        func fill() async throws {
            for (place, namespace) in Self.namespaces.enumerated() {
                let rows = (0..<place + 2).map { row in
                    let (time, tier) = ("'2025-12-0\(1 + (row + place) % 3)T00:00:00Z'", row % 3 == 0 ? "long" : "mid")
                    let expiry = tier == "mid" ? ",'expires_at':'2026-02-0\(1 + row * place % 4)T00:00:00Z'" : ""
                    return "{'id':'m\(row)-\(place)','title':'t\(row)','content':'c','namespace':'\(namespace)',"
                        + "'priority':\(4 + row * place % 3),'tier':'\(tier)','metadata':{'n':\(row)},"
                        + "'created_at':\(time),'updated_at':\(time)\(expiry)}"
                }
                try await write("POST import", "{'memories':[\(rows.joined(separator: ","))]}")
                let space = namespace.split(separator: "/").map { "'\($0)'" }.joined(separator: ",")
                let puts = (0..<3).map {
                    "{'op':'put','space':[\(space)],'key':'k\($0)','value':{'n':\($0)},"
                        + "'vector':[\(place + 1),\($0 * 17 + 11)]}"
                }
                try await write("POST /api/v2/write", "{'steps':[\(puts.joined(separator: ","))]}")
                try await write("POST /api/v2/leases/\(namespace.replacing("/", with: "%2F"))", "{'ttl_secs':600}")
                try await write("POST subscriptions", "{'namespace':'\(namespace)'}")
            }
            // Subscribing has registered the agent under a random id.
            try await write("POST forget", "{'namespace':'_agents'}")
            try await write("POST namespaces", "{'namespace':'*','id':'m0-0'}")
            try await write("POST namespaces", "{'namespace':'up','id':'m0-8'}")
            try await write("POST namespaces", "{'namespace':'org','id':'m0-1','parent':'up'}")
            for (namespace, id) in [("org/us", "m0-4"), ("org/eu", "m0-2")] {
                try await write(
                    "POST namespaces", "{'namespace':'\(namespace)','id':'\(id)','governance':{'write':'approve'}}")
            }
            for row in 0..<6 {
                try await write(
                    "POST memories", "{'title':'w\(row)','content':'c','namespace':'org/\(row % 2 == 0 ? "eu" : "us")'}"
                )
            }
        }

        /// Compares the answer of every shard with that of the store, and returns the latter.
        @discardableResult
        func compare(
            _ line: String, _ json: String? = nil, ignoring: Set<String> = [],
            at location: SourceLocation = #_sourceLocation
        ) async -> JSONValue {
            let ignored = ignoring.union(["version", "db_size_bytes", "session_id", "cursor"])
            let expected = await call(store, line, json)
            #expect(expected.status == 200, "\(line): \(expected.text)", sourceLocation: location)
            for name in fleet.names {
                let found = await call(fleet[name], line, json).json.removing(ignored).text
                #expect(
                    found == expected.json.removing(ignored).text, "\(line) \(json ?? "") on \(name)",
                    sourceLocation: location)
            }
            return expected.json
        }

        func compareAll() async {
            let reads = [
                "memories", "memories?limit=1000&total=true", "memories?limit=7&offset=5", "memories?limit=0",
                "memories?order=updated&limit=9&offset=2", "memories?order=expiry&limit=30", "memories?tier=long",
                "memories?namespace=org&subtree=true&limit=50", "memories?namespace=org/us",
                "memories?filter=%7B%22n%22:1%7D", "memories?as_agent=org/eu", "stats", "namespaces", "taxonomy",
                "taxonomy?prefix=org&depth=1", "taxonomy?limit=3", "namespaces?namespace=org/us/y&inherit=true",
                "namespaces?namespace=up", "namespaces?namespace=team/a&inherit=true", "/api/v2/leases",
            ]
            for read in reads { await compare("GET " + read) }
            for list in ["pending", "pending?limit=3", "subscriptions"] {
                await compare("GET " + list, ignoring: ["id"])
            }
            for body in ["{}", "{'namespace':'org/us/y'}", "{'namespace':'team','limit':3}"] {
                await compare("POST session/start", body)
            }
            let selections = [
                "'prefix':[]", "'prefix':['org'],'descending':true,'limit':4,'offset':3",
                "'prefix':[],'filter':{'n':1}",
                "'prefix':[],'vector':[1,2],'limit':5,'offset':1", "'space':['org','us'],'key':'k1'",
            ]
            await compare("POST /api/v2/read", "{'reads':[\(selections.map { "{\($0)}" }.joined(separator: ","))]}")
            for body in ["{}", "{'depth':1}", "{'prefix':['org'],'offset':1,'limit':2}", "{'depth':1,'counts':false}"] {
                await compare("POST /api/v2/spaces", body)
            }
            let calls = [
                ("resources/list", ""), ("resources/read", "'uri':'memory://namespaces'"),
                ("completion/complete", "'argument':{'name':'namespace','value':'o'}"),
                ("tools/call", "'name':'list','arguments':{'namespace':'org/us/y','offset':2}"),
            ]
            for (method, parameters) in calls {
                let answer = await compare("POST /mcp?profile=agent", Self.rpc(method, parameters))
                #expect(answer["result"] != nil && answer["result"]?["isError"] != true, "\(answer.text)")
            }
        }

        static func rpc(_ method: String, _ parameters: String) -> String {
            "{'jsonrpc':'2.0','id':1,'method':'\(method)','params':{\(parameters)}}"
        }

        /// Follows a cursor to the end, and returns one field of every row.
        func walk(
            _ node: APIFixture, _ field: String, _ fetch: (String) -> (line: String, json: String?)
        ) async throws -> [String] {
            var (found, cursor) = ([String](), String?.some(""))
            while let next = cursor {
                let response = await call(node, fetch(next).line, fetch(next).json)
                try #require(response.status == 200, "\(response.text)")
                let page = response.json["results"]?.arrayValue?.first ?? response.json
                found +=
                    page.objectValue?.members.flatMap { $0.value.arrayValue ?? [] }.map { $0[field]?.text ?? "" } ?? []
                cursor = (page["next"] ?? page["cursor"])?.stringValue
            }
            return found
        }
    }

    @Test func `a page names the corrections that each shard has`() async throws {
        let twins = try await Twins()
        try await twins.fill()
        for (source, target) in [("m1-3", "m0-3"), ("m2-3", "m1-3"), ("m1-7", "m0-7")] {
            try await twins.write(
                "POST links", "{'source_id':'\(source)','target_id':'\(target)','relation':'supersedes'}")
        }
        let expected: JSONValue = ["m0-3": "m2-3", "m1-3": "m2-3", "m0-7": "m1-7"]
        for read in ["memories?limit=1000", "search?q=c&limit=1000"] {
            for node in [twins.store] + twins.fleet.names.map({ twins.fleet[$0] }) {
                #expect(await twins.call(node, "GET \(read)&successors=true").json["superseded_by"] == expected)
            }
        }
        #expect(await twins.compare("GET memories?namespace=up&successors=true")["superseded_by"] == [:])
        #expect(await twins.compare("GET memories")["superseded_by"] == nil)
    }

    @Test func `every gathered read answers as one store does, also for a narrow key`() async throws {
        var twins = try await Twins()
        try await twins.fill()
        await twins.compareAll()
        let session = await twins.compare("POST session/start", "{'namespace':'org/us/y'}")
        expectSame(session["standards"]?.arrayValue?.map { $0["id"] }, ["m0-0", "m0-8", "m0-1", "m0-4"])

        for (agent, grants) in [("root", "admin:**"), ("ada", "read:org/us/** read:team")] {
            try await twins.write("POST \(KeyedNode.keys)", KeyedNode.body(agent, grants))
            twins.agent = "root"
        }
        twins.agent = "ada"
        await twins.compareAll()
        twins.fleet.stop("s2")
        expectSame(await twins.call(twins.fleet["s1"], "GET stats").json["total"], 21)
    }

    @Test func `cursors visit the rows of all shards once, in the order of one store`() async throws {
        let twins = try await Twins()
        try await twins.fill()
        func member(_ cursor: String) -> String { cursor.isEmpty ? "'offset':1" : "'cursor':'\(cursor)'" }
        let walks: [(field: String, fetch: (String) -> (line: String, json: String?))] = [
            ("id", { ("GET memories?limit=7&cursor=\($0)", nil) }),
            ("id", { ("GET memories?order=updated&limit=7&cursor=\($0)", nil) }),
            ("id", { ("GET memories?order=expiry&limit=7&cursor=\($0)", nil) }),
            ("requested_at", { ("GET pending?limit=2&cursor=\($0)", nil) }),
            ("space", { ("POST /api/v2/read", "{'reads':[{'prefix':[],'limit':4,\(member($0))}]}") }),
            ("score", { ("POST /api/v2/read", "{'reads':[{'prefix':[],'vector':[1,2],'limit':4,\(member($0))}]}") }),
            ("space", { ("POST /api/v2/spaces", "{'limit':2,\(member($0))}") }),
        ]
        for (field, fetch) in walks {
            let expected = try await twins.walk(twins.store, field, fetch)
            #expect(expected.count > 5)
            expectSame(try await twins.walk(twins.fleet["s2"], field, fetch), expected)
        }
        let far = await twins.call(twins.fleet["s1"], "GET memories?offset=1001")
        #expect(far.status == 400 && far.text.contains("cursor"))
        let byVersion = await twins.call(
            twins.fleet["s1"], "POST /api/v2/read", "{'reads':[{'prefix':[],'order':'version'}]}")
        #expect(byVersion.status == 400 && byVersion.text.contains("s1, s2, s3"))
    }

    @Test func `a page that is larger than one reply of a shard is still whole`() async throws {
        let twins = try await Twins()
        let content = String(repeating: "x", count: 60_000)
        for (namespace, count) in [("org", 40), ("up", 3)] {
            for row in 0..<count {
                let priority = namespace == "up" ? 1 : 5
                try await twins.write(
                    "POST memories",
                    "{'title':'t\(row)','content':'\(content)','namespace':'\(namespace)','priority':\(priority)}")
            }
        }
        let rows = await twins.call(twins.fleet["s1"], "GET memories?limit=41&offset=1").json["memories"]?.arrayValue
        expectSame(rows?.map { $0["title"]?.stringValue }, ((0..<39).reversed() + [2, 1]).map { "t\($0)" })
    }

    @Test func `a missing shard is named, and left out only on request`() async throws {
        let twins = try await Twins()
        try await twins.fill()
        twins.fleet.stop("s3")
        let node = twins.fleet["s1"]
        let reads: [(String, String?)] = [
            ("GET memories?", nil), ("GET memories?namespace=up&", nil), ("GET stats?", nil), ("GET taxonomy?", nil),
            ("GET pending?", nil), ("GET subscriptions?", nil), ("GET /api/v2/leases?", nil),
            ("GET namespaces?namespace=org&inherit=true&", nil), ("POST session/start?", "{}"),
            ("POST /api/v2/read?", "{'reads':[{'prefix':[]}]}"), ("POST /api/v2/spaces?", "{}"),
        ]
        for (line, json) in reads {
            let refused = await twins.call(node, line, json)
            #expect(refused.status == 503 && refused.text.contains("s3"), "\(line): \(refused.text)")
            let partial = await twins.call(node, line + "partial=true", json)
            #expect(partial.status == 200 && partial.json["missing_shards"] == ["s3"], "\(line): \(partial.text)")
            #expect(partial.headers["x-mneme-position"] == nil)
        }
        expectSame(await twins.call(node, "POST session/start", "{'partial':true}").json["missing_shards"], ["s3"])
        expectSame(await twins.call(node, "GET stats?partial=true").json["total"], 22)
        expectSame(
            await twins.call(node, "GET memories?namespace=org/eu&subtree=true&partial=true").json["missing_shards"],
            nil)

        func tool(_ name: String, _ arguments: String) async -> String {
            await twins.call(
                node, "POST /mcp", Twins.rpc("tools/call", "'name':'memory_\(name)','arguments':{\(arguments)}")
            ).text
        }
        #expect(await tool("list", "").contains("partial=true"))
        #expect(await tool("list", "'partial':true").contains("missing_shards:s3"))
        #expect(await tool("recall", "'context':'t1','namespace':'org'").contains("missing_shards:s3"))
    }

    @Test func `without the root, a session and an agent's tools name it and serve their namespace`() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["org/eu": "s2"])
        let node = fleet.node("s3")
        let id = await node.store(201, "lantern", in: "org/eu", by: nil)
        fleet.stop("s1")
        let session = await node.expect(200, "POST session/start", "{'namespace':'org/eu'}", by: nil)
        #expect(session["memories"]?.arrayValue?.first?["id"] == .string(id) && session["missing_shards"] == ["s1"])
        let tools = [("memory_session_start", ""), ("list", ""), ("recall", ",'query':'lantern','min_score':0")]
        for (tool, more) in tools {
            let call = "'name':'\(tool)','arguments':{'namespace':'org/eu'\(more)"
            let profile = tool.hasPrefix("memory_") ? "all" : "agent"
            let text = await node.rpc("tools/call", call + "}", profile: profile, by: nil).text
            #expect(text.contains(id.prefix(8)) && text.contains("missing_shards"), "\(text)")
            let strict = await node.rpc("tools/call", call + ",'partial':false}", profile: profile, by: nil)
            #expect(strict.text.contains("isError"), "\(strict.text)")
        }
        await node.expect(503, "POST session/start?partial=false", "{'namespace':'org/eu'}", by: nil)
        await node.expect(503, "POST session/start", "{'namespace':'home'}", by: nil)
        // These have no partial answer, so their errors must not suggest one.
        for line in ["GET /api/v2/watch", "GET /api/v2/shards"] {
            #expect(await !node.expect(503, line, by: nil).text.contains("partial"))
        }
    }

    @Test func `any key can list all shards, also those that own nothing`() async throws {
        let fleet = try await TestFleet(shards: 2)
        let node = fleet.node("s1")
        await node.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        await node.grant("auditor", "audit:**")
        let all = await node.expect(200, "GET /api/v2/shards?all=true", by: "auditor")
        expectSame(all["shards"]?.arrayValue?.map { $0["name"] }, ["s1", "s2"])
        await node.expect(403, "GET /api/v2/shards", by: "auditor")
    }

    @Test func `a subtree that moves during a read is counted once`() async throws {
        let twins = try await Twins()
        try await twins.fill()
        let fleet = twins.fleet
        // The move happens after the node has chosen the shards, and before the source reads.
        fleet["s3"].service.interpose {
            do { try await fleet.move("team/a", to: "s1") } catch { Issue.record(error) }
        }
        expectSame(await twins.call(fleet["s2"], "GET taxonomy?prefix=team").json["total_count"], 17)
        expectSame(fleet["s1"].service.fleet()?.owns("team/a"), true)
        await twins.compare("GET memories?limit=1000")
        await twins.compare("GET stats")
    }

    @Test func `a node with an outdated map finds the new owner`() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["org/eu": "s2"])
        try await fleet.place("org/us", on: "s3", telling: ["s1", "s3"])
        _ = try await fleet["s3"].create(#"{"title":"t","content":"c","namespace":"org/us"}"#)
        expectSame(await fleet["s2"].send("GET", "/api/v1/stats").json["total"], 1)
    }

    @Test func `a resource of any shard is reported as updated`() async throws {
        let twins = try await Twins()
        func poll(after: JSONValue?) async -> JSONValue? {
            let uris = "'uris':['memory://namespaces/up','memory://namespaces/org']"
            return await twins.call(
                twins.fleet["s1"], "POST /mcp", Twins.rpc("mneme/updated", "\(uris),'after':\((after ?? .null).text)")
            )
            .json["result"]
        }
        let start = await poll(after: nil)
        try await twins.write("POST memories", "{'title':'t','content':'c','namespace':'up'}")
        twins.fleet.stop("s3")
        let blind = await poll(after: start?["last"])
        expectSame(blind?["updated"], [])
        twins.fleet.start("s3")
        expectSame(await poll(after: blind?["last"])?["updated"], ["memory://namespaces/up"])

        let before = await poll(after: nil)
        twins.fleet.network.clearSent()
        let own = Twins.rpc(
            "mneme/updated", "'uris':['memory://namespaces/team'],'after':\(before?["last"]?.text ?? "")")
        expectSame(await twins.call(twins.fleet["s1"], "POST /mcp", own).json["result"]?["updated"], [])
        #expect(twins.fleet.network.sent.isEmpty)
    }
}

extension JSONValue {
    /// This value without the members that have these names, at any depth.
    fileprivate func removing(_ names: Set<String>) -> JSONValue {
        if let elements = arrayValue { return .array(elements.map { $0.removing(names) }) }
        guard let members = objectValue?.members else { return self }
        return .object(
            JSONObject(members.filter { !names.contains($0.key) }.map { ($0.key, $0.value.removing(names)) }))
    }
}
