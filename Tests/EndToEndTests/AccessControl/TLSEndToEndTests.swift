import Client
import ClusterTools
import Foundation
import TestFiles
import Testing

/// `mneme serve` with a certificate and a client allowlist, tested with `curl`.
@Suite(.serialized) struct TLSEndToEndTests {
    @Test func `a node accepts TLS clients only if they are on its allowlist`() async throws {
        let made = try await TestCertificates.made()
        let list = try await made.write("# curl\r\n\(made.fingerprint(of: made.client))\r\n", to: "clients.list")
        try await TestDirectory.use { root in
            let node = try await SingleNode.start(
                data: root + "/data", output: root + "/node.log",
                [
                    "--tls-cert", made.server.certificate, "--tls-key", made.server.key, "--mtls-allowlist", list,
                    "--segment-bytes", "16777216",
                ])
            let port = node.client.endpoints[0].port
            let url = "https://localhost:\(port)/api/v1/memories"
            let common = ["-sS", "--noproxy", "*", "--cacert", made.authority]
            let certificate = ["--cert", made.client.certificate, "--key", made.client.key]
            let stored = try await Tool.run(
                "curl",
                common + certificate + [
                    "-H", "Content-Type: application/json", "-d", #"{"title":"t","content":"c"}"#, url,
                ])
            #expect(stored.output.contains(#""title":"t""#), "\(stored.errors)")
            let refused = try await Tool.run("curl", common + [url])
            #expect(refused.status != 0 && refused.output.isEmpty)
            await node.stop()
            let log = try String(contentsOfFile: root + "/node.log", encoding: .utf8)
            #expect(log.contains("a client certificate is required, but none was presented"), "\(log)")
        }
    }

    @Test func `a node runs without system CA certificates, and its https webhooks fail with a reason`() async throws {
        let made = try await TestCertificates.made()
        try await TestDirectory.use { root in
            let subscriber = try await SingleNode.start(
                data: root + "/subscriber", output: root + "/subscriber.log",
                [
                    "--tls-cert", made.server.certificate, "--tls-key", made.server.key, "--segment-bytes", "16777216",
                ])
            let node = try await SingleNode.start(
                data: root + "/data", output: root + "/node.log",
                environment: ["SSL_CERT_FILE": "/none", "SSL_CERT_DIR": "/nowhere"], ["--segment-bytes", "16777216"])
            let url = "https://localhost:\(subscriber.client.endpoints[0].port)/hook"
            let made = try await node.client.sendOnce(
                ClientRequest(
                    method: "POST", target: "/api/v1/subscriptions",
                    headers: [.init("Content-Type", "application/json")], body: Array(#"{"url":"\#(url)"}"#.utf8)),
                to: 0, timeoutMilliseconds: 20_000)
            #expect(made.response.status == 201, "\(made.response.bodyText)")
            _ = try await node.store("told to nobody")
            let deadline = ContinuousClock.now + .seconds(30)
            var log = ""
            while !log.contains("no CA certificates in /none or /nowhere"),
                ContinuousClock.now < deadline
            {
                try await Task.sleep(for: .milliseconds(50))
                log = try String(contentsOfFile: root + "/node.log", encoding: .utf8)
            }
            #expect(log.contains("no CA certificates in /none or /nowhere"), "\(log)")
            await node.stop()
            await subscriber.stop()
        }
    }

    @Test func `a mismatched certificate and key prevent a start, and nothing is written`() async throws {
        let made = try await TestCertificates.made()
        try await TestDirectory.use { root in
            let ending = try await SingleNode.runUntilExit(
                data: root + "/data", output: root + "/node.log",
                ["--tls-cert", made.server.certificate, "--tls-key", made.client.key])
            #expect(ending.exit == .code(78) && ending.text.contains("does not match TLS cert"), "\(ending.text)")
            #expect(!FileManager.default.fileExists(atPath: root + "/data"))
            let alone = try await SingleNode.runUntilExit(
                data: root + "/data", output: root + "/alone.log", ["--tls-cert", made.server.certificate])
            #expect(alone.text.contains("--tls-cert requires --tls-key"), "\(alone.text)")
        }
    }
}
