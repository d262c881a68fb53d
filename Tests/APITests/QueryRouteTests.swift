import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// List, search and recall: parameters, order, shapes and side effects, over a real store.
@Suite("Query routes")
struct QueryRouteTests {
    private func titles(_ response: APIResponse, _ key: String) -> [String] {
        response.json[key]?.arrayValue?.compactMap { $0["title"]?.stringValue } ?? []
    }

    @Test("list orders by priority, then by latest update, and supports limit and offset")
    func listOrder() async throws {
        let fixture = try APIFixture()
        for (title, priority) in [("a", 5), ("b", 9), ("c", 5), ("d", 1)] {
            _ = try await fixture.create(#"{"title":"\#(title)","content":"c","priority":\#(priority)}"#)
            fixture.clock.advance(seconds: 1)
        }
        let all = await fixture.send("GET", "/api/v1/memories")
        #expect(all.json["count"] == 4)
        #expect(titles(all, "memories") == ["b", "c", "a", "d"])
        #expect(titles(await fixture.send("GET", "/api/v1/memories?limit=2&offset=1"), "memories") == ["c", "a"])
        #expect(await fixture.send("GET", "/api/v1/memories?limit=0").text == #"{"count":0,"memories":[]}"#)
        #expect(await fixture.send("GET", "/api/v1/memories?limit=99999999999").json["count"] == 4)
        #expect(await fixture.send("GET", "/api/v1/memories?offset=18446744073709551615").json["count"] == 0)
        #expect(titles(await fixture.send("GET", "/api/v1/memories?min_priority=6"), "memories") == ["b"])
    }

    @Test("list filters by namespace, tier, one tag, author and creation time")
    func listFilters() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(
            #"{"title":"a","content":"c","namespace":"x/y","tags":["p","q,r"]}"#, headers: [("X-Agent-Id", "alice")])
        fixture.clock.advance(seconds: 60)
        _ = try await fixture.create(#"{"title":"b","content":"c","tier":"long","namespace":"x"}"#)
        let cases: [(String, [String])] = [
            ("namespace=x", ["b"]), ("namespace=x%2Fy", ["a"]), ("namespace=", []), ("tier=long", ["b"]),
            ("tags=p", ["a"]), ("tags=q%2Cr", ["a"]), ("tags=p,q", []), ("agent_id=alice", ["a"]),
            ("since=2026-01-02T03:05", ["b"]), ("until=2026-01-02T03:05", ["a"]),
            ("since=\(TestClock.startText.replacing("+", with: "%2B"))&until=2026-01-02T03:04:06", ["a"]),
        ]
        for (query, expected) in cases {
            #expect(titles(await fixture.send("GET", "/api/v1/memories?\(query)"), "memories") == expected, "\(query)")
        }
        let invalid = await fixture.send("GET", "/api/v1/memories?agent_id=a+b")
        #expect(invalid.status == 400)
        #expect(invalid.errorText?.hasPrefix("invalid agent_id filter: ") == true)
    }

    @Test("search requires every word, echoes the query, and touches nothing")
    func search() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(#"{"title":"Raft","content":"leader election with votes"}"#)
        _ = try await fixture.create(#"{"title":"Paxos","content":"leader only"}"#)
        let response = await fixture.send("GET", "/api/v1/search?q=leader+election")
        #expect(response.status == 200)
        #expect(response.json["query"] == "leader election")
        #expect(response.json["count"] == 1)
        #expect(titles(response, "results") == ["Raft"])
        #expect(response.json["results"]?.arrayValue?.first?["score"] == nil)
        #expect(fixture.service.touched.isEmpty)
        #expect(await fixture.send("GET", "/api/v1/search?q=leader&limit=0").json["count"] == 0)
        #expect(await fixture.send("GET", "/api/v1/search?q=%22%20OR%20*)%27--").status == 200)
    }

    @Test(
        "search and recall report which input is invalid",
        arguments: [
            ("/api/v1/search?q=%20", "query is required"), ("/api/v1/search?q=", "query is required"),
            ("/api/v1/search?q=a&agent_id=%21", "invalid agent_id filter: "),
            ("/api/v1/search?q=a&as_agent=a//b", "invalid as_agent: "),
            ("/api/v1/recall", "context is required"), ("/api/v1/recall?context=%09", "context is required"),
            ("/api/v1/recall?context=a&as_agent=", "invalid as_agent: "),
            ("/api/v1/recall?context=a&budget_tokens=0", "budget_tokens must be >= 1"),
        ])
    func badInput(_ target: String, _ text: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("GET", target)
        #expect(response.status == 400)
        #expect(response.errorText?.hasPrefix(text) == true, "\(response.text)")
    }

    @Test("GET and POST recall return the same scored results and touch the returned memories")
    func recall() async throws {
        let fixture = try APIFixture()
        let best = try await fixture.create(
            #"{"title":"Raft","content":"leader election","tier":"long","priority":9}"#)
        let other = try await fixture.create(#"{"title":"Paxos","content":"proposer and leader"}"#)
        _ = try await fixture.create(#"{"title":"Soup","content":"carrots"}"#)
        let get = await fixture.send("GET", "/api/v1/recall?context=leader+election&budget_tokens=800")
        let post = await fixture.send(
            "POST", "/api/v1/recall", json: #"{"context":"leader election","budget_tokens":800,"namespace":null}"#)
        #expect(get.status == 200)
        #expect(get.body == post.body)
        #expect(titles(get, "memories") == ["Raft", "Paxos"])
        #expect(get.json["count"] == 2)
        #expect(get.json["mode"] == "keyword")
        #expect(get.json["budget_tokens"] == 800)
        // (4 + 15) / 4 + (5 + 19) / 4, each rounded down.
        #expect(get.json["tokens_used"] == 10)
        let score = try #require(get.json["memories"]?.arrayValue?.first?["score"]?.doubleValue)
        #expect(score > 0 && score <= 1.2 && (score * 1_000).rounded() / 1_000 == score)
        let compat = await fixture.send("GET", "/api/v1/recall?context=leader+election&ranking=compat&touch=false")
        #expect(titles(compat, "memories") == ["Raft", "Paxos"])
        #expect(compat.json["memories"]?.arrayValue?.first?["score"]?.doubleValue ?? 0 > 10)
        #expect(get.json["memories"]?.arrayValue?.first?["access_count"] == 0)
        #expect(fixture.service.touched == [[best, other], [best, other]])
    }

    @Test("recall caps its limit at 50, stops at the token budget, and omits the budget if none was given")
    func recallLimits() async throws {
        let fixture = try APIFixture()
        for index in 0..<55 { _ = try await fixture.create(#"{"title":"n\#(index)","content":"needle"}"#) }
        let capped = await fixture.send("GET", "/api/v1/recall?context=needle&limit=1000")
        #expect(capped.json["count"] == 50)
        #expect(capped.json["budget_tokens"] == nil)
        #expect(await fixture.send("GET", "/api/v1/recall?context=needle").json["count"] == 10)
        let tight = await fixture.send("GET", "/api/v1/recall?context=needle&budget_tokens=1")
        #expect(tight.json["count"] == 0)
        #expect(tight.json["tokens_used"] == 0)
        #expect(fixture.service.touched.count == 2)
    }

    @Test("POST recall validates its body")
    func recallBody() async throws {
        let fixture = try APIFixture()
        let missing = await fixture.send("POST", "/api/v1/recall", json: "{}")
        #expect(missing.status == 422)
        #expect(missing.text.hasSuffix("missing field `context`"))
        let array = await fixture.send("POST", "/api/v1/recall", json: #"{"context":"a","tags":["x",1]}"#)
        #expect(array.status == 422)
        for (field, text) in [
            (#""ranking":"best""#, "ranking must be one of default, compat, keyword, vector"),
            (#""subtree":true"#, "subtree requires a namespace"),
        ] {
            let wrong = await fixture.send("POST", "/api/v1/recall", json: "{\"context\":\"a\",\(field)}")
            #expect(wrong.status == 400 && wrong.errorText == text)
        }
        let vector = await fixture.send("POST", "/api/v1/recall", json: #"{"context":"a","ranking":"vector"}"#)
        #expect(vector.status == 503 && vector.errorText == "ranking=vector needs an embedder: no embedder is loaded")
        let negative = await fixture.send("POST", "/api/v1/recall", json: #"{"context":"a","limit":-1}"#)
        #expect(negative.status == 422)
        let blank = await fixture.send("POST", "/api/v1/recall", json: #"{"context":" "}"#)
        #expect(blank.status == 400)
        #expect(blank.errorText == "context is required")
    }

    @Test("a very long recall context does not cause a server error")
    func largeContext() async throws {
        let fixture = try APIFixture()
        _ = try await fixture.create(#"{"title":"t","content":"needle"}"#)
        let words = String(repeating: "word ", count: 20_000)
        let response = await fixture.send("POST", "/api/v1/recall", json: #"{"context":"\#(words)needle"}"#)
        #expect(response.status == 200 || response.status == 400, "\(response.text)")
        #expect(await fixture.send("GET", "/api/v1/health").status == 200)
    }

    @Test("the applied index of a read is that of the state it read, including writes after the barrier")
    func indexOfAnswers() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"first","content":"needle"}"#)
        for target in [
            "/api/v1/memories", "/api/v1/search?q=needle", "/api/v1/memories/\(id)", "/api/v1/export",
            "/cluster/v1/registers/absent",
        ] {
            fixture.service.interpose {
                _ = await fixture.send("PUT", "/cluster/v1/registers/r", bytes: Array("1".utf8))
            }
            let before = fixture.service.index
            let response = await fixture.send("GET", target)
            #expect(fixture.service.index == before + 1)
            #expect(response.headers["x-mneme-applied-index"] == "\(before + 1)", "\(target)")
        }
    }

    @Test(arguments: ["memories?", "search?q=c&", "recall?context=c&"])
    func `a subtree and the count below a namespace hold only what the caller may see`(route: String) async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("web", "read:acme read:acme/web/**")
        for namespace in ["acme/db", "acme/web", "acme/web/ui", "acme-old", "acme0"] {
            await node.store(in: namespace, by: "root")
        }
        for (agent, count) in [("root", 3), ("web", 2)] {
            let empty = await node.expect(200, "GET \(route)namespace=acme", by: agent)
            #expect(empty["count"] == 0 && empty["hint"]?.stringValue?.hasPrefix("\(count) memories are below") == true)
            let all = await node.expect(200, "GET \(route)namespace=acme&subtree=true", by: agent)
            #expect(all["count"]?.integerValue == count && all["hint"] == nil)
        }
        for query in ["namespace=acme/web", "namespace=none", "namespace=acme&limit=0"] {
            #expect(await node.expect(200, "GET \(route)\(query)", by: "root")["hint"] == nil)
        }
        #expect(await node.expect(200, "GET \(route)namespace=acme/web&subtree=true", by: "root")["count"] == 2)
        await node.expect(400, "GET \(route)subtree=true", by: "root")
        guard route != "memories?" else { return }
        #expect(await node.expect(200, "GET \(route)namespace=acme&as_agent=other", by: "root")["hint"] == nil)
    }

    @Test func `every form of recall takes a UTC offset, and refuses one that no time zone has`() async throws {
        let node = try await KeyedNode.withRootKey()
        // The entries are from 03:04 and 11:04 UTC, and the recall is at 06:04 on the next day. Eight hours behind UTC,
        // only the first is from yesterday. Five hours behind, only the second is.
        for title in ["evening", "morning"] {
            await node.store(201, "log \(title)", in: "global", by: "root")
            node.clock.advance(seconds: 8 * 3_600)
        }
        node.clock.advance(seconds: 11 * 3_600)
        let (words, offset) = ("log of yesterday", "utc_offset_minutes")
        func rpc(_ profile: String, _ tool: String, _ argument: String, _ minutes: Int) async -> APIResponse {
            let call = "'name':'\(tool)','arguments':{'\(argument)':'\(words)','limit':1}"
            return await node.rpc("tools/call", call, profile: "\(profile)&\(offset)=\(minutes)", by: "root")
        }
        for (minutes, expected) in [(-480, "log evening"), (900, "must be -840 to 840"), (-300, "log morning")] {
            let responses = [
                await node.call("GET recall?context=log+of+yesterday&limit=1&\(offset)=\(minutes)", by: "root"),
                await node.call("POST recall", "{'context':'\(words)','limit':1,'\(offset)':\(minutes)}", by: "root"),
                await rpc("full", "memory_recall", "context", minutes), await rpc("agent", "recall", "query", minutes),
            ]
            for response in responses { #expect(response.text.contains(expected), "\(minutes): \(response.text)") }
        }
    }
}
