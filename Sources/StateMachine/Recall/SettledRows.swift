/// What is in memory of the rows, as far as it holds for one reader's snapshot.
///
/// The directory may be a moment ahead of a snapshot or behind it. Whoever spares a lookup in SQLite by it needs facts
/// that the snapshot has too. Only touches change a row without changing its version. So tier, expiry and standing may
/// be those of a moment later, and the standing is then higher.
struct SettledRows {
    let directory: RowDirectory
    private let appliedIndex: UInt64

    /// - Returns: nil while the directory is behind the snapshot at `appliedIndex`.
    init?(_ index: RecallIndex, appliedIndex: UInt64) {
        let (directory, directoryIndex) = index.state.withLock { ($0.directory, $0.appliedIndex) }
        guard directoryIndex >= appliedIndex else { return nil }
        self.directory = directory
        self.appliedIndex = appliedIndex
    }

    /// nil: the row has changed since the snapshot, and SQLite has to be asked.
    subscript(row: Int64) -> RowDirectory.Packed? {
        guard let packed = directory.packed(row), packed.version <= appliedIndex else { return nil }
        return packed
    }
}

extension StoreReader {
    var settledRows: SettledRows? { SettledRows(index, appliedIndex: appliedIndex) }
}
