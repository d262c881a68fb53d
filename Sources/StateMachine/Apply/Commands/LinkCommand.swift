/// Links two memories, valid from `at`. An existing valid link stays unchanged.
public struct LinkCommand: CommandDefinition {
    static let number: UInt8 = 18
    static let featureLevel = FeatureLevel.baseline

    public var key: LinkKey
    public var at: String
    public init(key: LinkKey, at: String) {
        self.key = key
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        key = try LinkKey(from: &reader)
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.link(self) }
}

extension ApplyContext {
    func link(_ command: LinkCommand) throws(StoreError) -> Outcome {
        let key = command.key
        for id in [key.sourceID, key.targetID] where try memory(id: id) == nil {
            return .refused(.memoryMissing, detail: id)
        }
        // Only a local command reopens an invalidated link. Peers resend their links, which must not undo a local
        // invalidation.
        if entry.origin == nil, try reopen(key, at: command.at) { return .linked(created: true) }
        return .linked(
            created: try linkIfAbsent(
                ImportedLink(key: key, createdAt: command.at, validFrom: command.at), at: command.at))
    }
}
