import NIOCore
import NIOEmbedded
import TestCertificates
import Testing

@testable import TLS

/// Whom a client believes, and whom a server lets in.
@Suite("TLS identity")
struct IdentityTests {
    private enum Outcome: Equatable {
        case trusted
        case refused(TLSError)
    }

    private static func outcome(_ pair: Pair) throws -> Outcome {
        defer { pair.end() }
        try pair.carry()
        if let error = pair.atClient.tlsErrors.first {
            // The server hears it too, because the alert is sent before the connection is closed.
            guard case .refused? = pair.atServer.tlsErrors.first else {
                Issue.record("the server was told nothing: \(pair.atServer.errors)")
                return .refused(error)
            }
            return .refused(error)
        }
        #expect(pair.atClient.established != nil)
        return .trusted
    }

    @Test("a name is found among the names, an address among the addresses, and nothing else will do")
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
        "what is no host at all is refused before a byte is sent",
        arguments: ["", ".", ".example.com", "localhost\0.example.org", "a b", "[localhost]", "büro.example"])
    func noHost(_ host: String) async throws {
        let pair = try await Pair.make(host: host)
        defer { pair.end() }
        #expect(pair.atClient.tlsErrors == [.failed("'\(host)' is no host name")])
        #expect(try pair.client.readOutbound(as: ByteBuffer.self) == nil)
    }

    @Test("an address is not sent along as a server's name; a name is, also one that begins with a digit")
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

    @Test("expired, signed by itself and signed by a stranger are three different answers")
    func untrusted() async throws {
        #expect(try await Self.outcome(Pair.make(\.expired)) == .refused(.expired))
        #expect(try await Self.outcome(Pair.make(\.selfSigned)) == .refused(.selfSigned))
        let made = try await TestCertificates.made()
        let server = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key, allowlist: nil)
        let stranger = try Pair(
            server: server, client: .client(authorityFile: nil, certificateFile: nil, keyFile: nil))
        #expect(try Self.outcome(stranger) == .refused(.unknownAuthority))
        // A certificate that is signed by itself is trusted by whoever names it.
        let own = try Pair(
            server: .server(
                certificateFile: made.selfSigned.certificate, keyFile: made.selfSigned.key, allowlist: nil),
            client: .client(authorityFile: made.selfSigned.certificate, certificateFile: nil, keyFile: nil))
        #expect(try Self.outcome(own) == .trusted)
    }

    @Test("with an allowlist only those on it enter, and the others are told why", arguments: Pair.Version.allCases)
    func allowlist(_ version: Pair.Version) async throws {
        let made = try await TestCertificates.made()
        let fingerprint = try await made.fingerprint(of: made.client)
        let server = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key,
            allowlist: CertificateAllowlist(parsing: "sha256:\(fingerprint.lowercased())  # expired, and nobody minds"))
        func pair(_ shown: TestCertificates.Pair?) throws -> Pair {
            try Pair(
                server: server,
                client: .client(
                    authorityFile: made.authority, certificateFile: shown?.certificate, keyFile: shown?.key),
                version: version)
        }
        let listed = try pair(made.client)
        defer { listed.end() }
        listed.client.writeAndFlush(ByteBuffer(string: "in"), promise: nil)
        try listed.carry()
        #expect(String(buffer: listed.atServer.received) == "in")
        let seen = try #require(listed.atServer.established?.clientFingerprint)
        #expect(
            seen.map { $0 < 16 ? "0" + String($0, radix: 16) : String($0, radix: 16) }.joined(separator: ":")
                == fingerprint.lowercased())

        let start = try await made.fingerprint(of: made.stranger).lowercased().filter { $0 != ":" }.prefix(12)
        for (shown, reason) in [
            (made.stranger, TLSError.notListed(fingerprint: String(start))), (nil, .noClientCertificate),
        ] {
            let refused = try pair(shown)
            defer { refused.end() }
            refused.client.writeAndFlush(ByteBuffer(string: "let me in"), promise: nil)
            try refused.carry()
            #expect(refused.atServer.tlsErrors == [reason])
            #expect(refused.atServer.received.readableBytes == 0 && refused.atServer.established == nil)
            guard case .refused(let words)? = refused.atClient.tlsErrors.first else {
                Issue.record("the client was told nothing: \(refused.atClient.errors)")
                continue
            }
            #expect(words.contains("certificate"), "\(words)")
        }
    }
}
