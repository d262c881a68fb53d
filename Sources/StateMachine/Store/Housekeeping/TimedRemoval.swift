/// What a leader removes when its time has come. Only archiving, which can be undone, goes by the clock. Everything else
/// goes by the `TrustedTime`.
public enum TimedRemoval: CaseIterable, Sendable {
    /// Changes, earlier texts and decided requests beyond their retention, and the subscriptions of expired keys.
    case history
    /// Archived memories beyond `Options.archiveDaysMax`.
    case archive
    /// Expired memories.
    case memories
    /// The rows that a large deletion of records has left behind. They depend on no time.
    case deletedRecords
    /// Those rows, and then expired records.
    case records

    /// The settings of the node that leads.
    public struct Options: Sendable {
        /// Whether expired memories are archived rather than deleted.
        public var archivesExpired: Bool
        /// Archived memories older than this many days are purged; nil keeps them.
        public var archiveDaysMax: Int64?
        public var step: RemovalStep

        public init(archivesExpired: Bool, archiveDaysMax: Int64?, step: RemovalStep) {
            self.archivesExpired = archivesExpired
            self.archiveDaysMax = archiveDaysMax
            self.step = step
        }
    }

    /// The most memories in one command, which must be quick to apply.
    private static let countMax = 500

    /// Returns the next command to propose, or nil if nothing is due. An outcome that counts no row also ends the work.
    public func nextCommand(
        _ reader: StoreReader, _ options: Options, at times: TrustedTime.Times
    ) throws(StoreError) -> CommandEnvelope? {
        switch self {
        case .history: return try Self.trimming(reader, at: times)
        case .archive: return Self.purge(options, at: times)
        case .memories: return try Self.collection(reader, options, at: times)
        case .deletedRecords: return try Self.recordCollection(reader, includesExpired: false, at: times.now)
        case .records:
            if let sweep = try Self.deletedRecords.nextCommand(reader, options, at: times) { return sweep }
            return try Self.recordCollection(reader, includesExpired: true, at: times.trusted)
        }
    }

    private static func trimming(
        _ reader: StoreReader, at times: TrustedTime.Times
    ) throws(StoreError) -> CommandEnvelope? {
        // At an earlier level, apply would trim by the agreed time.
        let isClockTrusted = Timestamp.difference(times.now, times.trusted) <= TrustedTime.driftNanosecondsMax
        guard reader.database.has(.removalsUseOwnTime) || isClockTrusted else { return nil }
        let hasHistory = try reader.hasExpiredHistory(atNanoseconds: times.now, dueBy: times.trusted)
        let suspended = try reader.suspendedSubscriptions(at: times.trusted)
        guard hasHistory || !suspended.isEmpty else { return nil }
        return CommandEnvelope(timeNanoseconds: times.trusted, command: .trimHistory(TrimHistoryCommand()))
    }

    private static func purge(_ options: Options, at times: TrustedTime.Times) -> CommandEnvelope? {
        guard let days = options.archiveDaysMax else { return nil }
        let (age, overflow) = days.multipliedReportingOverflow(by: 86_400 * Timestamp.nanosecondsPerSecond)
        guard !overflow else { return nil }
        let before = Timestamp.text(nanoseconds: Timestamp.difference(times.trusted, age))
        let command = PurgeCommand(archivedBefore: before, countMax: min(countMax, options.step.rowsMax))
        return CommandEnvelope(timeNanoseconds: times.now, command: .purge(command))
    }

    private static func collection(
        _ reader: StoreReader, _ options: Options, at times: TrustedTime.Times
    ) throws(StoreError) -> CommandEnvelope? {
        let due = Timestamp.text(nanoseconds: options.archivesExpired ? times.now : times.trusted)
        guard try reader.hasExpired(at: due) else { return nil }
        let command = CollectCommand(at: due, archives: options.archivesExpired, countMax: countMax)
        var envelope = CommandEnvelope(timeNanoseconds: times.now, command: .collect(command))
        var commandOptions = CommandOptions()
        commandOptions.step = options.step
        envelope.options = commandOptions
        return envelope
    }

    private static func recordCollection(
        _ reader: StoreReader, includesExpired: Bool, at time: Int64
    ) throws(StoreError) -> CommandEnvelope? {
        guard try reader.hasRecordsToCollect(at: includesExpired ? time : nil) else { return nil }
        return CommandEnvelope(timeNanoseconds: time, command: .collectRecords(.init(includesExpired: includesExpired)))
    }
}
