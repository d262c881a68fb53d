// Compaction of an idle store, so that deleted memories cost neither search time nor disk space.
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
}

extension MemoryStore {
    /// Pages of the full-text index written per step. One step takes a few tens of milliseconds.
    private static let mergePages = 500
    /// Size of the FTS5 structure record above which no merge is started. In SQLite 3.40 each full merge permanently
    /// adds up to two levels to the index, and an index with more than 2,000 levels is reported as corrupt. Each level
    /// takes at least two bytes of the record.
    private static let structureBytesMax: Int64 = 2_000

    /// Runs one bounded compaction step, if any is due. Call it only on the apply queue.
    /// - Throws: the same errors as `apply`. After a disk-full error nothing has changed.
    public func compactStep() throws(StoreError) -> CompactionStep {
        try writerLock.withLock { () throws(StoreError) in
            try withWriter("compact the store") { (writer) throws(StoreError) in
                // Each step of a row migration deletes a number of pages of the old full-text index, so that index must
                // stay identical on all nodes.
                guard writer.context.meta.hasWordIndex, !writer.context.isMigrating, hasAmpleDiskSpace else {
                    return .nothing
                }
                try commitAcknowledged(writer)
                if try mergeTextIndex(writer) { return .merged }
                return try vacuum(writer) ? .vacuumed : .nothing
            }
        }
    }

    /// Runs one step of a full merge of the full-text index, if enough rows were deleted. FTS5 deletes a document by
    /// adding a delete marker for each of its terms, and searches read both entries until a merge removes them.
    /// Automatic merges reach the oldest segments only after the index has grown many times over.
    private func mergeTextIndex(_ writer: Writer) throws(StoreError) -> Bool {
        let rows = Int64(index.view().directory.count)
        let removedRows = writer.context.meta.nextRow - 1 - rows
        if !writer.compaction.isMerging {
            let mergedRows = max(writer.compaction.removedRows, try writer.database.integer("PRAGMA user_version"))
            guard removedRows - mergedRows >= max(options.mergeRowsMin, rows / 4) else { return false }
            writer.compaction.removedRows = removedRows
            let structureBytes = try writer.database.integer(
                "SELECT coalesce(max(length(block)), 0) FROM memories_fts_data WHERE id = 10")
            guard structureBytes <= Self.structureBytesMax else { return false }
        }
        // A negative page count starts a full merge, and a positive one continues it (FTS5, "The 'merge' Command").
        let pages = writer.compaction.isMerging ? Self.mergePages : -Self.mergePages
        let changesBefore = sqlite3_total_changes(writer.database.handle)
        try writer.reorganize("INSERT INTO memories_fts (memories_fts, rank) VALUES ('merge', \(pages))")
        // The statement itself counts as one change.
        writer.compaction.isMerging = sqlite3_total_changes(writer.database.handle) &- changesBefore >= 2
        if !writer.compaction.isMerging {
            try writer.reorganize("PRAGMA user_version = \(Int32(clamping: writer.compaction.removedRows))")
        }
        try checkpointIfDue(writer)
        return true
    }

    /// Runs `VACUUM` if enough of the database is free. Incremental vacuum is not used, because it needs a pointer map
    /// that every write must maintain.
    private func vacuum(_ writer: Writer) throws(StoreError) -> Bool {
        let freeBytes = try writer.database.integer("PRAGMA freelist_count") * writer.pageBytes
        let usedBytes = try writer.database.integer("PRAGMA page_count") * writer.pageBytes - freeBytes
        guard Double(freeBytes) >= options.vacuumFreeFraction * Double(freeBytes + usedBytes),
            freeBytes >= options.vacuumBytes.lowerBound, usedBytes <= options.vacuumBytes.upperBound,
            // VACUUM writes every used page to the WAL, which could not be truncated while a streamed response or a
            // snapshot holds a read transaction open.
            pool.pins.isEmpty, outgoing?.isPinned != true,
            diskStatus().freeBytes.map({ $0 >= 2 * usedBytes + options.walCheckpointBytes }) ?? true
        else { return false }
        try writer.reorganize("VACUUM")
        try checkpoint(writer)
        try writer.truncateWriteAheadFile()
        return true
    }
}
