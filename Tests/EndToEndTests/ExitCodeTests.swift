import Client
import ClusterTools
import Foundation
import Harness
import Posix
import TestSupport
import Testing

/// Exit codes of real processes whose output is full, closed or unread, and of a node running as PID 1.
@Suite(.serialized) struct ExitCodeTests {
    @Test(arguments: ["> full 2>&1", "> /dev/full 2>&1", "<&- >&- 2>&-"])
    func `a node serves and exits with the right code wherever its output goes`(output: String) async throws {
        try await ProcessFixture.run { fixture in
            let pipe = try FullPipe(path: fixture.path + "/full")
            let first = try fixture.serve(0, "--peer 1=\(fixture.raft(0)) \(output)")
            try await fixture.store(through: 0)
            let second = try fixture.serve(
                1, "--join \(fixture.http(0)) --learner --raft-port \(fixture.raftPort(1)) \(output)")
            try await fixture.store(through: 1)
            second.child.send(SIGTERM)
            #expect(await second.ended() == .code(0))
            _ = try await fixture.client(0).removeMember(2, waitMilliseconds: 10_000)
            let (removed, misused) = (try fixture.serve(1, output), try fixture.serve(2, "--node-id 0 \(output)"))
            #expect(await removed.ended() == .code(78))
            #expect(await misused.ended() == .code(2))
            let metrics = try await fixture.client(0).send(ClientRequest(method: "GET", target: "/cluster/v1/metrics"))
            // Log lines for the full pipe are still queued and have not been dropped.
            let hasDroppedNone = metrics.response.bodyText.contains("mneme_log_lines_dropped_total{node=\"1\"} 0\n")
            #expect(hasDroppedNone == output.hasPrefix("> full"))
            #expect(first.child.exit == nil && pipe.isFull)
        }
    }

    @Test(arguments: ["--model no-such-model", "--certs missing", "--raft-host 0.0.0.0 --raft-port 1"])
    func `a setting that no restart corrects ends a node with a code on which systemd gives up`(
        flags: String
    ) async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(0, flags)
            #expect(await node.ended() == .code(78), "\(node.text)")
        }
    }

    @Test func `every command fails if its output cannot be written`() async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(0)
            try await fixture.store(through: 0)
            let endpoints = "--endpoints \(fixture.http(0))"
            for command in ["list --json", "list", "cluster status", "cluster status --watch", "list --help"] {
                for output in ["> /dev/full", ">&-"] {
                    let run = try fixture.mneme("\(command) \(endpoints) \(output)")
                    try #require(await run.ended() == .code(1), "\(command) \(output)")
                    #expect(run.text.contains("cannot write to standard output"))
                }
            }
            let cut = try fixture.mneme("list --json \(endpoints) > half", before: "ulimit -f 1; exec")
            #expect(await cut.ended() == .code(1))
            let unread = try fixture.mneme("cluster status --watch \(endpoints); echo $? >&2; } | true", before: "{")
            #expect(await unread.ended() == .code(0))
            #expect(unread.text == "1\n")
        }
    }

    private static var hasNamespaces: Bool {
        CommandCapture.output(of: "unshare", ["-Urpf", "true"], bytesMax: 1) != nil
    }

    @Test(.enabled(if: hasNamespaces, "needs permission to create a PID namespace"))
    func `a node running as PID 1 exits on SIGTERM during startup`() async throws {
        try await ProcessFixture.run { fixture in
            // Startup blocks on reading the certificate from a pipe. It has reached that point once the pipe has a
            // reader.
            try #require(mkfifo(fixture.path + "/pem", 0o600) == 0)
            let node = try fixture.serve(0, "--tls-cert pem --tls-key pem", before: "exec unshare -Urpf --kill-child")
            var pipe: Int32 = -1
            try await waitUntil("it reads its certificate") {
                pipe = open(fixture.path + "/pem", O_WRONLY | O_NONBLOCK)
                return pipe >= 0
            }
            defer { close(pipe) }
            // The process group contains the node and `unshare`, which ignores the signal and forwards the exit code.
            kill(-node.child.processID, SIGTERM)
            #expect(await node.ended() == .code(0), "\(node.text)")
        }
    }
}
