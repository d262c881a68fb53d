/// What a store can still hold, and how it makes room on a nearly full disk.
extension MemoryStore {
    /// The room for more rows: the free disk space and the database's free pages, less what a WAL of ordinary size will
    /// take. It is nil if the file system does not report its free space. Thread-safe.
    public var availableBytes: Int64? {
        guard let free = diskStatus().freeBytes else { return nil }
        let ordinaryWALBytes = min(2 * options.walCheckpointBytes, options.lowMarkBytes / 2)
        let growth = directory.growth
        return Int64(min(free, 1 << 60)) + growth.unusedBytes - max(0, ordinaryWALBytes - growth.walBytes)
    }

    /// Whether writes that add data are being refused, or soon will be.
    func isShortOfSpace(_ writer: Writer) -> Bool {
        writer.isNearLowMark && availableBytes ?? .max < options.lowMarkBytes / 2 * 3
    }

    /// Truncates the checkpointed WAL if that lets the Raft log accept entries. On a disk that is fuller, the file
    /// keeps its space, so that another program cannot take what the next transaction needs.
    func releaseWriteAheadFile(_ writer: Writer) throws(StoreError) {
        guard writer.isNearLowMark, let free = diskStatus().freeBytes, free < options.lowMarkBytes else { return }
        let walBytes = directory.growth.walBytes
        guard walBytes > 0, Int64(free) + walBytes >= options.lowMarkBytes / 4 * 3 else { return }
        try writer.truncateWriteAheadFile()
    }
}
