import Failpoint
import Synchronization

/// Preallocates zero-filled segment files and gives them their final name once they are complete.
///
/// It keeps one spare file, and a reserve that lets the log persist votes and truncations after another process has
/// filled the disk. A file must never have a segment name before its header page is durable.
///
/// `prepareSpare` may run on a different queue than the log, because its state is protected by a lock.
final class SegmentStore: Sendable {
    struct Prepared: Sendable {
        var temporaryName: String
        var file: any DiskFile
        var bytes: UInt64
    }

    private struct State: Sendable {
        var prepared: [Prepared] = []
        /// The files for the oversized records of the next append.
        var enlarged: [Prepared] = []
        var isPreparing = false
        var nextNumber: UInt64 = 0
    }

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
        prepared.file.close()
        do throws(DiskError) { try disk.remove(prepared.temporaryName) } catch { throw .disk(error) }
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
            do throws(DiskError) {
                try file.allocate(bytes: bytes)
                try file.sync()
            } catch {
                file.close()
                // Remove the partial file to free its space. If that fails, the next startup removes it.
                do throws(DiskError) { try disk.remove(name) } catch {}
                throw error
            }
            return Prepared(temporaryName: name, file: file, bytes: bytes)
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
        return .diskFull(file: "\(disk.path)/\(file)", neededBytes: bytes, freeBytes: free)
    }

    /// Creates a segment with this header. The file and its name are durable on return.
    func create(_ header: SegmentHeader) throws(LogError) -> LogSegment {
        let prepared = try take(bytes: header.segmentBytes)
        do throws(DiskError) {
            try prepared.file.write(header.encode(), atBytes: 0)
            try prepared.file.sync()
            try disk.rename(prepared.temporaryName, to: header.fileName)
            // Skip the first segment, or no node could start with this failpoint enabled.
            Failpoint.reach(.logSegmentMade, when: header.sequence > 1)
            try disk.syncDirectory()
            // Reopen the file under its final name, so that errors report the correct name.
            prepared.file.close()
            let file = try disk.open(header.fileName, mode: .existing)
            return LogSegment(header: header, fileName: header.fileName, file: file)
        } catch {
            throw diskFull(error, file: header.fileName, bytes: header.segmentBytes)
        }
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
}
