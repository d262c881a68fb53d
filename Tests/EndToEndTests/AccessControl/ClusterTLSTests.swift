import Client
import ClusterTools
import Foundation
import JSON
import TestFiles
import TestSupport
import Testing

/// Certificate operations on a cluster: creation, rollout, renewal, damaged files and joining.
@Suite(.serialized, .timeLimit(.minutes(3))) struct ClusterTLSTests {
    @discardableResult
    private func run(_ words: String, _ fixture: ProcessFixture, code: Int32 = 0) async throws -> String {
        let process = try fixture.mneme(words)
        #expect(await process.ended() == .code(code), "\(words): \(process.text)")
        return process.text
    }

    private func client(_ node: Int, _ fixture: ProcessFixture) -> MemoryClient {
        let trust = ClientTrust.directory(fixture.path + "/mneme-certs/client-admin")
        return MemoryClient(
            endpoints: [Endpoint(host: "localhost", port: fixture.port(node), trust: trust)],
            options: ClientOptions(givesUpWhenNobodyListens: false))
    }

    private func curl(_ words: String, _ fixture: ProcessFixture) async throws -> Tool {
        try await Tool.run("curl", ["-sS", "--noproxy", "*"] + words.components(separatedBy: " "), in: fixture.path)
    }

    @Test func `a cluster enables TLS node by node and lists the remaining plaintext connections`() async throws {
        try await ProcessFixture.run { fixture in
            let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            var nodes = try (1...3).map { try fixture.serve($0, "--no-embeddings --node-id \($0) \(peers)") }
            for node in 1...3 { try await fixture.store(through: node) }
            try await run("certs create --nodes a,b,c", fixture)
            func restart(_ node: Int, _ words: String) async throws {
                nodes[node - 1].child.send(SIGTERM)
                #expect(await nodes[node - 1].ended() == .code(0))
                nodes[node - 1] = try fixture.serve(node, "--no-embeddings --certs mneme-certs/node-\(node) \(words)")
                _ = try await client(node, fixture).store(StoreRequest(title: "t", content: "c"))
            }
            let status = "cluster status --certs mneme-certs --endpoints \(fixture.http(1))"
            for (node, left) in zip(1...3, ["node 2, node 3, ", "node 3, ", ""]) {
                try await restart(node, "--allow-plain all")
                for any in 1...3 { try await fixture.store(through: any) }
                try await waitUntil("'\(left)' named") {
                    try await run(status, fixture).contains("  \(left)127.0.0.1 (")
                }
            }
            for node in 1...3 { try await restart(node, "") }
            let table = try await run(status, fixture)
            #expect(table.contains("required  required  364") && table.contains("  none"))
            let plain = try await run("store -T t -c c --endpoints \(fixture.http(1))", fixture, code: 1)
            #expect(plain.contains("https://") && !plain.contains("may or may not"))
        }
    }

    @Test func `a colon in a client name is replaced in its directory name so that curl can use it`() async throws {
        try await ProcessFixture.run { fixture in
            try await run("certs create --clients ai:planner", fixture)
            #expect(FileManager.default.fileExists(atPath: fixture.path + "/mneme-certs/client-ai+planner/tls.crt"))
        }
    }

    @Test func `nodes join by certificate, load renewed ones and keep them when the files are invalid`() async throws {
        try await ProcessFixture.run { fixture in
            try await run("certs create --nodes a,7=b --days 10", fixture)
            let common = "--no-embeddings --require-client-cert --certs mneme-certs/node-"
            let first = try fixture.serve(1, "\(common)1 --raft-port \(fixture.raftPort(1))")
            let note = StoreRequest(title: "t", content: "c")
            _ = try await client(1, fixture).store(note)
            let join = "\(common)7 --raft-port \(fixture.raftPort(2)) --join \(fixture.http(1))"
            #expect(try await run("serve --port 0 \(join) --node-id 8", fixture, code: 1).contains("is not for node 8"))
            try fixture.serve(2, join)
            _ = try await client(2, fixture).store(note)
            #expect(try await client(1, fixture).members().members.map(\.id) == [1, 7])
            try await waitUntil("a warning of the expiry") {
                first.text.contains("node-1/tls.crt expires in 9 days")
            }

            let bare = "--cacert mneme-certs/ca.crt https://\(fixture.http(1))/metrics"
            #expect(try await curl(bare, fixture).status != 0)
            let refused = try await run(
                "store -T t -c c --certs mneme-certs --endpoints \(fixture.http(1))", fixture, code: 1)
            #expect(refused.contains("requires a client certificate") && !refused.contains("may or may not"))
            func metric(_ name: String, is value: Int) async throws {
                let own = "--cert mneme-certs/client-admin/tls.crt --key mneme-certs/client-admin/tls.key"
                try await waitUntil("\(name) is \(value)") {
                    let text = try await curl("\(own) \(bare)", fixture).output
                    return ["nodes", "clients"].allSatisfy {
                        text.contains("\(name){node=\"1\",use=\"\($0)\"} \(value)\n")
                    }
                }
            }
            // This exceeds the validity of the CA certificate, so the CA has to be extended too.
            try await run("certs renew --days 5000", fixture)
            try await metric("expiry_days", is: 4_999)
            try FileManager.default.removeItem(atPath: fixture.path + "/mneme-certs/node-1/tls.key")
            try await metric("files_refused", is: 1)
            try await waitUntil("a warning") {
                first.text.contains("the previous TLS files: failed to read TLS key from")
            }
            _ = try await client(2, fixture).store(note)
            #expect(!first.text.contains("lost the connection"))
            first.child.send(SIGTERM)
            #expect(await first.ended() == .code(0))
            #expect(
                try await run("restore --from n1 --data-dir new --segment-bytes 9437184", fixture).contains("--certs"))
        }
    }

    @Test func `an appended CA is copied to new certificate directories and survives a renewal`() async throws {
        try await ProcessFixture.run { fixture in
            try await run("certs create --nodes a", fixture)
            try await run("certs create --nodes a --directory other", fixture)
            let second = try fixture.mneme(
                "certs create --nodes 2=b", before: "cat other/ca.crt >> mneme-certs/ca.crt; exec")
            #expect(await second.ended() == .code(0))
            try await run("certs renew --days 5000", fixture)
            for (file, count) in ["ca.crt": 2, "node-1/ca.crt": 1, "node-2/ca.crt": 2] {
                let text = try String(contentsOfFile: "\(fixture.path)/mneme-certs/\(file)", encoding: .utf8)
                #expect(text.components(separatedBy: "-----BEGIN").count == count + 1)
            }
        }
    }

    @Test func `certs create rejects bad names, overwrites nothing and passes openssl verify`() async throws {
        try await ProcessFixture.run { fixture in
            for words in ["--nodes 3", "--nodes 0=a", "--nodes a,1=b", "--clients ../x", "--nodes a --days 0", ""] {
                try await run("certs create \(words)", fixture, code: 2)
            }
            #expect(try await run("certs create --nodes a,b:9077", fixture, code: 1).contains("'b:9077'"))
            #expect(!FileManager.default.fileExists(atPath: fixture.path + "/mneme-certs"))
            try await run("certs create --nodes 'a.example+[fd00::1], b'", fixture)
            #expect(try await run("certs create --nodes c", fixture, code: 1).contains("already exists"))
            try await run("certs renew node-1", fixture)
            let check =
                "verify -x509_strict -verify_hostname a.example -verify_ip fd00::1 -CAfile ca.crt node-1/tls.crt"
            let verification = try await Tool.run(
                "openssl", check.components(separatedBy: " "), in: fixture.path + "/mneme-certs")
            #expect(verification.status == 0, "\(verification.errors)")
            for key in ["ca.key", "node-1/tls.key", "client-admin/tls.key"] {
                var info = stat()
                stat("\(fixture.path)/mneme-certs/\(key)", &info)
                #expect(info.st_mode & 0o777 == 0o600)
            }
        }
    }

    @Test func `certs changes no file unless it can write them all`() async throws {
        try await ProcessFixture.run { fixture in
            let key = fixture.path + "/mneme-certs/node-1/tls.key"
            for words in ["certs create --nodes a", "certs renew node-1"] {
                let old = FileManager.default.contents(atPath: key)
                // One block of 512 bytes holds a key, but no certificate.
                let cramped = try fixture.mneme(words, before: "ulimit -f 1; exec")
                #expect(await cramped.ended() == .code(1))
                #expect(FileManager.default.contents(atPath: key) == old)
                try await run(words, fixture)
            }
        }
    }

    @Test func `a browser can read memories only under an allowed host name`() async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(1, "--no-embeddings --allow-host mine.example")
            try await fixture.store(through: 1)
            for (host, text) in ["mine.example": "\"title\"", "other.example": "--allow-host other.example"] {
                let reply = try await curl("-A Mozilla/5.0 -H Host:\(host) \(fixture.http(1))/api/v1/memories", fixture)
                #expect(reply.output.contains(text))
            }
        }
    }
}
