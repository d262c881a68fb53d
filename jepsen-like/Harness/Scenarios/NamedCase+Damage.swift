import ClusterTools
import Foundation
import JSON
import Randomness

/// Cases D1 to D6: one bit flips on one of three nodes. That node must stop, and the other two must keep serving.
extension NamedCase {
    private enum Damage: String, CaseIterable {
        case database = "database"
        case writeAheadFile = "write-ahead file"
        /// The checksums are lost too, so only the comparison of digests can find it.
        case uncheckedDatabase = "unchecked database"

        var fileName: String { self == .writeAheadFile ? "state.db-wal" : "state.db" }
        var exitCode: Int32 { self == .uncheckedDatabase ? 78 : 70 }
        var logText: String { self == .uncheckedDatabase ? "different data from a majority" : "/\(fileName) (free" }
    }

    static let damage = Damage.allCases.enumerated().flatMap { index, damage in
        ["leader", "follower"].enumerated().map { offset, role in
            NamedCase(
                "D\(2 * index + offset + 1)", "a bit flips in the \(role)'s \(damage.rawValue)",
                legacyBehaviour: "not tried"
            ) { fixture async throws(CaseFailure) in
                try await flipBit(fixture, damage, leader: offset == 0 ? fixture.a : fixture.b)
            }
        }
    }

    private static let marker = "a-marker-that-is-in-one-memory-only"

    /// Runs one damage case. The damaged node is always A.
    private static func flipBit(_ fixture: CaseFixture, _ damage: Damage, leader: CaseNode) async throws(CaseFailure) {
        let victim = fixture.a
        let process = fixture.mneme.nodes[victim.index]
        // The padding puts the marker on an overflow page, which writes to other memories do not touch.
        let padding = String(repeating: "x", count: 6_000)
        let note = JSONValue.string(padding + marker + padding)
        try await fixture.makeLeader(leader)
        let id = try await leader.create("marked", ["metadata": ["note": note]])
        try await fixture.everywhere("the note", is: note) { await $0.memory(id, "metadata")["note"] ?? .null }
        let path = try file(damage.fileName, in: fixture.mneme.dataDirectory(of: victim.index))
        if damage != .writeAheadFile { try await checkpoint(fixture, database: path) }
        if damage == .uncheckedDatabase {
            try await fixture.kill(victim)
            try flipMarker(in: path)
            try fixture.requireSetup("the checksums are removed", unlink(path + "-sums") == 0)
            try await fixture.start(victim)
        }
        try await fixture.makeLeader(leader)
        process.allowExit()
        if damage == .uncheckedDatabase {
            try await fixture.c.sendUntilKnown("PUT", "/api/v1/memories/\(id)", ["priority": 9], key: "priority")
                .expect(
                    200)
        } else {
            try flipMarker(in: path)
            // A write makes the readers drop their cached pages.
            try await fixture.c.storeUntilKnown("later", key: "later").expect(201)
            let read = await victim.send("GET", "/api/v1/memories/\(id)")
            if read.isSuccess {
                guard read["memory"]["metadata"]?["note"] == note else { throw .broken("A served the damaged value") }
                throw .unprovoked("A did not read the damaged page")
            }
        }
        try await fixture.eventually("a node stops") { () async throws(CaseFailure) in fixture.running.count < 3 }
        guard process.exit == .code(damage.exitCode), NodeLogs.count([damage.logText], in: process.logPath) > 0 else {
            throw .broken("A did not stop with code \(damage.exitCode) and its reason\(NodeLogs.tail(process.logPath))")
        }
        for node in [fixture.b, fixture.c] {
            try await node.storeUntilKnown("through \(node.name)", key: "through-\(node.name)").expect(201)
        }
        try await rebuild(victim, fixture)
        try await fixture.everywhere("the note", is: note) { await $0.memory(id, "metadata")["note"] ?? .null }
    }

    /// Writes until the marker is in the database, and the write-ahead file has been restarted without it.
    private static func checkpoint(_ fixture: CaseFixture, database: String) async throws(CaseFailure) {
        func salt() -> Data? { FileManager.default.contents(atPath: database + "-wal")?.dropFirst(16).prefix(8) }
        let first = salt()
        // Checkpoints are triggered by compressed bytes, so the filler is random.
        var rng = SplitMix64(seed: 1, stream: "")
        let content = JSONValue.string((0..<3_000).map { _ in String(rng.next(), radix: 36) }.joined(separator: " "))
        try await fixture.until("A has made a checkpoint") { () async throws(CaseFailure) in
            _ = try await fixture.a.create("filler \(fixture.bed.uniqueNumber())", ["content": content])
            return salt() != first
                && FileManager.default.contents(atPath: database)?.range(of: Data(marker.utf8)) != nil
        }
    }

    /// Rebuilds the node with `mneme recover`, as its last log message advises.
    private static func rebuild(_ node: CaseNode, _ fixture: CaseFixture) async throws(CaseFailure) {
        try await CaseFailure.harness { () async throws(HarnessError) in try await fixture.mneme.rebuild(node.index) }
        try await fixture.start(node)
        try await fixture.eventually("the rebuilt node has replaced the damaged one") { () async throws(CaseFailure) in
            await fixture.concurrently(fixture.nodes) { await $0.value("/cluster/v1/members", "members", .stale) }
                .allSatisfy { $0.arrayValue?.map { $0["id"] } == [2, 3, 4] }
        }
    }

    private static func file(_ name: String, in directory: String) throws(CaseFailure) -> String {
        guard let path = RunDirectory.files(below: directory).first(where: { $0.hasSuffix("/\(name)") }) else {
            throw .unprovoked("there is no \(name) in \(directory)")
        }
        return path
    }

    /// Changes every copy of the marker in place, so that the node's other writes to the file are left alone.
    private static func flipMarker(in path: String) throws(CaseFailure) {
        let offsets = FileManager.default.contents(atPath: path)?.ranges(of: Data(marker.utf8)).map(\.lowerBound) ?? []
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw .unprovoked("cannot open \(path)") }
        defer { close(descriptor) }
        var flipped = UInt8(ascii: "a") ^ 2
        guard !offsets.isEmpty, offsets.allSatisfy({ pwrite(descriptor, &flipped, 1, off_t($0)) == 1 }) else {
            throw .unprovoked("cannot change the marker in \(path)")
        }
    }
}
