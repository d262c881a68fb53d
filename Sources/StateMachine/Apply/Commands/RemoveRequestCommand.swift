/// Removes an approval request that has been decided, together with the text in it.
public struct RemoveRequestCommand: CommandDefinition {
    static let number: UInt8 = 63
    static let featureLevel = FeatureLevel.history

    public var pendingID: String
    public init(pendingID: String) { self.pendingID = pendingID }

    package func write(to writer: inout ByteWriter) { writer.text(pendingID) }
    package init(from reader: inout ByteReader) throws(CodecError) { pendingID = try reader.text("pending id") }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let found = try context.row("SELECT number, status, namespace FROM pending WHERE id = ?1", [.text(pendingID)]) {
            (number: $0.int64(0), status: $0.text(1), namespace: $0.text(2))
        }
        guard let found else { return .refused(.pendingMissing, detail: pendingID) }
        guard found.status != PendingRow.pending else { return .refused(.undecided, detail: pendingID) }
        try context.record(.decided, id: pendingID, other: found.namespace, detail: "removed")
        try context.remove(.pending, key: [.integer(found.number)])
        return .counted(1)
    }
}
