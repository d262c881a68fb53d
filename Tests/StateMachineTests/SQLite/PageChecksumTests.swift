import Foundation
import Testing

@testable import MnemeStore
@testable import StateMachine

/// Detection of silent disk corruption: every database page is verified against its checksum when it is read.
@Suite struct PageChecksumTests {
    private static let needle = "a needle that stands in one page only"

    /// Returns a closed store with about 300 memories, all checkpointed into the database file. One contains `needle`.
    private static func written() throws -> TestStore {
        let test = try TestStore()
        for number in 0..<300 {
            let content = number == 150 ? needle : String(repeating: "hay \(number) ", count: 30)
            try test.apply(.store(storing("m\(number)", content: content)))
        }
        _ = try test.store.checkpoint()
        // The next write restarts the write-ahead file. Until then, reopening would read the needle from there.
        try test.apply(.store(storing("last")))
        _ = try test.store.checkpoint()
        test.store.close()
        return test
    }

    private static func databasePath(_ test: TestStore) -> String { test.directory.path + "/generation-1/state.db" }

    /// Flips one bit of `needle` in the database file. `keepsTime` restores the file's modification time.
    private static func corrupt(_ test: TestStore, keepsTime: Bool, generation: Int = 1) throws {
        let path = test.directory.path + "/generation-\(generation)/state.db"
        var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        var status = stat()
        try #require(stat(path, &status) == 0)
        let range = try #require(bytes.range(of: Data(needle.utf8)))
        bytes[range.lowerBound + 3] ^= 1
        try bytes.write(to: URL(fileURLWithPath: path))
        if keepsTime { try #require(utimensat(AT_FDCWD, path, [status.st_atim, status.st_mtim], 0) == 0) }
    }

    @Test func `a flipped bit in the database is detected on read after a restart`() throws {
        let test = try Self.written()
        try Self.corrupt(test, keepsTime: true)
        let error = #expect(throws: StoreError.self) {
            try test.reopen()
            _ = try test.memory("m150")
        }
        #expect(error?.isCorruption == true, "\(String(describing: error))")
        #expect(error?.description.contains("page checksum mismatch") == true)
    }

    @Test func `opening the store recomputes lost page checksums`() throws {
        let test = try Self.written()
        try FileManager.default.removeItem(atPath: Self.databasePath(test) + "-sums")
        try test.reopen()
        test.store.close()
        try Self.corrupt(test, keepsTime: true)
        let error = #expect(throws: StoreError.self) {
            try test.reopen()
            _ = try test.memory("m150")
        }
        #expect(error?.description.contains("page checksum mismatch") == true)
    }

    @Test func `a flipped bit is detected in a snapshot that was installed and never read`() throws {
        let (source, target) = try (Self.written(), TestStore())
        try source.reopen()
        let snapshot = try source.store.prepareSnapshot()().get()
        let path = target.store.incomingSnapshotPath(identifier: 7)
        try withExtendedLifetime(source) { try FileManager.default.copyItem(atPath: snapshot.path, toPath: path) }
        try target.store.install(snapshotPath: path, index: snapshot.index, term: snapshot.term)
        target.store.close()
        try Self.corrupt(target, keepsTime: true, generation: 2)
        let error = #expect(throws: StoreError.self) {
            try target.reopen()
            _ = try target.memory("m150")
        }
        #expect(error?.description.contains("page checksum mismatch") == true)
    }

    @Test func `intact pages stay readable across restarts, checkpoints and further writes`() throws {
        let test = try Self.written()
        for round in 0..<8 {
            try test.reopen()
            #expect(try test.memory("m150")?.content == Self.needle)
            for number in 0..<40 {
                try test.apply(
                    .store(storing("r\(round)-\(number)", content: String(repeating: "\(number)", count: 700))))
            }
            if round % 3 != 0 { _ = try test.store.checkpoint() }
            #expect(try test.store.problems() == [])
        }
    }

    @Test func `a file modified by another program is accepted as it is`() throws {
        let test = try Self.written()
        // An older build writes pages without updating their checksums, which is not corruption.
        try Self.corrupt(test, keepsTime: false)
        try test.reopen()
        #expect(try test.memory("m150")?.content != nil)
    }

    @Test func `an empty or corrupt checksum file does not cause false corruption errors`() throws {
        for damage in [Data(), Data(repeating: 7, count: 5_000)] {
            let test = try Self.written()
            let sums = Self.databasePath(test) + "-sums"
            #expect(FileManager.default.fileExists(atPath: sums))
            try damage.write(to: URL(fileURLWithPath: sums))
            try test.reopen()
            #expect(try test.memory("m150")?.content == Self.needle)
            #expect(try test.store.problems() == [])
        }
    }

    // MARK: The write-ahead file

    /// Returns an open store whose write-ahead file contains `needle`, followed by later transactions.
    private static func withNeedleInWriteAheadFile() throws -> TestStore {
        let test = try TestStore()
        let padding = String(repeating: "x", count: 9_000)
        try test.apply(.store(storing("needle", metadata: #"{"note":"\#(padding)\#(needle)\#(padding)"}"#)))
        for number in 0..<5 { try test.apply(.store(storing("m\(number)"))) }
        return test
    }

    private static func corruptWriteAheadFile(_ test: TestStore) throws {
        let url = URL(fileURLWithPath: databasePath(test) + "-wal")
        let ranges = try Data(contentsOf: url).ranges(of: Data(needle.utf8))
        try #require(!ranges.isEmpty)
        let file = try FileHandle(forWritingTo: url)
        for range in ranges {
            try file.seek(toOffset: UInt64(range.lowerBound))
            try file.write(contentsOf: Data("c".utf8))
        }
        try file.close()
    }

    private func expectCorruptFrame(_ body: () throws -> Void) {
        let error = #expect(throws: StoreError.self) { try body() }
        let text = error?.description ?? ""
        #expect(error?.isCorruption == true && text.contains(": frame ") && text.contains("state.db-wal"), "\(text)")
    }

    @Test(arguments: [false, true])
    func `a flipped bit in the write-ahead file is neither read nor copied`(isRecovered: Bool) throws {
        let test = try Self.withNeedleInWriteAheadFile()
        if isRecovered { try test.reopen() }
        try Self.corruptWriteAheadFile(test)
        expectCorruptFrame { _ = try test.memory("needle") }
        expectCorruptFrame { _ = try test.store.prepareSnapshot()().get() }
        expectCorruptFrame { _ = try test.store.checkpoint() }
        // The checkpoint has copied other pages, so the database is inconsistent without the corrupt frame.
        expectCorruptFrame { try test.reopen() }
    }

    @Test func `a corrupt checkpointed frame prevents opening, which would mix two states`() throws {
        let test = try Self.withNeedleInWriteAheadFile()
        _ = try test.store.checkpoint()
        test.store.close()
        try Self.corruptWriteAheadFile(test)
        expectCorruptFrame { try test.reopen() }
    }

    @Test func `a corrupt frame that was never checkpointed is dropped on open, for the log to replay`() throws {
        let test = try Self.withNeedleInWriteAheadFile()
        test.store.close()
        try Self.corruptWriteAheadFile(test)
        try test.reopen()
        #expect(try test.store.applied().index == 0 && test.store.problems() == [])
    }

    @Test func `pages that a large transaction writes twice pass their checksums`() throws {
        var options = StoreOptions()
        options.cacheBytes = 1 << 20
        let test = try TestStore(options: options)
        let commands = (0..<240).map { number in
            envelope(.store(storing("m\(number % 120)", content: String(repeating: "w\(number) ", count: 3_000))))
        }
        try test.apply(commands)
        _ = try test.store.checkpoint()
        try test.reopen()
        #expect(try test.store.problems() == [])
    }
}
