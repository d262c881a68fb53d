import NIOCore
import TestFiles
import Testing

@testable import TLS

/// Tests interoperability with curl, the OpenSSL tools and Python, as both client and server.
@Suite("TLS interoperability")
struct InteroperationTests {
    private static let body = String(repeating: "0123456789", count: 100_000)

    /// Implements just enough HTTP for curl, and echoes any other text.
    @Sendable private static func respond(_ context: ChannelHandlerContext, _ text: String) {
        guard text.hasPrefix("GET ") else {
            return context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
        }
        let head = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
        context.writeAndFlush(NIOAny(ByteBuffer(string: head + body)), promise: nil)
        context.close(mode: .output, promise: nil)
    }

    @Test("curl receives a complete response that is delimited by closing the connection", arguments: ["1.2", "1.3"])
    func curl(_ version: String) async throws {
        let made = try await TestCertificates.made()
        let transcripts = try await Sockets.serve(Sockets.server(), answer: Self.respond) { port in
            let arguments = [
                "-sS", "--cacert", made.authority, "--tlsv\(version)", "--tls-max", version, "--noproxy", "*",
            ]
            for host in ["localhost", "127.0.0.1"] {
                let got = try await Tool.run("curl", arguments + ["https://\(host):\(port)/"])
                #expect(got.status == 0 && got.output == Self.body, "\(got.status) \(got.errors)")
            }
            let wrong = try await Tool.run(
                "curl", arguments + ["--resolve", "other.test:\(port):127.0.0.1", "https://other.test:\(port)/"])
            #expect(wrong.status == 60, "\(wrong.errors)")
            let plain = try await Tool.run("curl", ["-sS", "--noproxy", "*", "http://127.0.0.1:\(port)/"])
            #expect(plain.status != 0)
        }
        #expect(transcripts[0].version == "TLSv\(version)")
        #expect(transcripts[3].errors == ["\(TLSError.plainHTTP)"])
    }

    @Test("s_client verifies this server and receives its echo", arguments: ["1_2", "1_3"])
    func openSSLClient(_ version: String) async throws {
        let made = try await TestCertificates.made()
        let transcripts = try await Sockets.serve(
            Sockets.server(),
            answer: { context, text in
                Self.respond(context, text)
                if text.contains("bye") { context.close(promise: nil) }
            }
        ) { port in
            let result = try await Tool.run(
                "openssl",
                [
                    "s_client", "-connect", "127.0.0.1:\(port)", "-CAfile", made.authority, "-verify_return_error",
                    "-verify_hostname", "localhost", "-tls\(version)", "-quiet",
                ], input: "good bye\n")
            #expect(result.output == "good bye\n", "\(result.errors)")
        }
        #expect(transcripts.map(\.text) == ["good bye\n"])
    }

    @Test("a Python client receives its echo and shuts down cleanly, with both TLS versions")
    func pythonClient() async throws {
        let made = try await TestCertificates.made()
        let script = try made.write(
            """
            import socket, ssl, sys
            port, authority, version = int(sys.argv[1]), sys.argv[2], sys.argv[3]
            context = ssl.create_default_context(cafile=authority)
            context.maximum_version = context.minimum_version = getattr(ssl.TLSVersion, version)
            with socket.create_connection(("127.0.0.1", port)) as plain:
                with context.wrap_socket(plain, server_hostname="localhost") as private:
                    sent = b"x" * 300000
                    private.sendall(sent)
                    got = b""
                    while len(got) < len(sent): got += private.recv(1000)
                    print(private.version(), got == sent)
                    private.unwrap()
            """, to: "client.py")
        let transcripts = try await Sockets.serve(Sockets.server(), answer: Self.respond) { port in
            for version in ["TLSv1_2", "TLSv1_3"] {
                let result = try await Tool.run("python3", [script, "\(port)", made.authority, version])
                #expect(result.output == "\(version.replacing("_", with: ".")) True\n", "\(result.errors)")
            }
        }
        #expect(transcripts.map(\.errors) == [[], []])
    }

    @Test("sessions are never resumed, so a client cannot bypass the allowlist")
    func noResumption() async throws {
        let made = try await TestCertificates.made()
        let script = try made.write(
            """
            import socket, ssl, sys
            port, authority, certificate, key, version = sys.argv[1:]
            context = ssl.create_default_context(cafile=authority)
            context.load_cert_chain(certificate, key)
            context.maximum_version = getattr(ssl.TLSVersion, version)
            session = None
            for _ in range(2):
                with socket.create_connection(("127.0.0.1", int(port))) as plain:
                    with context.wrap_socket(plain, server_hostname="localhost", session=session) as private:
                        private.sendall(b"x")
                        print(private.recv(1), private.session_reused)
                        session = private.session
            """, to: "again.py")
        let list = try await CertificateAllowlist(parsing: made.fingerprint(of: made.client))
        let tls = try TLSContext.server(
            certificateFile: made.server.certificate, keyFile: made.server.key, allowlist: list)
        _ = try await Sockets.serve(tls, answer: Self.respond) { port in
            for version in ["TLSv1_2", "TLSv1_3"] {
                let result = try await Tool.run(
                    "python3",
                    [script, "\(port)", made.authority, made.client.certificate, made.client.key, version])
                #expect(result.output == "b'x' False\nb'x' False\n", "\(version) \(result.errors)")
            }
        }
    }

    @Test("s_server is verified, and its whole page is received", arguments: ["1_2", "1_3"])
    func openSSLServer(_ version: String) async throws {
        let made = try await TestCertificates.made()
        let server = try RunningTool(
            "openssl",
            [
                "s_server", "-accept", "127.0.0.1:0", "-cert", made.server.certificate, "-key", made.server.key, "-www",
                "-tls\(version)",
            ])
        let port = try await server.port(after: "ACCEPT")
        let transcript = try await Sockets.call(port: port, Sockets.client(), sending: "GET / HTTP/1.0\r\n\r\n")
        #expect(transcript.version == "TLSv\(version.replacing("_", with: "."))")
        #expect(
            transcript.text.contains("</HTML>") || transcript.text.contains("</html>"), "\(transcript.text.suffix(200))"
        )
        let wrong = try await Sockets.call(port: port, Sockets.client(), host: "other.test")
        #expect(wrong.errors == ["\(TLSError.wrongHost("other.test"))"])
    }

    @Test("a Python server gives a full response, a truncated one, or requires a client certificate")
    func pythonServer() async throws {
        let made = try await TestCertificates.made()
        let script = try made.write(
            """
            import socket, ssl, sys
            certificate, key, authority, version, way = sys.argv[1:]
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate, key)
            context.maximum_version = getattr(ssl.TLSVersion, version)
            if way == "judge":
                context.verify_mode = ssl.CERT_REQUIRED
                context.load_verify_locations(authority)
            listener = socket.create_server(("127.0.0.1", 0))
            print("port:%d" % listener.getsockname()[1], flush=True)
            while True:
                plain, _ = listener.accept()
                try:
                    private = context.wrap_socket(plain, server_side=True)
                    private.recv(100)
                    private.sendall(b"HTTP/1.1 200 OK\\r\\n\\r\\nall of it")
                    if way != "cut": private.unwrap()
                    private.close()
                except (ssl.SSLError, OSError): plain.close()
            """, to: "server.py")
        for version in ["TLSv1_2", "TLSv1_3"] {
            for way in ["whole", "cut", "judge"] {
                let server = try RunningTool(
                    "python3",
                    [script, made.server.certificate, made.server.key, made.stranger.certificate, version, way])
                let port = try await server.port(after: "port")
                let transcript = try await Sockets.call(
                    port: port, Sockets.client(presenting: way == "judge" ? \.stranger : nil), sending: "GET /")
                #expect(transcript.text.hasSuffix("all of it"), "\(version) \(way) \(transcript.errors)")
                #expect(transcript.errors == (way == "cut" ? ["\(TLSError.truncated)"] : []), "\(version) \(way)")
                guard way == "judge" else { continue }
                let refused = try await Sockets.call(port: port, Sockets.client(), sending: "GET /")
                #expect(refused.text.isEmpty && refused.errors.first?.contains("refused") == true, "\(refused)")
            }
        }
    }
}
