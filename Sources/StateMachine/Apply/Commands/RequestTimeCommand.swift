/// Starts a round of time agreement by asking every voter for its clock. The entry's log index identifies the round.
public struct RequestTimeCommand: CommandDefinition {
    static let number: UInt8 = 50
    static let featureLevel = FeatureLevel.changeStream

    /// Node ids.
    public var voters: [UInt64]
    public init(voters: [UInt64]) { self.voters = voters }

    package func write(to writer: inout ByteWriter) {
        writer.varint(UInt64(voters.count))
        for voter in voters { writer.varint(voter) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        voters = []
        for _ in 0..<(try reader.length("voters", max: CommandLimits.votersMax)) {
            voters.append(try reader.varint("voter"))
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.requestTime(self) }
}

extension ApplyContext {
    func requestTime(_ command: RequestTimeCommand) throws(StoreError) -> Outcome {
        agreedTime.startRound(round: index, voters: command.voters)
        try saveAgreedTime()
        return .counted(command.voters.count)
    }
}
