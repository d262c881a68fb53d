import JSON
import MnemeStore
import Testing

@testable import API
@testable import HTTPServer
@testable import TestSupport

/// Promote, forget, consolidate, gc, archive and restore.
@Suite struct LifecycleRouteTests {
    private static func memory(_ fixture: APIFixture, _ id: String) async -> JSONValue? {
        await fixture.send("GET", "/api/v1/memories/\(id)").json["memory"]
    }

    @Test("promote moves a memory to the long tier, clears its expiry, and accepts an id prefix")
    func promote() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"t","content":"c","tier":"short"}"#)
        fixture.clock.advance(seconds: 5)
        let response = await fixture.send("POST", "/api/v1/memories/\(id.prefix(8))/promote")
        #expect(response.status == 200)
        #expect(response.text == #"{"id":"\#(id)","promoted":true,"tier":"long"}"#)
        let memory = await Self.memory(fixture, id)
        #expect(memory?["tier"] == "long" && memory?["expires_at"] == nil)
        #expect(memory?["updated_at"] == "2026-01-02T03:04:10.123456789+00:00")
        #expect(
            await fixture.send("POST", "/api/v1/memories/00000000-0000-4000-8000-000000000000/promote").status == 404)
    }

    @Test("forget requires a filter, combines filters, and archives whole rows including metadata")
    func forget() async throws {
        let fixture = try APIFixture()
        for (namespace, title) in [("a", "red lantern"), ("a", "blue harbour"), ("b", "red harbour")] {
            _ = try await fixture.create(
                #"{"title":"\#(title)","content":"c","namespace":"\#(namespace)","metadata":{"k":1}}"#)
        }
        let none = await fixture.send("POST", "/api/v1/forget", json: "{}")
        #expect(none.status == 400)
        #expect(none.errorText == "at least one of namespace, pattern, or tier is required")
        // For a pattern without words, v0.6.3 deletes the rows that contain the word "empty".
        _ = try await fixture.create(#"{"title":"an empty room","content":"c"}"#)
        let wordless = await fixture.send("POST", "/api/v1/forget", json: #"{"pattern":" *() OR "}"#)
        #expect(wordless.status == 400)

        let one = await fixture.send("POST", "/api/v1/forget", json: #"{"namespace":"a","pattern":"lantern red"}"#)
        #expect(one.text == #"{"deleted":1}"#)
        let archive = await fixture.send("GET", "/api/v1/archive").json
        #expect(archive["count"] == 1)
        let row = archive["archived"]?.arrayValue?.first
        #expect(row?["archive_reason"] == "forget" && row?["title"] == "red lantern")
        #expect(row?["metadata"]?["k"] == 1)

        let bySDK = await fixture.send("POST", "/api/v1/forget?namespace=b")
        #expect(bySDK.text == #"{"deleted":1}"#)
        #expect(await fixture.send("POST", "/api/v1/forget", json: #"{"tier":"none"}"#).status == 422)
    }

    @Test("a forget pattern matches rows of a bulk store, and does not match rows that are already forgotten")
    func forgetWithinBatch() async throws {
        let fixture = try APIFixture()
        _ = await fixture.send(
            "POST", "/api/v1/memories/bulk",
            json: #"[{"title":"x","content":"walnut"},{"title":"y","content":"walnut"}]"#)
        #expect(await fixture.send("POST", "/api/v1/forget", json: #"{"pattern":"walnut"}"#).text == #"{"deleted":2}"#)
        #expect(await fixture.send("POST", "/api/v1/forget", json: #"{"pattern":"walnut"}"#).text == #"{"deleted":0}"#)
    }

    @Test("consolidate replaces its sources atomically, merges their fields, and removes nothing on an error")
    func consolidate() async throws {
        let fixture = try APIFixture()
        let first = try await fixture.create(
            #"{"title":"a","content":"1","tags":["y","x"],"priority":3,"metadata":{"p":1,"q":1}}"#,
            headers: [("X-Agent-Id", "ada")])
        let second = try await fixture.create(
            #"{"title":"b","content":"2","tags":["z","x"],"priority":8,"metadata":{"q":2}}"#,
            headers: [("X-Agent-Id", "bob")])
        func consolidate(_ ids: [String], title: String) async -> APIResponse {
            let list = JSONValue.array(ids.map { .string($0) }).text
            return await fixture.send(
                "POST", "/api/v1/consolidate", headers: [("X-Agent-Id", "cyd")],
                json: #"{"ids":\#(list),"title":"\#(title)","summary":"both"}"#)
        }
        #expect(await consolidate([first], title: "m").errorText == "need at least 2 memory IDs")
        #expect(await consolidate([first, first], title: "m").errorText == "duplicate memory ID: \(first)")
        #expect(await consolidate([first, "nobody"], title: "m").status == 404)
        #expect(await consolidate([first, second], title: "a").status == 409)
        #expect(await Self.memory(fixture, second)?["title"] == "b")

        let response = await consolidate([first, second], title: "m")
        #expect(response.status == 201 && response.json["consolidated"] == 2)
        let id = try #require(response.json["id"]?.stringValue)
        let memory = try #require(await Self.memory(fixture, id))
        #expect(memory["tags"] == ["x", "y", "z"] && memory["priority"] == 8 && memory["confidence"] == 1.0)
        #expect(memory["tier"] == "long" && memory["expires_at"] == nil && memory["source"] == "consolidation")
        #expect(
            memory["metadata"]?.text
                == #"{"agent_id":"cyd","consolidated_from_agents":["ada","bob"],"derived_from":["\#(first)","\#(second)"],"#
                + #""p":1,"q":2}"#)
        #expect(await fixture.send("GET", "/api/v1/memories/\(first)").status == 404)
        #expect(await fixture.send("GET", "/api/v1/archive").json["count"] == 2)
    }

    @Test("gc archives only expired memories, in as many commands as needed")
    func collect() async throws {
        let fixture = try APIFixture()
        let count = MemoryAPI.collectBatchForTests + 7
        for start in stride(from: 0, to: count, by: 400) {
            let rows = (start..<min(count, start + 400)).map {
                #"{"title":"t\#($0)","content":"c","ttl_secs":60}"#
            }
            _ = await fixture.send("POST", "/api/v1/memories/bulk", json: "[\(rows.joined(separator: ","))]")
        }
        let kept = try await fixture.create(#"{"title":"kept","content":"c","ttl_secs":3600}"#)
        fixture.clock.advance(seconds: 61)
        let response = await fixture.send("POST", "/api/v1/gc")
        #expect(response.text == #"{"expired_deleted":\#(count)}"#)
        #expect(await fixture.send("GET", "/api/v1/archive/stats").json["archived_total"] == .integer(Int64(count)))
        #expect(await fixture.send("GET", "/api/v1/memories/\(kept)").status == 200)
        #expect(await fixture.send("POST", "/api/v1/gc").text == #"{"expired_deleted":0}"#)
    }

    @Test("archive accepts full ids and reports missing ones, and restore returns a row in the long tier")
    func archiveAndRestore() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"t","content":"c","tags":["x"],"tier":"short"}"#)
        let other = try await fixture.create(#"{"title":"o","content":"c"}"#)
        _ = await fixture.send("POST", "/api/v1/links", json: #"{"source_id":"\#(id)","target_id":"\#(other)"}"#)
        let invalid = await fixture.send("POST", "/api/v1/archive", json: #"{"ids":["\#(id)"," "]}"#)
        #expect(invalid.status == 400 && invalid.errorText?.hasPrefix("invalid id ") == true)
        let response = await fixture.send(
            "POST", "/api/v1/archive", json: #"{"ids":["\#(id)","nobody"],"reason":"cleanup"}"#)
        #expect(response.text == #"{"archived":["\#(id)"],"count":1,"missing":["nobody"],"reason":"cleanup"}"#)
        let row = await fixture.send("GET", "/api/v1/archive?namespace=global").json["archived"]?.arrayValue?.first
        #expect(row?["tags"] == #"["x"]"# && row?["last_accessed_at"] == .null && row?["tier"] == "short")
        #expect(await fixture.send("GET", "/api/v1/links/\(other)").json["links"] == [])
        #expect(await fixture.send("GET", "/api/v1/archive?limit=0").errorText == "limit must be >= 1")

        // Another memory has taken the title in the meantime. v0.6.3 returns 500 in this case.
        let blocker = try await fixture.create(#"{"title":"t","content":"new"}"#)
        let conflict = await fixture.send("POST", "/api/v1/archive/\(id)/restore")
        #expect(conflict.status == 409 && conflict.errorText?.contains(blocker) == true)
        _ = await fixture.send("DELETE", "/api/v1/memories/\(blocker)")
        #expect(
            await fixture.send("POST", "/api/v1/archive/\(id)/restore").text == #"{"id":"\#(id)","restored":true}"#)
        let memory = await Self.memory(fixture, id)
        #expect(memory?["tier"] == "long" && memory?["expires_at"] == nil && memory?["tags"] == ["x"])
        let again = await fixture.send("POST", "/api/v1/archive/\(id)/restore")
        #expect(again.status == 404 && again.errorText == "not found in archive")
    }

    @Test("purge removes archived rows by age or all of them, and a negative age returns 400")
    func purge() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"t","content":"c"}"#)
        _ = await fixture.send("POST", "/api/v1/archive", json: #"{"ids":["\#(id)"]}"#)
        #expect(await fixture.send("DELETE", "/api/v1/archive?older_than_days=1").text == #"{"purged":0}"#)
        #expect(await fixture.send("DELETE", "/api/v1/archive?older_than_days=-1").status == 400)
        #expect(await fixture.send("DELETE", "/api/v1/archive?older_than_days=x").status == 400)
        fixture.clock.advance(seconds: 2 * 86_400)
        #expect(await fixture.send("DELETE", "/api/v1/archive?older_than_days=1").text == #"{"purged":1}"#)
        #expect(await fixture.send("DELETE", "/api/v1/archive").text == #"{"purged":0}"#)
    }
}

extension MemoryAPI {
    /// The maximum number of memories that one `gc` command removes.
    static var collectBatchForTests: Int { 500 }
}
