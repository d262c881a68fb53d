import Failpoint
import Synchronization

/// Preallocates zero-filled segment files and gives them their final name once they are complete.
///
/// It keeps one spare file, and a reserve that lets the log persist votes and truncations after another process has
/// filled the disk. A file must never have a segment name before its header page is durable.
///
/// A spare can wait for weeks, and cleanup scripts take it for a leftover. It is therefore checked when it is needed,
/// and replaced if another program has removed or changed it.
///
/// `prepareSpare` may run on a different queue than the log, because its state is protected by a lock.
final class SegmentStore: Sendable {
    struct Prepared: Sendable {
        var temporaryName: String
        var bytes: UInt64
        var changeStamp: Int64
    }

    private struct State: Sendable {
        var prepared: [Prepared] = []
        /// The files for the oversized records of the next append.
        var enlarged: [Prepared] = []
        var isPreparing = false
        var nextNumber: UInt64 = 0
    }

    /// How many files `create` tries, in case another program keeps interfering.
    private static let attemptsMax = 10

    private let disk: any Disk
    private let segmentBytes: UInt64
    /// Files to have ready: the spare and the reserve.
    private let preparedCount: Int
    private let state = Mutex(State())

    init(disk: any Disk, options: LogOptions) {
        self.disk = disk
        self.segmentBytes = UInt64(options.segmentBytes)
        self.preparedCount = 1 + options.reserveSegments
    }

    static func isSpareName(_ name: String) -> Bool { name.hasPrefix("segment-") && name.hasSuffix(".tmp") }

    static func isTemporaryName(_ name: String) -> Bool {
        isSpareName(name) || name == MetaFile.temporaryName
    }

    /// Removes temporary files left by an earlier process. Call it before anything else uses the directory.
    static func removeTemporaryFiles(_ disk: any Disk) throws(LogError) {
        do throws(DiskError) {
            let names = try disk.list().filter(isTemporaryName)
            for name in names { try disk.remove(name) }
            if !names.isEmpty { try disk.syncDirectory() }
        } catch {
            throw .disk(error)
        }
    }

    /// The number of preallocated files, which can become segments without using more disk space.
    var readyCount: Int { state.withLock { $0.prepared.count } }

    /// The disk space needed to preallocate the missing spare and reserve files.
    var missingBytes: UInt64 {
        state.withLock { UInt64(max(0, preparedCount - $0.prepared.count)) } * segmentBytes
    }

    var needsSpare: Bool { state.withLock { $0.prepared.count < preparedCount && !$0.isPreparing } }

    /// Preallocates one more file if any is missing. It is slow, so call it when idle, on any queue.
    func prepareSpare() throws(LogError) {
        let number: UInt64? = state.withLock { state in
            guard state.prepared.count < preparedCount, !state.isPreparing else { return nil }
            state.isPreparing = true
            state.nextNumber += 1
            return state.nextNumber
        }
        guard let number else { return }
        do throws(LogError) {
            let prepared = try allocate(number, bytes: segmentBytes)
            state.withLock { state in
                state.prepared.append(prepared)
                state.isPreparing = false
            }
        } catch {
            state.withLock { $0.isPreparing = false }
            throw error
        }
    }

    /// Preallocates files until `count` are ready. Call it only on the log queue.
    func ensureReady(_ count: Int) throws(LogError) {
        // The space of a damaged spare is missing, and only now can an append still wait for it.
        for prepared in state.withLock({ $0.prepared }) {
            if let file = try openIfIntact(prepared) {
                file.close()
            } else {
                state.withLock { $0.prepared.removeAll { $0.temporaryName == prepared.temporaryName } }
            }
        }
        while readyCount < count {
            let prepared = try allocate(takeNumber(), bytes: segmentBytes)
            state.withLock { $0.prepared.append(prepared) }
        }
    }

    /// Preallocates the segment of an oversized record. Call it only on the log queue.
    func prepareEnlarged(bytes: UInt64) throws(LogError) {
        let prepared = try allocate(takeNumber(), bytes: bytes)
        state.withLock { $0.enlarged.append(prepared) }
    }

    /// Removes the unused files of `prepareEnlarged`.
    func releaseEnlarged() throws(LogError) {
        while let prepared = state.withLock({ $0.enlarged.popLast() }) { try remove(prepared) }
    }

    /// Removes all preallocated files but one. Call it only on the log queue.
    func releaseReserve() throws(LogError) {
        while let prepared = state.withLock({ $0.prepared.count > 1 ? $0.prepared.popLast() : nil }) {
            try remove(prepared)
        }
    }

    private func remove(_ prepared: Prepared) throws(LogError) {
        do throws(DiskError) { try disk.remove(prepared.temporaryName) } catch {
            guard error.isMissingFile else { throw .disk(error) }
        }
    }

    /// Opens a preallocated file. If it is not as it was made, it is removed, and the result is nil.
    private func openIfIntact(_ prepared: Prepared) throws(LogError) -> (any DiskFile)? {
        do throws(DiskError) {
            guard try disk.exists(prepared.temporaryName) else { return nil }
            let file = try disk.open(prepared.temporaryName, mode: .createIfMissing)
            // A hard link or a change of owner alters the stamp too, so a file with another stamp is read.
            let checkedBytes =
                try file.changeStamp() == prepared.changeStamp ? UInt64(SegmentHeader.pageBytes) : prepared.bytes
            if try file.sizeBytes() == prepared.bytes, try Self.isZero(file, upToBytes: checkedBytes) { return file }
            file.close()
        } catch {
            throw diskFull(error, file: prepared.temporaryName, bytes: prepared.bytes)
        }
        try remove(prepared)
        return nil
    }

    private static func isZero(_ file: any DiskFile, upToBytes end: UInt64) throws(DiskError) -> Bool {
        let chunkBytes = 1 << 20
        for offset in stride(from: 0, to: end, by: chunkBytes) {
            let chunk = try file.read(atBytes: offset, count: min(chunkBytes, Int(end - offset)))
            guard chunk.isZero(in: chunk.indices) else { return false }
        }
        return true
    }

    private func takeNumber() -> UInt64 {
        state.withLock { state in
            state.nextNumber += 1
            return state.nextNumber
        }
    }

    /// Returns a preallocated file, or allocates one if none is ready.
    private func take(bytes: UInt64) throws(LogError) -> Prepared {
        let number = takeNumber()
        let ready: Prepared? = state.withLock { state in
            if bytes == segmentBytes { return state.prepared.isEmpty ? nil : state.prepared.removeFirst() }
            return state.enlarged.firstIndex { $0.bytes == bytes }.map { state.enlarged.remove(at: $0) }
        }
        if let ready { return ready }
        return try allocate(number, bytes: bytes)
    }

    private func allocate(_ number: UInt64, bytes: UInt64) throws(LogError) -> Prepared {
        let name = "segment-\(number).tmp"
        do throws(DiskError) {
            let file = try disk.open(name, mode: .createNew)
            let changeStamp: Int64
            do throws(DiskError) {
                try file.allocate(bytes: bytes)
                try file.sync()
                changeStamp = try file.changeStamp()
            } catch {
                file.close()
                // Remove the partial file to free its space. If that fails, the next startup removes it.
                do throws(DiskError) { try disk.remove(name) } catch {}
                throw error
            }
            file.close()
            return Prepared(temporaryName: name, bytes: bytes, changeStamp: changeStamp)
        } catch {
            throw diskFull(error, file: name, bytes: bytes)
        }
    }

    /// Converts an out-of-space error to `.diskFull`, which reports the needed and the free space.
    private func diskFull(_ error: DiskError, file: String, bytes: UInt64) -> LogError {
        guard error.isOutOfSpace else { return .disk(error) }
        var free: UInt64?
        // The message is useful without the figure.
        do throws(DiskError) { free = try disk.freeBytes() } catch { free = nil }
        return .diskFull(file: "\(disk.path)/\(file)", neededBytes: bytes, freeBytes: free, reason: error.message)
    }

    /// Creates a segment with this header. The file and its name are durable on return.
    func create(_ header: SegmentHeader) throws(LogError) -> LogSegment {
        for _ in 0..<Self.attemptsMax {
            let prepared = try take(bytes: header.segmentBytes)
            guard let file = try openIfIntact(prepared) else { continue }
            defer { file.close() }
            do throws(DiskError) {
                if let segment = try install(file, as: header) { return segment }
            } catch {
                guard error.isMissingFile else {
                    throw diskFull(error, file: header.fileName, bytes: header.segmentBytes)
                }
            }
        }
        let message = "another program keeps removing or changing these files; exclude the directory from cleanup jobs"
        throw .disk(DiskError(.allocate, path: "\(disk.path)/segment-*.tmp", errorNumber: 0, message: message))
    }

    /// Turns a preallocated file into a segment. Returns nil if another program has shortened it meanwhile.
    private func install(_ spare: any DiskFile, as header: SegmentHeader) throws(DiskError) -> LogSegment? {
        try spare.write(header.encode(), atBytes: 0)
        try spare.sync()
        try disk.rename(spare.name, to: header.fileName)
        guard try spare.sizeBytes() == header.segmentBytes else {
            try disk.remove(header.fileName)
            return nil
        }
        // Skip the first segment, or no node could start with this failpoint enabled.
        Failpoint.reach(.logSegmentMade, when: header.sequence > 1)
        try disk.syncDirectory()
        // Reopen the file under its final name, so that errors report the correct name.
        let file = try disk.open(header.fileName, mode: .existing)
        return LogSegment(header: header, fileName: header.fileName, file: file)
    }
}

/// A segment of the running log.
struct LogSegment {
    var header: SegmentHeader
    var fileName: String
    var file: any DiskFile
}

extension DiskError {
    /// ENOSPC or EDQUOT.
    var isOutOfSpace: Bool { errorNumber == 28 || errorNumber == 122 }
    /// ENOENT.
    var isMissingFile: Bool { errorNumber == 2 }
}
