/// This command removes memories whose expiry is before `at`, and standards whose memory is gone.
public struct CollectCommand: CommandDefinition {
    static let number: UInt8 = 28
    static let featureLevel = FeatureLevel.baseline

    public var at: String
    /// Whether they go to the archive.
    public var archives: Bool
    /// Memories of one command at most, so that none is slow; the proposer goes on with another command.
    public var countMax: Int
    public init(at: String, archives: Bool, countMax: Int) {
        self.at = at
        self.archives = archives
        self.countMax = countMax
    }

    func write(to writer: inout ByteWriter) {
        writer.text(at)
        writer.byte(archives ? 1 : 0)
        writer.varint(UInt64(max(0, countMax)))
    }
    init(from reader: inout ByteReader) throws(CodecError) {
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
        // Rows that are not migrated yet may have times that do not sort.
        guard isBelievable(cutOff: command.at), nextTextIndex == nil else { return .counted(0) }
        // In the order of the index alone: thousands may have one expiry, and none of them is read but those that go.
        let expired = try rows(
            "SELECT row FROM memories WHERE expires_at < ?1 ORDER BY expires_at, row LIMIT ?2",
            [.text(command.at), .count(command.countMax)]
        ) { $0.int64(0) }
        for (count, number) in expired.enumerated() {
            if isStepFull { return .unfinished(count: count, removalPlace) }
            guard let row = try memory(row: number) else { continue }
            countRemoval(of: row.memory)
            if try isKeptStandard(row.memory) {
                try makePermanent(row, at: command.at)
            } else {
                try drop(
                    row, archives: command.archives, reason: ArchiveEnd.expiredReason, at: command.at, as: .expired)
            }
        }
        return .counted(expired.count)
    }
}
