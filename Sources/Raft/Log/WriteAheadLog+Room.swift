/// Finds room before anything is written. An append that fails ends the log, but one that has not begun can wait.
extension WriteAheadLog {
    /// A record's header and padding take at most this much.
    private static let recordFrameBytes = RecordHeader.encodedBytes + 8
    private static let cutBytes = recordFrameBytes + 16

    /// Removes the segment files that stand ready in a log that is not open, so that a start on a full disk has room.
    public static func removeSpares(disk: any Disk) throws(DiskError) {
        for name in try disk.list() where SegmentStore.isSpareName(name) { try disk.remove(name) }
    }

    /// Has as many segment files ready as appending `requests` can take.
    /// - Returns: the disk's refusal if it has no room for them; the log is unharmed then.
    func secureRoom(for requests: [PersistRequest]) throws(LogError) -> LogError? {
        // The record of a cut has to fit behind them, because only a cut gives room back.
        var bytes = Self.cutBytes
        var resetCount = 0
        for request in requests {
            // These are its truncation and its hard state.
            bytes += 2 * Self.recordFrameBytes + 32
            for entry in request.entries { bytes += Self.recordFrameBytes + EntryBody.fixedBytes + entry.payload.count }
            if request.resetTo != nil { resetCount += 1 }
        }
        return try secureRoom(bytes: bytes, resetCount: resetCount)
    }

    func secureRoomForCut() throws(LogError) -> Bool { try secureRoom(bytes: Self.cutBytes, resetCount: 0) == nil }

    private func secureRoom(bytes: Int, resetCount: Int) throws(LogError) -> LogError? {
        let restBytes = Int(segments[segments.count - 1].header.segmentBytes - writeOffset)
        let freshBytes = options.segmentBytes - SegmentHeader.pageBytes
        var count = resetCount
        if bytes > min(restBytes, resetCount > 0 ? freshBytes : .max) {
            // A batch never straddles two files, but any two files in a row hold more than one could.
            count += 2 * (bytes / freshBytes) + 1
        }
        guard count > 0 else { return nil }
        do throws(LogError) { try store.haveReady(count) } catch {
            guard case .diskFull = error else { throw stop(error) }
            return error
        }
        return nil
    }

    /// Gives the room of all ready files but one to the state machine, without which no read could be answered.
    func releaseReserve() throws(LogError) { try store.releaseReserve() }

    /// A cut through the returned index leaves entries of about so many bytes; zero when there are not that many.
    func lastIndex(beforeNewestBytes bytes: UInt64) -> LogIndex {
        var left = bytes
        for extent in extents.extents.reversed() {
            if let point = extent.points.last(where: { extent.endOffset - $0.offset >= left }) {
                return point.index.previous
            }
            left -= extent.endOffset - extent.points[0].offset
        }
        return .zero
    }
}
