/// The encoding of a `CapacityCommand` that also limits the total size of earlier texts.
struct HistoryLimitCommand: CommandDefinition {
    static let number: UInt8 = 186
    static let featureLevel = FeatureLevel.historyFixes

    var limits: CapacityCommand
    init(_ limits: CapacityCommand) { self.limits = limits }

    func write(to writer: inout ByteWriter) {
        limits.write(to: &writer)
        writer.signed(limits.historyBytes ?? Retention.unlimitedBytes)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        limits = try CapacityCommand(from: &reader)
        limits.historyBytes = try reader.signed("limit")
        if let problem = limits.validationError { throw reader.failure(problem) }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try limits.apply(in: context) }
}

extension CapacityCommand {
    func accept<Visitor: CommandVisitor>(_ visitor: inout Visitor) throws(Visitor.Failure) -> Visitor.Output {
        try historyBytes == nil ? visitor.visit(self) : visitor.visit(HistoryLimitCommand(self))
    }
}
