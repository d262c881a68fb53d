import Client
import ClusterTools
import Foundation
import TestSupport
import Testing

/// Nodes that return after data loss, with a directory from a previous cluster, from a refused start or with a corrupt
/// page.
@Suite(.serialized) struct RejoinTests {
    @discardableResult
    private func expectExit(_ process: MnemeProcess, code: Int32, saying text: String) async -> String {
        #expect(await process.ended() == .code(code) && process.text.contains(text), "\(process.text)")
        return process.text
    }

    private func stop(_ processes: some Collection<MnemeProcess>) async {
        for process in processes { process.child.send(SIGKILL) }
        for process in processes { _ = await process.ended() }
    }

    private func bootstrapFlags(_ node: Int, _ fixture: ProcessFixture) -> String {
        "--node-id \(node) " + (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
    }

    /// Waits until the nodes have applied the entry that gives their cluster its identity and its feature level.
    private func waitForIdentity(_ nodes: ClosedRange<Int>, _ fixture: ProcessFixture) async throws {
        for node in nodes {
            try await waitUntil("an identity") { try await fixture.client(node).members().identity != nil }
            try await fixture.store(through: node)
        }
    }

    private func expectTwoClusters(_ nodes: ClosedRange<Int>, _ fixture: ProcessFixture) async throws {
        let endpoints = nodes.map(fixture.http).joined(separator: ",")
        for command in ["status", "status --json", "verify", "verify --content --json"] {
            let process = try fixture.mneme("cluster \(command) --endpoints \(endpoints)")
            await expectExit(process, code: 1, saying: "belong to different clusters")
        }
    }

    @Test func `nodes of the previous cluster do not run alongside the restored cluster`() async throws {
        try await ProcessFixture.run { fixture in
            let founders = try (1...3).map { try fixture.serve($0, bootstrapFlags($0, fixture)) }
            try await waitForIdentity(1...3, fixture)
            await stop(founders)
            let restore = try fixture.mneme("restore --from n1 --data-dir n0 --segment-bytes 9437184")
            await expectExit(restore, code: 0, saying: "1 memories")

            // The restored node is down, so this node starts. It exits as soon as the restored node responds.
            let early = try fixture.serve(2, "--join \(fixture.http(0))")
            try await waitUntil("a start") { early.text.contains("ready") }
            try fixture.serve(0)
            await expectExit(early, code: 78, saying: "leads to another cluster")
            let late = try fixture.serve(3, "--join \(fixture.http(4)),\(fixture.http(0))")
            #expect(await !expectExit(late, code: 78, saying: "start with an empty one").contains("ready"))

            try fixture.serve(1, "--advertise \(fixture.raft(4))")
            _ = try await fixture.client(1).members()
            try await expectTwoClusters(0...1, fixture)
        }
    }

    @Test func `the --join check uses the shared key and tells a restored node to start without --join`() async throws {
        try await ProcessFixture.run { fixture in
            try "a-shared-key-for-both-clusters".write(toFile: fixture.path + "/key", atomically: true, encoding: .utf8)
            let original = try fixture.serve(1, "--raft-port \(fixture.raftPort(1))")
            try await waitForIdentity(1...1, fixture)
            await stop([original])
            let restore = try fixture.mneme("restore --from n1 --data-dir n0 --segment-bytes 9437184")
            await expectExit(restore, code: 0, saying: "1 memories")
            let previous = try fixture.serve(1, "--api-key-file key")
            try await waitUntil("a start") { previous.text.contains("ready") }
            let restored = try fixture.serve(0, "--api-key-file key --join \(fixture.http(1))")
            await expectExit(restored, code: 78, saying: "start this node without --join")
        }
    }

    @Test func `clusters with the same name are told apart, and a restart with its own --join works`() async throws {
        try await ProcessFixture.run { fixture in
            let clusters = try (0...1).map { try fixture.serve($0, "--raft-port \(fixture.raftPort($0))") }
            try await waitForIdentity(0...1, fixture)
            try await expectTwoClusters(0...1, fixture)
            let flags = "--join \(fixture.http(0)) --raft-port \(fixture.raftPort(2)) --learner"
            var joined = try fixture.serve(2, flags)
            try await waitForIdentity(2...2, fixture)
            await stop([clusters[1], joined])
            await expectExit(try fixture.serve(1, "--join \(fixture.http(0))"), code: 78, saying: "another cluster")

            joined = try fixture.serve(2, flags)
            try await fixture.store(through: 2)
            await stop([clusters[0]])
            try fixture.serve(0, "--join \(fixture.http(2))")
            try await fixture.store(through: 0)
        }
    }

    @Test func `a node with a lower id can join after one with a higher id`() async throws {
        try await ProcessFixture.run { fixture in
            try fixture.serve(0, "--raft-port \(fixture.raftPort(0))")
            try await waitForIdentity(0...0, fixture)
            for (node, id) in [(1, 6), (2, 5)] {
                try fixture.serve(
                    node, "--join \(fixture.http(0)) --raft-port \(fixture.raftPort(node)) --node-id \(id)")
                try await fixture.store(through: node)
            }
            try await waitUntil("three voters") {
                try await fixture.client(0).members().members.filter { $0.role == "voter" }.map(\.id) == [1, 5, 6]
            }
        }
    }

    @Test func `a node that lost its disk and was refused once can replace itself`() async throws {
        try await ProcessFixture.run { fixture in
            let founders = try (1...3).map { try fixture.serve($0, bootstrapFlags($0, fixture)) }
            try await waitForIdentity(1...3, fixture)
            await stop([founders[2]])
            try FileManager.default.removeItem(atPath: fixture.path + "/n3")
            await expectExit(try fixture.serve(3, bootstrapFlags(3, fixture)), code: 78, saying: "empty this one")
            try fixture.serve(3, "--join \(fixture.http(1)) --raft-port \(fixture.raftPort(3)) --replaces 3")
            try await fixture.store(through: 3)
            try await waitUntil("the replacement") {
                try await fixture.client(1).members().members.map(\.id) == [1, 2, 4]
            }
        }
    }

    @Test func `a restore verifies the pages of its source against their checksums`() async throws {
        try await ProcessFixture.run { fixture in
            let marker = "a-marker-on-an-overflow-page"
            let padding = String(repeating: "x ", count: 3_000)
            let node = try fixture.serve(0)
            _ = try await fixture.client(0).store(StoreRequest(title: "marked", content: padding + marker + padding))
            await stop([node])
            // A restore ends with a checkpoint, so its result does not need the write-ahead log.
            await expectExit(
                try fixture.mneme("restore --from n0 --data-dir n1 --segment-bytes 9437184"), code: 0,
                saying: "1 memories"
            )

            let path = fixture.path + "/n1/store/generation-1/state.db"
            try FileManager.default.removeItem(atPath: path + "-wal")
            var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
            var status = stat()
            try #require(stat(path, &status) == 0)
            // A change of case leaves the text index valid, so SQLite's own checks pass.
            for range in bytes.ranges(of: Data(marker.utf8)) { bytes[range.lowerBound] ^= 0x20 }
            try bytes.write(to: URL(fileURLWithPath: path))
            try #require(utimensat(AT_FDCWD, path, [status.st_atim, status.st_mtim], 0) == 0)
            let restore = try fixture.mneme("restore --from n1 --data-dir n2 --segment-bytes 9437184")
            await expectExit(restore, code: 1, saying: "page checksum mismatch: page ")
            #expect(!FileManager.default.fileExists(atPath: fixture.path + "/n2"))
        }
    }
}
