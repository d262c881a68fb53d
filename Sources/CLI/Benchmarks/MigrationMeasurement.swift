import Foundation
import StateMachine

/// How long a store that an earlier release filled takes to become one of this build, and for how long at a time.
///
/// A node rests between migration steps. This measurement does not, so that it reports only the work.
public struct MigrationMeasurement: Sendable {
    public struct Result: Sendable {
        /// Rows a second while the store was filled, with the tables and the text index of the earlier release.
        public var filledRowsPerSecond: Double
        /// The entry that raises the feature level.
        public var begin: Duration
        public var steps: Int
        public var longestStep: Duration
        public var total: Duration
    }
    private static let batch = 256
    /// This matches the step size of `RowMigrator`.
    private static let rowsPerStep = 256

    private let directory: String

    /// - Parameter directory: must not exist; made and removed.
    public init(directory: String) { self.directory = directory }

    /// - Parameter rows: memories of 500 bytes.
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
