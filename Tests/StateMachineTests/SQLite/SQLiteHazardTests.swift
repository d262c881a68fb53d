import CSQLite
import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// The store avoids the known ways in which SQLite loses commits, and serves nothing that is stale or unverified.
@Suite(.serialized) struct SQLiteHazardTests {
    @Test(arguments: 1...3)
    func `a commit while a background checkpoint starts a pass is not lost`(pass: Int) throws {
        let test = try TestStore.readable()
        test.store.close()
        test.store = try MemoryStore.open(directory: test.directory.path, options: test.options, files: PausingFiles())
        var count = 0
        func store() throws {
            count += 1
            try test.apply(.store(storing("m\(count)")))
        }
        for _ in 0..<50 { try store() }
        let generation = try #require(test.store.writerForTests).generation
        var passes = 0
        try PausingFiles.pausingCheckpoints {
            let background = BackgroundCheckpoint()
            try background.start(generation)
            try background.wait()
        } for: {
            passes += 1
            if passes == pass { #expect(throws: Never.self) { try store() } }
        }
        try #require(passes > 0)
        #expect(try test.memory("m\(count)") != nil)
        for _ in 0..<60 { try store() }
        _ = try test.store.checkpoint()
        #expect(try test.read { reader throws(StoreError) in try reader.count() } == count)
        #expect(try test.read { reader throws(StoreError) in try reader.database.text("PRAGMA quick_check") } == "ok")
    }

    @Test func `no background checkpoint starts on a WAL that the writer has restarted`() throws {
        var options = StoreOptions()
        options.walCheckpointBytes = 256 << 10
        let test = try TestStore(options: options)
        test.store.close()
        test.store = try MemoryStore.open(directory: test.directory.path, options: options, files: PausingFiles())
        let writer = try #require(test.store.writerForTests)
        try writer.reorganize("CREATE TABLE filler AS SELECT randomblob(300000)")
        try writer.restartWriteAheadFile(walBytes: 2 * options.walCheckpointBytes) { false }
        try PausingFiles.pausingCheckpoints {
            try writer.checkpointIfDue()
        } for: {
            Issue.record("a checkpoint started with nothing to copy")
        }
    }

    @Test func `a read of a state before the last commit reports corruption`() throws {
        let test = try TestStore.readable()
        for id in ["a", "b"] { try test.apply(.store(storing(id))) }
        try test.store.withWriteConnection { database throws(StoreError) in
            try database.execute("UPDATE meta SET applied_index = 1")
        }
        let reads: [(MemoryStore) throws -> Bool?] = [
            { try $0.read { _ in true } }, { try $0.readIfIdle { _ in true } }, { try $0.readCommitted { _ in true } },
        ]
        for read in reads {
            let error = #expect(throws: StoreError.self) { try read(test.store) }
            #expect(error?.isCorruption == true)
        }
    }

    @Test func `commits after a refused write that exceeded the page cache are recovered`() throws {
        var options = StoreOptions()
        options.cacheBytes = 1 << 20
        let test = try TestStore(options: options)
        try test.raise(to: FeatureLevel.max)
        let space = RecordSpace(["notes"])
        // The second half is written twice, so its spilled pages are overwritten in the WAL.
        let steps = (Array(1_000..<4_000) + Array(2_500..<4_000)).map { number in
            RecordStep(.put(space, key: String(repeating: "\(number)", count: 200), RecordContent([], isJSON: false)))
        }
        let failing = RecordStep(.check(space, key: "absent"), if: .init(version: 1))
        try test.apply(.writeRecords(WriteRecordsCommand(steps + [failing])))
        try test.apply(.store(storing("later")))
        try test.reopen()
        #expect(try test.memory("later") != nil)
        #expect(try test.read { reader throws(StoreError) in try reader.recordTotals().bytes } == 0)
    }

    @Test func `a read of the start of a page verifies that page`() throws {
        let test = try TestStore()
        _ = try test.store.checkpoint()
        try test.reopen()
        let database = try #require(test.store.writerForTests).database
        var opened: UnsafeMutablePointer<sqlite3_file>?
        sqlite3_file_control(database.handle, "main", SQLITE_FCNTL_FILE_POINTER, &opened)
        let file = try #require(opened)
        let offset = UInt64(2 * Schema.pageBytes)
        var bytes = [UInt8](repeating: 0, count: 100)
        func read() -> Int32 { file.pointee.pMethods.pointee.xRead(file, &bytes, 100, Int64(offset)) }
        #expect(read() == SQLITE_OK)
        #expect(try bytes == test.store.files.readChunk(database.path, atBytes: offset, count: 100))
        try test.store.files.writeChunk(database.path, atBytes: offset, [~bytes[0]])
        #expect(read() == StoreError.checksumMismatch)
    }
}
