import JSON
import StateMachine
import Testing

@testable import TestSupport

/// Text as people type it and as Windows saves it, through every way of writing.
@Suite("Text")
struct TextRouteTests {
    private static let content = "first line\r\nsecond line\r\n"

    @Test("CR LF comes back as it came, whatever brought it, and other stores get LF")
    func lineEnds() async throws {
        let contract = try Contract()
        func body(_ title: String) -> String {
            JSONObject([("title", .string(title)), ("content", .string(Self.content)), ("namespace", "n")]).text
        }
        let posted = try await contract.create(body("posted"))
        let updated = try await contract.create(#"{"title":"updated","content":"c","namespace":"n"}"#)
        #expect(await contract.send("PUT", "/api/v1/memories/\(updated)", json: body("updated")).status == 200)
        let bulk = await contract.send("POST", "/api/v1/memories/bulk", json: "[\(body("bulk"))]")
        #expect(bulk.json["errors"] == [])
        var row = (await contract.send("GET", "/api/v1/memories/\(posted)").json["memory"]?.objectValue) ?? JSONObject()
        for (id, path) in [("i1", "/api/v1/import"), ("i2", "/cluster/v1/import")] {
            row["id"] = .string(id)
            row["title"] = .string(id)
            let answer = await contract.send("POST", path, json: #"{"memories":[\#(row.text)]}"#)
            #expect(answer.json["errors"] == [] && answer.json["imported"] == 1, "\(answer.text)")
        }
        let all = await contract.send("GET", "/api/v1/memories?namespace=n").json["memories"]?.arrayValue ?? []
        #expect(all.count == 5)
        for memory in all { #expect(memory["content"]?.stringValue?.utf8.elementsEqual(Self.content.utf8) == true) }
        #expect(await contract.send("GET", "/api/v1/search?q=second").json["count"] == 5)
        let told = await contract.send("GET", "/api/v1/sync/since").json["memories"]?.arrayValue ?? []
        #expect(told.count == 5)
        for memory in told {
            #expect(memory["content"]?.stringValue?.utf8.elementsEqual("first line\nsecond line\n".utf8) == true)
        }
    }

    @Test("a body may begin with a byte-order mark, or be UTF-16 that says so")
    func marks() async throws {
        let contract = try Contract()
        let json = #"{"title":"Grüße","content":"c"}"#
        let wide = ("\u{FEFF}" + json).utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        for bytes in [[0xEF, 0xBB, 0xBF] + Array(json.utf8), wide] {
            let response = await contract.send(
                "POST", "/api/v1/memories", headers: [("content-type", "application/json")], bytes: bytes)
            #expect(response.status == 201 && response.json["title"] == "Grüße", "\(response.text)")
        }
        #expect(await contract.send("GET", "/api/v1/stats").json["total"] == 1)
    }

    @Test("blanks around a namespace or a tag are no part of it, whoever names it")
    func blanks() async throws {
        let contract = try Contract()
        let id = try await contract.create(
            #"{"title":"t","content":"c","namespace":" team/a\n","tags":["ops "," two words"]}"#)
        let memory = await contract.send("GET", "/api/v1/memories/\(id)").json
        #expect(memory["namespace"] == "team/a" && memory["tags"] == ["ops", "two words"])
        _ = try await contract.create(#"{"title":"t","content":"d","namespace":"team/a","tags":["ops","two words"]}"#)
        for query in ["namespace=team/a", "namespace=+team/a+", "tags=ops", "tags=%20ops", "tags=two+words"] {
            let found = await contract.send("GET", "/api/v1/memories?\(query)").json
            #expect(found["count"] == 1, "\(query)")
        }
        let standard = await contract.send(
            "POST", "/api/v1/namespaces/team%2Fa%20/standard", json: #"{"id":"\#(id)","governance":{"write":"any"}}"#)
        #expect(standard.status < 300, "\(standard.text)")
        #expect(
            await contract.send("GET", "/api/v1/namespaces?namespace=%20team/a").json["standard_id"]?.stringValue == id)
    }
}
