import Client
import ClusterTools
import Foundation
import JSON
import TestCertificates
import Testing

/// Certificates as an operator meets them: made, put into a running cluster, renewed, damaged and joined with.
@Suite(.serialized, .timeLimit(.minutes(3))) struct ClusterTLSTests {
    @discardableResult
    private func run(_ words: String, _ yard: Yard, code: Int32 = 0) async throws -> String {
        let process = try yard.mneme(words)
        #expect(await process.ended() == .code(code), "\(words): \(process.text)")
        return process.text
    }

    private func client(_ node: Int, _ yard: Yard) -> MemoryClient {
        let trust = ClientTrust.directory(yard.path + "/mneme-certs/client-admin")
        return MemoryClient(
            endpoints: [Endpoint(host: "localhost", port: yard.port(node), trust: trust)],
            options: ClientOptions(givesUpWhenNobodyListens: false))
    }

    private func curl(_ words: String, _ yard: Yard) async throws -> Tool {
        try await Tool.run("curl", ["-sS", "--noproxy", "*"] + words.components(separatedBy: " "), in: yard.path)
    }

    @Test func `a plain cluster takes on TLS node by node, and says who still comes without`() async throws {
        try await Yard.run { yard in
            let peers = (1...3).map { "--peer \($0)=\(yard.raft($0))" }.joined(separator: " ")
            var nodes = try (1...3).map { try yard.serve($0, "--no-embeddings --node-id \($0) \(peers)") }
            for node in 1...3 { try await yard.store(through: node) }
            try await run("certs create --nodes a,b,c", yard)
            func restart(_ node: Int, _ words: String) async throws {
                nodes[node - 1].child.send(SIGTERM)
                #expect(await nodes[node - 1].ended() == .code(0))
                nodes[node - 1] = try yard.serve(node, "--no-embeddings --certs mneme-certs/node-\(node) \(words)")
                _ = try await client(node, yard).store(StoreRequest(title: "t", content: "c"))
            }
            let status = "cluster status --certs mneme-certs --endpoints \(yard.http(1))"
            for (node, left) in zip(1...3, ["node 2, node 3, ", "node 3, ", ""]) {
                try await restart(node, "--allow-plain all")
                for any in 1...3 { try await yard.store(through: any) }
                try await yard.until("'\(left)' named") { try await run(status, yard).contains("  \(left)127.0.0.1 (") }
            }
            for node in 1...3 { try await restart(node, "") }
            let table = try await run(status, yard)
            #expect(table.contains("required  required  364") && table.contains("nobody"))
            let plain = try await run("store -T t -c c --endpoints \(yard.http(1))", yard, code: 1)
            #expect(plain.contains("https://") && !plain.contains("may or may not"))
        }
    }

    @Test func `curl can use the directory of a client with a colon in its name`() async throws {
        try await Yard.run { yard in
            try await run("certs create --clients ai:planner", yard)
            #expect(FileManager.default.fileExists(atPath: yard.path + "/mneme-certs/client-ai+planner/tls.crt"))
        }
    }

    @Test func `nodes join by their certificates, take renewed ones and keep them beside bad ones`() async throws {
        try await Yard.run { yard in
            try await run("certs create --nodes a,7=b --days 10", yard)
            let common = "--no-embeddings --require-client-cert --certs mneme-certs/node-"
            let first = try yard.serve(1, "\(common)1 --raft-port \(yard.raftPort(1))")
            let note = StoreRequest(title: "t", content: "c")
            _ = try await client(1, yard).store(note)
            let join = "\(common)7 --raft-port \(yard.raftPort(2)) --join \(yard.http(1))"
            #expect(try await run("serve --port 0 \(join) --node-id 8", yard, code: 1).contains("is not for node 8"))
            try yard.serve(2, join)
            _ = try await client(2, yard).store(note)
            #expect(try await client(1, yard).members().members.map(\.id) == [1, 7])
            try await yard.until("a warning of the expiry") { first.text.contains("node-1/tls.crt expires in 9 days") }

            let bare = "--cacert mneme-certs/ca.crt https://\(yard.http(1))/metrics"
            #expect(try await curl(bare, yard).status != 0)
            let refused = try await run(
                "store -T t -c c --certs mneme-certs --endpoints \(yard.http(1))", yard, code: 1)
            #expect(refused.contains("wants to see a certificate") && !refused.contains("may or may not"))
            func metric(_ name: String, is value: Int) async throws {
                let own = "--cert mneme-certs/client-admin/tls.crt --key mneme-certs/client-admin/tls.key"
                try await yard.until("\(name) is \(value)") {
                    let text = try await curl("\(own) \(bare)", yard).output
                    return ["nodes", "clients"].allSatisfy {
                        text.contains("\(name){node=\"1\",use=\"\($0)\"} \(value)\n")
                    }
                }
            }
            // This is beyond the life of the authority, which has to be extended.
            try await run("certs renew --days 5000", yard)
            try await metric("expiry_days", is: 4_999)
            try FileManager.default.removeItem(atPath: yard.path + "/mneme-certs/node-1/tls.key")
            try await metric("files_refused", is: 1)
            try await yard.until("a warning") { first.text.contains("that it had: failed to read TLS key from") }
            _ = try await client(2, yard).store(note)
            #expect(!first.text.contains("lost the connection"))
            first.child.send(SIGTERM)
            #expect(await first.ended() == .code(0))
            #expect(try await run("restore --from n1 --data-dir new --segment-bytes 9437184", yard).contains("--certs"))
        }
    }

    @Test func `an appended authority reaches new holders and outlasts a renewal`() async throws {
        try await Yard.run { yard in
            try await run("certs create --nodes a", yard)
            try await run("certs create --nodes a --directory other", yard)
            let second = try yard.mneme(
                "certs create --nodes 2=b", before: "cat other/ca.crt >> mneme-certs/ca.crt; exec")
            #expect(await second.ended() == .code(0))
            try await run("certs renew --days 5000", yard)
            for (file, count) in ["ca.crt": 2, "node-1/ca.crt": 1, "node-2/ca.crt": 2] {
                let text = try String(contentsOfFile: "\(yard.path)/mneme-certs/\(file)", encoding: .utf8)
                #expect(text.components(separatedBy: "-----BEGIN").count == count + 1)
            }
        }
    }

    @Test func `certs create refuses bad names without a trace, replaces nothing, and pleases openssl`() async throws {
        try await Yard.run { yard in
            for words in ["--nodes 3", "--nodes 0=a", "--nodes a,1=b", "--clients ../x", "--nodes a --days 0", ""] {
                try await run("certs create \(words)", yard, code: 2)
            }
            #expect(try await run("certs create --nodes a,b:9077", yard, code: 1).contains("'b:9077'"))
            #expect(!FileManager.default.fileExists(atPath: yard.path + "/mneme-certs"))
            try await run("certs create --nodes 'a.example+[fd00::1], b'", yard)
            #expect(try await run("certs create --nodes c", yard, code: 1).contains("exists already"))
            try await run("certs renew node-1", yard)
            let check =
                "verify -x509_strict -verify_hostname a.example -verify_ip fd00::1 -CAfile ca.crt node-1/tls.crt"
            let verdict = try await Tool.run(
                "openssl", check.components(separatedBy: " "), in: yard.path + "/mneme-certs")
            #expect(verdict.status == 0, "\(verdict.errors)")
            for key in ["ca.key", "node-1/tls.key", "client-admin/tls.key"] {
                var facts = stat()
                stat("\(yard.path)/mneme-certs/\(key)", &facts)
                #expect(facts.st_mode & 0o777 == 0o600)
            }
        }
    }

    @Test func `certs changes no file unless it can write them all`() async throws {
        try await Yard.run { yard in
            let key = yard.path + "/mneme-certs/node-1/tls.key"
            for words in ["certs create --nodes a", "certs renew node-1"] {
                let old = FileManager.default.contents(atPath: key)
                // One block of 512 bytes holds a key, but no certificate.
                let cramped = try yard.mneme(words, before: "ulimit -f 1; exec")
                #expect(await cramped.ended() == .code(1))
                #expect(FileManager.default.contents(atPath: key) == old)
                try await run(words, yard)
            }
        }
    }

    @Test func `a browser reads memories only under a name that is allowed`() async throws {
        try await Yard.run { yard in
            try yard.serve(1, "--no-embeddings --allow-host mine.example")
            try await yard.store(through: 1)
            for (host, text) in ["mine.example": "\"title\"", "other.example": "--allow-host other.example"] {
                let answer = try await curl("-A Mozilla/5.0 -H Host:\(host) \(yard.http(1))/api/v1/memories", yard)
                #expect(answer.output.contains(text))
            }
        }
    }
}
