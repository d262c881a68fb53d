import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Snapshots received in chunks. A transfer resumes from the synced bytes and discards everything else.
@Suite struct IncomingSnapshotTests {
    private static let content = SnapshotContent(
        index: 90, term: 3, sizeBytes: 100, sha256: [UInt8](repeating: 0xAB, count: 32))
    private static let bytes = (0..<100).map { UInt8($0 + 1) }

    private func store(syncEvery: UInt64 = 20) throws -> TestStore {
        var options = StoreOptions()
        options.incomingSyncBytes = syncEvery
        return try TestStore(options: options)
    }
    private func write(_ test: TestStore, _ range: Range<Int>, identifier: UInt64 = 1) throws {
        try test.store.writeIncoming(
            identifier: identifier, atBytes: UInt64(range.lowerBound), bytes: Array(Self.bytes[range]))
    }
    private func names(_ test: TestStore) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: test.directory.path)
            .filter { $0.hasPrefix("incoming-") }.sorted()
    }
    private func begin(
        _ test: TestStore, _ identifier: UInt64 = 1, _ content: SnapshotContent = content
    ) throws
        -> UInt64
    {
        try test.store.beginIncoming(identifier: identifier, content: content)
    }

    @Test func `a transfer resumes after the synced bytes, with or without a restart`() throws {
        let test = try store()
        #expect(try begin(test) == 0)
        for start in stride(from: 0, to: 50, by: 10) { try write(test, start..<start + 10) }
        // 50 bytes are written but only 40 are synced. The rest is not guaranteed to be durable.
        #expect(try begin(test, 2) == 40)
        #expect(try names(test) == ["incoming-2", "incoming-2.state"])
        try test.reopen()
        #expect(try names(test) == ["incoming-2", "incoming-2.state"])
        #expect(try begin(test, 3) == 40)
        for start in stride(from: 40, to: 100, by: 10) { try write(test, start..<start + 10, identifier: 3) }
        try test.reopen()
        #expect(try begin(test, 4) == 100, "the last chunk syncs the whole file")
        let path = test.store.incomingSnapshotPath(identifier: 4)
        #expect(try PosixStoreFiles().read(path, bytesMax: 200) == Self.bytes)
    }

    @Test func `unsynced bytes are overwritten when a transfer resumes`() throws {
        let test = try store()
        _ = try begin(test)
        try write(test, 0..<20)
        try test.store.writeIncoming(identifier: 1, atBytes: 20, bytes: [UInt8](repeating: 0xEE, count: 15))
        try test.reopen()
        #expect(try begin(test) == 20)
        for start in stride(from: 20, to: 100, by: 20) { try write(test, start..<start + 20) }
        #expect(try PosixStoreFiles().read(test.store.incomingSnapshotPath(identifier: 1), bytesMax: 200) == Self.bytes)
    }

    @Test func `a different snapshot starts at offset zero and replaces the partial one`() throws {
        var digest = Self.content
        digest.sha256[31] ^= 1
        var index = Self.content
        index.index += 1
        var term = Self.content
        term.term += 1
        var size = Self.content
        size.sizeBytes += 1
        for other in [digest, index, term, size] {
            let test = try store()
            _ = try begin(test)
            try write(test, 0..<40)
            #expect(try begin(test, 2, other) == 0)
            #expect(try names(test) == [], "only one transfer is kept, so the old files are removed")
            try test.store.writeIncoming(identifier: 2, atBytes: 0, bytes: Array(Self.bytes[0..<40]))
            #expect(try begin(test, 3, Self.content) == 0)
        }
    }

    @Test func `restarting a transfer at offset zero discards the synced progress`() throws {
        let test = try store()
        _ = try begin(test)
        try write(test, 0..<40)
        try write(test, 0..<10)
        try test.reopen()
        #expect(try begin(test) == 0)
    }

    @Test func `a flipped bit in the state file only restarts the transfer`() throws {
        let test = try store()
        _ = try begin(test)
        try write(test, 0..<40)
        let path = test.store.incomingSnapshotPath(identifier: 1)
        let state = try PosixStoreFiles().read(path + ".state", bytesMax: 1_000)
        for offset in stride(from: 0, to: state.count, by: 3) {
            var damaged = state
            damaged[offset] ^= UInt8(1 << (offset % 8))
            try Data(Self.bytes[0..<40]).write(to: URL(fileURLWithPath: path))
            try Data(damaged).write(to: URL(fileURLWithPath: path + ".state"))
            #expect(try begin(test) == 0, "bit \(offset % 8) of byte \(offset)")
            #expect(try names(test) == [])
        }
    }

    @Test func `a state file is ignored if its data file is missing or too short`() throws {
        let test = try store()
        _ = try begin(test)
        try write(test, 0..<40)
        let path = test.store.incomingSnapshotPath(identifier: 1)
        let state = try Data(contentsOf: URL(fileURLWithPath: path + ".state"))
        try Data(Self.bytes[0..<39]).write(to: URL(fileURLWithPath: path))
        #expect(try begin(test) == 0)
        try state.write(to: URL(fileURLWithPath: path + ".state"))
        #expect(try begin(test) == 0)
        #expect(try names(test) == [])
    }

    @Test func `opening the store removes stale, unsynced and superseded transfers`() throws {
        let test = try store()
        for number in 0..<5 { try test.apply(.store(storing("a\(number)"))) }
        var stale = Self.content
        stale.index = 5
        _ = try begin(test, 1, stale)
        try write(test, 0..<40)
        try test.reopen()
        #expect(try names(test) == [])
        _ = try begin(test, 2)
        try write(test, 0..<10, identifier: 2)
        #expect(try names(test) == ["incoming-2"])
        try test.reopen()
        #expect(try names(test) == [], "no bytes were synced")
        _ = try begin(test, 3)
        try write(test, 0..<40, identifier: 3)
        var newer = Self.content
        newer.index += 7
        let other = IncomingState(identifier: 9, content: newer, syncedBytes: 10)
        try test.store.directory.writeIncoming(other)
        try Data(Self.bytes[0..<10]).write(to: URL(fileURLWithPath: test.store.incomingSnapshotPath(identifier: 9)))
        try test.reopen()
        #expect(try names(test) == ["incoming-9", "incoming-9.state"])
        test.store.discardSnapshot(path: test.store.incomingSnapshotPath(identifier: 9))
        #expect(try names(test) == [])
    }

    @Test func `installing a snapshot removes its transfer files`() throws {
        let source = try store()
        for number in 0..<8 { try source.apply(.store(storing("b\(number)"))) }
        let snapshot = try source.store.prepareSnapshot()().get()
        let bytes = try PosixStoreFiles().read(snapshot.path, bytesMax: 10 << 20)
        let target = try store(syncEvery: 16 << 10)
        let content = SnapshotContent(
            index: snapshot.index, term: snapshot.term, sizeBytes: snapshot.sizeBytes, sha256: snapshot.sha256)
        var offset = Int(try begin(target, 1, content))
        var restarts: UInt64 = 1
        while offset < bytes.count {
            let end = min(offset + 4_000, bytes.count)
            try target.store.writeIncoming(
                identifier: restarts, atBytes: UInt64(offset), bytes: Array(bytes[offset..<end]))
            offset = end
            // Restart occasionally and resume from the state on disk.
            if (offset / 4_000) % 7 == 0, offset < bytes.count, restarts < 4 {
                try target.reopen()
                restarts += 1
                offset = Int(try begin(target, restarts, content))
            }
        }
        #expect(restarts > 1, "\(bytes.count) bytes")
        #expect(try target.store.incomingDigest(identifier: restarts) == snapshot.sha256)
        try target.store.install(
            snapshotPath: target.store.incomingSnapshotPath(identifier: restarts), index: 8, term: 1)
        #expect(try names(target) == [])
        #expect(try target.dump() == source.dump())
        #expect(target.store.installed() == (8, 1))
    }

    // MARK: The CURRENT and installed files

    @Test func `a flipped bit in CURRENT or installed is reported by file name and changes nothing`() throws {
        let source = try store()
        for number in 0..<8 { try source.apply(.store(storing("b\(number)"))) }
        let snapshot = try source.store.prepareSnapshot()().get()
        let test = try store()
        try FileManager.default.copyItem(
            atPath: snapshot.path, toPath: test.store.incomingSnapshotPath(identifier: 1))
        try test.store.install(snapshotPath: test.store.incomingSnapshotPath(identifier: 1), index: 8, term: 1)
        let rows = try test.dump()
        test.store.close()
        for name in ["CURRENT", "generation-2/installed"] {
            let path = test.directory.path + "/" + name
            let good = try Data(contentsOf: URL(fileURLWithPath: path))
            for offset in good.indices {
                // Flip only one bit per byte of `installed`: it is read after the database opens, which is slow.
                for bit in name == "CURRENT" ? Array(0..<8) : [offset % 8] {
                    var damaged = good
                    damaged[offset] ^= UInt8(1 << bit)
                    try damaged.write(to: URL(fileURLWithPath: path))
                    let error = #expect(throws: StoreError.self, "bit \(bit) of byte \(offset) of \(name)") {
                        _ = try MemoryStore.open(directory: test.directory.path, options: StoreOptions())
                    }
                    #expect(error?.description.contains(name) == true)
                }
            }
            for count in stride(from: 0, to: good.count, by: 5) {
                try good.prefix(count).write(to: URL(fileURLWithPath: path))
                #expect(throws: StoreError.self) {
                    _ = try MemoryStore.open(directory: test.directory.path, options: StoreOptions())
                }
            }
            try good.write(to: URL(fileURLWithPath: path))
        }
        try test.reopen()
        #expect(try test.dump() == rows)
        #expect(test.store.installed() == (8, 1))
    }

    @Test func `any flipped bit changes the digest of a snapshot`() throws {
        let source = try store()
        for number in 0..<4 { try source.apply(.store(storing("b\(number)"))) }
        let snapshot = try source.store.prepareSnapshot()().get()
        var bytes = try PosixStoreFiles().read(snapshot.path, bytesMax: 10 << 20)
        let target = try store()
        for offset in stride(from: 0, to: bytes.count, by: 4_099) {
            bytes[offset] ^= UInt8(1 << (offset % 8))
            try Data(bytes).write(to: URL(fileURLWithPath: target.store.incomingSnapshotPath(identifier: 5)))
            #expect(try target.store.incomingDigest(identifier: 5) != snapshot.sha256)
            bytes[offset] ^= UInt8(1 << (offset % 8))
        }
        try Data(bytes).write(to: URL(fileURLWithPath: target.store.incomingSnapshotPath(identifier: 5)))
        #expect(try target.store.incomingDigest(identifier: 5) == snapshot.sha256)
    }
}
