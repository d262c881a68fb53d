import Client
import ClusterTools
import Foundation
import Harness
import Posix
import Testing

/// Exit codes of real processes whose output is full, closed or unread, and of process 1.
@Suite(.serialized) struct ProcessLifeTests {
    @Test(arguments: ["> full 2>&1", "> /dev/full 2>&1", "<&- >&- 2>&-"])
    func `a node serves and ends with the right code wherever its output leads`(output: String) async throws {
        try await Yard.run { yard in
            let pipe = try FullPipe(path: yard.path + "/full")
            let first = try yard.serve(0, "--peer 1=\(yard.raft(0)) \(output)")
            try await yard.store(through: 0)
            let second = try yard.serve(1, "--join \(yard.http(0)) --learner --raft-port \(yard.raftPort(1)) \(output)")
            try await yard.store(through: 1)
            second.child.send(SIGTERM)
            #expect(await second.ended() == .code(0))
            _ = try await yard.client(0).removeMember(2, waitMilliseconds: 10_000)
            let (removed, misused) = (try yard.serve(1, output), try yard.serve(2, "--node-id 0 \(output)"))
            #expect(await removed.ended() == .code(78))
            #expect(await misused.ended() == .code(2))
            let metrics = try await yard.client(0).send(ClientRequest(method: "GET", target: "/cluster/v1/metrics"))
            // The lines for the full pipe still wait.
            let hasDroppedNone = metrics.response.bodyText.contains("mneme_log_lines_dropped_total{node=\"1\"} 0\n")
            #expect(hasDroppedNone == output.hasPrefix("> full"))
            #expect(first.child.exit == nil && pipe.isFull)
        }
    }

    @Test func `output that was not written is an error of every command`() async throws {
        try await Yard.run { yard in
            try yard.serve(0)
            try await yard.store(through: 0)
            let endpoints = "--endpoints \(yard.http(0))"
            for command in ["list --json", "list", "cluster status", "cluster status --watch", "list --help"] {
                for output in ["> /dev/full", ">&-"] {
                    let run = try yard.mneme("\(command) \(endpoints) \(output)")
                    try #require(await run.ended() == .code(1), "\(command) \(output)")
                    #expect(run.text.contains("cannot write to standard output"))
                }
            }
            let cut = try yard.mneme("list --json \(endpoints) > half", before: "ulimit -f 1; exec")
            #expect(await cut.ended() == .code(1))
            let unread = try yard.mneme("cluster status --watch \(endpoints); echo $? >&2; } | true", before: "{")
            #expect(await unread.ended() == .code(0))
            #expect(unread.text == "1\n")
        }
    }

    private static var hasNamespaces: Bool {
        CommandCapture.output(of: "unshare", ["-Urpf", "true"], bytesMax: 1) != nil
    }

    @Test(.enabled(if: hasNamespaces, "needs permission to create a PID namespace"))
    func `process 1 ends on a SIGTERM during its start`() async throws {
        try await Yard.run { yard in
            // The start hangs on reading a certificate from a pipe, and has got there once the pipe has a reader.
            try #require(mkfifo(yard.path + "/pem", 0o600) == 0)
            let node = try yard.serve(0, "--tls-cert pem --tls-key pem", before: "exec unshare -Urpf --kill-child")
            var pipe: Int32 = -1
            try await yard.until("it reads its certificate") {
                pipe = open(yard.path + "/pem", O_WRONLY | O_NONBLOCK)
                return pipe >= 0
            }
            defer { close(pipe) }
            // The group holds the node and `unshare`, which ignores the signal and passes on the exit code.
            kill(-node.child.processID, SIGTERM)
            #expect(await node.ended() == .code(0), "\(node.text)")
        }
    }
}
