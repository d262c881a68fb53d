/// Streams snapshots to lagging peers. The state is pinned on the apply queue, copied and read on the background queue,
/// and sent in chunks as `SnapshotWindow` allows.
///
/// One snapshot file serves all peers that are waiting at the same time. It is retained for a while after an
/// interruption, because a peer can resume only with the same file. The sender runs on the core queue, holds at most
/// one window per peer in memory, and never blocks apply, append or another peer.
struct SnapshotSender {
    struct Transfer {
        enum Stage: Equatable {
            /// Backing off until this time after a rejection or failure.
            case waiting(untilNanoseconds: UInt64)
            /// The state is being pinned and copied, for this peer or for one that started earlier.
            case copying
            case sending
        }
        var peer: NodeID
        var identifier: UInt64
        var stage: Stage
        var file: SnapshotFile?
        /// The peer will need the entries after this index, so they must not be compacted. nil until the transfer
        /// starts.
        var heldIndex: LogIndex?
        /// When the receiver last showed that it is alive.
        var heardNanoseconds: UInt64
        /// Set together with `file`.
        var window: SnapshotWindow?
        /// Whether a chunk is being read. The next one is read when it has been sent.
        var reading = false
    }
    /// An action for the node to perform.
    enum Action {
        case pin(peer: NodeID)
        case copy(peer: NodeID, work: @Sendable () -> Result<SnapshotFile, StateMachineError>)
        case read(peer: NodeID, identifier: UInt64, file: SnapshotFile, offsetBytes: UInt64, count: Int)
        case send(peer: NodeID, chunk: SnapshotChunk)
        /// Report the result to the core. A nil position means that the transfer failed.
        case finished(peer: NodeID, position: LogPosition?)
        case discard(SnapshotFile)
    }
    /// The subset of `NodeOptions` that applies to sending snapshots.
    struct Limits {
        var chunkBytes: Int
        var bytesPerSecondMax: Int
        var resendNanoseconds: UInt64
        var timeoutNanoseconds: UInt64
        var retryNanosecondsMin: UInt64
        var retryNanosecondsMax: UInt64
        var keepNanoseconds: UInt64

        init(_ options: NodeOptions) {
            chunkBytes = max(1, options.snapshotChunkBytes)
            bytesPerSecondMax = options.snapshotBytesPerSecondMax
            resendNanoseconds = options.snapshotResendNanoseconds
            timeoutNanoseconds = options.snapshotTimeoutNanoseconds
            retryNanosecondsMin = options.snapshotRetryNanosecondsMin
            retryNanosecondsMax = max(options.snapshotRetryNanosecondsMin, options.snapshotRetryNanosecondsMax)
            keepNanoseconds = options.snapshotKeepNanoseconds
        }
    }
    /// The bounds of the local log. A new snapshot covers at least `applied`. A snapshot older than `base` is useless,
    /// because the entries after it have been compacted.
    struct LogBounds {
        var applied: LogIndex
        var base: LogIndex
    }

    private let limits: Limits
    private var transfers: [Transfer] = []
    /// The recently delivered snapshot of each peer, which still has to fetch the entries after it.
    private var delivered: [(peer: NodeID, index: LogIndex, atNanoseconds: UInt64)] = []
    /// Each peer's number of consecutive failures and the time of its next attempt.
    private var failures: [(peer: NodeID, count: Int, untilNanoseconds: UInt64)] = []
    /// The snapshot file retained from an interrupted transfer, if any.
    private var retained: (file: SnapshotFile, untilNanoseconds: UInt64)?
    private var rate: SnapshotRate
    private var nextIdentifier: UInt64
    /// The round-robin starting offset, which shares the rate limit fairly among transfers.
    private var rotation = 0

    init(firstIdentifier: UInt64, limits: Limits) {
        self.nextIdentifier = firstIdentifier
        self.limits = limits
        self.rate = SnapshotRate(bytesPerSecondMax: limits.bytesPerSecondMax, chunkBytes: limits.chunkBytes)
    }

    private func transferIndex(of peer: NodeID) -> Int? { transfers.firstIndex { $0.peer == peer } }

    /// The index after which the log must be retained for snapshot receivers, or nil if there are none.
    var heldIndex: LogIndex? { (transfers.compactMap(\.heldIndex) + delivered.map(\.index)).min() }

    /// Whether there are no transfers and nothing is retained, so that ticks can be skipped.
    var isIdle: Bool { transfers.isEmpty && delivered.isEmpty && retained == nil }

    // MARK: Disk space

    /// Records a peer's progress after its snapshot, which releases the entries that it has fetched.
    mutating func caughtUp(_ peer: NodeID, through index: LogIndex) {
        guard let slot = delivered.firstIndex(where: { $0.peer == peer }) else { return }
        delivered[slot].index = max(delivered[slot].index, index)
    }

    /// Frees disk space by discarding the retained snapshot and releasing the log held for peers that have had time to
    /// fetch it.
    mutating func reclaimSpace(nowNanoseconds now: UInt64) -> [Action] {
        delivered.removeAll { $0.atNanoseconds &+ 3 * limits.resendNanoseconds <= now }
        return dropRetained()
    }

    // MARK: Starting

    mutating func start(peer: NodeID, log: LogBounds, nowNanoseconds now: UInt64) -> [Action] {
        guard transferIndex(of: peer) == nil else { return [] }
        var transfer = Transfer(
            peer: peer, identifier: nextIdentifier, stage: .copying, file: nil, heldIndex: nil, heardNanoseconds: now)
        nextIdentifier += 1
        if let failure = failures.first(where: { $0.peer == peer }), failure.untilNanoseconds > now {
            transfer.stage = .waiting(untilNanoseconds: failure.untilNanoseconds)
            transfers.append(transfer)
            return []
        }
        transfers.append(transfer)
        return begin(transfers.count - 1, log: log, now)
    }

    /// Reuses an existing snapshot file, waits for one that is being created, or requests a new one.
    private mutating func begin(_ slot: Int, log: LogBounds, _ now: UInt64) -> [Action] {
        let usable = (transfers.compactMap(\.file) + (retained.map { [$0.file] } ?? []))
            .filter { $0.position.index >= log.base }
            .max { $0.position.index < $1.position.index }
        if let usable {
            var actions: [Action] = []
            if let retained, retained.file.path == usable.path {
                self.retained = nil
            } else {
                actions = dropRetained()
            }
            return actions + assign(usable, to: slot, now)
        }
        let isBeingMade = transfers.indices.contains { $0 != slot && transfers[$0].stage == .copying }
        transfers[slot].stage = .copying
        transfers[slot].heldIndex = log.applied
        // Discard the obsolete snapshot first to free space for the new one.
        return dropRetained() + (isBeingMade ? [] : [.pin(peer: transfers[slot].peer)])
    }

    private mutating func assign(_ file: SnapshotFile, to slot: Int, _ now: UInt64) -> [Action] {
        transfers[slot].stage = .sending
        transfers[slot].file = file
        transfers[slot].heldIndex = file.position.index
        transfers[slot].heardNanoseconds = now
        transfers[slot].window = SnapshotWindow(totalBytes: file.sizeBytes, chunkBytesMax: limits.chunkBytes)
        return readNext(slot, now)
    }

    mutating func pinned(
        peer: NodeID, work: @escaping @Sendable () -> Result<SnapshotFile, StateMachineError>
    )
        -> [Action]
    {
        // Run the copy even if the transfer has been abandoned, because `work` holds the pin and must release it.
        [.copy(peer: peer, work: work)]
    }

    mutating func copied(
        peer: NodeID, result: Result<SnapshotFile, StateMachineError>, nowNanoseconds now: UInt64
    ) -> [Action] {
        var actions: [Action] = []
        switch result {
        case .failure(let error):
            for slot in transfers.indices.reversed() where transfers[slot].stage == .copying {
                // Checking for disk space is cheap, so keep the backoff short.
                if error.isDiskFull, let known = failures.firstIndex(where: { $0.peer == transfers[slot].peer }) {
                    failures[known].count = min(failures[known].count, 2)
                }
                actions += finish(slot, position: nil, .failed, now)
            }
        case .success(let file):
            for slot in transfers.indices where transfers[slot].stage == .copying {
                actions += assign(file, to: slot, now)
            }
            // All transfers that were waiting for this file have been abandoned.
            if !isInUse(file) { actions += keep(file, now) }
        }
        return actions
    }

    // MARK: Sending

    /// Reads the next chunk if the window and the rate limit allow one, or else a probe if one is due.
    private mutating func readNext(_ slot: Int, _ now: UInt64) -> [Action] {
        guard let file = transfers[slot].file, !transfers[slot].reading, let range = takeRange(slot, now) else {
            return []
        }
        transfers[slot].reading = true
        return [
            .read(
                peer: transfers[slot].peer, identifier: transfers[slot].identifier, file: file,
                offsetBytes: range.lowerBound, count: range.count)
        ]
    }

    private mutating func takeRange(_ slot: Int, _ now: UInt64) -> Range<UInt64>? {
        guard let chunk = transfers[slot].window?.nextChunk else {
            return transfers[slot].window?.takeProbe(afterNanoseconds: limits.resendNanoseconds, nowNanoseconds: now)
        }
        rate.refill(nowNanoseconds: now)
        guard rate.spend(chunk.count) else { return nil }
        transfers[slot].window?.recordSent(chunk, nowNanoseconds: now)
        return chunk
    }

    mutating func chunkRead(
        peer: NodeID, identifier: UInt64, offsetBytes: UInt64, result: Result<[UInt8], StateMachineError>,
        nowNanoseconds now: UInt64
    ) -> [Action] {
        guard let slot = transferIndex(of: peer), transfers[slot].identifier == identifier,
            let file = transfers[slot].file
        else { return [] }
        transfers[slot].reading = false
        guard case .success(let bytes) = result else { return finish(slot, position: nil, .failed, now) }
        let chunk = SnapshotChunk(
            position: file.position, identifier: identifier, offsetBytes: offsetBytes, totalBytes: file.sizeBytes,
            checksum: Checksum.crc32c(bytes), fileDigest: file.digest, format: file.format,
            bytes: bytes)
        return [.send(peer: peer, chunk: chunk)] + readNext(slot, now)
    }

    mutating func reply(from peer: NodeID, _ reply: SnapshotReply, nowNanoseconds now: UInt64) -> [Action] {
        guard let slot = transferIndex(of: peer), transfers[slot].identifier == reply.identifier,
            let file = transfers[slot].file
        else { return [] }
        if reply.installed {
            delivered.removeAll { $0.peer == peer }
            delivered.append((peer, file.position.index, now))
            return finish(slot, position: file.position, .delivered, now)
        }
        if reply.refused { return finish(slot, position: nil, .failed, now) }
        transfers[slot].heardNanoseconds = now
        transfers[slot].window?.acknowledge(reply, nowNanoseconds: now)
        return readNext(slot, now)
    }

    /// Sends probes and the chunks that were throttled, and aborts transfers that have stalled. It also aborts
    /// a transfer whose peer does not respond to heartbeats, because the snapshot would be stale when the peer returns.
    /// The core then probes the peer and may request another snapshot.
    mutating func tick(log: LogBounds, nowNanoseconds now: UInt64, isSilent: (NodeID) -> Bool) -> [Action] {
        delivered.removeAll { $0.atNanoseconds &+ limits.timeoutNanoseconds <= now }
        var actions: [Action] = []
        if let retained, retained.untilNanoseconds <= now || retained.file.position.index < log.base {
            actions += dropRetained()
        }
        for slot in transfers.indices.reversed() { actions += tick(slot, log: log, now, isSilent) }
        rotation &+= 1
        for step in transfers.indices { actions += readNext((rotation + step) % transfers.count, now) }
        return actions
    }

    private mutating func tick(
        _ slot: Int, log: LogBounds, _ now: UInt64, _ isSilent: (NodeID) -> Bool
    ) -> [Action] {
        let transfer = transfers[slot]
        switch transfer.stage {
        case .waiting(let until):
            if isSilent(transfer.peer) { return finish(slot, position: nil, .interrupted, now) }
            return until <= now ? begin(slot, log: log, now) : []
        case .copying:
            return []
        case .sending:
            guard !transfer.reading else { return [] }
            if isSilent(transfer.peer) { return finish(slot, position: nil, .interrupted, now) }
            // Time spent throttled does not count toward the timeout.
            if transfer.window?.nextChunk != nil { transfers[slot].heardNanoseconds = now }
            guard transfers[slot].heardNanoseconds &+ limits.timeoutNanoseconds <= now else { return [] }
            return finish(slot, position: nil, .stuck, now)
        }
    }

    // MARK: Finishing

    private enum Ending {
        case delivered
        /// The peer rejected the snapshot, or it could not be created or read. Discard the file and back off.
        case failed
        /// The transfer made no progress. Keep the file and back off.
        case stuck
        /// The peer is unreachable. Keep the file so that it can resume.
        case interrupted
    }

    private mutating func finish(_ slot: Int, position: LogPosition?, _ ending: Ending, _ now: UInt64) -> [Action] {
        let transfer = transfers.remove(at: slot)
        var actions: [Action] = [.finished(peer: transfer.peer, position: position)]
        switch ending {
        case .delivered: failures.removeAll { $0.peer == transfer.peer }
        case .failed, .stuck: backOff(transfer.peer, now)
        case .interrupted: break
        }
        guard let file = transfer.file, !isInUse(file) else { return actions }
        let isKept = ending == .stuck || ending == .interrupted
        actions += isKept ? keep(file, now) : [.discard(file)]
        return actions
    }

    /// Doubles the retry delay from `retryNanosecondsMin` up to `retryNanosecondsMax`, because each attempt copies the
    /// state.
    private mutating func backOff(_ peer: NodeID, _ now: UInt64) {
        let before = failures.first { $0.peer == peer }?.count ?? 0
        failures.removeAll { $0.peer == peer }
        var delay = limits.retryNanosecondsMin
        for _ in 0..<min(before, 40) where delay < limits.retryNanosecondsMax { delay &*= 2 }
        failures.append((peer, before + 1, now &+ min(delay, limits.retryNanosecondsMax)))
    }

    private func isInUse(_ file: SnapshotFile) -> Bool { transfers.contains { $0.file?.path == file.path } }

    /// Retains `file` for resuming, unless a newer snapshot is already retained.
    private mutating func keep(_ file: SnapshotFile, _ now: UInt64) -> [Action] {
        if let retained, retained.file.position.index > file.position.index { return [.discard(file)] }
        let actions = dropRetained()
        retained = (file, now &+ limits.keepNanoseconds)
        return actions
    }

    private mutating func dropRetained() -> [Action] {
        guard let file = retained?.file else { return [] }
        retained = nil
        return isInUse(file) ? [] : [.discard(file)]
    }

    /// Aborts all transfers after leadership is lost. The newest file is retained in case this node leads again.
    mutating func abandonAll(nowNanoseconds now: UInt64) -> [Action] {
        var files: [SnapshotFile] = []
        for file in transfers.compactMap(\.file) where !files.contains(file) { files.append(file) }
        transfers.removeAll()
        delivered.removeAll()
        failures.removeAll()
        var actions: [Action] = []
        for file in files { actions += keep(file, now) }
        return actions
    }
}
