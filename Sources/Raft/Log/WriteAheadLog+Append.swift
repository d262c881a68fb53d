import Failpoint

/// Appending: encodes requests as records and makes them durable with one write and one sync.
///
/// Success is reported only after the sync, and any error stops the log.
extension WriteAheadLog {
    /// Makes all requests durable, in order, normally with one write and one sync (more when they exceed
    /// `batchBytesMax` or replace the whole log).
    ///
    /// - Throws: any error is fatal. Nothing in the batch may be acknowledged, the log rejects all later calls, and the
    ///   caller must stop the process.
    public func append(_ requests: [PersistRequest]) throws(LogError) {
        try requireRunning()
        do throws(LogError) {
            var pending = PendingBatch(state: state)
            for request in requests { try add(request, to: &pending) }
            try flush(&pending)
            try store.releaseEnlarged()
        } catch {
            throw stop(error)
        }
    }

    func appendRecovered(_ hardState: HardState) throws(LogError) {
        try appendRecord(.hardState(hardState))
    }

    func appendRecord(_ record: LogRecord) throws(LogError) {
        try requireRunning()
        do throws(LogError) {
            var pending = PendingBatch(state: state)
            try add(record, to: &pending)
            try flush(&pending)
        } catch {
            throw stop(error)
        }
    }

    /// A batch being built, and the log state that will hold once it is durable.
    private struct PendingBatch {
        var batch = RecordBatch()
        var state: LogState
    }

    private var batchLimit: Int { min(options.batchBytesMax, options.segmentBytes - SegmentHeader.pageBytes) }

    private func add(_ request: PersistRequest, to pending: inout PendingBatch) throws(LogError) {
        if let position = request.resetTo {
            try flush(&pending)
            try reset(to: position)
            pending.state = state
        }
        if let index = request.truncateFrom, index <= pending.state.lastIndex {
            try add(.truncate(from: index), to: &pending)
        }
        var start = 0
        while start < request.entries.count {
            let end = try recordEnd(request.entries, from: start)
            try add(.entries(request.entries[start..<end]), to: &pending)
            start = end
        }
        if let hardState = request.hardState, hardState != pending.state.hardState {
            try add(.hardState(hardState), to: &pending)
        }
        guard pending.state.last.term <= pending.state.hardState.term else {
            throw .invalidRequest(
                reason: "invariant 3: request \(request.sequence) leaves entries of term "
                    + "\(pending.state.last.term.rawValue) with the hard state at term "
                    + "\(pending.state.hardState.term.rawValue)")
        }
    }

    /// Returns the end offset in `entries` of the record that starts at `start`. A record has about `recordBytesTarget`
    /// bytes and at least one entry.
    private func recordEnd(_ entries: [Entry], from start: Int) throws(LogError) -> Int {
        var bytes = 0
        var end = start
        let target = min(options.recordBytesTarget, options.recordBytesMax)
        let bytesMax = max(options.recordBytesMax, options.oversizedRecordBytesMax)
        while end < entries.count {
            let size = EntryBody.fixedBytes + entries[end].payload.count
            guard size <= bytesMax else {
                throw .entryTooLarge(index: entries[end].index, bytes: size, bytesMax: bytesMax)
            }
            guard end == start || bytes + size <= target else { break }
            // A record stores only its first index; the others follow from it.
            guard entries[end].index == entries[start].index.advanced(by: end - start) else {
                throw .invalidRequest(
                    reason: "invariant 4: entry \(entries[end].index.rawValue) follows "
                        + "\(entries[end - 1].index.rawValue) in one request")
            }
            bytes += size
            end += 1
        }
        return end
    }

    private func add(_ record: LogRecord, to pending: inout PendingBatch) throws(LogError) {
        if pending.batch.storedBytes + record.storedBytes > batchLimit { try flush(&pending) }
        do throws(LogViolation) {
            try pending.state.apply(record.effect)
        } catch {
            throw .invalidRequest(reason: error.reason)
        }
        pending.batch.add(record)
    }

    /// Writes and syncs the pending batch, then adopts its state as the durable state.
    private func flush(_ pending: inout PendingBatch) throws(LogError) {
        guard !pending.batch.isEmpty else { return }
        let current = segments[segments.count - 1].header
        if UInt64(pending.batch.storedBytes) > min(current.segmentBytes - writeOffset, current.batchBytesMax) {
            try beginSegment(state, isReset: false, batchBytes: pending.batch.storedBytes)
        }
        let segment = segments[segments.count - 1]
        let encoded = pending.batch.encode(
            atBytes: writeOffset, chain: chain, seed: segment.header.checksumSeed,
            writerTerm: pending.state.hardState.term)
        do throws(DiskError) {
            try segment.file.write(encoded.bytes, atBytes: writeOffset)
            Failpoint.reach(.logWritten, when: pending.batch.records.contains { $0.type == .entries })
            try segment.file.sync()
        } catch {
            throw outOfSpace(error, segment: segment)
        }
        writeOffset += UInt64(encoded.bytes.count)
        chain = encoded.chain
        state = pending.state
        for (record, offset) in zip(pending.batch.records, encoded.offsets) {
            extents.apply(
                record.effect, segment: segment.header.sequence, offset: offset, bytes: UInt64(record.storedBytes))
        }
        pending.batch = RecordBatch()
    }

    private func outOfSpace(_ error: DiskError, segment: LogSegment) -> LogError {
        guard error.isOutOfSpace else { return .disk(error) }
        var free: UInt64?
        // The message is useful without the figure.
        do throws(DiskError) { free = try disk.freeBytes() } catch { free = nil }
        return .diskFull(
            file: "\(disk.path)/\(segment.fileName)", neededBytes: UInt64(options.segmentBytes), freeBytes: free,
            reason: error.message)
    }

    /// Starts a new segment. Everything before it must already be durable, and a batch never spans two segments.
    /// - Parameter batchBytes: The size of the segment's first batch. Recovery relies on the limits in the header, so
    ///   they are raised for an oversized record.
    func beginSegment(_ state: LogState, isReset: Bool, batchBytes: Int = 0) throws(LogError) {
        let segmentBytes = options.segmentBytes(holding: batchBytes)
        let batchBytesMax = batchBytes > options.batchBytesMax ? segmentBytes : options.batchBytesMax
        let header = SegmentHeader(
            sequence: segments[segments.count - 1].header.sequence + 1, salt: options.makeSalt(), identity: identity,
            previous: state.last, base: state.base, hardState: state.hardState, previousChain: chain, isReset: isReset,
            segmentBytes: UInt64(segmentBytes), batchBytesMax: UInt64(batchBytesMax))
        segments.append(try store.create(header))
        writeOffset = UInt64(SegmentHeader.pageBytes)
    }

    /// Replaces the log with a snapshot position. The header of a new segment records the reset atomically, and then
    /// the old segments are removed.
    private func reset(to position: LogPosition) throws(LogError) {
        var after = state
        after.reset(to: position)
        try beginSegment(after, isReset: true)
        state = after
        extents.reset()
        try removeUnusedSegments()
    }
}
