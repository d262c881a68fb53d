import JSON
import MnemeStore
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Standards, policies, agents, pending actions.
@Suite struct GovernanceRouteTests {
    private static func setPolicy(
        _ fixture: APIFixture, _ policy: String, namespace: String = "prod"
    ) async -> APIResponse {
        await fixture.send(
            "POST", "/api/v1/namespaces/\(namespace)/standard", json: #"{"governance":\#(policy)}"#)
    }
    private static func store(
        _ fixture: APIFixture, _ title: String, as agent: String, namespace: String = "prod"
    ) async -> APIResponse {
        await fixture.send(
            "POST", "/api/v1/memories", headers: [("X-Agent-Id", agent)],
            json: #"{"title":"\#(title)","content":"c","namespace":"\#(namespace)"}"#)
    }
    private static func register(_ fixture: APIFixture, _ agent: String) async {
        _ = await fixture.send("POST", "/api/v1/agents", json: #"{"agent_id":"\#(agent)","agent_type":"human"}"#)
    }

    @Test("a standard gets a placeholder memory, is inherited by child namespaces, and can be cleared")
    func standards() async throws {
        let fixture = try APIFixture()
        #expect(
            await fixture.send("GET", "/api/v1/namespaces?namespace=org").text
                == #"{"namespace":"org","standard_id":null}"#)
        let set = await fixture.send(
            "POST", "/api/v1/namespaces", json: #"{"standard":{"namespace":"org","governance":{"write":"approve"}}}"#)
        #expect(set.status == 201 && set.json["governance"] == ["write": "approve"] && set.json["set"] == true)
        let shown = await fixture.send("GET", "/api/v1/namespaces/org/standard").json
        #expect(shown["title"] == "_standard:org" && shown["content"] == "namespace standard for org")
        #expect(
            shown["governance"]
                == ["approver": "human", "delete": "owner", "promote": "any", "write": "approve"])
        let rules = try await fixture.create(#"{"title":"rules","content":"be kind","namespace":"elsewhere"}"#)
        let bound = await fixture.send(
            "POST", "/api/v1/namespaces/org%2Fteam/standard", json: #"{"id":"\#(rules)"}"#)
        #expect(bound.json["standard_id"] == .string(rules))
        let inherited = await fixture.send("GET", "/api/v1/namespaces?namespace=org/team&inherit=true").json
        #expect(inherited["chain"] == ["*", "org", "org/team"] && inherited["count"] == 2)
        #expect(await fixture.send("GET", "/api/v1/namespaces?namespace=org&inherit=yes").status == 400)

        let cleared = await fixture.send("DELETE", "/api/v1/namespaces?namespace=org")
        #expect(cleared.text == #"{"cleared":true,"namespace":"org"}"#)
        #expect(await fixture.send("DELETE", "/api/v1/namespaces/org/standard").json["cleared"] == false)
        // Deleting the memory also clears the standard that refers to it.
        _ = await fixture.send("DELETE", "/api/v1/memories/\(rules)")
        #expect(await fixture.send("GET", "/api/v1/namespaces?namespace=org/team").json["standard_id"] == .null)
    }

    @Test("an invalid standard is refused with the reason and stores nothing")
    func refusedStandards() async throws {
        let fixture = try APIFixture()
        let cases = [
            (#"{"governance":{"promote":"any"}}"#, "invalid governance: write is required"),
            (
                #"{"governance":{"write":"some"}}"#,
                "invalid governance: write must be one of any, registered, owner, approve"
            ),
            (
                #"{"governance":{"write":"any","approver":{"consensus":0}}}"#,
                "invalid governance: consensus quorum must be >= 1"
            ),
            (#"{"parent":"prod"}"#, "namespace cannot be its own parent"),
        ]
        for (body, message) in cases {
            let response = await fixture.send("POST", "/api/v1/namespaces/prod/standard", json: body)
            #expect(response.status == 400 && response.errorText == message)
        }
        let missing = await fixture.send("POST", "/api/v1/namespaces/prod/standard", json: #"{"id":"nobody"}"#)
        #expect(missing.status == 404 && missing.errorText == "memory not found: nobody")
        #expect(await fixture.send("POST", "/api/v1/namespaces", json: "{}").errorText == "namespace is required")
        #expect(await fixture.send("GET", "/api/v1/memories").json["count"] == 0)
    }

    @Test("the parent is the explicit one, or else the longest prefix before a dash that has a standard")
    func parents() async throws {
        let fixture = try APIFixture()
        _ = await fixture.send("POST", "/api/v1/namespaces/a/standard", json: "{}")
        _ = await fixture.send("POST", "/api/v1/namespaces/a-b-c/standard", json: "{}")
        #expect(
            await fixture.send("GET", "/api/v1/namespaces/a-b-c/standard?inherit=true").json["chain"]
                == ["*", "a", "a-b-c"])
        _ = await fixture.send("POST", "/api/v1/namespaces/a-b-c/standard", json: #"{"parent":"base"}"#)
        #expect(
            await fixture.send("GET", "/api/v1/namespaces/a-b-c/standard?inherit=true").json["chain"]
                == ["*", "base", "a-b-c"])
        // A cycle of parents ends the chain.
        _ = await fixture.send("POST", "/api/v1/namespaces/base/standard", json: #"{"parent":"a-b-c"}"#)
        #expect(
            await fixture.send("GET", "/api/v1/namespaces/a-b-c/standard?inherit=true").json["chain"]
                == ["*", "base", "a-b-c"])
    }

    @Test("the levels registered and owner are enforced, and only in the exact namespace")
    func levels() async throws {
        let fixture = try APIFixture()
        _ = await Self.setPolicy(fixture, #"{"write":"registered","delete":"owner","promote":"owner"}"#)
        let denied = await Self.store(fixture, "t", as: "ada")
        #expect(denied.status == 403)
        #expect(
            denied.errorText == "store denied by governance: governance: caller 'ada' is not a registered agent")
        #expect(await Self.store(fixture, "t", as: "ada", namespace: "prod/sub").status == 201)
        await Self.register(fixture, "ada")
        let made = await Self.store(fixture, "t", as: "ada")
        #expect(made.status == 201)
        let id = try #require(made.json["id"]?.stringValue)
        let foreign = await fixture.send("DELETE", "/api/v1/memories/\(id)", headers: [("X-Agent-Id", "bob")])
        #expect(foreign.status == 403)
        #expect(foreign.errorText == "delete denied by governance: governance: caller 'bob' is not the owner ('ada')")
        let promoted = await fixture.send("POST", "/api/v1/memories/\(id)/promote", headers: [("X-Agent-Id", "ada")])
        #expect(promoted.status == 200)
        #expect(await fixture.send("PUT", "/api/v1/memories/\(id)", json: #"{"content":"d"}"#).status == 403)
        #expect(await fixture.send("DELETE", "/api/v1/memories/\(id)", headers: [("X-Agent-Id", "ada")]).status == 200)
    }

    @Test("an action that needs approval is queued, runs once when approved, and never runs when rejected")
    func approval() async throws {
        let fixture = try APIFixture()
        _ = await Self.setPolicy(fixture, #"{"write":"approve","delete":"approve"}"#)
        let queued = await Self.store(fixture, "t", as: "ada")
        #expect(queued.status == 202)
        let id = try #require(queued.json["pending_id"]?.stringValue)
        #expect(
            queued.text
                == #"{"action":"store","namespace":"prod","pending_id":"\#(id)","#
                + #""reason":"governance requires approval","status":"pending"}"#)
        #expect(await fixture.send("GET", "/api/v1/memories?namespace=prod").json["count"] == 1)
        let shown = await fixture.send("GET", "/api/v1/pending?status=pending").json["pending"]?.arrayValue?.first
        #expect(shown?["payload"]?["title"] == "t" && shown?["requested_by"] == "ada" && shown?["memory_id"] == .null)
        #expect(await fixture.send("GET", "/api/v1/capabilities").json["approval"]?["pending_requests"] == 1)

        fixture.clock.advance(seconds: 60)
        let approved = await fixture.send("POST", "/api/v1/pending/\(id)/approve", headers: [("X-Agent-Id", "bob")])
        #expect(approved.status == 200 && approved.json["executed"] == true && approved.json["decided_by"] == "bob")
        let memoryID = try #require(approved.json["memory_id"]?.stringValue)
        let memory = await fixture.send("GET", "/api/v1/memories/\(memoryID)").json["memory"]
        #expect(
            memory?["created_at"] == "2026-01-02T03:05:05.123456789+00:00" && memory?["metadata"]?["agent_id"] == "ada")
        let again = await fixture.send("POST", "/api/v1/pending/\(id)/approve")
        #expect(again.status == 403 && again.errorText == "approve rejected: already decided: status=approved")
        #expect(
            await fixture.send("POST", "/api/v1/pending/nope/approve").errorText
                == "approve rejected: pending action not found: nope")

        let removal = await fixture.send("DELETE", "/api/v1/memories/\(memoryID)", headers: [("X-Agent-Id", "ada")])
        #expect(removal.status == 202 && removal.json["memory_id"] == .string(memoryID))
        let second = try #require(removal.json["pending_id"]?.stringValue)
        let rejected = await fixture.send("POST", "/api/v1/pending/\(second)/reject", headers: [("X-Agent-Id", "bob")])
        #expect(rejected.text == #"{"decided_by":"bob","id":"\#(second)","rejected":true}"#)
        #expect(await fixture.send("POST", "/api/v1/pending/\(second)/reject").status == 404)
        #expect(await fixture.send("GET", "/api/v1/memories/\(memoryID)").status == 200)
    }

    @Test("consensus counts each registered agent once, ignoring case, and the last vote executes the action")
    func consensus() async throws {
        let fixture = try APIFixture()
        _ = await Self.setPolicy(fixture, #"{"write":"approve","approver":{"consensus":2}}"#)
        let queued = await Self.store(fixture, "t", as: "ada")
        let id = try #require(queued.json["pending_id"]?.stringValue)
        func vote(_ agent: String) async -> APIResponse {
            await fixture.send("POST", "/api/v1/pending/\(id)/approve", headers: [("X-Agent-Id", agent)])
        }
        #expect(await vote("Bob").errorText == "approve rejected: voter 'Bob' is not a registered agent")
        for agent in ["Bob", "bob", "cyd"] { await Self.register(fixture, agent) }
        let first = await vote("Bob")
        #expect(first.status == 202 && first.json["votes"] == 1 && first.json["quorum"] == 2)
        #expect(await vote("bob").json["votes"] == 1)
        let last = await vote("cyd")
        #expect(last.status == 200 && last.json["decided_by"] == "cyd")
        let row = await fixture.send("GET", "/api/v1/pending").json["pending"]?.arrayValue?.first
        #expect(row?["approvals"]?.arrayValue?.map { $0["agent_id"] } == ["bob", "cyd"])
        #expect(await fixture.send("GET", "/api/v1/memories?namespace=prod").json["count"] == 2)
    }

    @Test("only the designated approver can approve")
    func designated() async throws {
        let fixture = try APIFixture()
        _ = await Self.setPolicy(fixture, #"{"write":"approve","approver":{"agent":"boss"}}"#)
        let id = try #require(await Self.store(fixture, "t", as: "ada").json["pending_id"]?.stringValue)
        let wrong = await fixture.send("POST", "/api/v1/pending/\(id)/approve", headers: [("X-Agent-Id", "ada")])
        #expect(wrong.status == 403 && wrong.errorText == "approve rejected: only 'boss' may approve")
        let right = await fixture.send("POST", "/api/v1/pending/\(id)/approve", headers: [("X-Agent-Id", "boss")])
        #expect(right.status == 200)
    }

    @Test("registering an agent again keeps its id and its registration time")
    func agents() async throws {
        let fixture = try APIFixture()
        func register(_ body: String) async -> APIResponse { await fixture.send("POST", "/api/v1/agents", json: body) }
        let first = await register(#"{"agent_id":"ada","agent_type":"ai:claude-3.5","capabilities":["read"]}"#)
        #expect(first.status == 201 && first.json["registered"] == true)
        fixture.clock.advance(seconds: 3)
        let second = await register(#"{"agent_id":"ada","agent_type":"human","capabilities":null}"#)
        #expect(second.json["id"] == first.json["id"])
        let listed = await fixture.send("GET", "/api/v1/agents").json
        #expect(
            listed.text
                == #"{"agents":[{"agent_id":"ada","agent_type":"human","capabilities":[],"#
                + #""last_seen_at":"2026-01-02T03:04:08.123456789+00:00","#
                + #""registered_at":"\#(TestClock.startText)"}],"count":1}"#
        )
        #expect(
            await register(#"{"agent_id":"a b","agent_type":"human"}"#).errorText
                == "agent_id contains invalid character ' '")
        #expect(
            await register(#"{"agent_id":"a","agent_type":"robot"}"#).errorText?.hasPrefix("invalid agent_type 'robot'")
                == true)
    }

    @Test("the taxonomy is a tree of exact prefixes, truncated by depth and by limit")
    func taxonomy() async throws {
        let fixture = try APIFixture()
        for (index, namespace) in ["a", "a/b", "a/b", "a/b/c", "ab", "A/x"].enumerated() {
            _ = try await fixture.create(#"{"title":"t\#(index)","content":"c","namespace":"\#(namespace)"}"#)
        }
        let whole = await fixture.send("GET", "/api/v1/taxonomy").json
        #expect(whole["total_count"] == 6 && whole["truncated"] == false)
        #expect(whole["tree"]?["children"]?.arrayValue?.map { $0["name"] } == ["A", "a", "ab"])
        let below = await fixture.send("GET", "/api/v1/taxonomy?prefix=a/&depth=1").json
        #expect(below["total_count"] == 4)
        #expect(
            below["tree"]?.text
                == #"{"children":[{"children":[],"count":2,"name":"b","namespace":"a/b","subtree_count":3}],"#
                + #""count":1,"name":"a","namespace":"a","subtree_count":4}"#)
        let root = await fixture.send("GET", "/api/v1/taxonomy?depth=0").json["tree"]
        #expect(root?["count"] == 6 && root?["children"] == [])
        #expect(await fixture.send("GET", "/api/v1/taxonomy?limit=1").json["truncated"] == true)
        #expect(
            await fixture.send("GET", "/api/v1/taxonomy?prefix=a//b").errorText?.hasPrefix(
                "invalid namespace_prefix: ") == true)
        let counts = await fixture.send("GET", "/api/v1/namespaces").json["namespaces"]?.arrayValue
        #expect(counts?.first == ["count": 2, "namespace": "a/b"])
        // Expired memories are not counted, even before garbage collection removes them.
        _ = try await fixture.create(#"{"title":"brief","content":"c","namespace":"ab","ttl_secs":5}"#)
        _ = try await fixture.create(#"{"title":"brief","content":"c","namespace":"gone","ttl_secs":5}"#)
        #expect(await fixture.send("GET", "/api/v1/taxonomy").json["total_count"] == 8)
        fixture.clock.advance(seconds: 5)
        let later = await fixture.send("GET", "/api/v1/taxonomy").json
        #expect(later["total_count"] == 6)
        #expect(later["tree"]?["children"]?.arrayValue?.map { $0["name"] } == ["A", "a", "ab"])
        #expect(await fixture.send("GET", "/api/v1/taxonomy?prefix=ab").json["total_count"] == 1)
    }
}
