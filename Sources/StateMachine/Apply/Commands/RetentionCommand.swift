/// Sets the cluster's limits on history, and starts to apply them.
public struct RetentionCommand: CommandDefinition {
    static let number: UInt8 = 60
    static let featureLevel = FeatureLevel.history

    public var retention: Retention
    public init(_ retention: Retention) { self.retention = retention }

    func write(to writer: inout ByteWriter) { retention.write(to: &writer) }
    init(from reader: inout ByteReader) throws(CodecError) { retention = try Retention(from: &reader) }

    /// - Returns: the number of changes, texts and requests that were removed. More may remain unless it is 0.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        context.retention.limits = retention
        return .counted(try context.trimExpiredHistory())
    }
}
