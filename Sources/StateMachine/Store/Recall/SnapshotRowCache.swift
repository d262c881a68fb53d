/// The entries of `RowDirectory` that are valid for one reader's SQLite snapshot.
///
/// The directory may be slightly ahead of or behind a snapshot, so an entry can replace a SQLite lookup only if the
/// snapshot has the same version of the row. Only a touch (counting a recall as an access) changes a row without
/// changing its version. The tier, expiry and score bound may therefore be slightly newer than the snapshot, in which
/// case the bound is higher.
struct SnapshotRowCache {
    let directory: RowDirectory
    /// The time of the version clock in the snapshot.
    private let version: UInt64

    /// - Returns: nil while the directory is behind the snapshot at `appliedIndex`.
    init?(_ index: RecallIndex, appliedIndex: UInt64, versionOffset: UInt64 = 0) {
        let (directory, directoryIndex) = index.state.withLock { ($0.directory, $0.appliedIndex) }
        guard directoryIndex >= appliedIndex else { return nil }
        self.directory = directory
        version = appliedIndex + versionOffset
    }

    /// Returns nil if the row has changed since the snapshot, in which case it must be read from SQLite.
    subscript(row: Int64) -> RowDirectory.Packed? {
        guard let packed = directory.packed(row), packed.version <= version else { return nil }
        return packed
    }
}

extension StoreReader {
    /// The directory, if it has exactly the rows of this reader's snapshot.
    var exactDirectory: RowDirectory? {
        index.state.withLock { $0.appliedIndex == appliedIndex ? $0.directory : nil }
    }

    var snapshotRowCache: SnapshotRowCache? {
        SnapshotRowCache(index, appliedIndex: appliedIndex, versionOffset: versionOffset)
    }
}
