/// Garbage-collects memories that expired before `at`. From feature level 3 on, an expired memory that is a namespace's
/// standard (its instructions and policy) is made permanent instead.
public struct CollectCommand: CommandDefinition {
    static let number: UInt8 = 28
    static let featureLevel = FeatureLevel.baseline

    public var at: String
    /// Whether expired memories are archived rather than deleted.
    public var archives: Bool
    /// The maximum number of memories to process, which keeps each command short. The proposer continues with another
    /// command.
    public var countMax: Int
    public init(at: String, archives: Bool, countMax: Int) {
        self.at = at
        self.archives = archives
        self.countMax = countMax
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(at)
        writer.byte(archives ? 1 : 0)
        writer.varint(UInt64(max(0, countMax)))
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        at = try reader.text("at")
        archives = try reader.bool("archives")
        let count = try reader.varint("count limit")
        guard count <= UInt64(CommandLimits.collectMax) else {
            throw reader.failure("count limit: \(count) exceeds the limit of \(CommandLimits.collectMax)")
        }
        countMax = Int(count)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.collect(self) }
}

extension ApplyContext {
    func collect(_ command: CollectCommand) throws(StoreError) -> Outcome {
        // Rows that have not been migrated yet may have timestamps that do not sort correctly.
        guard isPlausible(cutoff: command.at), nextTextIndex == nil else { return .counted(0) }
        // Use only the index order. Thousands of rows may share one expiry, and only those being removed should be
        // read.
        let expired = try rows(
            "SELECT row FROM memories WHERE expires_at < ?1\(ownershipCondition()) ORDER BY expires_at, row LIMIT ?2",
            [.text(command.at), .count(command.countMax)]
        ) { $0.int64(0) }
        for (count, number) in expired.enumerated() {
            if isStepFull { return .unfinished(count: count, removalCursor) }
            guard let row = try memory(row: number) else { continue }
            countRemoval(of: row.memory)
            if try isProtectedStandard(row.memory) {
                try makePermanent(row, at: command.at)
            } else {
                try drop(
                    row, archives: command.archives, reason: ArchiveInfo.expiredReason, at: command.at, as: .expired)
            }
        }
        return .counted(expired.count)
    }
}
