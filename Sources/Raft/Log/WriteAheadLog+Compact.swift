import Failpoint

/// Compaction: removes the prefix of the log that the state machine's checkpoint covers.
///
/// A file is removed only after the record that makes it obsolete is durable. Files are removed oldest first, and each
/// removal is durable before the next, so that a crash never leaves a gap in the log (bugs 60 and 64 in
/// Tests/bug-catalogue.md).
extension WriteAheadLog {
    /// Moves the base to `position` and removes the segments that have no later entries. It is idempotent.
    ///
    /// - Parameter position: an entry of this log; everything up to it must be durable in the state machine.
    /// - Throws: `LogError.invalidRequest` if the log has no such entry, in which case nothing changes. Any other error
    ///   is fatal, as for `append`.
    public func compact(through position: LogPosition) throws(LogError) {
        try requireRunning()
        guard position.index > state.base.index else {
            // The base has already moved, but a crash may have interrupted the removal of files.
            do throws(LogError) { try removeUnusedSegments() } catch { throw stop(error) }
            return
        }
        guard let term = state.term(at: position.index), term == position.term else {
            throw .invalidRequest(
                reason:
                    """
                    the log holds \(state.base.index.rawValue)…\(state.lastIndex.rawValue) and cannot be compacted \
                    through \(position): it has no entry with that index and term
                    """
            )
        }
        try appendRecord(.base(position))
        do throws(LogError) { try removeUnusedSegments() } catch { throw stop(error) }
    }

    /// The sequence number of the oldest segment.
    var firstSegment: UInt64 { segments[0].header.sequence }

    /// Ends the active segment early, so that compaction can remove it.
    /// - Returns: the sequence number of the new segment, or nil if there is no space for one.
    func startSegment() throws(LogError) -> UInt64? {
        try requireRunning()
        guard try reserveSpaceForSegment() else { return nil }
        do throws(LogError) { try beginSegment(state, isReset: false) } catch { throw stop(error) }
        return segments[segments.count - 1].header.sequence
    }

    /// Removes the segments before the first one that still holds a live entry; the last one always stays.
    func removeUnusedSegments() throws(LogError) {
        let needed = extents.firstSegment ?? UInt64.max
        do throws(DiskError) {
            while segments.count > 1, segments[0].header.sequence < needed {
                segments[0].file.close()
                try disk.remove(segments[0].fileName)
                try disk.syncDirectory()
                segments.removeFirst()
                Failpoint.reach(.logCut)
            }
        } catch {
            throw .disk(error)
        }
    }
}
