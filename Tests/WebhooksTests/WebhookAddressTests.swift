import JSON
import Testing

@testable import Operations
@testable import TestSupport
@testable import Webhooks

/// Webhook URL validation: allowed destinations, parsing of port and host, and alternative notations for private
/// addresses.
@Suite struct WebhookAddressTests {
    @Test("a host name that resolves to a private or loopback address is rejected")
    func refusals() throws {
        #expect(WebhookURL.refusal(of: [10, 0, 0, 1], allowsLoopback: false) == "private")
        #expect(WebhookURL.refusal(of: [127, 0, 0, 1], allowsLoopback: false) == "loopback")
        #expect(WebhookURL.refusal(of: [127, 0, 0, 1], allowsLoopback: true) == nil)
        let mapped: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF, 169, 254, 169, 254]
        #expect(WebhookURL.refusal(of: mapped, allowsLoopback: true) == "link-local")
        #expect(WebhookURL.refusal(of: [8, 8, 8, 8], allowsLoopback: false) == nil)
        let target = try WebhookTarget(url: "https://example.com/")
        #expect(
            try target.addresses(among: [[8, 8, 8, 8], [9, 9, 9, 9]]).map(\.ipAddress) == ["8.8.8.8", "9.9.9.9"])
        #expect(throws: WebhookTarget.Problem.self) { try target.addresses(among: [[8, 8, 8, 8], [127, 0, 0, 1]]) }
        #expect(throws: WebhookTarget.Problem.self) { try target.addresses(among: []) }
        #expect(try WebhookTarget(url: "http://localhost/").addresses(among: [[127, 0, 0, 1]]).first?.port == 80)
    }

    @Test(
        "IPv4-in-IPv6 and site-local addresses are rejected, both as literals and when resolved",
        arguments: [
            ("[::7f00:1]", "IPv4-compatible"), ("[::10.0.0.1]", "IPv4-compatible"), ("[::2]", "IPv4-compatible"),
            ("[::8.8.8.8]", "IPv4-compatible"), ("[::ffff:0:10.0.0.1]", "IPv4-translated"),
            ("[::ffff:0:808:808]", "IPv4-translated"), ("[fec0::1]", "private (site-local)"),
            ("[feff::1]", "private (site-local)"), ("[64:ff9b:1::808:808]", "locally translated"),
            ("[::]", "unspecified"), ("[::ffff:10.0.0.1]", "private"), ("[64:ff9b::a00:1]", "private"),
            ("[febf::1]", "link-local"),
        ])
    func insideIPv6(_ host: String, _ kind: String) throws {
        #expect(
            WebhookURL.problem("https://\(host)/") == "url points to a \(kind) address, which webhooks may not use")
        let bytes = try #require(IPAddress.v6(String(host.dropFirst().dropLast())))
        #expect(WebhookURL.refusal(of: bytes, allowsLoopback: true) == kind)
    }

    @Test(
        "addresses reserved for benchmarks, documentation and protocols are rejected",
        arguments: [
            ("198.18.0.1", "test network"), ("198.19.255.255", "test network"), ("192.0.2.9", "test network"),
            ("198.51.100.1", "test network"), ("203.0.113.200", "test network"), ("192.0.0.8", "reserved"),
            ("192.88.99.1", "reserved"), ("[2001:db8::1]", "test network"), ("[3fff:fff::1]", "test network"),
            ("[::ffff:198.18.0.1]", "test network"), ("[2002:c612:1::1]", "test network"),
            ("[2001::1]", "reserved"), ("[2001:2::1]", "reserved"), ("[100::1]", "reserved"),
            ("[5f00::1]", "reserved"),
        ])
    func reservedAddresses(_ host: String, _ kind: String) throws {
        #expect(
            WebhookURL.problem("https://\(host)/") == "url points to a \(kind) address, which webhooks may not use")
        let bytes = try #require(IPAddress.v4(host) ?? IPAddress.v6(String(host.dropFirst().dropLast())))
        #expect(WebhookURL.refusal(of: bytes, allowsLoopback: true) == kind)
    }

    @Test(
        "addresses adjacent to the reserved networks are accepted",
        arguments: [
            "198.17.255.255", "198.20.0.0", "192.0.1.1", "192.0.3.1", "198.51.99.1", "203.0.112.1", "192.88.98.1",
            "[2001:200::1]", "[2001:db7::1]", "[3fff:1000::1]", "[2a00:1450::1]",
        ])
    func neighbours(_ host: String) { #expect(WebhookURL.problem("https://\(host)/") == nil) }

    @Test("IPv6 loopback and global addresses are accepted")
    func allowedIPv6() {
        #expect(WebhookURL.problem("http://[::1]/") == nil)
        #expect(WebhookURL.problem("https://[2606:4700::1111]/") == nil)
        #expect(WebhookURL.problem("https://[::ffff:8.8.8.8]/") == nil)
    }

    @Test(
        "the port is read after the host, never from inside an IPv6 address or the path",
        arguments: [
            ("http://[::1]", 80), ("https://[::1]/", 443), ("https://[2606:4700::1111]/x:9", 443),
            ("http://[::1]:8080/", 8_080), ("https://[2606:4700::1111]:8443", 8_443),
            ("http://localhost:9000/x", 9_000),
            ("http://127.0.0.1", 80), ("https://example.com/a:77?b=:5", 443), ("https://example.com./", 443),
        ])
    func ports(_ url: String, _ port: Int) throws {
        #expect(try WebhookTarget(url: url).port == port)
    }

    @Test("a URL is split into host, port, path and scheme")
    func parts() throws {
        let target = try WebhookTarget(url: "https://Example.com:8443/a?b=c#d")
        #expect(target.host == "example.com" && target.port == 8_443 && target.path == "/a?b=c" && target.isTLS)
        let plain = try WebhookTarget(url: "http://[::1]:80")
        #expect(plain.host == "[::1]" && plain.port == 80 && plain.path == "/" && !plain.isTLS)
        let address = try plain.addresses(among: [try #require(plain.literal)]).first
        #expect(address?.port == 80 && address?.ipAddress == "::1")
    }

    @Test("a subscription accepts a non-ASCII namespace, but a client's URL is still validated")
    func namespaceOnly() async throws {
        let contract = try APIFixture()
        let made = await contract.send(
            "POST", "/api/v1/subscriptions", json: #"{"namespace":"büro/größe","agent_id":"bob"}"#)
        #expect(made.status == 201, "\(made.text)")
        #expect(made.json["namespace"] == "büro/größe" && made.json["url"] == "http://localhost/_ns/bob/büro/größe")
        let removed = await contract.send(
            "DELETE", "/api/v1/subscriptions?agent_id=bob&namespace=b%C3%BCro/gr%C3%B6%C3%9Fe")
        #expect(removed.json["removed"] == true)
        let given = await contract.send(
            "POST", "/api/v1/subscriptions", json: #"{"url":"http://localhost/_ns/bob/büro","namespace":"büro"}"#)
        #expect(given.errorText == "url contains invalid characters")
    }
}
