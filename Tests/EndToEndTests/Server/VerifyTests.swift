import CSQLite
import Client
import ClusterTools
import Drills
import Foundation
import Posix
import Testing

/// `mneme cluster verify` against real nodes. It finds them equal under load and identifies a row that was modified
/// externally.
@Suite(.serialized) struct VerifyTests {
    @Test func `nodes compare equal under load, and a modified row is reported by table and key`() async throws {
        try await RealCluster.run(nodes: 3) { real in
            var last: AcknowledgedMemory?
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    for number in 0..<60 { _ = try await real.store("during \(number)", through: number % 3) }
                }
                for _ in 0..<3 {
                    let report = try await DigestComparison(real.cluster.endpoints).run(content: false)
                    #expect(report.isEqual && report.index != nil && report.digests.count == 3)
                }
                try await group.waitForAll()
            }
            last = try await real.store("the last", through: 0)
            let few = await #expect(throws: ToolError.self) {
                try await DigestComparison([real.cluster.endpoints[1]]).run(content: false)
            }
            #expect(few?.description.contains("3 members, but only 1 endpoints were given") == true)
            let whole = try await DigestComparison(real.cluster.endpoints).run(content: true)
            #expect(whole.isEqual && whole.tablesCompared == 72, "\(whole)")

            // Modifies one node's database file externally.
            let index = 2
            _ = await real.cluster.stopped(index)
            try real.damage(index, sql: "UPDATE memories SET content = 'forged' WHERE id = '\(last?.id ?? "")'")
            _ = try real.cluster.start(index)
            try await real.untilServing([index])
            let damaged = try await DigestComparison(real.cluster.endpoints).run(content: true)
            #expect(!damaged.isEqual)
            #expect(
                damaged.differences.contains {
                    $0.hasPrefix("table memories differs at row 61: ") && $0.contains("[61]")
                },
                "\(damaged.differences)")
        }
    }
}

extension LocalCluster {
    /// Sends SIGTERM and waits for the node to exit.
    func stopped(_ index: Int) async -> ChildExit? {
        child(index)?.send(SIGTERM)
        return await exited(index, within: .seconds(20))
    }
}

extension RealCluster {
    /// Modifies the database of a stopped node directly.
    func damage(_ index: Int, sql: String) throws {
        let store = cluster.layout.members[index].dataDirectory + "/store"
        let generation = try #require(
            try FileManager.default.contentsOfDirectory(atPath: store).first { $0.hasPrefix("generation-") })
        var database: OpaquePointer?
        defer { sqlite3_close_v2(database) }
        #expect(sqlite3_open_v2("\(store)/\(generation)/state.db", &database, SQLITE_OPEN_READWRITE, nil) == SQLITE_OK)
        #expect(sqlite3_exec(database, sql, nil, nil, nil) == SQLITE_OK)
        #expect(sqlite3_changes(database) == 1)
    }
}
