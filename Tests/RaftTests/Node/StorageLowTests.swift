import Simulator
import Synchronization
import Testing

@testable import Raft

/// A serial queue that runs its work only when the test calls `run()`.
private final class ManualQueue: SerialQueue {
    private let waiting = Mutex<[@Sendable () -> Void]>([])
    func submit(_ work: @escaping @Sendable () -> Void) { waiting.withLock { $0.append(work) } }
    func assertCurrent() {}
    /// Runs the pending work and returns whether there was any.
    func run() -> Bool {
        let work = waiting.withLock { waiting in
            let work = waiting
            waiting = []
            return work
        }
        for item in work { item() }
        return !work.isEmpty
    }
}

/// Runs a log writer on a small disk and records its reports.
private final class Harness {
    static let segmentBytes = 8_192
    let disk: MemoryDisk
    let logQueue = ManualQueue()
    let background = ManualQueue()
    let writer: LogWriter
    let wal: WriteAheadLog
    let gauges = NodeGauges()
    private var changesSeen = 0
    private var nextIndex = 1
    private var sequence = 0

    init(disk: MemoryDisk, options: LogOptions) throws {
        self.disk = disk
        let (wal, recovery) = try WriteAheadLog.open(disk: disk, identity: testIdentity, options: options)
        self.wal = wal
        nextIndex = Int(recovery.lastIndex.rawValue) + 1
        let sink = Sink()
        writer = LogWriter(
            wal: wal, serialQueue: logQueue, background: background, gauges: gauges,
            report: { input in sink.reports.withLock { $0.append(input) } },
            fail: { text in sink.failures.withLock { $0.append(text) } })
        self.sink = sink
        logQueue.submit { [writer] in writer.prepareSpare() }
        settle()
    }
    private final class Sink: Sendable {
        let reports = Mutex<[Input]>([])
        let failures = Mutex<[String]>([])
    }
    private let sink: Sink

    func settle() {
        var busy = true
        while busy {
            let log = logQueue.run()
            let made = background.run()
            busy = log || made
        }
    }

    /// Submits `count` requests of one entry each, without running background work.
    func append(_ count: Int, bytes: Int = 200, term: Int = 1) {
        for _ in 0..<count {
            sequence += 1
            writer.submit([
                .persist(
                    request(
                        [makeEntry(nextIndex, term: term, bytes: bytes)], term: term, vote: 1, sequence: sequence))
            ])
            nextIndex += 1
            _ = logQueue.run()
        }
    }
    func vote(term: Int, for node: Int) {
        sequence += 1
        writer.submit([.persist(request(term: term, vote: node, sequence: sequence))])
        _ = logQueue.run()
    }
    func tick(_ seconds: UInt64) {
        writer.tick(nowNanoseconds: seconds * 1_000_000_000)
        settle()
    }

    /// Returns the `storageLow` values reported since the last call.
    func changes() -> [Bool] {
        let all = sink.reports.withLock { reports in
            reports.compactMap { if case .storageLow(let isLow) = $0 { isLow } else { nil } }
        }
        defer { changesSeen = all.count }
        return Array(all[changesSeen...])
    }
    func lastPersisted() -> UInt64? {
        sink.reports.withLock { reports in
            reports.reversed().lazy.compactMap { if case .persisted(let sequence) = $0 { sequence } else { nil } }.first
        }
    }
    var failure: String? { sink.failures.withLock { $0.first } }
    var sequenceGiven: UInt64 { UInt64(sequence) }
}

/// Tests a disk that fills up under a running log: low space is detected early, the reserve keeps the log writable, and
/// normal operation resumes when space is freed.
@Suite struct StorageLowTests {
    private static let segment = Harness.segmentBytes
    private func options(reserve: Int = 1, low: Int = 3 * segment, resume: Int = 5 * segment) -> LogOptions {
        var options = smallOptions(segmentBytes: Self.segment)
        options.reserveSegments = reserve
        options.storageLowBytes = UInt64(low)
        options.storageResumeBytes = UInt64(resume)
        options.storageCheckBytes = 500
        return options
    }
    private func used(_ disk: MemoryDisk) throws -> Int {
        let names = try disk.list()
        return names.reduce(0) { $0 + (disk.content(of: $1)?.count ?? 0) }
    }

    // MARK: DiskSpaceMonitor

    @Test func `space is low below the low mark, until it reaches the resume mark with all spares ready`() {
        var options = LogOptions()
        options.storageLowBytes = 100
        options.storageResumeBytes = 150
        var monitor = DiskSpaceMonitor(options: options)
        func see(_ free: UInt64?, ready: Bool = true, refused: Bool = false) -> Bool? {
            monitor.observe(freeBytes: free, sparesReady: ready, spareRefused: refused)
        }
        #expect(see(100) == nil)
        #expect(see(nil) == nil, "unknown free space changes nothing")
        #expect(see(99) == true)
        #expect(see(100) == nil && see(149) == nil, "hysteresis")
        #expect(!monitor.mayPrepareSpare(freeBytes: 149) && monitor.mayPrepareSpare(freeBytes: 150))
        #expect(see(150, ready: false) == nil)
        #expect(
            see(nil, ready: false) == nil && monitor.isLow, "the free space is unknown and the spares are not ready")
        #expect(monitor.mayPrepareSpare(freeBytes: nil), "with unknown free space, preparing a spare is the only test")
        #expect(see(nil) == false, "the free space is unknown, but all spares were created")
        #expect(see(nil, ready: false, refused: true) == true && see(nil, refused: true) == nil)
        #expect(see(150) == false)
        #expect(
            see(1_000, ready: false, refused: true) == true,
            "a quota can refuse space that the file system reports as free")
        #expect(see(1_000, ready: true, refused: false) == false)
    }

    @Test func `the marks default to multiples of the segment size`() {
        let defaults = LogOptions()
        #expect(defaults.lowMarkBytes == 256 << 20 && defaults.resumeMarkBytes == 384 << 20)
        var small = LogOptions()
        small.segmentBytes = 1 << 20
        #expect(small.lowMarkBytes == 4 << 20 && small.resumeMarkBytes == 6 << 20)
        small.storageLowBytes = 10
        #expect(small.resumeMarkBytes == 15)
    }

    // MARK: LogWriter

    @Test func `the gauges report the free space and the space needed to accept entries`() throws {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: options())
        let (segment, start) = (UInt64(Self.segment), harness.gauges.current.storage)
        #expect(start?.isLow == false && start?.wantedBytes == 3 * segment)
        disk.setCapacity(bytes: try used(disk) + 2 * Self.segment)
        harness.tick(1)
        #expect(
            harness.gauges.current.storage == DiskSpace(freeBytes: 2 * segment, wantedBytes: 5 * segment, isLow: true)
        )
        // A used spare must be recreated, which needs additional free space.
        while harness.wal.spareCount == 2 { harness.append(1) }
        harness.tick(2)
        #expect(harness.gauges.current.storage?.wantedBytes == 6 * segment)
        disk.setCapacity(bytes: try used(disk) + 6 * Self.segment)
        harness.tick(3)
        #expect(harness.gauges.current.storage?.isLow == false, "the reported amount is enough")
        #expect(DiskSpace(freeBytes: 3 << 20, wantedBytes: 5 << 20, isLow: true).summary == "3 MiB free, 5 MiB needed")
    }

    @Test func `low space is reported before the disk is full, and again when space is freed`() throws {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: options())
        #expect(harness.changes() == [] && harness.wal.spareCount == 2)
        // Another program leaves less than the low mark. Writing triggers the check, without waiting for the timer.
        disk.setCapacity(bytes: try used(disk) + 3 * Self.segment - 1)
        harness.append(3)
        #expect(harness.changes() == [true])
        harness.append(3)
        harness.tick(1)
        #expect(harness.changes() == [], "low space is reported only once")
        disk.setCapacity(bytes: try used(disk) + 5 * Self.segment - 1)
        harness.tick(2)
        #expect(harness.changes() == [], "between the marks nothing changes")
        disk.setCapacity(bytes: try used(disk) + 5 * Self.segment)
        harness.tick(2)
        #expect(harness.changes() == [], "free space is checked once a second")
        harness.tick(3)
        #expect(harness.changes() == [false])
        #expect(harness.failure == nil)
    }

    @Test func `on a full disk, votes and accepted entries are written durably to the reserve`() throws {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: options())
        harness.append(5)
        // The disk fills up completely between two checks.
        disk.setCapacity(bytes: try used(disk))
        // Entries that were already accepted fill the current segment and the spare.
        harness.append(20)
        #expect(harness.wal.segmentCount >= 2)
        #expect(harness.changes() == [true])
        let ready = harness.wal.spareCount
        harness.settle()
        #expect(harness.wal.spareCount == ready, "nothing is prepared while the space is low")
        // From here on, write only votes, one per term.
        for term in 2...31 { harness.vote(term: term, for: term % 3 + 1) }
        #expect(harness.failure == nil)
        #expect(harness.lastPersisted() == harness.sequenceGiven)
        let entries = try allEntries(harness.wal).count
        disk.powerLoss(.lost)
        let (log, recovery) = try reopen(disk, options: options())
        #expect(recovery.hardState.term == Term(31) && recovery.hardState.vote == NodeID(2))
        #expect(try allEntries(log).count == entries && entries == 25)
    }

    @Test func `a log without reserve waits for disk space, acknowledges nothing, then resumes`() throws {
        func segmentsWritten(reserve: Int) throws -> Int {
            let disk = MemoryDisk()
            let harness = try Harness(disk: disk, options: options(reserve: reserve))
            disk.setCapacity(bytes: try used(disk))
            harness.append(200)
            let problem = try #require(harness.gauges.problems.current.first).text
            #expect(
                problem.contains("not enough disk space for log file memory/")
                    && problem.contains("8192 bytes are needed, 0 bytes"))
            #expect(harness.lastPersisted() == harness.wal.lastIndex.rawValue && harness.wal.lastIndex < LogIndex(200))
            let count = harness.wal.segmentCount
            disk.setCapacity(bytes: nil)
            harness.tick(1)
            #expect(harness.failure == nil && harness.gauges.problems.current.isEmpty && harness.lastPersisted() == 200)
            #expect(try allEntries(harness.wal.reopened(disk, options(reserve: reserve))).count == 200)
            return count
        }
        #expect(try segmentsWritten(reserve: 0) == 2)
        #expect(try segmentsWritten(reserve: 1) == 3)
        #expect(try segmentsWritten(reserve: 3) == 5)
    }

    @Test func `compaction keeps the byte budget, but respects its limit and the checkpoint's term`() throws {
        var options = options()
        options.keepBytesMax = 6_000
        let harness = try Harness(disk: MemoryDisk(), options: options)
        harness.append(200)
        func base(limit: UInt64, term: UInt64 = 1) -> UInt64 {
            let checkpoint = LogPosition(index: LogIndex(200), term: Term(term))
            harness.writer.submit([.compact(LogIndex.zero...LogIndex(limit), checkpoint: checkpoint)])
            harness.settle()
            return harness.wal.base.index.rawValue
        }
        #expect(base(limit: 200, term: 2) == 0)
        #expect(base(limit: 50) == 50)
        #expect((170...180).contains(base(limit: 200)), "an entry takes 288 bytes")
    }

    @Test func `space is low if a spare cannot be created, and spares are created once it is freed`() throws {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: options(low: 0, resume: 0))
        disk.setCapacity(bytes: try used(disk) + 100)
        while harness.wal.spareCount == 2 { harness.append(1) }
        harness.settle()
        #expect(harness.changes() == [true], "with marks of zero, only the failed spare signals low space")
        #expect(try disk.list().filter { $0.hasSuffix(".tmp") }.count == 1, "no partial file is left")
        harness.tick(1)
        #expect(harness.changes() == [])
        disk.setCapacity(bytes: nil)
        harness.tick(2)
        #expect(harness.wal.spareCount == 2)
        #expect(harness.changes() == [false])
        #expect(harness.failure == nil)
    }

    @Test func `a start on a full disk reports low space immediately and still accepts votes`() throws {
        let disk = MemoryDisk()
        do {
            let first = try Harness(disk: disk, options: options())
            first.append(3)
        }
        disk.processKill()
        // The restart deletes the spare files, and another program takes their space.
        disk.setCapacity(bytes: try used(disk) - 2 * Self.segment)
        let again = try Harness(disk: disk, options: options())
        #expect(again.changes() == [true])
        #expect(again.wal.spareCount == 0)
        again.vote(term: 7, for: 2)
        #expect(again.lastPersisted() == again.sequenceGiven && again.failure == nil)
        disk.setCapacity(bytes: nil)
        again.tick(5)
        #expect(again.changes() == [false] && again.wal.spareCount == 2)
    }

    @Test func `bug 68: a failed sync of a spare stops the node like any other failed sync`() throws {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: options())
        disk.inject(DiskFault(.error(DiskFault.inputOutputError), on: .sync, namePrefix: "segment-"))
        while harness.wal.spareCount == 2, harness.failure == nil { harness.append(1) }
        harness.settle()
        #expect(harness.failure?.contains("sync") == true, "\(String(describing: harness.failure))")
        let reported = harness.lastPersisted()
        harness.append(1)
        #expect(harness.lastPersisted() == reported, "nothing is written after it")
    }
}

extension WriteAheadLog {
    /// Cuts the power and returns the log that a restart recovers.
    fileprivate func reopened(_ disk: MemoryDisk, _ options: LogOptions) throws -> WriteAheadLog {
        disk.powerLoss(.lost)
        disk.setCapacity(bytes: nil)
        return try reopen(disk, options: options).0
    }
}

/// The log writer removes whole segments for an erasure, and says what it is waiting for.
@Suite struct LogScrubTests {
    @Test func `a scrub waits for a checkpoint and for followers, and then leaves no earlier entry in any file`() throws
    {
        let disk = MemoryDisk()
        let harness = try Harness(disk: disk, options: smallOptions())
        func scrub(checkpoint: Int, fetched: UInt64?) -> LogScrub? {
            let result = Mutex<LogScrub?>(nil)
            harness.writer.submit([
                .compact(LogIndex.zero...LogIndex.zero, checkpoint: position(checkpoint, 1)),
                .scrub(through: LogIndex(3), fetched: fetched.map { LogIndex($0) }) { progress in
                    result.withLock { $0 = progress }
                },
            ])
            harness.settle()
            return result.withLock { $0 }
        }
        func storedIndexes() -> [UInt64] {
            LogInspector.inspect(disk: disk).segments.flatMap(\.records).flatMap { $0.entries ?? [] }.map(\.index)
        }
        harness.append(5)
        #expect(scrub(checkpoint: 2, fetched: nil) == .needsCheckpoint)
        #expect(scrub(checkpoint: 4, fetched: nil) == .needsCheckpoint)
        harness.append(2)
        #expect(scrub(checkpoint: 7, fetched: 4) == .needsFollowers)
        #expect(storedIndexes() == Array(1...7))
        #expect(scrub(checkpoint: 7, fetched: 5) == .done)
        disk.powerLoss(.lost)
        #expect(storedIndexes() == [6, 7])
        #expect(try allEntries(reopen(disk).0).map(\.index.rawValue) == [6, 7])
    }
}
