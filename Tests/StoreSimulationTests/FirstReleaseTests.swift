import Foundation
import JSON
import MnemeStore
import RaftAdapter
import Testing

@testable import Raft

/// Data written by release 0.1.0 (feature level 2) must open and replay as in that release, and keep its responses.
/// `Fixtures/keep-release` generated the data.
@Suite final class FirstReleaseTests {
    private let path: String
    private let answers: JSONValue

    init() throws {
        path = FileManager.default.temporaryDirectory.appendingPathComponent("release-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        let packed = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/Fixtures/ddd25f7.tar.gz"
        let tar = try Process.run(URL(fileURLWithPath: "/usr/bin/env"), arguments: ["tar", "-C", path, "-xzf", packed])
        tar.waitUntilExit()
        answers = try JSONValue.parse(try String(contentsOfFile: path + "/answers.json", encoding: .utf8))
    }

    deinit {
        // A leftover temporary directory affects no test.
        try? FileManager.default.removeItem(atPath: path)
    }

    private func saved(_ query: String, _ field: String) throws -> [JSONValue] {
        let values = try #require(answers.objectValue?[query]?.objectValue?[field]?.arrayValue)
        try #require(!values.isEmpty)
        return values
    }

    private func saved(_ query: String, _ field: String, each key: String) throws -> [String] {
        try saved(query, field).map { try #require($0.objectValue?[key]?.stringValue) }
    }

    private func hex(_ bytes: [UInt8]) -> String { bytes.map { String(format: "%02x", $0) }.joined() }

    private func log() throws -> [CommittedCommand] {
        let disk = try PosixDisk(path: path + "/node/log")
        let identity = try #require(try LogIdentity.read(disk: disk))
        let (log, _) = try WriteAheadLog.open(
            disk: disk, identity: identity, options: LogOptions(segmentBytes: 16 << 20), mayCreate: false)
        defer { log.close() }
        return try log.entries(from: LogIndex(1), through: log.lastIndex, bytesMax: 1 << 20).map {
            try CommittedCommand($0, commandBytesMax: 1 << 20)
        }
    }

    private func expectSavedResponses(of store: MemoryStore) throws {
        // Query at the time of the export, because some memories have expired since.
        let now = try #require(answers.objectValue?["export"]?.objectValue?["exported_at"]?.stringValue)
        let found = try store.read { reader throws(StoreError) in
            (
                memories: try reader.selectLive(now: now).cursor.next(reader, .max).rows,
                links: try reader.exportLists(now: now, withSubscriptions: false)["links"]?.next(reader, .max).rows,
                archive: try reader.archived(namespace: nil, limit: 100, offset: 0),
                pending: try reader.pendingActions(status: nil, limit: 100),
                search: try reader.search(SearchQuery(text: "lantern"), now: now)
            )
        }
        let memories = try saved("export", "memories").map { $0.encoded() }
        #expect(found.memories.map { JSONValue.object($0.jsonObject).encoded() } == memories)
        let targets = try (found.links ?? []).compactMap { try JSONValue.parse($0.text)["target_id"]?.stringValue }
        #expect(try saved("export", "links", each: "target_id") == targets)
        #expect(try saved("archive", "archived", each: "id") == found.archive.map(\.memory.id))
        #expect(try saved("pending", "pending", each: "status") == found.pending.map(\.status))
        #expect(try saved("search", "results", each: "id") == found.search.map(\.id))
        #expect(try store.problems().isEmpty)
    }

    private func raiseLevel(of store: MemoryStore) throws {
        let applied = store.applied()
        let raise = LogCommand.Kind.configuration(featureLevel: FeatureLevel.max)
        _ = try store.apply([LogCommand(index: applied.index + 1, term: applied.term, kind: raise, command: [1])])
    }

    private func expectSavedTables(of store: MemoryStore) throws {
        let digests = try store.readAtAnyLevel { reader throws(StoreError) in try reader.tableDigests() }.map {
            hex($0.digest)
        }
        #expect(try saved("digests", "tables", each: "digest") == digests)
    }

    @Test func `the store gives the saved responses after a feature level raise`() throws {
        let store = try MemoryStore.open(directory: path + "/node/store", options: StoreOptions())
        defer { store.close() }
        try expectSavedTables(of: store)
        #expect(try store.problems().isEmpty)
        try raiseLevel(of: store)
        try expectSavedResponses(of: store)
    }

    @Test func `replaying the log from index 1 gives the saved digest after every entry`() throws {
        let store = try MemoryStore.open(directory: path + "/replayed", options: StoreOptions())
        defer { store.close() }
        _ = try MemoryMachine(store: store).apply(try log())
        let digests = try saved("digests", "recent").compactMap { $0.arrayValue?.last?.stringValue }
        #expect(store.recentDigests().map { hex($0.digest) } == digests)
        try expectSavedTables(of: store)
        try raiseLevel(of: store)
        try expectSavedResponses(of: store)
    }

    @Test func `commands of versions 1 to 3 re-encode to the same bytes`() throws {
        let commands = try log().filter { $0.kind == .command }.map(\.command)
        #expect(Set(commands.compactMap(\.first)) == [1, 2, 3])
        for bytes in commands { #expect(CommandCodec.encode(try CommandCodec.decode(bytes)) == bytes) }
    }
}
