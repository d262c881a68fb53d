import Client
import ClusterTools
import Foundation
import JSON
import Posix
import TestFiles
import TestSupport
import Testing

@testable import Import
@testable import LegacyPeer

/// `mneme sync` and `mneme sync-daemon` as processes: flags, messages and exit codes.
@Suite(.serialized) struct SyncCommandTests {
    @Test func `invalid flags give the messages and exit codes of v0.6.3`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        let state = ["--state", directory.path + "/s"]
        let cases: [(arguments: [String], code: Int32, words: String)] = [
            (["sync-daemon"] + state, 1, "at least one --peers URL is required"),
            (["sync-daemon", "--peers", "http://a:1", "--client-cert", "c"] + state, 2, "required together"),
            (
                ["sync-daemon", "--peers", "https://a:1", "--insecure-skip-server-verify"] + state, 1,
                "needs --client-cert and --client-key"
            ),
            (["sync"], 2, "file"),
            (["sync", "/nowhere", "--direction", "up"], 1, "invalid direction: up (use pull, push, merge)"),
        ]
        for (arguments, code, words) in cases {
            let (exit, text) = try await MnemeProcess.run(arguments)
            #expect(
                exit == .code(code) && text.contains(words), "\(arguments): \(String(describing: exit)) \(text)")
        }
        #expect(!FileManager.default.fileExists(atPath: directory.path + "/s"))
        // This one starts a personal node, so it needs a home of its own.
        try await ShellScript.run(
            """
            mneme connection use personal
            trap 'mneme personal stop' EXIT
            fails 'cannot open /nowhere' mneme sync /nowhere
            [ $last_status = 1 ]
            """, in: directory.path)
        try directory.remove()
    }

    @Test func `the daemon continues while a peer fails, and exits with 0 on SIGTERM`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        try await SyncFixture.run { fixture in
            let hung = try await SyncFixture.startPeer()
            hung.inject(PeerFault(.hang))
            _ = try await fixture.real.store("ours", through: 0)
            fixture.peer.inject(PeerFault(.error, times: 1))
            let output = directory.path + "/daemon.log"
            let child = try ChildProcess(
                executable: MnemeProcess.executable,
                arguments: [
                    "sync-daemon", "--peers", "\(hung.url),\(fixture.peer.url)", "--interval", "1", "--state",
                    directory.path + "/state", "--endpoints", "\(fixture.real.client.endpoints[0])",
                ], outputPath: output)
            try await waitUntil("the row is there") { fixture.peer.titles == ["ours"] }
            // The row arrives during a cycle, but the daemon logs only when the cycle ends.
            try await waitUntil("the daemon says that the peer works again") {
                try String(contentsOfFile: output, encoding: .utf8).contains("sync has recovered")
            }
            child.send(SIGTERM)
            #expect(await child.exited(within: .seconds(10)) == .code(0))
            let text = try String(contentsOfFile: output, encoding: .utf8)
            #expect(text.contains("\(fixture.peer.url): returned status 500"), "\(text)")
            await hung.stop()
        }
        try directory.remove()
    }

    @Test func `a server with an untrusted certificate gets no data unless verification is off`() async throws {
        let made = try await TestCertificates.made()
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        // The peer is a Mneme node, because it speaks the same protocol and, unlike the v0.6.3 model, supports TLS.
        let node = try await SingleNode.start(
            data: directory.path + "/data", output: directory.path + "/node.log",
            ["--tls-cert", made.server.certificate, "--tls-key", made.server.key, "--segment-bytes", "16777216"])
        try await SyncFixture.run { fixture in
            _ = try await fixture.real.store("ours", through: 0)
            let peer = try SyncPeer(parsing: "https://localhost:\(node.client.endpoints[0].port)")
            func cycle(_ change: (inout SyncDaemon.Options) -> Void) async throws -> PeerSync.Result {
                var options = SyncDaemon.Options(
                    peers: [peer], endpoints: fixture.real.client.endpoints,
                    stateFile: directory.path + "/\(UUID().uuidString)")
                options.certificateFile = made.client.certificate
                options.keyFile = made.client.key
                change(&options)
                let daemon = try SyncDaemon(options) { _ in }
                let connection = daemon.connection(to: peer)
                var sync = daemon.sync(with: peer, over: connection)
                let result = try await sync.cycle()
                await connection.close()
                return result
            }
            let error = await #expect(throws: ToolError.self) { try await cycle { _ in } }
            #expect(error?.description.contains("certificate") == true, "\(String(describing: error))")
            #expect(try await cycle { $0.caFile = made.authority }.pushed == 1)
            // The peer has the row by now, so a client that skips verification pulls it.
            #expect(try await cycle { $0.verifiesServers = false }.pulled == 1)
        }
        await node.stop()
        try directory.remove()
    }
}
