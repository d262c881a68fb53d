import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Notify, inbox, sessions, subscriptions, export, import, and v0.6.3 SDK formats.
@Suite struct MessageRouteTests {
    @Test("a message in either request format reaches the inbox with its sender, and listing leaves it unread")
    func messages() async throws {
        let fixture = try APIFixture()
        let sent = await fixture.send(
            "POST", "/api/v1/notify", headers: [("X-Agent-Id", "ada")],
            json: #"{"target_agent_id":"bob","title":"Hi","payload":"hello","priority":99}"#)
        #expect(sent.status == 201 && sent.json["from"] == "ada" && sent.json["namespace"] == "_messages/bob")
        let typed = await fixture.send(
            "POST", "/api/v1/notify", json: #"{"to":"bob","subject":"Re","body":"again","agent_id":"cyd"}"#)
        #expect(typed.status == 201 && typed.json["to"] == "bob")
        let inbox = await fixture.send("GET", "/api/v1/inbox?agent_id=bob&unread_only=true").json
        #expect(inbox["count"] == 2 && inbox["agent_id"] == "bob" && inbox["unread_only"] == true)
        let first = inbox["messages"]?.arrayValue?.first
        #expect(first?["from"] == "ada" && first?["payload"] == "hello" && first?["priority"] == 10)
        #expect(first?["read"] == false)
        #expect(await fixture.send("GET", "/api/v1/inbox", headers: [("X-Agent-Id", "bob")]).json["count"] == 2)
        #expect(await fixture.send("GET", "/api/v1/inbox").json["count"] == 0)
        let cases = [
            (#"{"title":"t","payload":"p"}"#, 422), (#"{"target_agent_id":"b c","title":"t","payload":"p"}"#, 400),
            (#"{"target_agent_id":"b","title":"t"}"#, 400),
            (#"{"target_agent_id":"b","title":"t","payload":"p","tier":"x"}"#, 400),
            // The inbox namespace would exceed the maximum depth.
            (#"{"target_agent_id":"a/b/c/d/e/f/g/h","title":"t","payload":"p"}"#, 400),
        ]
        for (body, status) in cases {
            #expect(await fixture.send("POST", "/api/v1/notify", json: body).status == status, "\(body)")
        }
    }

    @Test("session start returns the top memories and, separately, the standard")
    func session() async throws {
        let fixture = try APIFixture()
        _ = await fixture.send("POST", "/api/v1/namespaces/org/standard", json: "{}")
        _ = try await fixture.create(#"{"title":"t","content":"c","namespace":"org"}"#)
        let response = await fixture.send(
            "POST", "/api/v1/session/start", json: #"{"namespace":"org","agent_id":"ada"}"#
        ).json
        #expect(response["count"] == 1 && response["mode"] == "session_start" && response["agent_id"] == "ada")
        #expect(response["memories"]?.arrayValue?.first?["score"] == 0.0)
        #expect(response["standard"]?["title"] == "_standard:org" && response["standards"] == nil)
        #expect(response["session_id"]?.stringValue?.utf8.count == 36)
        let plain = await fixture.send("POST", "/api/v1/session/start", json: "{}").json
        #expect(plain["count"] == 2 && plain["standard"] == nil && plain["agent_id"] == nil)
        #expect(await fixture.send("POST", "/api/v1/session/start").status == 415)
        #expect(await fixture.send("POST", "/api/v1/session/start", json: #"{"agent_id":""}"#).status == 400)
    }

    @Test("subscribing accepts both formats and registers the caller, and removal works by id, path or owner")
    func subscriptions() async throws {
        let fixture = try APIFixture()
        let made = await fixture.send(
            "POST", "/api/v1/subscriptions", headers: [("X-Agent-Id", "ada")],
            json: #"{"url":"https://example.com/hook","secret":"s3cret","namespace_filter":"prod"}"#)
        #expect(made.status == 201 && made.json["events"] == "*" && made.json["created_by"] == "ada")
        #expect(made.json["namespace"] == "prod" && !made.text.contains("s3cret"))
        #expect(
            await fixture.send("GET", "/api/v1/agents").json["agents"]?.arrayValue?.first?["agent_type"]
                == "ai:generic")
        let named = await fixture.send("POST", "/api/v1/subscriptions", json: #"{"namespace":"dev","agent_id":"bob"}"#)
        #expect(named.json["url"] == "http://localhost/_ns/bob/dev" && named.json["agent_filter"] == "bob")
        let bySDK = await fixture.send(
            "POST", "/api/v1/subscriptions",
            json: #"{"callback_url":"https://example.com/x","events":["memory_store","*"]}"#)
        #expect(bySDK.status == 201 && bySDK.json["events"] == ["memory_store", "*"])
        let all = await fixture.send("GET", "/api/v1/subscriptions").json
        #expect(all["count"] == 3 && all["subscriptions"]?.arrayValue?.first?["events"] == "memory_store,*")
        #expect(await fixture.send("GET", "/api/v1/subscriptions?agent_id=ada").json["count"] == 1)
        #expect(await fixture.send("GET", "/api/v1/capabilities").json["hooks"]?["registered_count"] == 3)

        let id = try #require(made.json["id"]?.stringValue)
        #expect(
            await fixture.send("DELETE", "/api/v1/subscriptions?id=\(id)").text == #"{"id":"\#(id)","removed":true}"#)
        #expect(
            await fixture.send("DELETE", "/api/v1/subscriptions?id=\(id)").text == #"{"id":"\#(id)","removed":false}"#)
        let byOwner = await fixture.send("DELETE", "/api/v1/subscriptions?namespace=dev&agent_id=bob").json
        #expect(byOwner["removed"] == true && byOwner["id"] == named.json["id"])
        let third = try #require(bySDK.json["id"]?.stringValue)
        #expect(await fixture.send("DELETE", "/api/v1/subscriptions/\(third)").json["removed"] == true)
        #expect(await fixture.send("DELETE", "/api/v1/subscriptions").status == 400)
    }

    @Test(
        "private or malformed webhook URLs are refused in every notation",
        arguments: [
            "ftp://example.com/", "http://example.com/", "https://10.0.0.1/", "https://192.168.1.1/",
            "https://172.16.0.9/",
            "https://169.254.169.254/latest", "https://0.0.0.0/", "https://224.0.0.1/", "https://255.255.255.255/",
            "https://[fe80::1]/", "https://[fd00::1]/", "https://[::]/", "https://[::ffff:10.0.0.1]/",
            "https://[64:ff9b::a00:1]/", "https://[2002:a00:1::]/", "https://user@example.com/", "https://0x7f.1/",
            "https://2130706433/", "https://010.0.0.1/", "https://", "https://exa mple.com/", "example.com",
            "https://example.com:99999/", "https://[::1",
        ])
    func refusedAddresses(_ url: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send(
            "POST", "/api/v1/subscriptions", json: #"{"url":"\#(url)","agent_id":"ada"}"#)
        #expect(response.status == 400, "\(url): \(response.text)")
        // A refused request changes nothing, whereas v0.6.3 still registers the caller.
        #expect(await fixture.send("GET", "/api/v1/agents").json["count"] == 0)
    }

    @Test(
        "public HTTPS and loopback webhook URLs are accepted",
        arguments: [
            "https://example.com/hook?x=1", "https://8.8.8.8:8443/", "http://localhost:9000/x", "http://127.0.0.1/",
            "http://[::1]:80/",
            "https://[2606:4700::1111]/", "https://EXAMPLE.com./",
        ])
    func allowedAddresses(_ url: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("POST", "/api/v1/subscriptions", json: #"{"url":"\#(url)"}"#)
        #expect(response.status == 201, "\(url): \(response.text)")
    }

    @Test("an export can be imported with its links and times, and importing it again changes nothing")
    func exportAndImport() async throws {
        let from = try APIFixture()
        let a = try await from.create(#"{"title":"a","content":"1","tags":["x"],"ttl_secs":60,"metadata":{"k":[1]}}"#)
        from.clock.advance(seconds: 1)
        let b = try await from.create(#"{"title":"b","content":"2"}"#, headers: [("X-Agent-Id", "ada")])
        _ = await from.send("POST", "/api/v1/links", json: #"{"source_id":"\#(a)","target_id":"\#(b)"}"#)
        let exported = await from.send("GET", "/api/v1/export")
        #expect(exported.json["count"] == 2 && exported.json["links"]?.arrayValue?.count == 1)
        #expect(exported.json["memories"]?.arrayValue?.map { $0["title"] } == ["a", "b"])

        let to = try APIFixture()
        for count in ["created", "unchanged"] {
            let imported = await to.send("POST", "/api/v1/import", json: exported.text).json
            #expect(imported["errors"] == [] && imported["imported"] == 2 && imported[count] == 2, "\(imported.text)")
        }
        let again = await to.send("GET", "/api/v1/export").json
        #expect(again["links"]?.arrayValue?.count == 1)
        let before = exported.json["memories"]?.arrayValue?.last
        let after = again["memories"]?.arrayValue?.last
        #expect(before == after)
        from.clock.advance(seconds: 120)
        #expect(await from.send("GET", "/api/v1/export").json["memories"]?.arrayValue?.map { $0["title"] } == ["b"])
    }

    @Test("an import reports each invalid row and stores the others")
    func importErrors() async throws {
        let fixture = try APIFixture()
        func row(_ id: String, _ changes: String = "") -> String {
            #"{"id":"\#(id)","tier":"mid","namespace":"n","title":"\#(id)","content":"c","tags":[],"priority":5,"#
                + #""confidence":1,"#
                + #""source":"api","access_count":3,"created_at":"2020-01-01T00:00:00Z","#
                + #""updated_at":"2020-01-01T00:00:00Z"\#(changes)}"#
        }
        let response = await fixture.send(
            "POST", "/api/v1/import",
            json: #"{"memories":[\#(row("a")),\#(row("b", #","expires_at":"soon""#)),\#(row("c", #","metadata":3"#))],"#
                + #""links":[{"source_id":"a","target_id":"zz","relation":"related_to","created_at":"x"}]}"#)
        #expect(response.status == 200 && response.json["imported"] == 1)
        #expect(
            response.json["errors"]
                == [
                    .string("b: expires_at is not valid RFC3339: 'soon' (use \(WrittenTime.forms))"),
                    "c: metadata must be a JSON object",
                    "link a -> zz: there is no memory zz",
                ])
        let kept = await fixture.send("GET", "/api/v1/memories/a").json["memory"]
        #expect(kept?["access_count"] == 3 && kept?["created_at"] == "2020-01-01T00:00:00+00:00")
        #expect(await fixture.send("POST", "/api/v1/import", json: #"{"memories":[{"id":"x"}]}"#).status == 422)
        #expect(await fixture.send("POST", "/api/v1/import", json: "{}").status == 422)
    }

    @Test("an import accepts values reformatted by a spreadsheet or script, and skips only unreadable rows")
    func importedSpellings() async throws {
        let fixture = try APIFixture()
        let times = #""created_at":"2025-01-01","updated_at":"2025-01-02 10:00""#
        func row(_ id: String, _ members: String) -> String {
            #"{"id":"\#(id)","namespace":"n","title":"\#(id)","content":"c",\#(times),\#(members)}"#
        }
        let odd = row("a", #""tier":" Long","priority":7.0,"confidence":"0.5","access_count":"3","tags":null"#)
        for path in ["/api/v1/import", "/cluster/v1/import"] {
            let response = await fixture.send("POST", path, json: #"{"memories":[\#(odd)]}"#)
            #expect(response.json["imported"] == 1 && response.json["errors"] == [], "\(response.text)")
        }
        let kept = await fixture.send("GET", "/api/v1/memories/a").json
        #expect(kept["tier"] == "long" && kept["priority"] == 7 && kept["confidence"] == 0.5 && kept["tags"] == [])
        let rows = [row("b", #""tier":"forever""#), row("c", #""priority":7.5"#), row("d", #""tier":"mid""#)]
        let mixed = await fixture.send(
            "POST", "/cluster/v1/import", json: #"{"memories":[\#(rows.joined(separator: ","))]}"#)
        #expect(mixed.json["created"] == 1, "\(mixed.text)")
        let errors = mixed.json["errors"]?.arrayValue?.compactMap(\.stringValue) ?? []
        #expect(errors.count == 2 && errors[0].hasPrefix("b.tier: unknown variant `forever`"), "\(errors)")
        #expect(errors.last?.hasPrefix("c.priority: invalid type") == true, "\(errors)")
    }

    @Test("an import that is too large suggests mneme import")
    func importTooLarge() async throws {
        let fixture = try APIFixture()
        for path in ["/api/v1/import", "/cluster/v1/import"] {
            var request = APIRequest(
                method: "POST", path: path, headers: APIHeaders([("content-type", "application/json")]))
            request.bodyExceedsLimit = true
            if fixture.api.allowsLargeBody(request) { request.bodyBytesMax = APIRequest.largeBodyBytesMax }
            let response = await fixture.api.respond(to: request)
            #expect(response.status == 413 && response.text.contains("mneme import FILE"), "\(response.text)")
        }
    }

    @Test("SDK formats work: top-level memory fields, memories beside results, and a wrapped bulk body")
    func supersets() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(#"{"title":"lantern","content":"c"}"#)
        let got = await fixture.send("GET", "/api/v1/memories/\(id)").json
        #expect(got["title"] == "lantern" && got["memory"]?["title"] == "lantern" && got["links"] == [])
        let found = await fixture.send("GET", "/api/v1/search?q=lantern").json
        #expect(found["memories"] == found["results"] && found["count"] == 1)
        let bulk = await fixture.send(
            "POST", "/api/v1/memories/bulk", json: #"{"memories":[{"title":"x","content":"c"}]}"#)
        #expect(bulk.status == 200 && bulk.json["created"] == 1)
    }

    @Test("check_duplicate validates its input and returns 503 without an embedder")
    func duplicates() async throws {
        let fixture = try APIFixture()
        let response = await fixture.send("POST", "/api/v1/check_duplicate", json: #"{"title":"t","content":"c"}"#)
        #expect(response.status == 503 && response.headers["retry-after"] == nil)
        #expect(response.errorText?.contains("memory_check_duplicate") == true)
        #expect(
            await fixture.send("POST", "/api/v1/check_duplicate", json: #"{"title":" ","content":"c"}"#).status == 400)
    }
}
