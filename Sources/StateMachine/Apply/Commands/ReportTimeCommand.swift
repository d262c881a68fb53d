/// Reports one voter's clock reading for a round of time agreement.
public struct ReportTimeCommand: CommandDefinition {
    static let number: UInt8 = 51
    static let featureLevel = FeatureLevel.changeStream

    public var node: UInt64
    /// The log index of the `RequestTimeCommand` that started the round.
    public var round: UInt64
    /// Nanoseconds since 1970 UTC.
    public var nanoseconds: Int64
    public init(node: UInt64, round: UInt64, nanoseconds: Int64) {
        self.node = node
        self.round = round
        self.nanoseconds = nanoseconds
    }

    package func write(to writer: inout ByteWriter) {
        writer.varint(node)
        writer.varint(round)
        writer.signed(nanoseconds)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        node = try reader.varint("node")
        round = try reader.varint("round")
        nanoseconds = try reader.signed("time")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.reportTime(self) }
}

extension ApplyContext {
    func reportTime(_ command: ReportTimeCommand) throws(StoreError) -> Outcome {
        let reading = AgreedTime.ClockReading(node: command.node, nanoseconds: command.nanoseconds)
        let isFirst = agreedTime.agreedRound == 0
        guard agreedTime.addReading(reading, round: command.round) else { return .counted(0) }
        if agreedTime.agreedRound == command.round {
            // The store's time may also move back, because an earlier build may have trusted a wrong clock.
            let earlier = logTime
            logTime = agreedTime.nanoseconds
            // Before the first agreement any clock could move the store's time, so the ages of all stored outcomes are
            // unknown.
            try restampOutcomes(from: isFirst ? .min : earlier)
            if meta.has(.mergeAndAuthFixes), Timestamp.difference(earlier, logTime) > AgreedTime.aheadNanosecondsMax {
                try reinstateUnexpired()
            }
        }
        try saveAgreedTime()
        return .counted(1)
    }

    /// Restores memories that were collected under a wrong time and have not really expired, unless their id or title
    /// has been reused. It runs when the agreed time moves back, which shows that the previous time was wrong.
    private func reinstateUnexpired() throws(StoreError) {
        let now = Timestamp.text(nanoseconds: logTime)
        let ids = try rows(
            "SELECT id FROM archive WHERE archived_at > ?1 AND expires_at > ?1 AND archive_reason = ?2 ORDER BY id",
            [.text(now), .text(ArchiveInfo.expiredReason)]
        ) { $0.text(0) }
        for id in ids {
            guard let archived = try archivedRow(id)?.memory, try memory(id: id) == nil, try !hasTombstone(id),
                try memory(equivalentTo: archived.namespace, archived.title) == nil
            else { continue }
            try insert(archived.versioned(version))
            try remove(.archive, key: [.text(id)])
            try restoreLinks(of: id, at: now)
        }
    }
}
