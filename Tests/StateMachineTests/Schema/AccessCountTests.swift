import Foundation
import Testing

import struct RaftCore.SplitMix64

@testable import MnemeStore
@testable import StateMachine

/// Access counts in their own table, with `TouchTargets`, behave as those in the rows of `memories`.
@Suite struct AccessCountTests {
    private static let ids = (0..<8).map { "m\($0)" }

    private func command(at second: Int64, _ random: inout SplitMix64) -> Command {
        let id = Self.ids.shuffled(using: &random)[0]
        switch Int.random(in: 0..<12, using: &random) {
        case 0: return .store(storing(id, content: "sea", tier: .mid, expiresAt: time(604_800)))
        case 1: return .store(storing(id, content: "sea", tier: .short, expiresAt: time(3_700)))
        case 2: return .update(UpdateCommand(id: id, content: "sea \(second)", at: time(second)))
        case 3: return .update(UpdateCommand(id: id, namespace: "n\(second % 2)", at: time(second)))
        case 4: return .delete(DeleteCommand(id: id))
        default: return .touch(touching([id], at: second))
        }
    }

    private func answers(of test: TestStore) throws -> [[String]] {
        var unread = ListQuery()
        unread.isUnreadOnly = true
        return try test.inspect { (reader) throws(StoreError) in
            [
                try reader.list(ListQuery(), now: time(0)).map { "\($0.jsonObject)" },
                try reader.list(unread, now: time(0)).map(\.id),
            ]
        }
    }

    private func scores(of test: TestStore) throws -> [String] {
        var recall = RecallQuery(context: "sea")
        recall.ranking = .compat
        return try test.read { (reader) throws(StoreError) in
            try reader.recall(recall, now: time(0)).hits.map { "\($0.memory.id) \($0.score)" }
        }
    }

    @Test(arguments: UInt64(1)...2) func `answers equal those of the level before`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let inRows = try TestStore()
        let apart = try TestStore()
        for test in [inRows, apart] { try test.raise(to: FeatureLevel.historyFixes) }
        for second in Int64(1)...250 {
            if second == 40 { try apart.raise(to: FeatureLevel.max) }
            if second == 150 { try apart.reopen() }
            inRows.store.writerForTests?.context.touchTargets = TouchTargets()
            let command = command(at: second, &random)
            for test in [inRows, apart] { try test.apply(command, at: second) }
            try #require(try answers(of: apart) == answers(of: inRows), "at second \(second)")
        }
        try inRows.raise(to: FeatureLevel.max)
        try #require(try !scores(of: inRows).isEmpty)
        #expect(try scores(of: apart) == scores(of: inRows))
        for id in Self.ids { try apart.apply(.delete(DeleteCommand(id: id))) }
        let left = try apart.read { (reader) throws(StoreError) in
            try reader.database.integer("SELECT count(*) FROM accesses")
        }
        #expect(left == 0)
    }

    @Test(arguments: [false, true]) func `counts survive a snapshot, and the clean copy of a backup`(
        isClean: Bool
    ) throws {
        let source = try TestStore()
        try source.raise(to: FeatureLevel.max)
        for id in ["m0", "m1"] { try source.apply(.store(storing(id, content: "sea", tier: .long))) }
        try source.apply(.touch(touching(["m0", "m1", "m0"], at: 1)))
        let snapshot = try source.store.prepareSnapshot(isClean: isClean)().get()
        let target = try TestStore()
        let path = target.store.incomingSnapshotPath(identifier: 1)
        try FileManager.default.copyItem(atPath: snapshot.path, toPath: path)
        try target.store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
        let counts = try target.read { (reader) throws(StoreError) in
            [try reader.memory(id: "m0")?.accessCount, try reader.memory(id: "m1")?.accessCount]
        }
        #expect(counts == [2, 1])
    }

    @Test func `counting the hits of one namespace writes few pages`() throws {
        let test = try TestStore()
        try test.raise(to: FeatureLevel.max)
        let page = String(repeating: "sea ", count: 700)
        for id in Self.ids { try test.apply(.store(storing(id, content: page, tier: .long))) }
        let database = try #require(test.store.writerForTests).database
        let before = try test.store.files.size(database.path + "-wal")
        #expect(try test.apply(.touch(touching(Self.ids, at: 1))) == .touched(count: 8))
        let pages = Int(try test.store.files.size(database.path + "-wal") - before) / Schema.pageBytes
        #expect((1...3).contains(pages))
        #expect(try database.integer("SELECT access_key('a', 5)") == 0x292C << 47 | 5, "stored keys must not change")
    }
}
