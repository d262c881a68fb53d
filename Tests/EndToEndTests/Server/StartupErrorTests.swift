import Client
import ClusterTools
import Foundation
import Posix
import TestFiles
import Testing

/// The errors with which `mneme serve` refuses to start. A refused start must not change any file.
@Suite(.serialized) struct StartupErrorTests {
    /// Runs a node that is expected to exit by itself.
    private func serve(_ words: [String], output: String) async throws -> MnemeProcess.Result {
        try await MnemeProcess(["serve", "--exit-with-parent"] + words, output: output).result()
    }

    /// Starts a real node, writes a memory, stops the node, and returns its data directory.
    private func usedDirectory(_ root: String) async throws -> String {
        let data = root + "/data"
        let node = try await SingleNode.start(data: data, output: root + "/first.log", RestoreFixture.segmentArguments)
        // A node is ready before its first log record is written, so only a write shows that the log has one.
        _ = try await node.client.store(StoreRequest(title: "first", content: "written before the node stops"))
        await node.stop()
        return data
    }

    @Test func `a data directory of another node, cluster or membership is rejected with the reason`() async throws {
        try await TestDirectory.use { root in
            let data = try await usedDirectory(root)
            let other = try await serve(
                ["--data-dir", data, "--port", "0", "--cluster-id", "another"], output: root + "/cluster.log")
            #expect(other.exit == .code(78))
            #expect(other.text.contains("belongs to node 1"))
            #expect(other.text.contains(data))
            let members = try await serve(
                [
                    "--data-dir", data, "--port", "0", "--peer", "1=127.0.0.1:1", "--peer", "2=127.0.0.1:2",
                    "--peer", "3=127.0.0.1:3",
                ], output: root + "/members.log")
            #expect(members.exit == .code(78))
            // The flags are checked against the initial member list or, once the node has recorded its own directory,
            // against the replicated configuration.
            #expect(members.text.contains("--peer lists node"))
        }
    }

    @Test func `a directory or port that is in use is named in the error`() async throws {
        try await RealCluster.run(nodes: 1) { real in
            let member = real.cluster.layout.members[0]
            let directory = try TemporaryDirectory(prefix: "mneme-refusal")
            let locked = try await serve(
                ["--data-dir", member.dataDirectory, "--port", "0"], output: directory.path + "/lock.log")
            #expect(locked.exit == .code(1))
            #expect(locked.text.contains(member.dataDirectory))
            let port = try await serve(
                ["--data-dir", directory.path + "/data", "--port", "\(member.httpPort)"],
                output: directory.path + "/port.log")
            #expect(port.exit == .code(1))
            #expect(port.text.contains("127.0.0.1:\(member.httpPort)"))
            try directory.remove()
        }
    }

    @Test func `a flipped bit in the log is reported with its file and offset, and nothing is changed`() async throws {
        try await TestDirectory.use { root in
            let data = try await usedDirectory(root)
            let name = try #require(
                FileManager.default.contentsOfDirectory(atPath: data + "/log").first { $0.hasSuffix(".log") })
            let path = data + "/log/" + name
            var bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: path)))
            // The first record starts right after the 4 KiB header page.
            bytes[4_096 + 50] ^= 0x10
            try Data(bytes).write(to: URL(fileURLWithPath: path))
            let ending = try await serve(
                ["--data-dir", data, "--port", "0", "--segment-bytes", "16777216"], output: root + "/flip.log")
            #expect(ending.exit == .code(1))
            #expect(ending.text.contains(name))
            #expect(ending.text.contains("corrupt at byte"))
            #expect([UInt8](try Data(contentsOf: URL(fileURLWithPath: path))) == bytes)
        }
    }

    @Test func `an open file limit that is too low is reported with its value`() async throws {
        try await TestDirectory.use { root in
            let (exit, text) = try await MnemeProcess.run(
                ["serve", "--data-dir", root + "/few", "--port", "0"], shell: #"ulimit -n 200; exec "$0" "$@""#)
            #expect(exit == .code(1) && text.contains("the open file limit is 200"), "\(text)")
        }
    }

    @Test func `contradictory flags are rejected before anything is opened`() async throws {
        try await TestDirectory.use { root in
            let data = root + "/never"
            let missing = try await serve(
                ["--data-dir", data, "--node-id", "4", "--peer", "1=127.0.0.1:1", "--peer", "2=127.0.0.1:2"],
                output: root + "/missing.log")
            #expect(missing.exit == .code(2))
            #expect(missing.text.contains("--peer 4="))
            let address = try await serve(
                ["--data-dir", data, "--peer", "1=127.0.0.1:99999"], output: root + "/address.log")
            #expect(address.exit == .code(2))
            #expect(address.text.contains("99999"))
            #expect(!FileManager.default.fileExists(atPath: data))
        }
    }
}
