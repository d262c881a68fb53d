/// This command tells what one voter's clock shows.
public struct TellTimeCommand: CommandDefinition {
    static let number: UInt8 = 51
    static let featureLevel = FeatureLevel.changes

    public var node: UInt64
    /// Index of the entry that asked.
    public var round: UInt64
    /// Nanoseconds since 1970 UTC.
    public var nanoseconds: Int64
    public init(node: UInt64, round: UInt64, nanoseconds: Int64) {
        self.node = node
        self.round = round
        self.nanoseconds = nanoseconds
    }

    func write(to writer: inout ByteWriter) {
        writer.varint(node)
        writer.varint(round)
        writer.signed(nanoseconds)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        node = try reader.varint("node")
        round = try reader.varint("round")
        nanoseconds = try reader.signed("time")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.tellTime(self) }
}

extension ApplyContext {
    func tellTime(_ command: TellTimeCommand) throws(StoreError) -> Outcome {
        let answer = AgreedTime.Answer(node: command.node, nanoseconds: command.nanoseconds)
        let isFirst = agreedTime.agreedRound == 0
        guard agreedTime.tell(answer, round: command.round) else { return .counted(0) }
        if agreedTime.agreedRound == command.round {
            // Also backwards: an earlier build may have taken a wrong clock's word for it.
            let earlier = logTime
            logTime = agreedTime.nanoseconds
            // Until now any clock moved the store's time, so nothing is known of anybody's age.
            try restampOutcomes(from: isFirst ? .min : earlier)
            if meta.hasIntegrityRules, Timestamp.difference(earlier, logTime) > AgreedTime.aheadNanosecondsMax {
                try reinstateUnexpired()
            }
        }
        try keepAgreedTime()
        return .counted(1)
    }

    /// The agreed time has gone back, so it was wrong. Memories that were collected by it and have not expired are live
    /// again, unless their id or title has been used since.
    private func reinstateUnexpired() throws(StoreError) {
        let now = Timestamp.text(nanoseconds: logTime)
        let ids = try rows(
            "SELECT id FROM archive WHERE archived_at > ?1 AND expires_at > ?1 AND archive_reason = ?2 ORDER BY id",
            [.text(now), .text(ArchiveEnd.expiredReason)]
        ) { $0.text(0) }
        for id in ids {
            guard let archived = try archivedRow(id)?.memory, try memory(id: id) == nil, try !isBuried(id),
                try memory(alike: archived.namespace, archived.title) == nil
            else { continue }
            try insert(archived.versioned(index))
            try remove(.archive, key: [.text(id)])
            try restoreLinks(of: id, at: now)
        }
    }
}
