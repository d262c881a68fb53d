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
        }
        try keepAgreedTime()
        return .counted(1)
    }
}
