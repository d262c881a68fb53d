import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Line endings, byte-order marks and stray whitespace, on every write path.
@Suite("Text")
struct TextRouteTests {
    private static let content = "first line\r\nsecond line\r\n"

    @Test("CR LF is preserved on every write path, and sync converts it to LF")
    func lineEnds() async throws {
        let fixture = try APIFixture()
        func body(_ title: String) -> String {
            JSONObject([("title", .string(title)), ("content", .string(Self.content)), ("namespace", "n")]).text
        }
        let posted = try await fixture.create(body("posted"))
        let updated = try await fixture.create(#"{"title":"updated","content":"c","namespace":"n"}"#)
        #expect(await fixture.send("PUT", "/api/v1/memories/\(updated)", json: body("updated")).status == 200)
        let bulk = await fixture.send("POST", "/api/v1/memories/bulk", json: "[\(body("bulk"))]")
        #expect(bulk.json["errors"] == [])
        var row = (await fixture.send("GET", "/api/v1/memories/\(posted)").json["memory"]?.objectValue) ?? JSONObject()
        for (id, path) in [("i1", "/api/v1/import"), ("i2", "/cluster/v1/import")] {
            row["id"] = .string(id)
            row["title"] = .string(id)
            let response = await fixture.send("POST", path, json: #"{"memories":[\#(row.text)]}"#)
            #expect(response.json["errors"] == [] && response.json["imported"] == 1, "\(response.text)")
        }
        let all = await fixture.send("GET", "/api/v1/memories?namespace=n").json["memories"]?.arrayValue ?? []
        #expect(all.count == 5)
        for memory in all { #expect(memory["content"]?.stringValue?.utf8.elementsEqual(Self.content.utf8) == true) }
        #expect(await fixture.send("GET", "/api/v1/search?q=second").json["count"] == 5)
        let synced = await fixture.send("GET", "/api/v1/sync/since").json["memories"]?.arrayValue ?? []
        #expect(synced.count == 5)
        for memory in synced {
            #expect(memory["content"]?.stringValue?.utf8.elementsEqual("first line\nsecond line\n".utf8) == true)
        }
    }

    @Test("a body is UTF-8, and may begin with a byte-order mark")
    func marks() async throws {
        let fixture = try APIFixture()
        let json = #"{"title":"Grüße","content":"c"}"#
        let wide = ("\u{FEFF}" + json).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        let headers = [("content-type", "application/json")]
        let marked = await fixture.send(
            "POST", "/api/v1/memories", headers: headers, bytes: [0xEF, 0xBB, 0xBF] + Array(json.utf8))
        #expect(marked.status == 201, "\(marked.text)")
        #expect(marked.json["title"] == "Grüße")
        let refused = await fixture.send("POST", "/api/v1/memories", headers: headers, bytes: wide)
        #expect(refused.status == 400)
        #expect(refused.text.hasSuffix("not UTF-8: save it as UTF-8"))
        #expect(await fixture.send("GET", "/api/v1/stats").json["total"] == 1)
    }

    @Test("whitespace around a namespace or tag is trimmed in bodies, queries and paths")
    func whitespace() async throws {
        let fixture = try APIFixture()
        let id = try await fixture.create(
            #"{"title":"t","content":"c","namespace":" team/a\n","tags":["ops "," two words"]}"#)
        let memory = await fixture.send("GET", "/api/v1/memories/\(id)").json
        #expect(memory["namespace"] == "team/a" && memory["tags"] == ["ops", "two words"])
        _ = try await fixture.create(#"{"title":"t","content":"d","namespace":"team/a","tags":["ops","two words"]}"#)
        for query in ["namespace=team/a", "namespace=+team/a+", "tags=ops", "tags=%20ops", "tags=two+words"] {
            let found = await fixture.send("GET", "/api/v1/memories?\(query)").json
            #expect(found["count"] == 1, "\(query)")
        }
        let standard = await fixture.send(
            "POST", "/api/v1/namespaces/team%2Fa%20/standard", json: #"{"id":"\#(id)","governance":{"write":"any"}}"#)
        #expect(standard.status < 300, "\(standard.text)")
        #expect(
            await fixture.send("GET", "/api/v1/namespaces?namespace=%20team/a").json["standard_id"]?.stringValue == id)
    }
}
