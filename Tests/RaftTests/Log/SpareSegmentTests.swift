import Foundation
import Simulator
import TestFiles
import Testing

@testable import Raft

/// Another program, such as a cleanup script, changes the preallocated files of a running log.
@Suite struct SpareSegmentTests {
    enum Interference: CaseIterable { case emptied, shortened, extended, overwritten, removed, replaced }

    private func interfere(_ interference: Interference, on disk: MemoryDisk) throws {
        let names = try disk.list().filter(SegmentStore.isSpareName)
        try #require(!names.isEmpty)
        for name in names {
            let file = try disk.open(name, mode: .existing)
            let size = try file.sizeBytes()
            switch interference {
            case .emptied: try file.truncate(toBytes: 0)
            case .shortened: try file.truncate(toBytes: size - 1)
            case .extended: try file.write([1], atBytes: size)
            case .overwritten: try file.write([UInt8](repeating: 0xaa, count: Int(size)), atBytes: 0)
            case .removed: try disk.remove(name)
            case .replaced:
                try disk.remove(name)
                try disk.open(name, mode: .createNew).allocate(bytes: size)
            }
        }
    }

    private func logWithSpares(on disk: MemoryDisk) throws -> WriteAheadLog {
        var options = smallOptions()
        options.reserveSegments = 1
        let log = try makeLog(on: disk, count: 1, options: options)
        while log.needsSpare { try log.prepareSpare() }
        return log
    }

    @Test(arguments: Interference.allCases)
    func `the log continues, and opens again with every entry`(interference: Interference) throws {
        let disk = MemoryDisk()
        let log = try logWithSpares(on: disk)
        try interfere(interference, on: disk)
        for index in 2...100 { try log.append([request([makeEntry(index)])]) }
        try #require(try disk.list().count(where: SegmentHeader.isSegmentName) > 2)
        log.close()
        #expect(try allEntries(try reopen(disk).0) == (1...100).map { makeEntry($0) })
    }

    @Test(arguments: [Interference.emptied, .removed])
    func `an append waits if the space of a lost spare is taken`(interference: Interference) throws {
        let disk = MemoryDisk(capacityBytes: 8 * 8192)
        let log = try logWithSpares(on: disk)
        try interfere(interference, on: disk)
        try disk.open("filler", mode: .createNew).allocate(bytes: disk.freeBytes())
        let entries = (2...4).map { makeEntry($0, bytes: 1_500) }
        #expect(try log.reserveSpace(for: [request(entries)]) != nil)
    }

    @Test func `a spare with other bytes near its end is replaced`() async throws {
        let directory = try TestDirectory()
        let disk = try PosixDisk(path: directory.path)
        let options = smallOptions(segmentBytes: 64 << 10)
        let log = try makeLog(on: disk, count: 1, options: options)
        while log.needsSpare { try log.prepareSpare() }
        // The times of files advance in ticks.
        try await Task.sleep(for: .milliseconds(30))
        for name in try disk.list().filter(SegmentStore.isSpareName) {
            let file = try disk.open(name, mode: .createIfMissing)
            try file.write([UInt8](repeating: 0xaa, count: 20 << 10), atBytes: 40 << 10)
            file.close()
        }
        var last = 1
        while log.segmentCount < 2 {
            last += 1
            try log.append([request([makeEntry(last)])])
        }
        log.close()
        let (reopened, _) = try reopen(disk, options: options)
        #expect(try allEntries(reopened).count == last)
        reopened.close()
    }

    @Test func `a reserve that is already gone can be released`() throws {
        let disk = MemoryDisk()
        let log = try logWithSpares(on: disk)
        try interfere(.removed, on: disk)
        try log.releaseReserve()
        #expect(log.spareCount == 1)
    }
}
