import NIOCore
import NIOEmbedded
import TestFiles
import Testing

@testable import TLS

/// Tests how a client verifies a server and how a server authenticates a client.
@Suite("TLS identity")
struct IdentityTests {
    private enum Outcome: Equatable {
        case trusted
        case refused(TLSError)
    }

    private static func outcome(_ pair: Pair) throws -> Outcome {
        defer { pair.end() }
        try pair.transferBytes()
        if let error = pair.atClient.tlsErrors.first {
            // The server sees the error too, because the alert is sent before the connection is closed.
            guard case .refused? = pair.atServer.tlsErrors.first else {
                Issue.record("the server received no alert: \(pair.atServer.errors)")
                return .refused(error)
            }
            return .refused(error)
        }
        #expect(pair.atClient.established != nil)
        return .trusted
    }

    @Test("a host name matches only DNS entries of the certificate, and an IP address only IP entries")
    func names() async throws {
        typealias Kind = KeyPath<TestCertificates, TestCertificates.Pair>
        let cases: [(Kind, trusted: [String], refused: [String])] = [
            (
                \.server, ["localhost", "LocalHost", "localhost.", "a.example.com", "127.0.0.1", "::1", "[::1]"],
                ["example.com", "a.b.example.com", "local", "127.0.0.2", "::2", "localhost.example.org"]
            ),
            (\.namesOnly, ["localhost"], ["127.0.0.1", "::1"]),
            (\.addressOnly, ["127.0.0.1"], ["localhost", "::1", "::ffff:127.0.0.1"]),
        ]
        for (kind, trusted, refused) in cases {
            for host in trusted {
                #expect(try await Self.outcome(Pair.make(kind, host: host)) == .trusted, "\(host)")
            }
            for host in refused {
                #expect(try await Self.outcome(Pair.make(kind, host: host)) == .refused(.wrongHost(host)), "\(host)")
            }
        }
    }

    @Test(
        "an invalid host is rejected before any byte is sent",
        arguments: ["", ".", ".example.com", "localhost\0.example.org", "a b", "[localhost]", "büro.example"])
    func noHost(_ host: String) async throws {
        let pair = try await Pair.make(host: host)
        defer { pair.end() }
        #expect(pair.atClient.tlsErrors == [.failed("'\(host)' is not a valid host name")])
        #expect(try pair.client.readOutbound(as: ByteBuffer.self) == nil)
    }

    @Test("SNI is sent for a host name, even one that begins with a digit, but not for an IP address")
    func serverNames() async throws {
        for (host, isSent) in [
            ("3scale.net", true), ("1.example.com", true), ("8.8.8.8", false), ("[2606:4700::1]", false),
        ] {
            let pair = try await Pair.make(host: host)
            defer { pair.end() }
            let hello = try #require(try pair.client.readOutbound(as: ByteBuffer.self))
            let bare = Array(host.utf8.filter { $0 != 0x5b && $0 != 0x5d })
            #expect(hello.readableBytesView.contains(sequence: bare) == isSent, "\(host)")
        }
    }

    @Test("an expired certificate, a self-signed one and an unknown CA give three different errors")
    func untrusted() async throws {
        #expect(try await Self.outcome(Pair.make(\.expired)) == .refused(.expired))
        #expect(try await Self.outcome(Pair.make(\.selfSigned)) == .refused(.selfSigned))
        let made = try await TestCertificates.made()
        let server = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key, allowlist: nil)
        let stranger = try Pair(
            server: server, client: .client(authorityFile: nil, certificateFile: nil, keyFile: nil))
        #expect(try Self.outcome(stranger) == .refused(.unknownAuthority))
        // A self-signed certificate is trusted if the client configures it as its CA.
        let own = try Pair(
            server: .server(
                certificateFile: made.selfSigned.certificate, keyFile: made.selfSigned.key, allowlist: nil),
            client: .client(authorityFile: made.selfSigned.certificate, certificateFile: nil, keyFile: nil))
        #expect(try Self.outcome(own) == .trusted)
    }

    @Test("an allowlist admits only listed clients, and the others get an alert", arguments: Pair.Version.allCases)
    func allowlist(_ version: Pair.Version) async throws {
        let made = try await TestCertificates.made()
        let fingerprint = try await made.fingerprint(of: made.client)
        let server = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key,
            allowlist: CertificateAllowlist(parsing: "sha256:\(fingerprint.lowercased())  # expired, and nobody minds"))
        func pair(_ presented: TestCertificates.Pair?) throws -> Pair {
            try Pair(
                server: server,
                client: .client(
                    authorityFile: made.authority, certificateFile: presented?.certificate, keyFile: presented?.key),
                version: version)
        }
        let listed = try pair(made.client)
        defer { listed.end() }
        listed.client.writeAndFlush(ByteBuffer(string: "in"), promise: nil)
        try listed.transferBytes()
        #expect(String(buffer: listed.atServer.received) == "in")
        let seen = try #require(listed.atServer.established?.clientFingerprint)
        #expect(
            seen.map { $0 < 16 ? "0" + String($0, radix: 16) : String($0, radix: 16) }.joined(separator: ":")
                == fingerprint.lowercased())

        let start = try await made.fingerprint(of: made.stranger).lowercased().filter { $0 != ":" }.prefix(12)
        for (presented, reason) in [
            (made.stranger, TLSError.notListed(fingerprint: String(start))), (nil, .noClientCertificate),
        ] {
            let refused = try pair(presented)
            defer { refused.end() }
            refused.client.writeAndFlush(ByteBuffer(string: "let me in"), promise: nil)
            try refused.transferBytes()
            #expect(refused.atServer.tlsErrors == [reason])
            #expect(refused.atServer.received.readableBytes == 0 && refused.atServer.established == nil)
            guard case .refused(let message)? = refused.atClient.tlsErrors.first else {
                Issue.record("the client received no alert: \(refused.atClient.errors)")
                continue
            }
            #expect(message.contains("certificate"), "\(message)")
        }
    }
}
