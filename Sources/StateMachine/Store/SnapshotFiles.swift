/// Pieces of snapshot files, for the transfer between nodes.
///
/// These calls read what `prepareSnapshot` made and compute the digest of what arrived. They touch only files whose
/// names the store's directory hands out for snapshots. They use no connection, so they are safe beside apply.
extension MemoryStore {
    /// What this build can install.
    public static var snapshotFormatsRead: ClosedRange<UInt16> {
        UInt16(BaselineSchema.version)...UInt16(Schema.version)
    }

    /// The format of a snapshot is the version of its tables. The first release calls schemas 2 and 3
    /// both 3, and reads nothing else: until the cluster reaches the next level a new node has to speak like it.
    static func snapshotFormat(schemaVersion: Int64) -> UInt16 { UInt16(max(schemaVersion, BaselineSchema.version)) }

    /// What is free after the next checkpoint, and what the last one had to do without. Any thread.
    public func room() -> (freeBytes: UInt64?, problem: String?) {
        let free = files.freeBytes(directory.path).map { $0 - min($0, directory.growth.pendingBytes) }
        return (free, diskProblem.withLock { $0 })
    }

    /// Exactly `count` bytes of a snapshot made here.
    public func readSnapshot(path: String, atBytes offset: UInt64, count: Int) throws(StoreError) -> [UInt8] {
        try files.readPiece(path, atBytes: offset, count: count)
    }

    /// SHA-256 of all that arrived of an incoming snapshot.
    public func incomingDigest(identifier: UInt64) throws(StoreError) -> [UInt8] {
        try files.digest(incomingSnapshotPath(identifier: identifier))
    }
}
