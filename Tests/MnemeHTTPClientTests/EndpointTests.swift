import Client
import Testing

/// Parsing and printing of endpoints.
@Suite("Endpoints are parsed with clear errors")
struct EndpointTests {
    @Test(
        "every valid form is accepted",
        arguments: [
            ("127.0.0.1:9077", "127.0.0.1", 9077), ("http://node-1.example:80", "node-1.example", 80),
            ("http://localhost:9077/", "localhost", 9077), ("[::1]:9077", "::1", 9077),
            ("http://[fe80::1]:65535", "fe80::1", 65535),
        ])
    func accepts(text: String, host: String, port: Int) throws {
        #expect(try Endpoint(parsing: text) == Endpoint(host: host, port: port))
    }

    @Test(
        "an invalid endpoint is rejected with its text and the reason",
        arguments: [
            ("", "it is empty"), ("localhost", "the port is missing"), (":9077", "the host is missing"),
            ("localhost:", "the port must be a number"), ("localhost:0", "from 1 to 65535"),
            ("localhost:65536", "from 1 to 65535"), ("localhost:+80", "the port must be a number"),
            ("localhost:9077/api/v1/", "omit /api/v1"), ("https://a/b?c", "a query"),
            ("http://a/b c", "percent-encoded"),
            ("ftp://localhost:1", "unknown scheme"), ("::1:9077", "needs brackets"),
            ("[::1]9077", "the port is missing"),
            ("[::1:9077", "the closing ']'"), ("me@host:1", "user name"), ("a b:1", "characters"),
            ("h\u{0d}\u{0a}x:1", "characters"),
        ])
    func refuses(text: String, reason: String) throws {
        let error = #expect(throws: EndpointError.self) { try Endpoint(parsing: text) }
        #expect(error?.description.contains(reason) == true)
        #expect(error?.text == text)
    }

    @Test func `a list keeps its order, and duplicates and empty lists are rejected`() throws {
        let mixed = "a:1,http://b:2,https://c:3"
        #expect(try Endpoint.list(parsing: mixed, trust: nil).map(\.trust) == [nil, nil, .system])
        let own = ClientTrust.directory("d")
        #expect(try Endpoint.list(parsing: mixed, trust: own).map(\.trust) == [own, nil, own])
        let list = try Endpoint.list(parsing: "a:1, b:2 ,http://c:3")
        #expect(list.map(\.description) == ["a:1", "b:2", "c:3"])
        #expect(throws: EndpointError.self) { try Endpoint.list(parsing: "a:1,http://a:1") }
        #expect(throws: EndpointError.self) { try Endpoint.list(parsing: " , ") }
        #expect(throws: EndpointError.self) { try Endpoint.list(parsing: "") }
    }

    @Test(arguments: [
        ("https://memory.test", "https://memory.test:443", "memory.test"), ("HTTP://[::1]/", "[::1]:80", "[::1]"),
        ("http://a:8080/mneme/", "http://a:8080/mneme", "a:8080"), ("a:443/b:c/@d", "http://a:443/b:c/@d", "a:443"),
    ])
    func `a scheme brings its port, and a path is kept`(text: String, shown: String, hostHeader: String) throws {
        let endpoint = try Endpoint(parsing: text)
        #expect(endpoint.description == shown && endpoint.hostHeader == hostHeader)
        #expect(try Endpoint(parsing: shown) == endpoint)
    }

    @Test func `an IPv6 endpoint prints with its brackets`() {
        #expect(Endpoint(host: "::1", port: 9077).description == "[::1]:9077")
    }
}
