import Simulator
import Testing

@testable import Raft

/// Tests the log on disks that fail or fill up, and with invalid options.
@Suite("Disk failures")
struct DiskFailureTests {
    @Test(
        "bug 68: a failed write or sync stops the log permanently, without a retry",
        arguments: [DiskError.Operation.sync, .write])
    func errorsPoison(operation: DiskError.Operation) throws {
        let disk = MemoryDisk()
        let log = try makeLog(on: disk, count: 3)
        disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: operation))
        guard case .disk(let error) = logError({ () throws(LogError) in try log.append([request([makeEntry(4)])]) })
        else {
            Issue.record("the error was hidden")
            return
        }
        #expect(error.operation == operation)
        #expect(error.path.hasSuffix(try lastSegment(disk)))
        let operations = disk.operationCount
        let refusals = [
            logError { () throws(LogError) in try log.append([request([makeEntry(4)])]) },
            logError { () throws(LogError) in try log.compact(through: position(2, 1)) },
            logError { () throws(LogError) in
                _ = try log.entries(from: LogIndex(1), through: LogIndex(1), bytesMax: 1)
            },
            logError { () throws(LogError) in try log.markDurable() },
        ]
        for refusal in refusals {
            guard case .stopped(let reason) = refusal else {
                Issue.record("the log accepted an operation after a failed \(operation)")
                return
            }
            #expect(reason.contains("injected"))
        }
        #expect(disk.operationCount == operations)
    }

    @Test("bug 68: recovery rewrites the data that a failed sync left in the page cache")
    func failedSyncThenRestart() throws {
        let disk = MemoryDisk()
        let log = try makeLog(on: disk, count: 3)
        disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .sync))
        _ = logError { () throws(LogError) in try log.append([request([makeEntry(4, bytes: 900)])]) }
        // Kill only the process. The batch is still in the page cache but not on the disk.
        disk.processKill()
        let (again, recovery) = try reopen(disk)
        #expect(recovery.lastIndex == LogIndex(4))
        again.close()
        disk.powerLoss(.lost)
        #expect(try allEntries(try reopen(disk).0).count == 4)
    }

    @Test("a torn tail does not reappear after a failed attempt to zero it")
    func failedRepair() throws {
        let disk = MemoryDisk()
        let log = try makeLog(on: disk, count: 3)
        try log.append([request([makeEntry(4, bytes: 600), makeEntry(5, bytes: 600), makeEntry(6, bytes: 100)])])
        let name = try lastSegment(disk)
        let firstSector = (try usedBytes(disk) - 1600) / 512 + 1
        disk.zero(in: name, bytes: firstSector * 512..<firstSector * 512 + 512)
        disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .sync, namePrefix: "wal-"))
        guard case .disk = logError({ () throws(LogError) in _ = try reopen(disk) }) else {
            Issue.record("the failed sync was hidden")
            return
        }
        disk.processKill()
        let (again, _) = try reopen(disk)
        try again.append([request([makeEntry(4, flavour: 3)])])
        again.close()
        disk.powerLoss(.lost)
        let (last, recovery) = try reopen(disk)
        #expect(try allEntries(last) == (1...3).map { makeEntry($0) } + [makeEntry(4, flavour: 3)])
        #expect(recovery.tornBytes == 0)
    }

    @Test("a full disk is reported with the file and the needed and free bytes, and no entry is lost")
    func fullDisk() throws {
        let disk = MemoryDisk(path: "data", capacityBytes: 3 * 8192 + 1000)
        let log = try makeLog(on: disk, count: 1)
        var acknowledged = 1
        var failure: LogError?
        while failure == nil, acknowledged < 500 {
            do throws(LogError) {
                try log.append([request([makeEntry(acknowledged + 1)])])
                acknowledged += 1
            } catch {
                failure = error
            }
        }
        guard case .diskFull(let file, 8192, let free?, _) = try #require(failure) else {
            Issue.record("\(String(describing: failure))")
            return
        }
        #expect(file.hasPrefix("data/"))
        #expect(free < 8192)
        guard case .stopped = logError({ () throws(LogError) in try log.append([request([makeEntry(1)])]) }) else {
            Issue.record("the log accepted a write after the disk was full")
            return
        }
        disk.powerLoss(.lost)
        disk.setCapacity(bytes: nil)
        #expect(try allEntries(try reopen(disk).0) == (1...acknowledged).map { makeEntry($0) })
    }

    @Test("the space that is reserved for an entry larger than a segment holds it, even if the disk fills meanwhile")
    func oversizedEntryOnFullDisk() throws {
        var options = smallOptions()
        options.oversizedRecordBytesMax = 40_000
        let disk = MemoryDisk(capacityBytes: 4 * 8192)
        let log = try makeLog(on: disk, count: 0, options: options)
        let entries = [
            makeEntry(1), makeEntry(2, bytes: 30_000), makeEntry(3, bytes: 2_000), makeEntry(4, bytes: 2_000),
        ]
        #expect(try log.reserveSpace(for: [request(entries)]) != nil)
        disk.setCapacity(bytes: 1 << 20)
        #expect(try log.reserveSpace(for: [request(entries)]) == nil)
        try disk.open("filler", mode: .createNew).allocate(bytes: disk.freeBytes())
        try log.append([request(entries)])
        #expect(try allEntries(log) == entries)
    }

    @Test("a failure to create a spare segment is harmless and leaves no file behind")
    func spareOnFullDisk() throws {
        let disk = MemoryDisk(capacityBytes: 8192 + 1000)
        let log = try makeLog(on: disk, count: 1)
        guard case .diskFull = logError({ () throws(LogError) in try log.prepareSpare() }) else {
            Issue.record("the full disk was not reported")
            return
        }
        #expect(try disk.list().filter { $0.hasSuffix(".tmp") } == [])
        try log.append([request([makeEntry(2)])])
        disk.setCapacity(bytes: nil)
        for _ in 0..<3 { try log.prepareSpare() }
        #expect(try disk.list().filter { $0.hasSuffix(".tmp") }.count == 2, "the spare and the reserve")
        #expect(log.spareCount == 2 && !log.needsSpare)
        let allocations = disk.operationCount
        for index in 3...40 { try log.append([request([makeEntry(index, bytes: 60)])]) }
        #expect(log.segmentCount == 2)
        #expect(disk.operationCount - allocations == 2 * 38 + 4, "the spare was used: header, sync, rename, sync")
        log.close()
        #expect(try reopen(disk).1.lastIndex == LogIndex(40))
    }

    @Test("inconsistent options are rejected")
    func invalidOptions() {
        for options in [
            smallOptions(segmentBytes: 5000), smallOptions(segmentBytes: 4096), smallOptions(recordBytesMax: 5000),
            smallOptions(recordBytesMax: 8, batchBytesMax: 4096), reserve(-1), reserve(9), marks(low: 2, resume: 1),
            marks(low: .max, resume: nil), marks(low: nil, resume: .max), marks(low: nil, resume: nil, check: 0),
        ] {
            let error = logError { () throws(LogError) in _ = try reopen(MemoryDisk(), options: options) }
            guard case .invalidOptions = error else {
                Issue.record("\(options) was accepted")
                return
            }
        }
    }

    private func reserve(_ segments: Int) -> LogOptions {
        var options = smallOptions()
        options.reserveSegments = segments
        return options
    }
    private func marks(low: UInt64?, resume: UInt64?, check: Int = 1) -> LogOptions {
        var options = smallOptions()
        options.storageLowBytes = low
        options.storageResumeBytes = resume
        options.storageCheckBytes = check
        return options
    }
}
