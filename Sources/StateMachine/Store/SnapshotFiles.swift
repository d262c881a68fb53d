/// Access to snapshot files for transfers between nodes.
///
/// These calls read the files that `prepareSnapshot` created and hash the files that were received. They touch only the
/// store directory's snapshot files and use no connection, so they can run concurrently with apply.
extension MemoryStore {
    /// The snapshot formats that this build can install.
    public static var snapshotFormatsRead: ClosedRange<UInt16> {
        UInt16(BaselineSchema.version)...UInt16(Schema.version)
    }

    /// Returns the snapshot format for a schema version; normally they are equal. Release 0.1.0 (feature level 2)
    /// labels both schema 2 and schema 3 as format 3 and accepts no other format, so a newer node must label them the
    /// same way.
    static func snapshotFormat(schemaVersion: Int64) -> UInt16 { UInt16(max(schemaVersion, BaselineSchema.version)) }

    /// Returns the disk space that will be free after the next checkpoint, and any problem that the last checkpoint
    /// had. Thread-safe.
    public func diskStatus() -> (freeBytes: UInt64?, problem: String?) {
        let free = files.freeBytes(directory.path).map { $0 - min($0, directory.growth.pendingBytes) }
        return (free, diskProblem.withLock { $0 })
    }

    /// Reads exactly `count` bytes of a snapshot file that this store created.
    public func readSnapshot(path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8] {
        try files.readChunk(path, atBytes: offset, count: count)
    }

    /// Returns the SHA-256 of all bytes received so far for an incoming snapshot.
    public func incomingDigest(identifier: UInt64) throws(StoreError) -> [UInt8] {
        try files.digest(incomingSnapshotPath(identifier: identifier))
    }
}
