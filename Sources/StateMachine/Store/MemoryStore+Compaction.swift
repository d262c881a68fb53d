// Compaction of a store, so that deleted memories cost neither search time nor disk space.
//
// Each node compacts independently. Only SQLite's physical layout changes, so digests and query results are unaffected.

import CSQLite

/// The work done by one call of `MemoryStore.compactStep`.
public enum CompactionStep: Sendable {
    case nothing
    /// Merged part of the full-text index.
    case merged
    /// Rewrote the database without its free pages (`VACUUM`).
    case vacuumed
}

/// The progress of a writer's full-text index merge. The `removedRows` of the last finished merge is stored in the
/// database's `user_version`, which no digest covers. Otherwise every restart would rewrite the whole index.
struct CompactionProgress {
    /// The total number of memories ever removed, as of the start of the last merge.
    var removedRows: Int64 = 0
    var isMerging = false
    /// The highest number of memories since the last merge ended.
    var rowsMax = 0
    /// The number of memories at the last look during a mass removal. Nil once that has ended and is merged.
    var rowsDuringRemoval: Int?
    /// Whether the last idle step found the database mostly free, but too large for `VACUUM`.
    var wantsRewrite = false
    /// The applied index at which a step last found nothing to do, so that an idle node need not query SQLite again.
    var compactIndex: UInt64?
}

extension MemoryStore {
    /// Pages of the full-text index written per step. One step takes a few tens of milliseconds.
    private static let mergePages = 500
    /// The same for a step that delays a write.
    private static let busyMergePages = 100
    /// The number of such steps before a write on a nearly full disk.
    private static let urgentMergeStepsMax = 80
    /// Size of the FTS5 structure record above which no merge is started. In SQLite 3.40 each full merge permanently
    /// adds up to two levels to the index, and an index with more than 2,000 levels is reported as corrupt. Each level
    /// takes at least two bytes of the record.
    private static let structureBytesMax: Int64 = 2_000

    /// Runs one bounded compaction step, if any is due. Call it only on the apply queue.
    /// - Throws: the same errors as `apply`. After a disk-full error nothing has changed.
    public func compactStep() throws(StoreError) -> CompactionStep {
        try writerLock.withLock { () throws(StoreError) in
            try withWriter("compact the store") { (writer) throws(StoreError) in
                try retryCheckpoint(writer)
                let isCompact = writer.compaction.compactIndex == applied().index && !writer.isNearLowMark
                guard !isCompact, mayCompact else { return .nothing }
                try commitAcknowledged(writer)
                try flushTextTail(writer)
                if try mergeTextIndex(writer, pages: Self.mergePages) { return .merged }
                if let earlier = writer.compaction.rowsDuringRemoval {
                    writer.compaction.rowsDuringRemoval = memoryCount < earlier ? memoryCount : nil
                    writer.compaction.rowsMax = memoryCount
                    // The store may be busy, and VACUUM would block its writes.
                    return .nothing
                }
                return try vacuum(writer) ? .vacuumed : .nothing
            }
        }
    }

    /// Whether `compactStep` should run even on a busy store, because a mass removal has made searches slow. Call it
    /// only on the apply queue.
    public var isCompactionUrgent: Bool {
        writerLock.withLock {
            guard let writer else { return false }
            return detectMassRemoval(writer) || writer.compaction.rowsDuringRemoval != nil
        }
    }

    /// Whether `rewriteDatabase` would return much space that compaction cannot. It waits for the apply queue.
    public var wantsRewrite: Bool { writerLock.withLock { writer?.compaction.wantsRewrite ?? false } }

    /// Runs a short merge step if at least half of all memories have gone. Searches then mostly read deleted entries, so
    /// the merge cannot wait until the store is idle. Nor can it on a nearly full disk, because removing a memory
    /// enlarges the index until the merge. Call it between transactions.
    func mergeAfterMassRemoval(_ writer: Writer) throws(StoreError) {
        if isShortOfSpace(writer) {
            for _ in 0..<Self.urgentMergeStepsMax {
                guard mayCompact, try mergeTextIndex(writer, pages: Self.busyMergePages) else { break }
            }
        }
        guard detectMassRemoval(writer) else { return }
        if try !mergeTextIndex(writer, pages: Self.busyMergePages) { writer.compaction.rowsMax = memoryCount }
    }

    /// Returns whether half of all memories have gone since the last merge, and records that.
    private func detectMassRemoval(_ writer: Writer) -> Bool {
        let rows = memoryCount
        writer.compaction.rowsMax = max(writer.compaction.rowsMax, rows)
        guard writer.compaction.rowsMax - rows >= max(Int(options.mergeRowsMin), rows), mayCompact else {
            return false
        }
        writer.compaction.rowsDuringRemoval = rows
        return true
    }

    private var memoryCount: Int { index.state.withLock { $0.directory.count } }

    /// Each step of a row migration deletes a number of pages of the old full-text index, so that index must stay
    /// identical on all nodes. `memoryCount` also needs a readable store.
    private var mayCompact: Bool { isReadable() && hasAmpleDiskSpace }

    /// Writes the tail of the full-text index, so that searches need not keep it in memory.
    private func flushTextTail(_ writer: Writer) throws(StoreError) {
        guard writer.context.textChanges.journalCount > 0 else { return }
        _ = try writer.apply([])
        try commit(writer, flushesText: true)
        try checkpointIfDue(writer)
    }

    /// Runs one step of a full merge of the full-text index, if enough rows were deleted. FTS5 deletes a document by
    /// adding a delete marker for each of its terms, and searches read both entries until a merge removes them.
    /// Automatic merges reach the oldest segments only after the index has grown many times over.
    private func mergeTextIndex(_ writer: Writer, pages: Int) throws(StoreError) -> Bool {
        guard canGrow(writer, pages: pages) else { return false }
        let rows = Int64(memoryCount)
        let removedRows = writer.context.meta.nextRow - 1 - rows
        if !writer.compaction.isMerging {
            let mergedRows = max(writer.compaction.removedRows, try writer.database.integer("PRAGMA user_version"))
            let rowsMin = writer.isNearLowMark ? min(16, options.mergeRowsMin) : options.mergeRowsMin
            let removedMin = max(rowsMin, rows / (isShortOfSpace(writer) ? 64 : 4))
            guard removedRows - mergedRows >= removedMin else { return false }
            writer.compaction.removedRows = removedRows
            let structureBytes = try writer.database.integer(
                "SELECT coalesce(max(length(block)), 0) FROM memories_fts_data WHERE id = 10")
            guard structureBytes <= Self.structureBytesMax else { return false }
            try flushTextTail(writer)
        }
        // A negative page count starts a full merge, and a positive one continues it (FTS5, "The 'merge' Command").
        let pages = writer.compaction.isMerging ? pages : -pages
        let changesBefore = sqlite3_total_changes(writer.database.handle)
        try writer.reorganize("INSERT INTO memories_fts (memories_fts, rank) VALUES ('merge', \(pages))")
        // The statement itself counts as one change.
        writer.compaction.isMerging = sqlite3_total_changes(writer.database.handle) &- changesBefore >= 2
        if !writer.compaction.isMerging {
            writer.compaction.rowsMax = Int(rows)
            try writer.reorganize("PRAGMA user_version = \(Int32(clamping: writer.compaction.removedRows))")
        }
        try checkpointIfDue(writer)
        return true
    }

    /// Whether the Raft log could still resume after these pages are added. A merge writes pages before it frees any,
    /// and the file keeps its size.
    private func canGrow(_ writer: Writer, pages: Int) -> Bool {
        guard writer.isNearLowMark, let free = diskStatus().freeBytes else { return true }
        let growth = Int64(pages) * writer.pageBytes - directory.growth.unusedBytes
        return growth <= 0 || free >= options.lowMarkBytes / 8 * 7 + growth - directory.growth.walBytes
    }

    /// Runs `VACUUM` if enough of the database is free. Incremental vacuum is not used, because it needs a pointer map
    /// that every write must maintain.
    private func vacuum(_ writer: Writer) throws(StoreError) -> Bool {
        let freeBytes = try writer.database.integer("PRAGMA freelist_count") * writer.pageBytes
        let usedBytes = try writer.database.integer("PRAGMA page_count") * writer.pageBytes - freeBytes
        let isSparse =
            Double(freeBytes) >= options.vacuumFreeFraction * Double(freeBytes + usedBytes)
            && freeBytes >= options.vacuumBytes.lowerBound
        writer.compaction.wantsRewrite = isSparse && usedBytes > options.vacuumBytes.upperBound
        writer.compaction.compactIndex = isSparse || writer.isNearLowMark ? nil : applied().index
        let neededBytes = usedBytes + usedBytes / 8 + options.walCheckpointBytes - directory.growth.walBytes
        guard isSparse, !writer.compaction.wantsRewrite,
            // VACUUM writes every used page to the WAL, which could not be truncated while a streamed response or a
            // snapshot holds a read transaction open.
            pool.pins.isEmpty, outgoing?.isPinned != true,
            diskStatus().freeBytes.map({ $0 >= neededBytes }) ?? true
        else { return false }
        // After a checkpoint, VACUUM overwrites the WAL from its start.
        try checkpoint(writer)
        try writer.reorganize("VACUUM")
        try checkpoint(writer)
        try writer.truncateWriteAheadFile()
        return true
    }
}
