import Failpoint

/// Makes the core's persist requests durable, in order, many with one sync (group commit).
///
/// This code owns the write-ahead log and the watch over its free space, on the log lane. While one sync runs, later
/// requests queue up and share the next one. The writer must never report a request before the sync that covers it
/// returned, retry a failed write, or write anywhere else.
final class LogWriter: @unchecked Sendable {
    // Sendable: the variables and `wal` are touched only on `lane`, but for `wal.prepareSpare`, which is made for any, and
    // `nextCheckNanoseconds`, which only the core lane touches; everything else is Sendable itself.
    enum Work: Sendable {
        case persist(PersistRequest)
        case load(peer: NodeID, from: LogIndex, through: LogIndex, bytesMax: Int)
        case compact(ClosedRange<LogIndex>, checkpoint: LogPosition)
        case checkStorage
        case finish(@Sendable () -> Void)
    }

    private static let checkIntervalNanoseconds: UInt64 = 1_000_000_000

    private let wal: WriteAheadLog
    private let lane: any Lane
    private let background: any Lane
    private let queue: LaneQueue<Work>
    private let report: @Sendable (Input) -> Void
    private let fail: @Sendable (String) -> Void
    private let gauges: NodeGauges
    private let stateRoom: @Sendable () -> StateRoom
    /// Requests that are not written yet. They outlast a turn only while no segment can be made for them, which to the
    /// core is a slow disk.
    private var pending: [PersistRequest] = []
    private var isWaitingForRoom = false
    private var spareUnderWay = false
    private var storage: StorageWatch
    /// Bytes of entries written since the free space was asked for.
    private var uncheckedBytes = 0
    private var nextCheckNanoseconds: UInt64 = 0
    /// Set for good: nothing is written, read or cut after it.
    private var failed = false

    init(
        wal: WriteAheadLog, lane: any Lane, background: any Lane, gauges: NodeGauges,
        stateRoom: @escaping @Sendable () -> StateRoom = { StateRoom() },
        report: @escaping @Sendable (Input) -> Void,
        fail: @escaping @Sendable (String) -> Void
    ) {
        self.wal = wal
        self.storage = StorageWatch(options: wal.options)
        self.lane = lane
        self.background = background
        self.queue = LaneQueue(lane: lane)
        self.gauges = gauges
        self.stateRoom = stateRoom
        self.report = report
        self.fail = fail
    }

    func submit(_ work: [Work]) {
        queue.put(work) { [self] in drain() }
    }

    private func drain() {
        lane.assertCurrent()
        let taken = queue.take()
        if !failed {
            do throws(LogError) {
                try carryOut(taken)
            } catch {
                failed = true
                fail("the log cannot go on: \(error)")
            }
        }
        // Whoever stops the node is answered also when there is nothing left to stop.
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
                try compact(range, checkpoint: checkpoint)
            case .checkStorage:
                if gauges.problems.has(.apply) { try wal.releaseReserve() }
                checkStorage()
            case .finish:
                break
            }
        }
        try flush()
    }

    /// Writes as many of the pending requests as the disk has room for.
    private func flush() throws(LogError) {
        var count = pending.count
        while count > 0 {
            let requests = count == pending.count ? pending : Array(pending[..<count])
            if let refusal = try wal.secureRoom(for: requests) {
                if count == 1 { setWaiting("the log waits: \(refusal)") }
                count /= 2
                continue
            }
            pending.removeFirst(count)
            try write(requests)
            count = min(count, pending.count)
        }
        if isWaitingForRoom, pending.isEmpty { setWaiting(nil) }
    }

    private func setWaiting(_ reason: String?) {
        isWaitingForRoom = reason != nil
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

    // MARK: Space

    /// The core lane calls this to have the free space looked at about once a second, also while nothing is written.
    func tick(nowNanoseconds now: UInt64) {
        guard now >= nextCheckNanoseconds else { return }
        nextCheckNanoseconds = now &+ Self.checkIntervalNanoseconds
        submit([.checkStorage])
    }

    /// At the start, the log lane looks at the disk and has the first segment files made.
    func prepareSpare() { checkStorage() }

    /// Asking the file system for its free space is no I/O, so it happens here and not on the background lane, which may
    /// be busy with the copy of a snapshot for minutes: just when space goes fastest.
    private func checkStorage(spareRefused: Bool = false) {
        lane.assertCurrent()
        guard !failed else { return }
        uncheckedBytes = 0
        let state = stateRoom()
        let free = [freeBytes(), state.freeBytes].compactMap(\.self).min()
        // A quota refuses what the file system calls free.
        let isRefused = spareRefused || isWaitingForRoom || gauges.problems.has(.apply)
        let change = storage.observe(freeBytes: free, sparesReady: sparesReady, spareRefused: isRefused)
        let segmentBytes = UInt64(wal.options.segmentBytes)
        gauges.problems.setNearLowMark(storage.isLow || free ?? .max < storage.roomMarkBytes + segmentBytes)
        gauges.problems.set(.database, state.problem)
        let wanted = storage.isLow ? storage.roomMarkBytes + wal.missingSpareBytes : storage.lowMarkBytes
        let room = StorageRoom(freeBytes: free, wantedBytes: wanted, isLow: storage.isLow)
        gauges.update { $0.storage = room }
        if let isLow = change { report(.storageLow(isLow)) }
        // One spare is worth having even below the low mark: it keeps room for votes from other programs.
        let isFirstSpare = wal.spareCount == 0 && free ?? 0 >= segmentBytes / 2 * 3
        if !isRefused, isFirstSpare || storage.mayPrepareSpare(freeBytes: free) { makeSpare() }
    }

    private var sparesReady: Bool { !wal.needsSpare && !spareUnderWay }

    /// nil when the file system does not tell: no ground to stop, and none to go on.
    private func freeBytes() -> UInt64? {
        do throws(DiskError) { return try wal.freeBytes() } catch { return nil }
    }

    /// Has the next segment zero-filled ahead of need, so that no append waits for it. One that the disk has no room for
    /// harms nothing yet; any other failure is one of a write or a sync, which nothing may outlive.
    private func makeSpare() {
        guard wal.needsSpare, !spareUnderWay else { return }
        spareUnderWay = true
        background.submit { [self] in
            var problem: LogError?
            do throws(LogError) { try wal.prepareSpare() } catch { problem = error }
            lane.submit { [self, problem] in spareMade(problem) }
        }
    }

    private func spareMade(_ problem: LogError?) {
        spareUnderWay = false
        guard !failed else { return }
        switch problem {
        case nil:
            checkStorage()
        case .diskFull:
            checkStorage(spareRefused: true)
        case .some(let error):
            failed = true
            fail("the log cannot go on: \(error)")
        }
    }

    private func load(_ from: LogIndex, _ through: LogIndex, _ bytesMax: Int) throws(LogError) -> [Entry]? {
        guard from >= wal.firstIndex, from <= wal.lastIndex else { return nil }
        return try wal.entries(from: from, through: min(through, wal.lastIndex), bytesMax: bytesMax)
    }

    private func compact(_ range: ClosedRange<LogIndex>, checkpoint: LogPosition) throws(LogError) {
        // After an install the state machine can be ahead of a log that is yet to be reset.
        guard wal.term(at: checkpoint.index) == checkpoint.term else { return }
        // A little stays even on a full disk, or a follower that lags by a moment would need a snapshot just then.
        let shortBytes = gauges.problems.isRoomShort ? UInt64(wal.options.segmentBytes / 2) : .max
        let beyondBudget = wal.lastIndex(beforeNewestBytes: min(wal.options.keepBytesMax, shortBytes))
        let index = min(max(range.lowerBound, beyondBudget), range.upperBound)
        guard index > wal.base.index, let term = wal.term(at: index), try wal.secureRoomForCut() else { return }
        let position = LogPosition(index: index, term: term)
        try wal.compact(through: position)
        gauges.recordLogBatch(requests: 0, logBytes: wal.bytesOnDisk)
        report(.compacted(through: position))
        if storage.isLow { checkStorage() }
    }
}
