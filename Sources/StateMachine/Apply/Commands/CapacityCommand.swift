/// Changes some of the limits in `Capacity`. A limit that is nil stays as it is. Rows beyond a lowered limit are removed
/// gradually, by later writes.
public struct CapacityCommand: CommandDefinition, Codable {
    static let number: UInt8 = 125
    static let featureLevel = FeatureLevel.records

    public var outcomes: Int64?
    public var outcomeBytes: Int64?
    public var streamChanges: Int64?
    /// The other limits of the same request, which must take effect together with these.
    public var retention = RetentionCommand()
    /// `Retention.textBytes`. With it, the command is encoded as a `HistoryLimitCommand`.
    public var historyBytes: Int64?

    public init() {}

    /// A node reads all outcomes when it starts, which sets the upper bound.
    private static let rows: ClosedRange<Int64> = 1_000...10_000_000

    private var limits: [(name: String, value: Int64?, range: ClosedRange<Int64>)] {
        [
            ("outcomes", outcomes, Self.rows), ("outcome_bytes", outcomeBytes, (64 << 20)...(64 << 30)),
            ("stream_changes", streamChanges, Self.rows),
        ]
    }

    /// The limits that are set, by their names in the API.
    public var values: [String: Int64] {
        var values: [String: Int64] = [:]
        for limit in limits + retention.limits { values[limit.name] = limit.value }
        values["history_bytes"] = historyBytes
        return values
    }

    /// Whether `retention` alone has the same effect. It needs only feature level 9.
    public var changesOnlyRetention: Bool { historyBytes == nil && limits.allSatisfy { $0.value == nil } }

    /// Names the first limit that is out of range, or is nil if all are valid.
    public var validationError: String? {
        RetentionCommand.problem(in: limits + [("history_bytes", historyBytes, 0...Retention.unlimitedBytes)])
            ?? retention.validationError
    }

    package func write(to writer: inout ByteWriter) {
        for limit in limits { writer.optional(limit.value) { $0.signed($1) } }
        retention.write(to: &writer)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        func next() throws(CodecError) -> Int64? { try reader.bool("limit") ? try reader.signed("limit") : nil }
        outcomes = try next()
        outcomeBytes = try next()
        streamChanges = try next()
        retention = try RetentionCommand(from: &reader)
        if let validationError { throw reader.failure(validationError) }
    }

    /// - Returns: the outcome of `retention`.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let old = try context.database.capacity()
        let new = Capacity(
            outcomes: outcomes ?? old.outcomes, outcomeBytes: outcomeBytes ?? old.outcomeBytes,
            streamChanges: streamChanges ?? old.streamChanges)
        try context.put(.capacity, new.values)
        try context.loadCapacity()
        if let historyBytes { try context.setHistoryLimit(bytes: historyBytes) }
        return try retention.apply(in: context)
    }
}
