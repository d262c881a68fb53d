import JSON
import MnemeStore
import Testing

@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// `POST /sync/push` and `GET /sync/since` as v0.6.3 nodes use them.
@Suite struct SyncRouteTests {
    private static func memory(
        _ id: String, title: String? = nil, at: String = "2026-01-01T10:00:00.250+00:00", extra: String = ""
    ) -> String {
        """
        {"id":"\(id)","tier":"long","namespace":"ops","title":"\(title ?? id)","content":"week 12","tags":[],"priority":5,\
        "confidence":1.0,"source":"api","access_count":0,"created_at":"\(at)","updated_at":"\(at)"\(extra)}
        """
    }

    private static func push(
        _ contract: APIFixture, _ fields: String, headers: [(String, String)] = []
    ) async -> APIResponse {
        await contract.send(
            "POST", "/api/v1/sync/push", headers: headers, json: #"{"sender_agent_id":"host:node-a",\#(fields)}"#)
    }

    @Test("a push returns every counter and the sender's clock for the agent in X-Agent-Id")
    func pushResponse() async throws {
        let contract = try APIFixture()
        let response = await Self.push(
            contract, #""memories":[\#(Self.memory("m"))],"unknown":{}"#, headers: [("X-Agent-Id", "host:b")])
        #expect(response.status == 200)
        #expect(
            response.text
                == """
                {"applied":1,"archived":0,"deleted":0,"dry_run":false,"links_applied":0,"namespace_meta_applied":0,\
                "namespace_meta_cleared":0,"noop":0,"pending_decisions_applied":0,"pendings_applied":0,\
                "receiver_agent_id":"host:b","receiver_clock":{"entries":{"host:node-a":"2026-01-01T10:00:00.250+00:00"}},\
                "restored":0,"skipped":0}
                """)
        #expect(await contract.send("GET", "/api/v1/memories/m").status == 200)
        let anonymous = await Self.push(contract, #""memories":[]"#)
        #expect(anonymous.json["receiver_agent_id"]?.stringValue?.hasPrefix("anonymous:req-") == true)
    }

    @Test("a push takes effect with any idempotency key, because v0.6.3 reuses one key per memory")
    func idempotencyKeys() async throws {
        let contract = try APIFixture()
        let keys = ["m", "a\u{2192}b", String(repeating: "k", count: 4_000), ""]
        for (second, key) in keys.enumerated() {
            let row = Self.memory("m", title: "title \(second)", at: "2026-01-01T10:00:0\(second)+00:00")
            let response = await Self.push(contract, #""memories":[\#(row)]"#, headers: [("Idempotency-Key", key)])
            #expect(response.status == 200 && response.json["applied"] == 1, "\(response.text)")
            #expect(await contract.send("GET", "/api/v1/memories/m").json["memory"]?["title"] != nil)
        }
    }

    @Test("invalid pushes are rejected as a whole, with the checks in the contract's order")
    func refusals() async throws {
        let contract = try APIFixture()
        func status(_ json: String, headers: [(String, String)] = []) async -> (Int, String) {
            let response = await contract.send("POST", "/api/v1/sync/push", headers: headers, json: json)
            return (response.status, response.status == 400 ? response.errorText ?? response.text : response.text)
        }
        let thousandAndOne = "[" + Array(repeating: #""x""#, count: 1_001).joined(separator: ",") + "]"
        var found = await status(#"{"memories":[]}"#)
        #expect(found.0 == 422 && found.1.contains("sender_agent_id"))
        found = await status(#"{"sender_agent_id":"a"}"#)
        #expect(found.0 == 422 && found.1.contains("memories"))
        found = await status(#"{"sender_agent_id":"a","memories":[\#(Self.memory("m")),{"id":"x"}]}"#)
        #expect(found.0 == 422 && found.1.contains("memories[1]"))
        found = await status(#"{"sender_agent_id":"a b","memories":[],"deletions":\#(thousandAndOne)}"#)
        #expect(found.0 == 400 && found.1.hasPrefix("invalid sender_agent_id: "))
        for field in ["deletions", "archives", "restores", "namespace_meta_clears"] {
            found = await status(#"{"sender_agent_id":"a","memories":[],"\#(field)":\#(thousandAndOne)}"#)
            #expect(found == (400, "sync_push limited to 1000 \(field) per request"))
        }
        found = await status(#"{"sender_agent_id":"a","memories":[]}"#, headers: [("X-Agent-Id", "no blanks")])
        #expect(found.0 == 400 && found.1.hasPrefix("invalid x-agent-id: "))
        let bare = await contract.send("POST", "/api/v1/sync/push", bytes: Array("{}".utf8))
        #expect(bare.status == 415)
        #expect(await contract.send("GET", "/api/v1/memories/m").status == 404, "no part of a rejected push is applied")
    }

    @Test("an item with an invalid value is skipped and the others are applied")
    func skipped() async throws {
        let contract = try APIFixture()
        let odd = Self.memory("odd").replacing(#""source":"api""#, with: #""source":"curator""#)
        let response = await Self.push(
            contract,
            #"""
            "memories":[\#(odd),\#(Self.memory("m"))],"deletions":[" "],"links":[{"source_id":"m","target_id":"m",
            "relation":"related_to","created_at":"x"}],"pendings":[{"id":"p","action_type":"dance","memory_id":null,
            "namespace":"n","payload":{},"requested_by":"a","requested_at":"2026-01-01T00:00:00Z","status":"pending"}]
            """#)
        #expect(response.json["skipped"] == 4 && response.json["applied"] == 1, "\(response.text)")
    }

    @Test("a dry run returns counts and changes nothing")
    func dryRun() async throws {
        let contract = try APIFixture()
        let response = await Self.push(
            contract, #""memories":[\#(Self.memory("m"))],"deletions":["x",""],"dry_run":true"#)
        #expect(response.json["noop"] == 2 && response.json["skipped"] == 1 && response.json["applied"] == 0)
        #expect(response.json["receiver_clock"] == ["entries": [:]])
        #expect(await contract.send("GET", "/api/v1/memories/m").status == 404)
    }

    @Test("pending actions from one push are each decided by the next push")
    func pendings() async throws {
        let contract = try APIFixture()
        func pending(_ number: Int) -> String {
            """
            {"id":"p\(number)","action_type":"store","memory_id":null,"namespace":"ops",\
            "payload":\(Self.memory("asked-\(number)", title: "asked \(number)")),"requested_by":"bob",\
            "requested_at":"2026-01-01T10:00:00+00:00","status":"pending","approvals":[]}
            """
        }
        var response = await Self.push(
            contract, #""memories":[],"pendings":[\#(pending(1)),\#(pending(2)),\#(pending(3))]"#)
        #expect(response.json["pendings_applied"] == 3, "\(response.text)")
        response = await Self.push(
            contract,
            #"""
            "memories":[],"pending_decisions":[{"id":"p1","approved":true,"decider":"ada"},
            {"id":"p2","approved":false,"decider":"ada"},{"id":"unknown","approved":true,"decider":"ada"}]
            """#)
        #expect(response.json["pending_decisions_applied"] == 2 && response.json["noop"] == 1, "\(response.text)")
        let found = await contract.send("GET", "/api/v1/memories?namespace=ops").json["memories"]?.arrayValue ?? []
        #expect(found.map { $0["title"] } == ["asked 1"])
        let open = await contract.send("GET", "/api/v1/pending?status=pending").json["pending"]?.arrayValue ?? []
        #expect(open.map { $0["id"] } == ["p3"])
    }

    @Test("since returns later rows, oldest first, and never splits a group of equal timestamps")
    func since() async throws {
        let contract = try APIFixture()
        let rows = (0..<6).map { Self.memory("m\($0)", at: "2026-01-01T10:00:0\($0 / 2)+00:00") }
        _ = await Self.push(contract, #""memories":[\#(rows.joined(separator: ","))]"#)
        var page = await contract.send("GET", "/api/v1/sync/since?limit=1&peer=host:x").json
        #expect(page["count"] == 2 && page["limit"] == 1 && page["updated_since"] == .null)
        #expect(page["earliest_updated_at"] == "2026-01-01T10:00:00+00:00")
        page = await contract.send("GET", "/api/v1/sync/since?since=2026-01-01T11:00:00%2B01:00").json
        #expect(page["count"] == 4 && page["updated_since"] == "2026-01-01T11:00:00+01:00")
        #expect(page["latest_updated_at"] == "2026-01-01T10:00:02+00:00")
        page = await contract.send("GET", "/api/v1/sync/since?since=&limit=0").json
        #expect(page["count"] == 0 && page["earliest_updated_at"] == .null)
        let bad = await contract.send("GET", "/api/v1/sync/since?since=yesterday")
        #expect(bad.status == 400 && bad.text.contains("expected RFC 3339 timestamp"))
        #expect(await contract.send("GET", "/api/v1/sync/since?limit=-1").status == 400)
    }

    @Test("Mneme's extra lists apply link removals, link expiries and entity aliases")
    func extraLists() async throws {
        let contract = try APIFixture()
        _ = await Self.push(
            contract,
            #"""
            "memories":[\#(Self.memory("a")),\#(Self.memory("b")),\#(Self.memory("c"))],"links":[
            {"source_id":"a","target_id":"b","relation":"related_to","created_at":"2026-01-01T00:00:00+00:00"},
            {"source_id":"a","target_id":"c","relation":"related_to","created_at":"2026-01-01T00:00:00+00:00"}]
            """#)
        let response = await Self.push(
            contract,
            #"""
            "memories":[],"link_removals":[{"source_id":"a","target_id":"b","relation":"related_to"}],
            "link_ends":[{"source_id":"a","target_id":"c","relation":"related_to",
            "valid_until":"2026-01-02T00:00:00+00:00"}],
            "entity_aliases":[{"entity_id":"a","alias":"Ada","created_at":"2026-01-01T00:00:00+00:00"}]
            """#)
        #expect(response.status == 200 && response.json["skipped"] == 0, "\(response.text)")
        let links = await contract.send("GET", "/api/v1/links/a").json["links"]?.arrayValue ?? []
        #expect(links.map { $0["target_id"] } == ["c"])
        let timeline = await contract.send("GET", "/api/v1/kg/timeline?source_id=a").json["events"]?.arrayValue ?? []
        #expect(timeline.first?["valid_until"] == "2026-01-02T00:00:00+00:00", "\(timeline)")
    }

    @Test("since never returns a source value that would make v0.6.3 skip the row")
    func sinceSources() async throws {
        let contract = try APIFixture()
        let odd = Self.memory("odd").replacing(#""source":"api""#, with: #""source":"curator""#)
        let imported = await contract.send("POST", "/cluster/v1/import", json: #"{"memories":[\#(odd)]}"#)
        #expect(imported.status == 200, "\(imported.text)")
        let page = await contract.send("GET", "/api/v1/sync/since").json["memories"]?.arrayValue ?? []
        #expect(page.count == 1 && page.allSatisfy { Validation.sources.contains($0["source"]?.stringValue ?? "") })
    }
}
