/// Removes every copy of a memory's text from the tables, whatever the policy, and records the erasure. Each node then
/// scrubs its files, and reports that with a `ReportScrubCommand`.
///
/// The outcome is the log index of the erasure. For an id that is already erased, it is that of the earlier erasure.
public struct EraseCommand: CommandDefinition {
    static let number: UInt8 = 84
    static let featureLevel = FeatureLevel.history
    /// The number of erasures that are remembered. The oldest is forgotten first.
    static let erasuresMax: Int64 = 100_000

    public var id: String
    public init(id: String) { self.id = id }

    func write(to writer: inout ByteWriter) { writer.text(id) }
    init(from reader: inout ByteReader) throws(CodecError) { id = try reader.text("id") }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.erase(id) }
}

extension ApplyContext {
    fileprivate func erase(_ id: String) throws(StoreError) -> Outcome {
        // A store that is being migrated cannot make the clean copies that scrubbing relies on.
        guard !isMigrating else { return .refused(.migrating, detail: "") }
        let earlier = try row(
            "SELECT entry_index FROM erasures WHERE id = ?1 ORDER BY entry_index DESC LIMIT 1", [.text(id)]
        ) { Int($0.int64(0)) }
        // An import or a federation peer can bring an erased id back, and it must then be erased again.
        let lastKind = try row("SELECT kind FROM changes WHERE id = ?1 ORDER BY number DESC LIMIT 1", [.text(id)]) {
            $0.int64(0)
        }
        if let earlier, lastKind == Int64(ChangeKind.erased.rawValue), try memory(id: id) == nil, try !isArchived(id) {
            return .counted(earlier)
        }
        guard try eraseText(of: id) else { return earlier.map(Outcome.counted) ?? .notFound }
        return try addErasure(of: id)
    }

    /// Records that this entry erased something, which makes every node scrub its files.
    func addErasure(of id: String) throws(StoreError) -> Outcome {
        if try database.integer("SELECT count(*) FROM erasures") >= EraseCommand.erasuresMax {
            try remove(.erasures, key: [.integer(try database.integer("SELECT min(entry_index) FROM erasures"))])
        }
        try insert(.erasures, [.integer(Int64(index)), .text(id), .text(Timestamp.text(nanoseconds: entryTime))])
        return .counted(Int(index))
    }
}
