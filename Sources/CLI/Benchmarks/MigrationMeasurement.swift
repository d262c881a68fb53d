import Foundation
import MnemeStore

/// Measures how long it takes to migrate a store written by an earlier release, in total and for the longest single
/// step. A step is one log entry that converts a batch of rows.
///
/// A node pauses between migration steps. This measurement does not, so that it reports only the work.
public struct MigrationMeasurement: Sendable {
    /// The timings of the initial fill and of the migration.
    public struct Result: Sendable {
        /// Rows per second while the store was filled, using the earlier release's tables and text index.
        public var filledRowsPerSecond: Double
        /// The time to apply the entry that raises the feature level.
        public var begin: Duration
        public var steps: Int
        public var longestStep: Duration
        public var total: Duration
    }
    private static let batch = 256
    /// This matches the step size of `RowMigrator`.
    private static let rowsPerStep = 256

    private let directory: String

    /// - Parameter directory: A scratch directory that must not exist yet. `run` creates and removes it.
    public init(directory: String) { self.directory = directory }

    /// Fills a store at the feature level (the version of the commands and formats) of the first release, then raises
    /// the level and times the migration.
    /// - Parameter rows: The number of 500-byte memories to store.
    public func run(rows: Int) throws -> Result {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        let store = try MemoryStore.open(directory: directory + "/store", options: StoreOptions())
        var index: UInt64 = 0
        func raise(to level: UInt16) throws -> Duration {
            index += 1
            let entry = LogCommand(
                index: index, term: 1, kind: .configuration(featureLevel: level), command: [UInt8(level)])
            return try ContinuousClock().measure { _ = try store.apply([entry]) }
        }
        func entry(_ command: Command) -> LogCommand {
            index += 1
            return LogCommand(
                index: index, term: 1,
                command: CommandCodec.encode(CommandEnvelope(timeNanoseconds: Int64(index), command: command)))
        }
        _ = try raise(to: FeatureLevel.baseline)
        var filling = Duration.zero
        for start in stride(from: 0, to: rows, by: Self.batch) {
            let batch = (start..<min(rows, start + Self.batch)).map {
                entry(.store(ApplyMeasurement.store($0, version: 0)))
            }
            filling += try ContinuousClock().measure { _ = try store.apply(batch) }
        }
        var result = Result(
            filledRowsPerSecond: Double(rows) / max(filling / .seconds(1), 0.000_001), begin: .zero, steps: 0,
            longestStep: .zero, total: .zero)
        result.begin = try raise(to: FeatureLevel.max)
        result.total = result.begin
        while store.isMigrating() {
            let step = entry(.migrateRows(MigrateRowsCommand(countMax: Self.rowsPerStep)))
            let took = try ContinuousClock().measure { _ = try store.apply([step]) }
            result.steps += 1
            result.total += took
            result.longestStep = max(result.longestStep, took)
        }
        store.close()
        try FileManager.default.removeItem(atPath: directory)
        return result
    }
}
