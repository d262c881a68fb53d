import Client
import ClusterTools
import Drills
import Foundation
import Posix
import TestSupport
import Testing

/// Real nodes whose data directories are rolled back to older copies. A node that is behind the state its peers have
/// seen must exit with an explanation, so that no acknowledged write is lost silently.
@Suite(.serialized) struct DirectoryRollbackTests {
    private static let serveArguments = ["--segment-bytes", "16777216"]
    /// The exit code for a failure that a restart would not fix.
    private static let rejectedExit = ChildExit.code(78)

    @Test func `of two nodes rolled back to different points in time, the older one exits`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            let copies = DirectoryCopies(real)
            try await copies.writeHistory()
            try copies.rollBack(0)
            try copies.rollBack(1)
            for index in 0...1 { try real.cluster.start(index) }
            // Node 2 has seen a later run of node 1 than the last one recorded in node 1's copy.
            let exit = await real.cluster.exited(0, within: .seconds(20))
            #expect(exit == Self.rejectedExit)
            let log = try copies.log(of: 0)
            #expect(log.contains("older copy"), "\(log.suffix(2_000))")
            #expect(log.contains("mneme recover --from-peers"))
            #expect(real.cluster.child(1)?.exit == nil)
        }
    }

    @Test func `if a node has committed entries that the leader lacks, one of them exits and explains`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            let copies = DirectoryCopies(real)
            try await copies.writeHistory()
            try copies.rollBack(0)
            try copies.rollBack(1)
            // Simulates copies made by earlier builds, which kept no run marks.
            for index in 0...2 { try copies.removeRunMarks(index) }
            for index in 0...1 { try real.cluster.start(index) }
            try await real.untilServing([0, 1])
            for number in 0..<10 { _ = try await real.store("other \(number)", through: 0) }
            try real.cluster.start(2)
            // Either node may detect the conflict first. Terms were reused, so the entry that reveals it varies too.
            try await waitUntil("a node exits") { (0...2).contains { real.cluster.child($0)?.exit != nil } }
            let index = try #require((0...2).first { real.cluster.child($0)?.exit != nil })
            #expect(real.cluster.child(index)?.exit == Self.rejectedExit)
            let log = try copies.log(of: index)
            #expect(log.contains("This happens only if"), "\(log.suffix(2_000))")
            #expect(log.contains("mneme recover --from-peers"))
            #expect(log.contains("mneme restore"))
        }
    }

    @Test func `a rolled-back node is rejected by a peer that saw a later run, and no write is lost`() async throws {
        try await RealCluster.run(nodes: 3, serveArguments: Self.serveArguments) { real in
            let copies = DirectoryCopies(real)
            var acknowledged = [try await real.store("before", through: 0)]
            try await real.cluster.stop(1, within: .seconds(20))
            try copies.take(1)
            try real.cluster.start(1)
            try await real.untilServing([0, 1, 2])
            acknowledged.append(try await real.store("while all are there", through: 1))
            try await real.cluster.stop(2, within: .seconds(20))
            for number in 0..<20 { acknowledged.append(try await real.store("memory \(number)", through: 1)) }
            try await real.cluster.stop(1, within: .seconds(20))
            try await real.cluster.stop(0, within: .seconds(20))
            try copies.rollBack(1)
            // Both nodes lack the last twenty writes, and together they would form a majority.
            for index in 1...2 { try real.cluster.start(index) }
            let exit = await real.cluster.exited(1, within: .seconds(20))
            #expect(exit == Self.rejectedExit)
            let log = try copies.log(of: 1)
            #expect(log.contains("mneme recover --from-peers"), "\(log.suffix(2_000))")
            try real.cluster.start(0)
            try await real.untilServing([0, 2])
            let endpoints = [0, 2].map { real.client.endpoints[$0] }
            let report = await ClusterVerifier(endpoints).verify(acknowledged: acknowledged, unacknowledgedTitles: [])
            #expect(report.passed, "\(report.list())")
        }
    }
}

/// Cold copies of the nodes' directories.
struct DirectoryCopies {
    let real: RealCluster
    private let files = FileManager.default

    init(_ real: RealCluster) { self.real = real }

    private func data(_ index: Int) -> String { real.cluster.layout.members[index].dataDirectory }
    private func copy(_ index: Int) -> String { real.cluster.layout.directory + "/copy-\(index + 1)" }

    func take(_ index: Int) throws { try files.copyItem(atPath: data(index), toPath: copy(index)) }

    func rollBack(_ index: Int) throws {
        try files.removeItem(atPath: data(index))
        try files.copyItem(atPath: copy(index), toPath: data(index))
    }

    func removeRunMarks(_ index: Int) throws {
        for name in ["run-marks", "peer-marks"] where files.fileExists(atPath: "\(data(index))/log/\(name)") {
            try files.removeItem(atPath: "\(data(index))/log/\(name)")
        }
    }

    func log(of index: Int) throws -> String {
        try String(contentsOfFile: real.cluster.layout.members[index].logPath, encoding: .utf8)
    }

    /// Writes in three phases and stops all nodes after each. Copies node 1 after the first phase and node 2 after the
    /// second.
    func writeHistory() async throws {
        for stretch in 0..<3 {
            try real.cluster.startAll()
            try await real.untilServing([0, 1, 2])
            for number in 0..<10 { _ = try await real.store("stretch \(stretch) memory \(number)", through: 0) }
            for index in 0..<3 { try await real.cluster.stop(index, within: .seconds(20)) }
            if stretch < 2 { try take(stretch) }
        }
    }
}
