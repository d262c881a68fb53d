import Foundation
import NIOCore
import NIOPosix
import TLS
import TestFiles
import Testing

@testable import HTTPServer
@testable import Server

/// The HTTP listener with TLS: which clients are accepted or rejected, and that idle clients cannot block the node.
@Suite("TLS listener")
struct TLSListenerTests {
    /// Runs `body` against a TLS listener, then stops the listener while the connections that `body` opened are still
    /// open.
    private func withServer(allowlist: String? = nil, _ body: (Int) async throws -> Void) async throws {
        let made = try await TestCertificates.made()
        let tls = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key,
            allowlist: allowlist.map { text throws(TLSError) in try CertificateAllowlist(parsing: text) })
        let (ports, port) = AsyncStream.makeStream(of: Int.self)
        let server = HTTPServer(host: "127.0.0.1", port: 0, tls: tls, onBound: { port.yield($0) }) { request in
            APIResponse(status: 200, body: request.body.isEmpty ? Array("hello\n".utf8) : request.body)
        }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await server.run() }
            var iterator = ports.makeAsyncIterator()
            let bound = try #require(await iterator.next())
            do { try await body(bound) } catch {
                try await server.stop()
                throw error
            }
            let start = ContinuousClock.now
            try await server.stop()
            #expect(ContinuousClock.now - start < .seconds(8), "a client delayed the stop")
            try await group.waitForAll()
        }
    }

    private func curl(_ port: Int, _ arguments: [String]) async throws -> Tool {
        let made = try await TestCertificates.made()
        return try await Tool.run(
            "curl", ["-sS", "--noproxy", "*", "--cacert", made.authority] + arguments + ["https://localhost:\(port)/x"])
    }

    @Test("requests and large bodies are served, and silent clients delay neither other clients nor the stop")
    func served() async throws {
        try await withServer { port in
            var silent: [any Channel] = []
            for number in 0..<20 {
                let channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                    .connect(host: "127.0.0.1", port: port).get()
                // Half of the clients send the start of a ClientHello.
                if number % 2 == 0 { try await channel.writeAndFlush(ByteBuffer(bytes: [0x16, 3, 1, 2, 0, 1])).get() }
                silent.append(channel)
            }
            let made = try await TestCertificates.made()
            let body = String(repeating: "0123456789", count: 100_000)
            let file = try made.write(body, to: "body.txt")
            for version in ["1.2", "1.3"] {
                let arguments = ["--tlsv\(version)", "--tls-max", version]
                let got = try await curl(port, arguments + ["https://localhost:\(port)/again"])
                #expect(got.output == "hello\nhello\n", "\(got.errors)")
                let sent = try await curl(port, arguments + ["--data-binary", "@\(file)"])
                #expect(sent.output == body, "\(sent.errors)")
            }
            withExtendedLifetime(silent) {}
        }
    }

    @Test("with an allowlist, a client needs a listed certificate")
    func allowlist() async throws {
        let made = try await TestCertificates.made()
        try await withServer(allowlist: made.fingerprint(of: made.client)) { port in
            let listed = try await curl(port, ["--cert", made.client.certificate, "--key", made.client.key])
            #expect(listed.output == "hello\n", "\(listed.errors)")
            let stranger = try await curl(port, ["--cert", made.stranger.certificate, "--key", made.stranger.key])
            #expect(stranger.status != 0 && stranger.output.isEmpty)
            #expect(stranger.errors.contains("bad certificate"), "\(stranger.errors)")
            let anonymous = try await curl(port, [])
            #expect(anonymous.status != 0 && anonymous.output.isEmpty)
            #expect(anonymous.errors.contains("certificate required"), "\(anonymous.errors)")
        }
    }

    @Test(arguments: ListenerSecurity.PlainCallers.allCases, [false, true])
    func `plaintext clients cannot be allowed when client certificates are required`(
        callers: ListenerSecurity.PlainCallers, byList: Bool
    ) throws {
        var flags = ServeFlags(dataDirectory: "d", host: "127.0.0.1", port: 0)
        (flags.certificates, flags.plainCallers) = ("certs", callers)
        if byList { flags.mtlsAllowlist = "list" } else { flags.requiresClientCertificate = true }
        if callers == .nodes { return try flags.check() }
        #expect(throws: ServeConfiguration.Problem.self) { try flags.check() }
    }

    @Test(
        "the TLS flags must be given together",
        arguments: [
            (["c", nil, nil], "--tls-cert requires --tls-key"), ([nil, "k", nil], "--tls-key requires --tls-cert"),
            ([nil, nil, "a"], "--mtls-allowlist requires --tls-cert"), (["c", "k", nil], nil), (["c", "k", "a"], nil),
            ([nil, nil, nil], nil),
        ] as [([String?], String?)])
    func flags(_ files: [String?], _ problem: String?) throws {
        var flags = ServeFlags(dataDirectory: "d", host: "127.0.0.1", port: 0)
        flags.tlsCertificate = files[0]
        flags.tlsKey = files[1]
        flags.mtlsAllowlist = files[2]
        do throws(ServeConfiguration.Problem) {
            let security = try ServeConfiguration(flags: flags, bootstrap: nil).security
            #expect(problem == nil && security?.certificateFile == files[0] && security?.allowlistFile == files[2])
        } catch {
            #expect(error.description == problem && error.isUsage)
        }
    }
}
