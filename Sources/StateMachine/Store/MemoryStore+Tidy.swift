// What a quiet node does so that deleted memories cost neither time nor room.
//
// Each node tidies by itself: no row changes, only where SQLite keeps it, so digests and answers stay as they are.

import CSQLite

/// What one step of tidying did.
public enum TidyStep: Sendable {
    case nothing
    /// Merged a part of the text index.
    case merged
    /// Wrote the database anew, without its free pages.
    case compacted
}

/// Where the tidying of one writer stands. The database keeps `removedRows` of the last finished merge as its
/// `user_version`, which no digest covers. Otherwise every start would write the whole index anew.
struct TidyProgress {
    /// How many memories had ever been removed when the last merge began.
    var removedRows: Int64 = 0
    var isMerging = false
}

extension MemoryStore {
    /// Pages of the text index that one step writes, which takes some tens of milliseconds.
    private static let mergePages = 500
    /// In SQLite 3.40 each merge of everything adds up to two levels to the index for good, and an index of more than
    /// 2,000 levels counts as damaged. A level takes at least two bytes of the record that describes the index.
    private static let structureBytesMax: Int64 = 2_000

    /// Does one bounded step, if there is one to do. Apply lane only.
    /// - Throws: as `apply` does. After want of room nothing was changed.
    public func tidy() throws(StoreError) -> TidyStep {
        try turn.take { () throws(StoreError) in
            try writing("tidy") { (writer) throws(StoreError) in
                // A migration counts its steps in pages of the former index, which must be alike on all nodes.
                guard writer.context.meta.hasWords, !writer.context.isMigrating, hasAmpleRoom else { return .nothing }
                try commitAnswered(writer)
                if try mergeTextIndex(writer) { return .merged }
                return try compact(writer) ? .compacted : .nothing
            }
        }
    }

    /// FTS5 deletes a text by adding a second entry for each of its words, and every search walks through both until
    /// they meet in a merge. Its own merges reach the oldest entries only when the index has grown many times over.
    private func mergeTextIndex(_ writer: Writer) throws(StoreError) -> Bool {
        let rows = Int64(index.view().directory.count)
        let removedRows = writer.context.meta.nextRow - 1 - rows
        if !writer.tidying.isMerging {
            let mergedRows = max(writer.tidying.removedRows, try writer.database.integer("PRAGMA user_version"))
            guard removedRows - mergedRows >= max(options.tidyRowsMin, rows / 4) else { return false }
            writer.tidying.removedRows = removedRows
            let structureBytes = try writer.database.integer(
                "SELECT coalesce(max(length(block)), 0) FROM memories_fts_data WHERE id = 10")
            guard structureBytes <= Self.structureBytesMax else { return false }
        }
        // A negative number begins a merge of everything, a positive one goes on with it (FTS5, "The 'merge' Command").
        let pages = writer.tidying.isMerging ? Self.mergePages : -Self.mergePages
        let changesBefore = sqlite3_total_changes(writer.database.handle)
        try writer.reorganize("INSERT INTO memories_fts (memories_fts, rank) VALUES ('merge', \(pages))")
        // The statement itself counts as one change.
        writer.tidying.isMerging = sqlite3_total_changes(writer.database.handle) &- changesBefore >= 2
        if !writer.tidying.isMerging {
            try writer.reorganize("PRAGMA user_version = \(Int32(clamping: writer.tidying.removedRows))")
        }
        try checkpointIfDue(writer)
        return true
    }

    /// SQLite could also give pages back one by one, but only with a map of them that every write has to keep.
    private func compact(_ writer: Writer) throws(StoreError) -> Bool {
        let freeBytes = try writer.database.integer("PRAGMA freelist_count") * writer.pageBytes
        let usedBytes = try writer.database.integer("PRAGMA page_count") * writer.pageBytes - freeBytes
        guard Double(freeBytes) >= options.compactionFreeShare * Double(freeBytes + usedBytes),
            freeBytes >= options.compactionBytes.lowerBound, usedBytes <= options.compactionBytes.upperBound,
            // All that is used passes through the write-ahead file, which a kept state would not let go.
            pool.pins.isEmpty, outgoing?.isPinned != true,
            room().freeBytes.map({ $0 >= 2 * usedBytes + options.walCheckpointBytes }) ?? true
        else { return false }
        try writer.reorganize("VACUUM")
        try checkpoint(writer)
        try writer.truncateWriteAheadFile()
        return true
    }
}
