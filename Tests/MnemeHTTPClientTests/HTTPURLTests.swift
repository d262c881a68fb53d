import MnemeHTTPClient
import RaftCore
import Testing

/// The URL parser for peers, webhooks and the model hub.
@Suite struct HTTPURLTests {
    @Test func `a URL built from random parts parses into those parts`() throws {
        var random = SplitMix64(seed: 1)
        func pick<Value>(_ values: Value...) -> Value { values[random.next(below: values.count)] }
        for _ in 0..<300 {
            let (scheme, defaultPort) = pick(("http", 80), ("HTTPS", 443))
            let (host, address) = pick(("A.example", "a.example"), ("127.0.0.1", "127.0.0.1"), ("[::1]", "::1"))
            let port: Int? = pick(nil, 80, 443, 65_535)
            let (rest, target) = pick(("", "/"), ("?a=@:", "/?a=@:"), ("/B/%2f?c#d", "/B/%2f?c"), ("#/x", "/"))
            let url = try HTTPURL(parsing: "\(scheme)://\(host)\(port.map { ":\($0)" } ?? "")\(rest)")
            #expect(url.endpoint == Endpoint(host: address, port: port ?? defaultPort))
            #expect(url.isTLS == (defaultPort == 443) && url.target == target)
            #expect(url.hostHeader == host.lowercased() + (url.endpoint.port == defaultPort ? "" : ":\(port ?? 0)"))
        }
    }

    @Test(arguments: [
        "", "a:80", "ftp://a", "http:/a", "http://", "http://u@a", "http://:1", "http://a:", "http://a:0",
        "http://a:65536", "http://::1", "http://[::1", "http://[::1]x", "http://a b",
    ])
    func `an invalid URL is rejected`(text: String) {
        #expect(throws: HTTPURL.Problem.self) { try HTTPURL(parsing: text) }
    }
}
