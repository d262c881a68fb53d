import Foundation
import TestFiles
import Testing

@testable import Raft

/// A corrupt data directory is quarantined as a whole, and its replacement gets a new identity.
@Suite("Directory rebuild")
struct DirectoryRebuildTests {
    private static let cluster = testIdentity.clusterID

    /// Creates a data directory for node 1 with a non-empty log and a file in `store/`.
    private func usedDirectory(_ directory: TestDirectory) throws -> String {
        let path = directory.path + "/node"
        let disk = try PosixDisk(path: path + "/log")
        let log = try makeLog(on: disk, count: 5)
        log.close()
        try FileManager.default.createDirectory(atPath: path + "/store", withIntermediateDirectories: true)
        try Data("precious".utf8).write(to: URL(fileURLWithPath: path + "/store/state.db"))
        return path
    }
    private func rebuild(
        _ path: String, node: UInt64 = 4, draw: UInt64 = 99
    ) throws(LogError) -> DirectoryRebuild.Outcome {
        try DirectoryRebuild.run(
            dataDirectory: path, clusterID: Self.cluster, nodeID: NodeID(node), logOptions: smallOptions(),
            random: { draw })
    }
    private func files(_ path: String) throws -> [String: Data] {
        var found: [String: Data] = [:]
        for name in try FileManager.default.subpathsOfDirectory(atPath: path) where !name.hasSuffix("lock") {
            found[name] = FileManager.default.contents(atPath: path + "/" + name)
        }
        return found
    }

    @Test("the old directory is renamed unchanged, and the new one has a new id and incarnation")
    func rebuilds() throws {
        let directory = try TestDirectory()
        let path = try usedDirectory(directory)
        let before = try files(path)
        let outcome = try rebuild(path)
        #expect(outcome.quarantinedPath == path + ".damaged-1")
        #expect(outcome.old == testIdentity)
        #expect(outcome.new == LogIdentity(clusterID: Self.cluster, nodeID: NodeID(4), incarnation: 99))
        #expect(try files(path + ".damaged-1") == before)
        #expect(try FileManager.default.contentsOfDirectory(atPath: path) == ["log"])
        let disk = try PosixDisk(path: path + "/log")
        #expect(try LogIdentity.read(disk: disk) == outcome.new)
        #expect(try RunCounter.next(disk: disk) == 1)
    }

    @Test("a directory can be rebuilt repeatedly, with a corrupt meta file, an empty segment or no log")
    func anyDamage() throws {
        let directory = try TestDirectory()
        let path = try usedDirectory(directory)
        try Data("nonsense".utf8).write(to: URL(fileURLWithPath: path + "/log/meta"))
        let first = try rebuild(path + "/")
        #expect(first.old == nil && first.quarantinedPath == path + ".damaged-1")
        let segment = try #require(try segmentNames(try PosixDisk(path: path + "/log", access: .inspect)).first)
        try Data().write(to: URL(fileURLWithPath: path + "/log/" + segment))
        let second = try rebuild(path, node: 5)
        #expect(second.quarantinedPath == path + ".damaged-2" && second.old?.nodeID == NodeID(4))
        try FileManager.default.removeItem(atPath: path + "/log")
        #expect(try rebuild(path, node: 6).quarantinedPath == path + ".damaged-3")
        #expect(
            try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
                == ["node", "node.damaged-1", "node.damaged-2", "node.damaged-3"])
    }

    @Test(arguments: ["log", "store"])
    func `a subdirectory linked to another disk is quarantined on that disk`(_ part: String) throws {
        let directory = try TestDirectory()
        let path = try usedDirectory(directory)
        let (log, store) = (try files(path + "/log"), try files(path + "/store"))
        let volume = directory.path + "/volume"
        try FileManager.default.moveItem(atPath: "\(path)/\(part)", toPath: volume)
        try FileManager.default.createSymbolicLink(atPath: "\(path)/\(part)", withDestinationPath: volume)
        #expect(try rebuild(path).quarantinedPath == path + "/damaged-1")
        #expect(try rebuild(path, node: 5).quarantinedPath == path + "/damaged-2")
        for (name, before) in [("log", log), ("store", store)] {
            #expect(
                try files(URL(fileURLWithPath: "\(path)/damaged-1/\(name)").resolvingSymlinksInPath().path) == before)
        }
        #expect(try FileManager.default.destinationOfSymbolicLink(atPath: "\(path)/\(part)") == volume)
        #expect(!FileManager.default.fileExists(atPath: path + "/store/state.db"))
    }

    @Test("a rebuild that is interrupted after any step gives the same result when repeated")
    func resumes() throws {
        let directory = try TestDirectory()
        let path = try usedDirectory(directory)
        // 1. Only the rename was done.
        #expect(try DirectoryQuarantine.run(path) == path + ".damaged-1")
        let outcome = try rebuild(path)
        #expect(outcome.quarantinedPath == nil && outcome.new.nodeID == NodeID(4))
        // 2. The whole rebuild was done.
        let again = try rebuild(path, draw: 1_000)
        #expect(again.new == outcome.new && again.quarantinedPath == nil, "the incarnation is generated only once")
        // 3. The node has run since, so its id counts as used.
        do {
            let disk = try PosixDisk(path: path + "/log")
            _ = try RunCounter.next(disk: disk)
        }
        let error = logError { () throws(LogError) in _ = try rebuild(path) }
        #expect(error?.description.contains("ids cannot be reused") == true)
        let names = try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
        #expect(names == ["node", "node.damaged-1"])
    }

    @Test("bug 9: the old id, another cluster and a directory in use are rejected before anything is moved")
    func refusals() throws {
        let directory = try TestDirectory()
        let path = try usedDirectory(directory)
        let before = try files(path)
        guard case .invalidRequest = logError({ () throws(LogError) in _ = try rebuild(path, node: 1) }) else {
            Issue.record("the old id was accepted")
            return
        }
        var other = Self.cluster
        other[5] ^= 1
        let foreign = logError { () throws(LogError) in
            _ = try DirectoryRebuild.run(
                dataDirectory: path, clusterID: other, nodeID: NodeID(4), logOptions: smallOptions(), random: { 1 })
        }
        guard case .identityMismatch = foreign else {
            Issue.record("\(String(describing: foreign))")
            return
        }
        let running = try PosixDisk(path: path + "/log")
        guard case .disk(let error) = logError({ () throws(LogError) in _ = try rebuild(path) }) else {
            Issue.record("the directory of a running node was moved")
            return
        }
        #expect(error.operation == .lock && running.path == path + "/log")
        #expect(try files(path) == before)
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == ["node"])
    }
}
