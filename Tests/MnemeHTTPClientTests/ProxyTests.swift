import Client
import NIOCore
import NIOPosix
import RaftCore
import Testing

@testable import TestSupport

/// The choice of a proxy, and requests through one. Only the scripted proxy on loopback is ever dialled.
@Suite struct ProxyTests {
    private func chosen(_ text: String, _ environment: [String: String]) throws -> String? {
        let server = try Endpoint(parsing: text)
        return try ProxySettings(environment: environment).proxy(for: server, isTLS: server.trust != nil)?.endpoint.url
    }

    @Test func `the scheme chooses the variable, and lower case wins`() throws {
        let environment = ["HTTPS_PROXY": "a:1", "https_proxy": " https://b/ ", "HTTP_PROXY": "c:3", "http_proxy": ""]
        #expect(try chosen("https://x.test", environment) == "https://b:443")
        #expect(try chosen("x.test:9077", environment) == "http://c:3")
        #expect(try chosen("x.test:9077", ["HTTPS_PROXY": "a:1"]) == nil)
        var member = Endpoint(host: "x.test", port: 1)
        member.allowsProxy = false
        #expect(try ProxySettings(environment: environment).proxy(for: member, isTLS: false) == nil)
    }

    @Test(arguments: [
        "localhost:1", "LOCALHOST.:1", "app.localhost:1", "127.9.9.9:1", "[::1]:1", "[::ffff:127.0.0.1]:1", "0.0.0.0:1",
        "unix:/run/node.sock",
    ])
    func `this machine is reached directly, even if the variable is invalid`(server: String) throws {
        #expect(try chosen(server, ["HTTP_PROXY": "socks5://p:1"]) == nil)
    }

    @Test(arguments: [
        ("*", "x.test:1", true), ("a.test, X.test", "x.test:1", true), ("a.test x.test", "w.x.test:1", true),
        (".x.test", "x.test.:1", true), ("*.x.test", "w.x.test:1", true), ("x.test", "wx.test:1", false),
        ("x.test:1", "x.test:1", true), ("x.test:2", "x.test:1", false), ("2.1", "192.0.2.1:1", false),
        ("192.0.2.1", "192.0.2.1:1", true), ("192.0.2.1:2", "192.0.2.1:1", false),
        ("2001:db8::/32", "[2001:db8::1]:1", true),
        ("[2001:db8::1]", "[2001:DB8:0::1]:1", true), ("0.0.0.0/0", "[2001:db8::1]:1", false),
        (",.,/,192.0.2.1/33,192.0.2.1/-1", "192.0.2.1:1", false), (".", "x.test:1", false),
    ])
    func `NO_PROXY lists domains, addresses, ports and networks`(list: String, server: String, isDirect: Bool) throws {
        #expect(try (chosen(server, ["http_proxy": "p:1", "NO_PROXY": list]) == nil) == isDirect)
    }

    @Test func `a network contains exactly the addresses that share its prefix`() throws {
        var random = SplitMix64(seed: 1)
        func text(_ address: Int) -> String { [24, 16, 8, 0].map { "\(address >> $0 & 255)" }.joined(separator: ".") }
        for _ in 0..<300 {
            let (network, bits, flipped) = (
                192 << 24 | random.next(below: 1 << 24), random.next(below: 33), random.next(below: 30)
            )
            let environment = ["http_proxy": "p:1", "no_proxy": "\(text(network))/\(bits)"]
            #expect(try (chosen(text(network ^ 1 << flipped) + ":1", environment) == nil) == (flipped < 32 - bits))
        }
    }

    @Test func `an invalid proxy is an error that does not show the password`() {
        let error = #expect(throws: ExchangeError.self) {
            try chosen("https://x.test", ["HTTPS_PROXY": "socks5://me:secret@p:1"])
        }
        #expect(
            error?.description.contains("HTTPS_PROXY must be") == true && error?.description.contains("secret") == false
        )
    }

    @Test func `plain requests name the server and keep the prefix, also if they are already encoded`() async throws {
        let node = try ScriptedNode { .json($0.method == "GET" ? 407 : 200, "{}") }
        defer { node.stop() }
        let server = try Endpoint(parsing: "http://localhost/mneme/")
        let proxy = try HTTPProxy("me:p%40ss@\(node.endpoint)", variable: "http_proxy")
        let connection = try await HTTPConnection.connect(
            to: server, via: proxy, on: MultiThreadedEventLoopGroup.singleton.next()
        ).get()
        let request = ClientRequest(method: "POST", target: "/a?b", body: Array("a b\n".utf8))
        _ = try await connection.response(to: request.prepared(for: server), timeout: .seconds(20))
        _ = try await connection.exchange(request.encoded(for: server), timeout: .seconds(20)).get()
        #expect(node.requests.map(\.target) == ["http://localhost/mneme/a?b", "http://localhost/mneme/a?b"])
        for seen in node.requests {
            #expect(seen.headers["proxy-authorization"] == "Basic bWU6cEBzcw==")
            #expect(seen.headers["host"] == "localhost" && seen.body == "a b\n")
        }
        let refusal = await #expect(throws: ExchangeError.self) {
            try await connection.response(
                to: ClientRequest(method: "GET", target: "/").prepared(for: server), timeout: .seconds(20))
        }
        #expect(refusal?.description.contains("set http_proxy to http://USER:PASSWORD@") == true)
    }

    @Test(arguments: [
        (ScriptedNode.Reply.json(403, "no"), "returned status 403 for localhost:443; list the host in NO_PROXY"),
        (.rawThenClose(""), "NO_PROXY"), (.raw("SSH-2.0\r\n"), "NO_PROXY"), (.silence, "no connection within"),
    ])
    func `a failed tunnel names the proxy`(reply: ScriptedNode.Reply, reason: String) async throws {
        let node = try ScriptedNode { _ in reply }
        defer { node.stop() }
        var limits = HTTPConnection.Limits(connectTimeoutMilliseconds: 20_000)
        if case .silence = reply { limits.connectTimeoutMilliseconds = 100 }
        let failure = await #expect(throws: ExchangeError.self) {
            try await HTTPConnection.connect(
                to: Endpoint(parsing: "https://localhost"), via: HTTPProxy("\(node.endpoint)", variable: "https_proxy"),
                on: MultiThreadedEventLoopGroup.singleton.next(), limits: limits
            ).get()
        }
        let text = try #require(failure).description
        #expect(text.contains("the proxy \(node.endpoint) from https_proxy") && text.contains(reason), "\(text)")
    }
}
