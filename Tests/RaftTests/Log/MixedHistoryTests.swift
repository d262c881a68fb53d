import Simulator
import Testing

@testable import Raft

/// Tests data that is valid on its own but inconsistent in combination: lost writes, stale writes and files from
/// diverged copies of a log.
@Suite("Mixed histories")
struct MixedHistoryTests {
    /// A second disk with the same bytes.
    private func copy(_ disk: MemoryDisk) throws -> MemoryDisk {
        let other = MemoryDisk()
        for (name, bytes) in try contents(disk) { other.setContent(of: name, to: bytes) }
        return other
    }

    @Test("a stale record that reappears after being overwritten breaks the checksum chain")
    func staleRecord() throws {
        let disk = MemoryDisk()
        _ = try makeLog(on: disk, count: 3)
        let name = try lastSegment(disk)
        let start = try usedBytes(disk)
        let past = try copy(disk)
        try reopen(past).0.append([request([makeEntry(4, flavour: 1)])])
        let stale = try #require(past.content(of: name))[start..<(try usedBytes(past))]
        let log = try reopen(disk).0
        try log.append([request([makeEntry(4, flavour: 2)])])
        try log.append([request([makeEntry(5)])])
        // The device lost the second write and returns the first again, with the same offset, salt and size.
        var bytes = try #require(disk.content(of: name))
        bytes.replaceSubrange(stale.indices, with: stale)
        disk.setContent(of: name, to: bytes)
        let error = logError { () throws(LogError) in _ = try reopen(disk) }
        guard case .corrupt(name, UInt64(stale.endIndex), LogIndex(5), let reason) = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(reason.contains("chain"))
    }

    @Test("segments from two diverged logs are rejected even if their positions match")
    func mixedSegments() throws {
        let disk = MemoryDisk()
        _ = try makeLog(on: disk, count: 3)
        let other = try copy(disk)
        for (target, flavour) in [(disk, 1), (other, 2)] {
            let log = try reopen(target).0
            for index in 4...60 { try log.append([request([makeEntry(index, bytes: 120, flavour: flavour)])]) }
            log.close()
        }
        let names = try segmentNames(disk)
        try #require(try segmentNames(other) == names && names.count > 2)
        disk.setContent(of: names[1], to: try #require(other.content(of: names[1])))
        let error = logError { () throws(LogError) in _ = try reopen(disk) }
        guard case .corrupt(names[1], 0, nil, let reason) = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(reason.contains("chain of \(names[0])"))
    }

    @Test("zeros at the end of a payload do not make a flipped bit in the last batch look torn")
    func zerosAtTheEnd() throws {
        for bytes in stride(from: 200, to: 720, by: 8) {
            let disk = MemoryDisk()
            let log = try makeLog(on: disk, count: 1)
            let start = try usedBytes(disk)
            var entry = makeEntry(2, bytes: bytes)
            entry.payload += [UInt8](repeating: 0, count: 300)
            try log.append([request([entry])])
            log.close()
            let name = try lastSegment(disk)
            disk.flipBit(in: name, atByte: start + 48 + 32 + 10)
            let error = logError { () throws(LogError) in _ = try reopen(disk) }
            guard case .corrupt(name, UInt64(start), LogIndex(2), _) = error else {
                Issue.record("\(bytes) bytes before the zeros: \(String(describing: error))")
                return
            }
        }
    }
}
