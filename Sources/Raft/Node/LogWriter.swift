import Failpoint

/// Makes the core's persist requests durable in order, batching them into one sync (group commit).
///
/// It owns the write-ahead log and monitors its free space, on the log queue. Requests that arrive during a sync share
/// the next one. It must never report a request before its sync has returned, retry a failed write, or write outside
/// the log.
final class LogWriter: @unchecked Sendable {
    // Sendable: the variables and `wal` are accessed only on `serialQueue`, except for the thread-safe
    // `wal.prepareSpare` and for `nextCheckNanoseconds`, which only the core queue uses. Everything else is Sendable.
    enum Work: Sendable {
        case persist(PersistRequest)
        case load(peer: NodeID, from: LogIndex, through: LogIndex, bytesMax: Int)
        case compact(ClosedRange<LogIndex>, checkpoint: LogPosition)
        /// - Parameter fetched: the lowest index that every responding follower has, or nil if there is none.
        case scrub(through: LogIndex, fetched: LogIndex?, done: @Sendable (LogScrub) -> Void)
        case checkStorage
        case finish(@Sendable () -> Void)
    }

    private static let checkIntervalNanoseconds: UInt64 = 1_000_000_000

    private let wal: WriteAheadLog
    private let serialQueue: any SerialQueue
    private let background: any SerialQueue
    private let queue: BatchQueue<Work>
    private let report: @Sendable (Input) -> Void
    private let fail: @Sendable (String) -> Void
    private let gauges: NodeGauges
    private let stateMachineSpace: @Sendable () -> StateMachineDiskSpace
    /// Requests that are not yet written. They stay here after `drain` returns only while no segment can be allocated
    /// for them, which looks like a slow disk to the core.
    private var pending: [PersistRequest] = []
    private var isWaitingForDiskSpace = false
    private var spareUnderWay = false
    /// Why the last allocation of a segment failed, or nil if it succeeded.
    private var allocationFailure: LogError?
    private var storage: DiskSpaceMonitor
    /// Bytes of entries written since the last free space check.
    private var uncheckedBytes = 0
    private var nextCheckNanoseconds: UInt64 = 0
    private var lastCheckpoint = LogPosition.zero
    /// The index of the latest scrub, the segment that it started, and the last entry before that segment.
    private var scrubbing: (index: LogIndex, segment: UInt64, last: LogIndex)?
    /// Once set, nothing is ever written, read or compacted again.
    private var failed = false

    init(
        wal: WriteAheadLog, serialQueue: any SerialQueue, background: any SerialQueue, gauges: NodeGauges,
        stateMachineSpace: @escaping @Sendable () -> StateMachineDiskSpace = { StateMachineDiskSpace() },
        report: @escaping @Sendable (Input) -> Void,
        fail: @escaping @Sendable (String) -> Void
    ) {
        self.wal = wal
        self.storage = DiskSpaceMonitor(options: wal.options)
        self.serialQueue = serialQueue
        self.background = background
        self.queue = BatchQueue(serialQueue: serialQueue)
        self.gauges = gauges
        self.stateMachineSpace = stateMachineSpace
        self.report = report
        self.fail = fail
    }

    func submit(_ work: [Work]) {
        queue.put(work) { [self] in drain() }
    }

    private func drain() {
        serialQueue.assertCurrent()
        let taken = queue.take()
        if !failed {
            do throws(LogError) {
                try carryOut(taken)
            } catch {
                failed = true
                fail("the write-ahead log failed: \(error)")
            }
        }
        // Complete stop requests even after a failure.
        for case .finish(let done) in taken { done() }
    }

    private func carryOut(_ taken: [Work]) throws(LogError) {
        for work in taken {
            switch work {
            case .persist(let request):
                pending.append(request)
            case .load(let peer, let from, let through, let bytesMax):
                try flush()
                report(.entriesLoaded(peer: peer, from: from, entries: try load(from, through, bytesMax)))
            case .compact(let range, let checkpoint):
                try flush()
                lastCheckpoint = checkpoint
                try compact(range, checkpoint: checkpoint)
            case .scrub(let index, let fetched, let done):
                try flush()
                done(try scrub(through: index, fetched: fetched))
            case .checkStorage:
                if gauges.problems.has(.apply) { try wal.releaseReserve() }
                checkStorage()
            case .finish:
                break
            }
        }
        try flush()
    }

    /// Writes as many pending requests as fit on the disk.
    private func flush() throws(LogError) {
        var count = pending.count
        while count > 0 {
            let requests = count == pending.count ? pending : Array(pending[..<count])
            if let refusal = try wal.reserveSpace(for: requests) {
                allocationFailure = refusal
                if count == 1 { setWaiting("the log is waiting for disk space: \(refusal)") }
                count /= 2
                continue
            }
            pending.removeFirst(count)
            try write(requests)
            count = min(count, pending.count)
        }
        if isWaitingForDiskSpace, pending.isEmpty { setWaiting(nil) }
    }

    private func setWaiting(_ reason: String?) {
        isWaitingForDiskSpace = reason != nil
        gauges.problems.set(.log, reason)
        checkStorage()
    }

    private func write(_ requests: [PersistRequest]) throws(LogError) {
        guard let last = requests.last else { return }
        var writtenBytes = 0
        for request in requests {
            for entry in request.entries { writtenBytes += entry.costBytes }
        }
        try wal.append(requests)
        Failpoint.reach(.logSynced, when: writtenBytes > 0)
        gauges.recordLogBatch(requests: requests.count, logBytes: wal.bytesOnDisk)
        report(.persisted(sequence: last.sequence))
        uncheckedBytes += writtenBytes
        if uncheckedBytes >= wal.options.storageCheckBytes {
            checkStorage()
        } else if !storage.isLow {
            makeSpare()
        }
    }

    // MARK: Disk space

    /// Schedules a free space check about once a second, even when nothing is being written. Called on the core queue.
    func tick(nowNanoseconds now: UInt64) {
        guard now >= nextCheckNanoseconds else { return }
        nextCheckNanoseconds = now &+ Self.checkIntervalNanoseconds
        submit([.checkStorage])
    }

    /// Checks the free space and starts preallocating segments. Called on the log queue at startup.
    func prepareSpare() { checkStorage() }

    /// Checks the free space. The query does no disk I/O, so it runs here instead of on the background queue. That
    /// queue can be busy copying a snapshot for minutes, which is when space runs out fastest.
    private func checkStorage(spareRefused: Bool = false) {
        serialQueue.assertCurrent()
        guard !failed else { return }
        uncheckedBytes = 0
        let state = stateMachineSpace()
        let free = [freeBytes(), state.freeBytes].compactMap(\.self).min()
        // A quota can reject writes even though the file system reports free space.
        let isRefused = spareRefused || isWaitingForDiskSpace || gauges.problems.has(.apply)
        let change = storage.observe(freeBytes: free, sparesReady: sparesReady, spareRefused: isRefused)
        let segmentBytes = UInt64(wal.options.segmentBytes)
        let shortBytes = wal.options.storageShortBytes ?? storage.resumeMarkBytes + segmentBytes
        gauges.problems.setNearLowMark(storage.isLow || free ?? .max < shortBytes)
        gauges.problems.set(.database, state.problem)
        let wanted = storage.isLow ? storage.resumeMarkBytes + wal.missingSpareBytes : storage.lowMarkBytes
        var space = DiskSpace(freeBytes: free, wantedBytes: wanted, isLow: storage.isLow)
        if storage.isLow, free ?? .max >= wanted, case .diskFull(_, _, _, let reason) = allocationFailure {
            space.refusal = reason
        }
        gauges.update { $0.storage = space }
        if let isLow = change { report(.storageLow(isLow)) }
        // Allocate one spare even below the low watermark, so that other programs cannot take the space needed for
        // votes.
        let isFirstSpare = wal.spareCount == 0 && free ?? 0 >= segmentBytes / 2 * 3
        if !isRefused, isFirstSpare || storage.mayPrepareSpare(freeBytes: free) { makeSpare() }
    }

    private var sparesReady: Bool { !wal.needsSpare && !spareUnderWay }

    /// Returns the free space, or nil if the query fails.
    private func freeBytes() -> UInt64? {
        // Without the figure, the success of allocations still shows whether space is low.
        do throws(DiskError) { return try wal.freeBytes() } catch { return nil }
    }

    /// Preallocates the next segment in the background, so that appends do not wait for it. Running out of space is
    /// harmless here. Any other error is a failed write or sync, which is fatal.
    private func makeSpare() {
        guard wal.needsSpare, !spareUnderWay else { return }
        spareUnderWay = true
        background.submit { [self] in
            var problem: LogError?
            do throws(LogError) { try wal.prepareSpare() } catch { problem = error }
            serialQueue.submit { [self, problem] in spareMade(problem) }
        }
    }

    private func spareMade(_ problem: LogError?) {
        spareUnderWay = false
        allocationFailure = problem
        guard !failed else { return }
        switch problem {
        case nil:
            checkStorage()
        case .diskFull:
            checkStorage(spareRefused: true)
        case .some(let error):
            failed = true
            fail("the write-ahead log failed: \(error)")
        }
    }

    private func load(_ from: LogIndex, _ through: LogIndex, _ bytesMax: Int) throws(LogError) -> [Entry]? {
        guard from >= wal.firstIndex, from <= wal.lastIndex else { return nil }
        return try wal.entries(from: from, through: min(through, wal.lastIndex), bytesMax: bytesMax)
    }

    private func compact(_ range: ClosedRange<LogIndex>, checkpoint: LogPosition) throws(LogError) {
        // After an install the state machine can be ahead of a log that is yet to be reset.
        guard wal.term(at: checkpoint.index) == checkpoint.term else { return }
        // Retain a few entries even on a full disk. Otherwise a slightly lagging follower would need a snapshot just
        // when there is no space for one.
        let shortBytes = gauges.problems.isDiskSpaceShort ? UInt64(wal.options.segmentBytes / 2) : .max
        let beyondBudget = wal.lastIndex(beforeNewestBytes: min(wal.options.keepBytesMax, shortBytes))
        let index = min(max(range.lowerBound, beyondBudget), range.upperBound)
        if index > wal.base.index { try compact(through: index) }
    }

    /// Starts a new segment and removes all earlier ones. Removing only those up to `index` would not do, because a
    /// segment also contains the entries that were truncated from it.
    private func scrub(through index: LogIndex, fetched: LogIndex?) throws(LogError) -> LogScrub {
        guard lastCheckpoint.index >= index, wal.term(at: lastCheckpoint.index) == lastCheckpoint.term else {
            return .needsCheckpoint
        }
        if scrubbing?.index != index {
            guard !storage.isLow, let segment = try wal.startSegment() else { return .needsDiskSpace }
            scrubbing = (index, segment, wal.lastIndex)
            checkStorage()
        }
        guard let (_, segment, last) = scrubbing, wal.firstSegment < segment else { return .done }
        let end = max(min(last, wal.lastIndex), wal.base.index)
        guard end <= lastCheckpoint.index else { return .needsCheckpoint }
        guard end <= fetched ?? end else { return .needsFollowers }
        try compact(through: end)
        return wal.firstSegment < segment ? .needsDiskSpace : .done
    }

    private func compact(through index: LogIndex) throws(LogError) {
        guard let term = wal.term(at: index), try wal.reserveSpaceForCompaction() else { return }
        let position = LogPosition(index: index, term: term)
        try wal.compact(through: position)
        gauges.recordLogBatch(requests: 0, logBytes: wal.bytesOnDisk)
        report(.compacted(through: position))
        if storage.isLow { checkStorage() }
    }
}
