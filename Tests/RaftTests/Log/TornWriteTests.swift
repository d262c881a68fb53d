import Simulator
import Testing

@testable import Raft

/// Tests that recovery distinguishes an interrupted write from corruption at every byte.
@Suite("Torn writes")
struct TornWriteTests {
    /// The durable contents of a segment before and after one append that spans several sectors.
    struct Images {
        var name: String
        var before: [UInt8]
        var after: [UInt8]
        var sectors: [Int]
        var entriesBefore: [Entry]
        var entriesAfter: [Entry]
    }

    private func images(on disk: MemoryDisk, lastBatch: [Entry]) throws -> Images {
        let log = try makeLog(on: disk, count: 5)
        let name = try lastSegment(disk)
        let before = try #require(disk.content(of: name))
        let entriesBefore = try allEntries(log)
        try log.append([request(lastBatch)])
        let after = try #require(disk.content(of: name))
        let sectors = (0..<after.count / 512).filter {
            before[$0 * 512..<($0 + 1) * 512] != after[$0 * 512..<($0 + 1) * 512]
        }
        return Images(
            name: name, before: before, after: after, sectors: sectors, entriesBefore: entriesBefore,
            entriesAfter: try allEntries(log))
    }

    @Test("bug 62: any subset of written sectors recovers either the whole batch or none of it")
    func everySubsetOfSectors() throws {
        let disk = MemoryDisk()
        let batch = [makeEntry(6, bytes: 700), makeEntry(7, bytes: 500), makeEntry(8, bytes: 900)]
        let images = try images(on: disk, lastBatch: batch)
        try #require(images.sectors.count >= 4)
        for choice in 0..<(1 << images.sectors.count) {
            var bytes = images.before
            for (bit, sector) in images.sectors.enumerated() where choice >> bit & 1 == 1 {
                bytes.replaceSubrange(
                    sector * 512..<(sector + 1) * 512, with: images.after[sector * 512..<(sector + 1) * 512])
            }
            disk.setContent(of: images.name, to: bytes)
            let (log, recovery) = try reopen(disk, known: 5)
            let isWhole = choice == (1 << images.sectors.count) - 1
            try #require(
                try allEntries(log) == (isWhole ? images.entriesAfter : images.entriesBefore), "sectors \(choice)")
            #expect((recovery.tornBytes > 0) == (choice != 0 && !isWhole), "sectors \(choice)")
            log.close()
            if !isWhole {
                disk.powerLoss(.lost)
                try #require(disk.content(of: images.name) == images.before, "the torn range is durably zeroed")
            }
        }
    }

    /// A full disk can accept only the first bytes of a record header, and the node must still restart. Found by
    /// `mneme-jepsen chaos`.
    @Test("a short write of any length is dropped entirely, even if a power cut also lost one of its sectors")
    func everyLengthOfAShortWrite() throws {
        let disk = MemoryDisk()
        let log = try makeLog(on: disk, count: 5)
        let name = try lastSegment(disk)
        let before = try #require(disk.content(of: name))
        let entriesBefore = try allEntries(log)
        try log.append([
            request([makeEntry(6, bytes: 700)]), request([makeEntry(7, bytes: 300)]),
            request([makeEntry(8, bytes: 10)], term: 2, vote: 1, commit: 5),
        ])
        log.close()
        let after = try #require(disk.content(of: name))
        let start = try #require(before.indices.first { before[$0] != after[$0] })
        let end = try #require(before.indices.last { before[$0] != after[$0] }) + 1
        for cut in start...end {
            // Lose either no sector or one of the sectors before the last.
            for lost in [nil] + (start / 512..<cut / 512).map(Optional.some) {
                var bytes = before
                bytes.replaceSubrange(start..<cut, with: after[start..<cut])
                if let lost {
                    let sector = lost * 512..<(lost + 1) * 512
                    bytes.replaceSubrange(sector, with: before[sector])
                }
                disk.setContent(of: name, to: bytes)
                let (log, recovery) = try reopen(disk, known: 5)
                let isWhole = cut == end && lost == nil
                try #require(
                    try allEntries(log).count == entriesBefore.count + (isWhole ? 3 : 0),
                    "cut at \(cut), sector \(String(describing: lost)) lost")
                #expect((recovery.tornBytes > 0) == (bytes != before && !isWhole), "cut at \(cut)")
                log.close()
            }
        }
    }

    @Test("bug 62: a power cut while a torn tail is being zeroed leaves a torn tail", arguments: 0..<6)
    func powerCutDuringRepair(seed: Int) throws {
        let disk = MemoryDisk()
        let images = try images(on: disk, lastBatch: [makeEntry(6, bytes: 700), makeEntry(7, bytes: 900)])
        for cut in 0..<6 {
            var bytes = images.after
            let lost = images.sectors[seed % images.sectors.count]
            for offset in lost * 512..<(lost + 1) * 512 { bytes[offset] = images.before[offset] }
            disk.setContent(of: images.name, to: bytes)
            disk.inject(DiskFault(.powerLoss, after: cut))
            do throws(LogError) {
                let (log, _) = try reopen(disk, known: 5)
                log.close()
            } catch {
                try #require(disk.isPowerLost)
            }
            disk.powerLoss(.torn(seed: UInt64(seed * 10 + cut)))
            let (log, _) = try reopen(disk, known: 5)
            #expect(try allEntries(log) == images.entriesBefore)
            log.close()
        }
    }

    @Test("a torn batch at or below the applied index is corruption, because it was durable")
    func tornBelowKnownDurable() throws {
        let disk = MemoryDisk()
        let images = try images(on: disk, lastBatch: [makeEntry(6, bytes: 700), makeEntry(7, bytes: 900)])
        disk.zero(in: images.name, bytes: images.sectors[1] * 512..<images.sectors[1] * 512 + 512)
        let before = try contents(disk)
        let error = try #require(logError { () throws(LogError) in _ = try reopen(disk, known: 7) })
        guard case .corrupt(let file, _, let index, let reason) = error else {
            Issue.record("\(error)")
            return
        }
        #expect(file == images.name)
        #expect(index == LogIndex(6))
        #expect(reason.contains("applied"))
        #expect(try contents(disk) == before)
    }

    @Test("bug 63: a zeroed sector in the second-to-last batch is corruption, not a torn write")
    func onlyTheLastBatchMayBeTorn() throws {
        let disk = MemoryDisk()
        let images = try images(on: disk, lastBatch: [makeEntry(6, bytes: 1200)])
        let log = try reopen(disk).0
        try log.append([request([makeEntry(7)])])
        log.close()
        let middle = images.sectors[images.sectors.count / 2]
        disk.zero(in: images.name, bytes: middle * 512..<middle * 512 + 512)
        let before = try contents(disk)
        let error = try #require(logError { () throws(LogError) in _ = try reopen(disk) })
        guard case .corrupt(images.name, _, LogIndex(6), let reason) = error else {
            Issue.record("\(error)")
            return
        }
        #expect(reason.contains("later valid write"))
        #expect(try contents(disk) == before)
    }

    @Test("a durability mark after the last batch makes a zeroed sector in it provable corruption")
    func markMakesTheTailCertain() throws {
        let disk = MemoryDisk()
        let images = try images(on: disk, lastBatch: [makeEntry(6, bytes: 1200)])
        let torn = images.sectors[1] * 512..<images.sectors[1] * 512 + 512
        let log = try reopen(disk).0
        try log.markDurable()
        log.close()
        disk.zero(in: images.name, bytes: torn)
        #expect(logError { () throws(LogError) in _ = try reopen(disk) } != nil)
        disk.setContent(of: images.name, to: images.after)
        disk.zero(in: images.name, bytes: torn)
        #expect(
            try reopen(disk).1.tornBytes > 0, "without the mark, the same zeroed sector looks like an interrupted write"
        )
    }

    @Test("damage that extends beyond one batch is rejected")
    func damageBeyondOneBatch() throws {
        let disk = MemoryDisk()
        let options = smallOptions(segmentBytes: 16384, recordBytesMax: 512, batchBytesMax: 1024)
        _ = try makeLog(on: disk, count: 3, options: options)
        let name = try lastSegment(disk)
        var bytes = try #require(disk.content(of: name))
        bytes[bytes.count - 100] = 1
        disk.setContent(of: name, to: bytes)
        let error = try #require(logError { () throws(LogError) in _ = try reopen(disk, options: options) })
        #expect("\(error)".contains("too large to be caused by one interrupted write"))
    }
}

@Suite("Recovery table")
struct RecoveryTableTests {
    private var allObservations: [RecoveryObservations] {
        (0..<512).map { bits in
            func bit(_ number: Int) -> Bool { bits >> number & 1 == 1 }
            return RecoveryObservations(
                isLastSegment: bit(0), isZeroToEnd: bit(1), hasOpenBatch: bit(2), hasLaterBatch: bit(3),
                isBelowKnownDurable: bit(4), exceedsBatch: bit(5), hasUnwrittenSector: bit(6), isCutShort: bit(7),
                hasInvalidContent: bit(8))
        }
    }

    @Test("every combination of observations matches a row, and every row is used")
    func isTotal() {
        var used = Set<Int>()
        for observed in allObservations {
            let row = RecoveryTable.rows.firstIndex { $0.matches(observed) }
            #expect(row != nil, "\(observed)")
            if let row { used.insert(row) }
        }
        #expect(used == Set(RecoveryTable.rows.indices))
    }

    @Test("a tail counts as torn only if an interrupted write explains every observation")
    func tornIsRare() {
        for observed in allObservations where RecoveryTable.decide(observed) == .torn {
            #expect(observed.isLastSegment && !observed.hasLaterBatch && !observed.isBelowKnownDurable)
            #expect(
                !observed.exceedsBatch && !observed.hasInvalidContent
                    && (observed.hasUnwrittenSector || observed.isCutShort))
            #expect(!observed.isZeroToEnd || observed.hasOpenBatch)
        }
    }

    @Test("a segment ends cleanly only if no batch is incomplete and only zeros follow")
    func cleanIsClean() {
        for observed in allObservations {
            switch RecoveryTable.decide(observed) {
            case .clean, .endsBeforeState:
                #expect(
                    observed.isLastSegment && observed.isZeroToEnd && !observed.hasOpenBatch
                        && !observed.hasInvalidContent)
                #expect((RecoveryTable.decide(observed) == .endsBeforeState) == observed.isBelowKnownDurable)
            case .nextSegment:
                #expect(!observed.isLastSegment && observed.isZeroToEnd && !observed.hasOpenBatch)
            case .torn, .corrupt: break
            }
        }
    }
}
