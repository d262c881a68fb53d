/// Ends all leases, and rejects the pending actions that were requested under one.
///
/// A restore applies this command, because any lease in a backup may have passed to another holder since.
public struct EndLeasesCommand: CommandDefinition {
    static let number: UInt8 = 102
    static let featureLevel = FeatureLevel.history

    public init() {}

    package func write(to writer: inout ByteWriter) {}
    package init(from reader: inout ByteReader) throws(CodecError) {}

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let claims = try context.database.leaseClaims("ORDER BY number")
        for claim in claims { try context.remove(claim) }
        let names = try context.rows("SELECT DISTINCT name FROM pending_leases ORDER BY name", []) { $0.text(0) }
        for name in names { try context.rejectPendingActions(under: name) }
        return .counted(claims.count)
    }
}
