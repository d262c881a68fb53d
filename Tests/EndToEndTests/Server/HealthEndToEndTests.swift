import Client
import Foundation
import JSON
import Posix
import TestFiles
import TestSupport
import Testing

/// The probes, and what the nodes and commands say about failed members.
@Suite(.serialized, .timeLimit(.minutes(3))) struct HealthEndToEndTests {
    private func run(_ words: String, _ fixture: ProcessFixture) async throws -> (isSuccess: Bool, text: String) {
        let process = try fixture.mneme(words)
        return (await process.ended() == .code(0), process.text)
    }

    /// Returns the body followed by the status, which is 000 if there was no response.
    private func curl(_ words: String, _ fixture: ProcessFixture) async throws -> String {
        let arguments = ["-s", "--noproxy", "*", "-w", "%{http_code}"] + words.components(separatedBy: " ")
        return try await Tool.run("curl", arguments, in: fixture.path).output
    }

    @Test func `a secured cluster reports a dead follower everywhere, and is not ready without a majority`()
        async throws
    {
        try await ProcessFixture.run { fixture in
            #expect(try await run("certs create --nodes a,b,c", fixture).isSuccess)
            let probePorts = [fixture.port(0), fixture.port(4), fixture.raftPort(4)]
            let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            func start(_ id: Int) throws -> MnemeProcess {
                let tls = "--certs mneme-certs/node-\(id) --require-client-cert"
                return try fixture.serve(id, "--no-embeddings \(tls) --probe-port \(probePorts[id - 1]) \(peers)")
            }
            func probe(_ id: Int, _ path: String) async throws -> String {
                try await curl("http://127.0.0.1:\(probePorts[id - 1])\(path)", fixture)
            }
            func command(_ words: String, _ ids: [Int]) async throws -> (isSuccess: Bool, text: String) {
                let endpoints = ids.map(fixture.http).joined(separator: ",")
                return try await run("\(words) --certs mneme-certs/client-admin --endpoints \(endpoints)", fixture)
            }
            var nodes = [try start(1)]
            try await waitUntil("the first node runs") { try await probe(1, "/livez").hasSuffix("200") }
            #expect(try await probe(1, "/readyz").hasSuffix(#""reason":"no_leader","status":"unavailable"}503"#))
            #expect(try await probe(1, "/cluster/v1/status").hasSuffix("404"))
            let anonymous = "--cacert mneme-certs/ca.crt https://\(fixture.http(1))"
            #expect(try await curl(anonymous + "/api/v1/memories", fixture) == "000")

            nodes += [try start(2), try start(3)]
            try await waitUntil("all is well") { try await command("cluster status --check", [1, 2, 3]).isSuccess }
            try await waitUntil("a probe passes") { try await probe(2, "/readyz").hasSuffix("200") }
            let status = try JSONValue.parse(Array(try await command("cluster status --json", [1]).text.utf8))
            let leader = status["nodes"]?.arrayValue?.first?["status"]?["leader_id"]?.integerValue ?? 1
            let (dead, follower) = (leader % 3 + 1, (leader + 1) % 3 + 1)
            nodes[dead - 1].child.send(SIGKILL)
            let summary = "node \(dead) is not responding; 2 of 3 voters are alive, and no more may fail"
            for id in [leader, follower] {
                try await waitUntil("node \(id) knows") {
                    let (isSuccess, text) = try await command("cluster status --check", [id])
                    return !isSuccess && text.contains("degraded: " + summary) && !text.contains("WARNING: node")
                }
            }
            let own = "--cert mneme-certs/client-admin/tls.crt --key mneme-certs/client-admin/tls.key"
            try await waitUntil("the follower's metrics agree") {
                let text = try await curl(
                    "\(own) --cacert mneme-certs/ca.crt https://\(fixture.http(follower))/metrics", fixture)
                return text.contains("mneme_cluster_member_alive{node=\"\(follower)\",member=\"\(dead)\"} 0\n")
                    && text.contains("mneme_cluster_failures_tolerated{node=\"\(follower)\"} 0.0\n")
            }
            try await waitUntil("the doctor has one finding") {
                let json = try JSONValue.parse(Array(try await command("doctor --json", [1, 2, 3]).text.utf8))
                let found = (json["findings"]?.arrayValue ?? []).filter {
                    $0["level"] != "ok" && ["node", "cluster", "certificate"].contains($0["check"]?.stringValue ?? "")
                }
                return found.count == 1 && found[0].text.contains(summary)
            }

            nodes[follower - 1].child.send(SIGKILL)
            try await waitUntil("the probe fails") { try await probe(leader, "/readyz").contains("no_leader") }
            #expect(try await probe(leader, "/livez").hasSuffix("200"))
            for words in ["list", "store -T t -c c"] {
                try await waitUntil("\(words) gives the reason") {
                    try await command("\(words) --timeout 1", [leader]).text.contains("no leader is known")
                }
            }
        }
    }

    @Test func `a stopping node is not ready, and serves until its delay is over`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(1, "--no-embeddings --shutdown-delay 300")
            let url = "http://\(fixture.http(1))/readyz"
            try await waitUntil("ready") { try await curl(url, fixture).hasSuffix("200") }
            node.child.send(SIGTERM)
            try await waitUntil("not ready") { try await curl(url, fixture).contains(#""reason":"stopping""#) }
            try await fixture.store(through: 1)
        }
    }
}
