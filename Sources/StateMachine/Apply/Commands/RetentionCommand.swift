/// Changes some of the cluster's limits on history (`Retention`), and starts to apply them. A limit that is nil stays as
/// it is, so that two concurrent changes of different limits both take effect.
public struct RetentionCommand: CommandDefinition, Codable {
    static let number: UInt8 = 60
    static let featureLevel = FeatureLevel.history

    public var historySeconds: Int64?
    public var auditSeconds: Int64?
    public var textBytesPerNamespace: Int64?
    public var changesPerNamespace: Int64?

    public init() {}

    private static let secondsMax: Int64 = 100 * 365 * 86_400
    /// Webhooks, peers and watchers read the changes, and must be able to be offline for at least this long.
    private static let auditSecondsMin: Int64 = 3_600

    var limits: [(name: String, value: Int64?, range: ClosedRange<Int64>)] {
        [
            ("history_secs", historySeconds, 0...Self.secondsMax),
            ("audit_secs", auditSeconds, Self.auditSecondsMin...Self.secondsMax),
            ("namespace_bytes", textBytesPerNamespace, 0...1 << 50),
            ("namespace_changes", changesPerNamespace, 0...1 << 50),
        ]
    }

    /// Names the first limit that is out of range, or is nil if all are valid.
    public var validationError: String? { Self.problem(in: limits) }

    static func problem(in limits: [(name: String, value: Int64?, range: ClosedRange<Int64>)]) -> String? {
        limits.first { $0.value.map($0.range.contains) == false }
            .map { "\($0.name) must be \($0.range.lowerBound) to \($0.range.upperBound)" }
    }

    package func write(to writer: inout ByteWriter) {
        for limit in limits { writer.optional(limit.value) { $0.signed($1) } }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        func next() throws(CodecError) -> Int64? { try reader.bool("limit") ? try reader.signed("limit") : nil }
        historySeconds = try next()
        auditSeconds = try next()
        textBytesPerNamespace = try next()
        changesPerNamespace = try next()
        if let validationError { throw reader.failure(validationError) }
    }

    /// - Returns: the count of a `TrimHistoryCommand`.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let old = context.retention.limits
        context.retention.limits = Retention(
            historySeconds: historySeconds ?? old.historySeconds, auditSeconds: auditSeconds ?? old.auditSeconds,
            textBytesPerNamespace: textBytesPerNamespace ?? old.textBytesPerNamespace,
            changesPerNamespace: changesPerNamespace ?? old.changesPerNamespace, chosenTextBytes: old.chosenTextBytes)
        return .counted(try context.trimExpiredHistory())
    }
}
