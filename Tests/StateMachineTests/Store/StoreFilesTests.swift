import Foundation
import Synchronization
import Testing

@testable import MnemeStore
@testable import StateMachine

/// The store's files under concurrent readers, a full disk, and corruption in pages that no query reads.
@Suite struct StoreFilesTests {
    private static let allowance: Int64 = 256 << 10
    private let test: TestStore
    private var path: String { test.directory.path + "/generation-1/state.db" }

    init() throws {
        var options = StoreOptions()
        options.walCheckpointBytes = Self.allowance
        options.pinnedWALBytesMax = 8 * Self.allowance
        test = try TestStore.readable(options: options)
    }

    private func write(_ number: Int) throws {
        try test.apply(.store(storing("m\(number)", content: String(repeating: ".", count: 5_000))))
    }
    private func walBytes() throws -> Int64 { Int64(try PosixStoreFiles().size(path + "-wal")) }

    /// Keeps two readers overlapping: each ends its read only after the other has begun a newer one.
    private final class OverlappingReaders: Sendable {
        let isOver = Atomic<Bool>(false)
        let turns = [DispatchSemaphore(value: 0), DispatchSemaphore(value: 0)]
        let begun = DispatchSemaphore(value: 0)
        private let count = Atomic<Int>(0)

        func run(_ store: MemoryStore, _ own: Int) throws {
            while !isOver.load(ordering: .relaxed) {
                try store.read { reader throws(StoreError) in
                    _ = try reader.count()
                    let number = count.add(1, ordering: .relaxed).oldValue
                    (number == 0 ? begun : turns[1 - own]).signal()
                    _ = turns[own].wait(timeout: .now() + 5)
                    // Simulates a slow read. This semaphore is never signalled.
                    _ = DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(20))
                }
            }
            turns[1 - own].signal()
        }
    }

    @Test func `the write-ahead file stays bounded while reads overlap continuously`() throws {
        let (relay, group, store) = (OverlappingReaders(), DispatchGroup(), test.store)
        for own in 0..<2 {
            group.enter()
            Thread.detachNewThread {
                #expect(throws: Never.self) { try relay.run(store, own) }
                group.leave()
            }
        }
        defer {
            relay.isOver.store(true, ordering: .relaxed)
            group.wait()
        }
        try #require(relay.begun.wait(timeout: .now() + 30) == .success)
        var largest: Int64 = 0
        for number in 0..<200 {
            try write(number)
            largest = max(largest, try walBytes())
        }
        #expect(largest < 10 * Self.allowance)
    }

    @Test func `write-ahead file growth during a snapshot is reported and reclaimed without a write`() throws {
        let copy = try test.store.prepareSnapshot()
        for number in 0..<100 { try write(number) }
        #expect(try walBytes() > 10 * Self.allowance)
        #expect(test.store.diskStatus().problem?.contains("has grown") == true)
        #expect(try copy().get().index == 1)
        _ = try test.store.compactStep()
        #expect(try walBytes() <= 2 * Self.allowance && test.store.diskStatus().problem == nil)
    }

    @Test func `an idle store with an oversized write-ahead file aborts no streamed response`() throws {
        let copy = try test.store.prepareSnapshot()
        for number in 0..<100 { try write(number) }
        let pinned = try #require(try test.read { reader throws(StoreError) in try reader.pin() })
        _ = try test.store.compactStep()
        #expect(test.store.diskStatus().problem?.contains("has grown") == true)
        #expect(try pinned.read { reader throws(StoreError) in try reader.count() } == 100)
        _ = try copy().get()
    }

    @Test func `a batch that failed on a full disk can be applied later with the same result`() throws {
        try write(0)
        try #require(test.store.writerForTests).database.execute("PRAGMA max_page_count = 1")
        let commands = (1..<20).map {
            envelope(.store(storing("m\($0)", content: String(repeating: "a ", count: 900))), key: "k\($0)")
        }
        let error = #expect(throws: StoreError.self) { try test.apply(commands) }
        #expect(error?.isDiskFull == true && test.store.applied().index == 2)
        // The page limit belonged to the failed connection, which has been replaced.
        _ = try test.store.apply(Array(test.log.dropFirst(2)))
        let other = try TestStore()
        _ = try other.store.apply(test.log)
        #expect(try other.dump() == test.dump() && test.store.problems() == [])
    }

    @Test func `taking a snapshot reports a corrupt page that has no stored checksum`() throws {
        for number in 0..<20 { try write(number) }
        let page = try test.store.withWriteConnection { database throws(StoreError) in
            try database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            return try database.integer("SELECT rootpage FROM sqlite_master WHERE name = 'registers'")
        }
        test.store.close()
        try FileManager.default.removeItem(atPath: path + "-sums")
        try PosixStoreFiles().writeChunk(path, atBytes: UInt64(page - 1) * 4_096, [UInt8](repeating: 0x55, count: 64))
        try test.reopen()
        let error = #expect(throws: StoreError.self) { try test.store.prepareSnapshot()().get() }
        #expect(
            error?.isCorruption == true && error?.message.lowercased().contains("page \(page)") == true,
            "\(error?.message ?? "")")
        #expect(try PosixStoreFiles().names(in: test.directory.path) == ["CURRENT", "generation-1"])
    }

    @Test func `the disk space a checkpoint needs is known while a reader blocks it`() throws {
        let copy = try test.store.prepareSnapshot()
        for number in 0..<100 { try write(number) }
        #expect(test.store.directory.growth.pendingBytes > 450_000)
        _ = try copy().get()
        _ = try test.store.checkpoint()
        #expect(test.store.directory.growth.pendingBytes == 0)
    }

    @Test func `small commands that write many pages are split across transactions`() throws {
        var commands: [Command] = (0..<20).map {
            .store(storing("m\($0)", content: String(repeating: ".", count: 50_000)))
        }
        commands += (0..<20).map { .delete(DeleteCommand(id: "m\($0)", expectedVersion: nil)) }
        let log = commands.enumerated().map {
            LogCommand(index: UInt64($0.offset + 2), term: 1, command: CommandCodec.encode(envelope($0.element)))
        }
        _ = try test.store.apply(Array(log[..<20]))
        #expect(try test.store.apply(Array(log[20...]), mayEndEarly: true).count == 6)
        #expect(test.store.applied().index == 27)
    }

    @Test func `opening fails while another program is writing to the database`() throws {
        let other = try Database(path: path, mode: .readWrite, cacheBytes: 0)
        try other.execute("BEGIN IMMEDIATE")
        let error = #expect(throws: StoreError.self) { try test.reopen() }
        #expect(error?.message.contains("another program") == true)
        try other.execute("ROLLBACK")
        try test.reopen()
    }
}
