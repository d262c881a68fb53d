import Client
import ClusterTools
import Foundation
import Testing

/// Nodes that come back after a loss, with directories that hold a former cluster, a refused start or a damaged page.
@Suite(.serialized) struct RejoinTests {
    @discardableResult
    private func expectEnd(_ process: Yard.Process, code: Int32, saying text: String) async -> String {
        #expect(await process.ended() == .code(code) && process.text.contains(text), "\(process.text)")
        return process.text
    }

    private func stop(_ processes: some Collection<Yard.Process>) async {
        for process in processes { process.child.send(SIGKILL) }
        for process in processes { _ = await process.ended() }
    }

    private func founderFlags(_ node: Int, _ yard: Yard) -> String {
        "--node-id \(node) " + (1...3).map { "--peer \($0)=\(yard.raft($0))" }.joined(separator: " ")
    }

    /// Waits until the nodes have applied the entry that gives their cluster its identity and its feature level.
    private func waitForIdentity(_ nodes: ClosedRange<Int>, _ yard: Yard) async throws {
        for node in nodes {
            try await yard.until("an identity") { try await yard.client(node).members().identity != nil }
            try await yard.store(through: node)
        }
    }

    private func expectTwoClusters(_ nodes: ClosedRange<Int>, _ yard: Yard) async throws {
        let endpoints = nodes.map(yard.http).joined(separator: ",")
        for command in ["status", "status --json", "verify", "verify --content --json"] {
            let process = try yard.mneme("cluster \(command) --endpoints \(endpoints)")
            await expectEnd(process, code: 1, saying: "belong to different clusters")
        }
    }

    @Test func `directories of a former cluster do not run beside the restored one`() async throws {
        try await Yard.run { yard in
            let founders = try (1...3).map { try yard.serve($0, founderFlags($0, yard)) }
            try await waitForIdentity(1...3, yard)
            await stop(founders)
            let restore = try yard.mneme("restore --from n1 --data-dir n0 --segment-bytes 9437184")
            await expectEnd(restore, code: 0, saying: "1 memories")

            // The restored node is down, so this one starts. It stops once the restored node answers.
            let early = try yard.serve(2, "--join \(yard.http(0))")
            try await yard.until("a start") { early.text.contains("ready") }
            try yard.serve(0)
            await expectEnd(early, code: 78, saying: "leads to another cluster")
            let late = try yard.serve(3, "--join \(yard.http(4)),\(yard.http(0))")
            #expect(await !expectEnd(late, code: 78, saying: "start with an empty one").contains("ready"))

            try yard.serve(1, "--advertise \(yard.raft(4))")
            _ = try await yard.client(1).members()
            try await expectTwoClusters(0...1, yard)
        }
    }

    @Test func `the check of --join uses the node's shared key, and advises a restored node to stay`() async throws {
        try await Yard.run { yard in
            try "a-shared-key-for-both-clusters".write(toFile: yard.path + "/key", atomically: true, encoding: .utf8)
            let original = try yard.serve(1, "--raft-port \(yard.raftPort(1))")
            try await waitForIdentity(1...1, yard)
            await stop([original])
            let restore = try yard.mneme("restore --from n1 --data-dir n0 --segment-bytes 9437184")
            await expectEnd(restore, code: 0, saying: "1 memories")
            let former = try yard.serve(1, "--api-key-file key")
            try await yard.until("a start") { former.text.contains("ready") }
            let restored = try yard.serve(0, "--api-key-file key --join \(yard.http(1))")
            await expectEnd(restored, code: 78, saying: "start this node without --join")
        }
    }

    @Test func `clusters of one name are distinguished, and a restart with its own --join goes on`() async throws {
        try await Yard.run { yard in
            let clusters = try (0...1).map { try yard.serve($0, "--raft-port \(yard.raftPort($0))") }
            try await waitForIdentity(0...1, yard)
            try await expectTwoClusters(0...1, yard)
            let flags = "--join \(yard.http(0)) --raft-port \(yard.raftPort(2)) --learner"
            var joined = try yard.serve(2, flags)
            try await waitForIdentity(2...2, yard)
            await stop([clusters[1], joined])
            await expectEnd(try yard.serve(1, "--join \(yard.http(0))"), code: 78, saying: "another cluster")

            joined = try yard.serve(2, flags)
            try await yard.store(through: 2)
            await stop([clusters[0]])
            try yard.serve(0, "--join \(yard.http(2))")
            try await yard.store(through: 0)
        }
    }

    @Test func `a lower id joins after a higher one`() async throws {
        try await Yard.run { yard in
            try yard.serve(0, "--raft-port \(yard.raftPort(0))")
            try await waitForIdentity(0...0, yard)
            for (node, id) in [(1, 6), (2, 5)] {
                try yard.serve(node, "--join \(yard.http(0)) --raft-port \(yard.raftPort(node)) --node-id \(id)")
                try await yard.store(through: node)
            }
            try await yard.until("three voters") {
                try await yard.client(0).members().members.filter { $0.role == "voter" }.map(\.id) == [1, 5, 6]
            }
        }
    }

    @Test func `a node that lost its disk and was refused once can replace itself`() async throws {
        try await Yard.run { yard in
            let founders = try (1...3).map { try yard.serve($0, founderFlags($0, yard)) }
            try await waitForIdentity(1...3, yard)
            await stop([founders[2]])
            try FileManager.default.removeItem(atPath: yard.path + "/n3")
            await expectEnd(try yard.serve(3, founderFlags(3, yard)), code: 78, saying: "empty this one")
            try yard.serve(3, "--join \(yard.http(1)) --raft-port \(yard.raftPort(3)) --replaces 3")
            try await yard.store(through: 3)
            try await yard.until("the replacement") {
                try await yard.client(1).members().members.map(\.id) == [1, 2, 4]
            }
        }
    }

    @Test func `a restore checks the pages of its source against the source's checksums`() async throws {
        try await Yard.run { yard in
            let marker = "a-marker-on-an-overflow-page"
            let padding = String(repeating: "x ", count: 3_000)
            let node = try yard.serve(0)
            _ = try await yard.client(0).store(StoreRequest(title: "marked", content: padding + marker + padding))
            await stop([node])
            // A restore ends with a checkpoint, so its result needs no write-ahead file.
            await expectEnd(
                try yard.mneme("restore --from n0 --data-dir n1 --segment-bytes 9437184"), code: 0, saying: "1 memories"
            )

            let path = yard.path + "/n1/store/generation-1/state.db"
            try FileManager.default.removeItem(atPath: path + "-wal")
            var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
            var status = stat()
            try #require(stat(path, &status) == 0)
            // A change of case leaves the text index valid, so SQLite's own checks pass.
            for range in bytes.ranges(of: Data(marker.utf8)) { bytes[range.lowerBound] ^= 0x20 }
            try bytes.write(to: URL(fileURLWithPath: path))
            try #require(utimensat(AT_FDCWD, path, [status.st_atim, status.st_mtim], 0) == 0)
            let restore = try yard.mneme("restore --from n1 --data-dir n2 --segment-bytes 9437184")
            await expectEnd(restore, code: 1, saying: "changed a page since it was written: page ")
            #expect(!FileManager.default.fileExists(atPath: yard.path + "/n2"))
        }
    }
}
