import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Requests that cannot be parsed fail before a handler runs, with plain-text errors whose prefixes clients match.
@Suite("Request parsing errors")
struct ExtractionTests {
    static let syntax = "Failed to parse the request body as JSON: "
    static let shape = "Failed to deserialize the JSON body into the target type: "
    static let query = "Failed to deserialize query string: "

    private func plain(_ response: APIResponse, _ status: Int, _ prefix: String) {
        #expect(response.status == status)
        #expect(response.text.hasPrefix(prefix), "\(response.text)")
        #expect(response.headers["content-type"] == "text/plain; charset=utf-8")
    }

    @Test(
        "a missing or non-JSON content type returns 415",
        arguments: [nil, "text/plain", "application/jsonx", "application/x-www-form-urlencoded", "json", ""])
    func contentType(_ type: String?) async throws {
        let fixture = try APIFixture()
        for (method, path) in [
            ("POST", "/api/v1/memories"), ("POST", "/api/v1/memories/bulk"), ("PUT", "/api/v1/memories/x"),
            ("POST", "/api/v1/recall"),
        ] {
            let response = await fixture.send(
                method, path, headers: type.map { [("content-type", $0)] } ?? [], bytes: Array("{}".utf8))
            plain(response, 415, "Expected request with `Content-Type: application/json`")
        }
    }

    @Test(
        "JSON content types with a suffix or parameters are accepted",
        arguments: ["application/json; charset=utf-8", "Application/JSON", "application/vnd.x+json"])
    func acceptedContentType(_ type: String) async throws {
        let fixture = try APIFixture()
        let response = await fixture.send(
            "POST", "/api/v1/memories", headers: [("CONTENT-TYPE", type)],
            bytes: Array(#"{"title":"t","content":"c"}"#.utf8))
        #expect(response.status == 201)
    }

    @Test(
        "malformed JSON returns 400",
        arguments: ["", " ", "{", "{} x", "{\"title\":\"a\nb\"}", "nope", "{\"a\":01}", "{\"a\":1e999}", "[1,]"])
    func malformed(_ body: String) async throws {
        let fixture = try APIFixture()
        plain(await fixture.send("POST", "/api/v1/memories", json: body), 400, ExtractionTests.syntax)
    }

    @Test("invalid UTF-8 and lone surrogates return 400 and store nothing")
    func invalidUTF8() async throws {
        let fixture = try APIFixture()
        let bytes = Array(#"{"title":""#.utf8) + [0xff, 0xfe] + Array(#"","content":"c"}"#.utf8)
        plain(
            await fixture.send(
                "POST", "/api/v1/memories", headers: [("content-type", "application/json")], bytes: bytes),
            400, ExtractionTests.syntax + "not UTF-8")
        plain(
            await fixture.send("POST", "/api/v1/memories", json: #"{"title":"\ud800","content":"c"}"#), 400,
            ExtractionTests.syntax + "lone surrogate")
        #expect(fixture.service.submitted.isEmpty)
    }

    @Test(
        "well-formed JSON of the wrong shape returns 422 with the path of the field",
        arguments: [
            (#"[]"#, "invalid type: sequence"), (#"{"content":"c"}"#, "missing field `title`"),
            (#"{"title":"t"}"#, "missing field `content`"),
            (#"{"title":5,"content":"c"}"#, "title: invalid type: integer `5`"),
            (#"{"title":"t","content":null}"#, "content: invalid type: null"),
            (#"{"title":"t","content":"c","tier":"Mid"}"#, "tier: unknown variant `Mid`"),
            (#"{"title":"t","content":"c","tags":[1]}"#, "tags[0]: invalid type: integer `1`, expected a string"),
            (#"{"title":"t","content":"c","tags":"a"}"#, "tags: invalid type: string"),
            (#"{"title":"t","content":"c","priority":5.0}"#, "priority: invalid type: floating point `5.0`"),
            (#"{"title":"t","content":"c","priority":99999999999}"#, "priority: invalid value: integer `99999999999`"),
            (#"{"title":"t","content":"c","priority":"5"}"#, "priority: "),
            (#"{"title":"t","content":"c","confidence":"1"}"#, "confidence: "),
            (#"{"title":"t","content":"c","ttl_secs":1.5}"#, "ttl_secs: "),
            (#"{"title":"t","content":"c","ttl_secs":18446744073709551615}"#, "ttl_secs: "),
            (#"{"title":"t","content":"c","expires_at":5}"#, "expires_at: "),
            (#"{"title":"a","content":"c","title":"b"}"#, "duplicate field `title`"),
        ])
    func wrongShape(_ body: String, _ reason: String) async throws {
        let fixture = try APIFixture()
        plain(
            await fixture.send("POST", "/api/v1/memories", json: body), 422,
            ExtractionTests.shape + reason)
    }

    @Test("a bulk error path starts with the element's index, and a body without a list of memories is refused")
    func bulkShape() async throws {
        let fixture = try APIFixture()
        plain(
            await fixture.send(
                "POST", "/api/v1/memories/bulk", json: #"[{"title":"t","content":"c"},{"title":1,"content":"c"}]"#),
            422, ExtractionTests.shape + "[1].title: invalid type")
        plain(
            await fixture.send("POST", "/api/v1/memories/bulk", json: #"{"rows":[]}"#), 422,
            ExtractionTests.shape)
        #expect(fixture.service.submitted.isEmpty)
    }

    @Test("unknown fields are ignored, null means absent for optional fields, and integers widen to floats")
    func lenient() async throws {
        let fixture = try APIFixture()
        let response = await fixture.send(
            "POST", "/api/v1/memories",
            json: #"{"title":"t","content":"c","confidence":1,"expires_at":null,"ttl_secs":null,"agent_id":null,"#
                + #""scope":null,"tier":null,"namespace":null,"tags":null,"priority":null,"source":null,"metadata":null,"#
                + #""colour":{"deep":[1]},"id":"mine"}"#)
        #expect(response.status == 201)
        #expect(response.json["id"]?.stringValue != "mine")
    }

    @Test("a body over 2 MiB returns 413, after the path and content type are checked")
    func tooLarge() async throws {
        let fixture = try APIFixture()
        let json = [("content-type", "application/json")]
        plain(
            await fixture.send("POST", "/api/v1/memories", headers: json, bodyExceedsLimit: true), 413,
            "Failed to buffer the request body: ")
        let large = [UInt8](repeating: UInt8(ascii: " "), count: 2_097_153)
        plain(
            await fixture.send("POST", "/api/v1/memories", headers: json, bytes: large), 413,
            "Failed to buffer the request body: ")
        let exact = [UInt8](repeating: UInt8(ascii: " "), count: 2_097_152)
        plain(
            await fixture.send("POST", "/api/v1/memories", headers: json, bytes: exact), 400,
            ExtractionTests.syntax)
        #expect(await fixture.send("POST", "/nothing", bodyExceedsLimit: true).status == 404)
        #expect(await fixture.send("POST", "/api/v1/memories", bodyExceedsLimit: true).status == 415)
    }

    @Test(
        "an invalid query string returns 400 and names the parameter",
        arguments: [
            ("/api/v1/memories?limit=", "limit"), ("/api/v1/memories?limit=-1", "limit"),
            ("/api/v1/memories?limit=1.5", "limit"), ("/api/v1/memories?limit=99999999999999999999999", "limit"),
            ("/api/v1/memories?limit=1&limit=2", "limit"), ("/api/v1/memories?offset=x", "offset"),
            ("/api/v1/memories?tier=LONG", "tier"), ("/api/v1/memories?tier=", "tier"),
            ("/api/v1/memories?min_priority=3000000000", "min_priority"), ("/api/v1/search", "missing field `q`"),
            ("/api/v1/search?q=a&q=b", "q"), ("/api/v1/search?q=a&tier=x", "tier"),
            ("/api/v1/recall?context=a&limit=ten", "limit"),
            ("/api/v1/recall?context=a&budget_tokens=-5", "budget_tokens"),
        ])
    func queries(_ target: String, _ key: String) async throws {
        let fixture = try APIFixture()
        plain(await fixture.send("GET", target), 400, ExtractionTests.query + key)
    }

    @Test("unknown and empty query keys are ignored")
    func lenientQuery() async throws {
        let fixture = try APIFixture()
        #expect(await fixture.send("GET", "/api/v1/memories?&&colour=red&colour=blue&=x&limit=0").status == 200)
    }
}
