import CSQLite
import Client
import ClusterTools
import Foundation
import Posix
import ShimState
import TestSupport
import Testing

/// A real node's files under access by other programs, slow syncs, corruption and unusual paths.
@Suite(.serialized) final class NodeFilesTests {
    private let directory: TemporaryDirectory
    private var data: String { directory.path + "/node/data" }
    private var database: String { data + "/store/generation-1/state.db" }

    init() throws { directory = try TemporaryDirectory(prefix: "mneme-shared-files") }
    deinit { do { try directory.remove() } catch { Issue.record(error) } }

    private func start(
        _ words: [String] = Storage.shortLog, environment: [String: String] = [:]
    ) async throws -> SingleNode {
        try await SingleNode.start(
            data: data, output: "\(directory.path)/\(UUID().uuidString).log", environment: environment, words)
    }

    @Test func `another process can read a live database, and its checkpoints and writes do no harm`() async throws {
        var node = try await start()
        try await node.client.writeLarge(0..<20)
        await node.stop()
        node = try await start(["--segment-bytes", "9437184"])
        var handle: OpaquePointer?
        try #require(sqlite3_open_v2(database, &handle, SQLITE_OPEN_READWRITE, nil) == SQLITE_OK)
        defer { sqlite3_close(handle) }
        for (round, mode) in ["PASSIVE", "FULL", "RESTART", "TRUNCATE"].enumerated() {
            try await node.client.writeLarge(20 + round..<21 + round)
            #expect(sqlite3_exec(handle, "SELECT count(*) FROM registers", nil, nil, nil) == SQLITE_OK)
            #expect(sqlite3_exec(handle, "PRAGMA wal_checkpoint(\(mode))", nil, nil, nil) == SQLITE_OK)
            try await node.client.expectLarge(0..<21 + round)
        }
        #expect(sqlite3_exec(handle, "DELETE FROM registers", nil, nil, nil) == SQLITE_BUSY)
        await node.stop()
        #expect(node.child.exit == .code(0))
    }

    @Test func `a node that cannot write its page checksums continues with a warning`() async throws {
        let node = try await start()
        unlink(database + "-sums")
        try FileManager.default.createDirectory(atPath: database + "-sums", withIntermediateDirectories: false)
        try await node.client.writeLarge(0..<10)
        try await waitUntil("it warns", within: .seconds(60)) {
            node.process.text.contains("cannot write \(database)-sums")
        }
        try FileManager.default.removeItem(atPath: database + "-sums")
        try await node.client.writeLarge(10..<20)
        try await waitUntil("the storage problem clears", within: .seconds(60)) {
            try await node.client.storage()["problems"]?.arrayValue == []
        }
        try await node.client.expectLarge(0..<20)
        await node.stop()
    }

    @Test func `under a quota that the file system does not report, a write waits and is applied later`() async throws {
        let (state, home) = (directory.path + "/shim", directory.path + "/node")
        for path in [state, home] {
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        }
        let library = URL(fileURLWithPath: MnemeProcess.executable).deletingLastPathComponent().path + "/libDiskShim.so"
        let node = try await start(environment: [
            "LD_PRELOAD": library, DISK_SHIM_DATA_VARIABLE: home, DISK_SHIM_STATE_VARIABLE: state,
        ])
        try await node.client.writeLarge(0..<10)
        // If creating a spare segment hit the quota first, writes would be rejected before any of them could wait.
        try await waitUntil("the spare segments exist", within: .seconds(60)) {
            let spares = try await node.client.storage()["parts"]?["spares"]
            guard let bytes = spares?["bytes"]?.integerValue, let budget = spares?["budget_bytes"]?.integerValue else {
                return false
            }
            return bytes >= budget
        }
        var faults = disk_shim_faults()
        (faults.space_is_limited, faults.space_is_quota) = (1, 1)
        try #require(disk_shim_faults_write(state, &faults) == 0)
        let writer = Task { [client = MemoryClient(endpoints: node.client.endpoints)] in
            var count = 10
            while count < 100, try await client.putLarge(count).status == 200 { count += 1 }
            return count
        }
        try await waitUntil("apply waits", within: .seconds(60)) {
            let problems = try await node.client.storage()["problems"]?.text ?? ""
            return problems.contains("are waiting for disk space") && problems.contains("nearly full")
        }
        faults = disk_shim_faults()
        try #require(disk_shim_faults_write(state, &faults) == 0)
        try await node.client.expectLarge(0..<(try await writer.value))
        try await waitUntil("a write is accepted", within: .seconds(60)) {
            try await node.client.putLarge(0).status == 200
        }
        await node.stop()
    }

    /// Opening a pipe that has no reader blocks forever, which simulates an arbitrarily slow disk.
    @Test func `stale reads are served while a write of page checksums is blocked`() async throws {
        let node = try await start()
        defer { node.child.send(SIGKILL) }
        try await node.client.writeLarge(0..<10)
        // Replaces the file atomically, because a running checkpoint would recreate a missing file.
        try #require(mkfifo(directory.path + "/pipe", 0o600) == 0)
        try #require(rename(directory.path + "/pipe", database + "-sums") == 0)
        let writer = Task { [client = MemoryClient(endpoints: node.client.endpoints)] in
            try await client.writeLarge(10..<30)
        }
        defer { writer.cancel() }
        var stuck: [UInt64] = []
        try await waitUntil("apply hangs in a checkpoint", within: .seconds(60)) {
            let status = try await node.client.status(of: 0)
            if status.commitIndex > status.appliedIndex { stuck.append(status.appliedIndex) }
            return stuck.count { $0 == status.appliedIndex } > 5
        }
        let read = ClientRequest(
            method: "GET", target: "/cluster/v1/registers/r0", headers: [.init("X-Consistency", "stale")])
        #expect(try await node.client.sendOnce(read, to: 0, timeoutMilliseconds: 20_000).response.status == 200)
    }

    @Test func `a leader that finds a corrupt page while making a snapshot reports it and exits`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Storage.shortLog) { real in
            let away = (try await real.leader() + 1) % 3
            try await real.client.writeLarge(0..<1, to: away)
            try await real.cluster.kill(away)
            try await waitUntil("the leader notices that the node is down") {
                try await real.client.status(of: try await real.leader()).peers.contains {
                    $0.lastContactMilliseconds ?? 0 > 700
                }
            }
            try await real.client.writeLarge(1..<30, to: (away + 1) % 3)
            let leader = try await real.leader()
            let member = real.cluster.layout.members[leader]
            let path = member.dataDirectory + "/store/generation-1/state.db"
            let file = try FileHandle(forUpdating: URL(fileURLWithPath: path))
            let offset = try #require(try file.readToEnd()?.range(of: Data(Storage.value(0).suffix(40)))).lowerBound
            try file.seek(toOffset: UInt64(offset))
            try file.write(contentsOf: Data("!".utf8))
            try file.close()
            _ = try real.cluster.start(away)
            try #require(await real.cluster.exited(leader, within: .seconds(30)) == .code(70))
            let log = try Storage.text(member.logPath)
            #expect(log.contains("page \(offset / 4_096 + 1) at byte \(offset / 4_096 * 4_096) in \(path)"), "\(log)")
            try await real.untilServing([away])
            try await waitUntil("the node catches up from the third node") {
                try await real.client.status(of: away).appliedIndex > 30
            }
        }
    }

    @Test func `log inspect rejects the same missing or corrupt metadata files as serve`() async throws {
        let node = try await start()
        try await node.client.writeLarge(0..<1)
        await node.stop()
        let cases: [(name: String, isMissing: Bool)] = [
            ("meta", true), ("meta", false), ("runs", true), ("runs", false), ("run-marks", false), ("members", false),
        ]
        for (name, isMissing) in cases {
            let file = URL(fileURLWithPath: "\(data)/log/\(name)")
            let whole = try Data(contentsOf: file)
            if isMissing {
                try FileManager.default.removeItem(at: file)
            } else {
                try Data(whole.reversed()).write(to: file)
            }
            let inspection = try await MnemeProcess.run(["log", "inspect", data])
            #expect(
                inspection.exit == .code(1) && inspection.text.contains(name), "\(name): \(inspection.text.suffix(200))"
            )
            let served = try await SingleNode.runUntilExit(
                data: data, output: directory.path + "/refused.log", Storage.shortLog)
            #expect(served.exit == .code(1), "\(name)")
            try whole.write(to: file)
        }
        #expect(try await MnemeProcess.run(["log", "inspect", data]).exit == .code(0))
    }

    @Test func `a path that is too long for SQLite is reported as such, even behind a symlink`() async throws {
        let long = directory.path + String(repeating: "/" + String(repeating: "d", count: 99), count: 6)
        try FileManager.default.createSymbolicLink(atPath: directory.path + "/short", withDestinationPath: long)
        for path in [long, directory.path + "/short"] {
            let refused = try await SingleNode.runUntilExit(
                data: path, output: "\(directory.path)/\(path.count).log", Storage.shortLog)
            #expect(refused.exit == .code(1) && refused.text.contains("the path is too long"), "\(refused.text)")
        }
    }
}
