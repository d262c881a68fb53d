/// The times from which the audit log has every removal. Only that log shows a purge, or where an erasure took place.
///
/// Retention drops the oldest changes of a namespace first, and a move leaves the audit log on its source. The times are
/// upper bounds, so the log may reach further back. Retention counts only once it has dropped a removal.
public struct AuditCoverage {
    private let reader: StoreReader
    /// The moves that brought a subtree to this shard.
    private var arrivals: [(change: Change, handover: Handover)] = []
    /// The time from which `arrivals` is complete.
    private var arrivalsStart = Int64.min
    /// The time from which the store has all changes of memories.
    private var streamStart = Int64.min
    /// The times from which it has all purges and erasures of memories, and all erasures of records.
    private var removalsStart = Int64.min
    private var recordsStart = Int64.min
    private var starts: [String: Int64] = [:]

    public init(_ reader: StoreReader) throws(StoreError) {
        self.reader = reader
        streamStart = try timeOfFirstChange()
        removalsStart = try TrimmedRemovals.memories.time(in: reader.database)
        recordsStart = try min(streamStart, TrimmedRemovals.records.time(in: reader.database))
        if let fleet = reader.fleet, fleet.map.epoch(of: fleet.shardName) > 0 {
            arrivals = try reader.handovers().filter { $0.handover.target == fleet.shardName }
            arrivalsStart = try retainedSince(in: nil)
        }
    }

    /// Whether a removal of this memory may be missing from the audit log.
    /// - Parameter createdAt: in nanoseconds, or nil if that is unknown.
    public mutating func mayLackRemoval(ofMemoryIn namespace: String, createdAt: Int64?) throws(StoreError) -> Bool {
        if starts[namespace] == nil {
            let retained = try retainedSince(in: reader.storedSpelling(namespace))
            starts[namespace] = max(arrival(of: namespace), min(retained, removalsStart))
        }
        guard let start = starts[namespace], start != .min else { return false }
        return createdAt ?? .min <= start
    }

    /// Whether an erasure of this record may be missing from the audit log.
    public func mayLackErasure(of record: StoredRecord) -> Bool {
        let start = max(arrival(of: record.space.namespace), recordsStart)
        return start != .min && record.updatedNanoseconds <= start
    }

    private func arrival(of namespace: String) -> Int64 {
        arrivals.last { $0.handover.subtree.contains(namespace) }?.change.atNanoseconds ?? arrivalsStart
    }

    /// A namespace keeps some changes that have left the stream.
    private func retainedSince(in namespace: String?) throws(StoreError) -> Int64 {
        if streamStart == .min { return .min }
        let oldest = try reader.database.row(
            """
            SELECT at FROM changes WHERE namespace IS ?1 AND \(Change.isNotCopySQL) AND NOT \(Change.isOfRecordSQL)
            ORDER BY number LIMIT 1
            """, [.optional(namespace)]
        ) { $0.int64(0) }
        return min(streamStart, oldest ?? .max)
    }

    /// Returns `.min` if no change has left the stream.
    private func timeOfFirstChange() throws(StoreError) -> Int64 {
        let number = try reader.database.integer("SELECT \(Table.streamStartSQL)")
        if number == 0 { return .min }
        return try reader.database.row(
            "SELECT at FROM changes WHERE number > ?1 AND \(Change.isNotCopySQL) ORDER BY number LIMIT 1",
            [.integer(number)]
        ) { $0.int64(0) } ?? .max
    }
}
