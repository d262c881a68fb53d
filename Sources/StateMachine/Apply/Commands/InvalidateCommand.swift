/// Sets the time at which a link stops being valid.
public struct InvalidateCommand: CommandDefinition {
    static let number: UInt8 = 20
    static let featureLevel = FeatureLevel.baseline

    public var key: LinkKey
    public var validUntil: String
    public init(key: LinkKey, validUntil: String) {
        self.key = key
        self.validUntil = validUntil
    }

    package func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.text(validUntil)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        key = try LinkKey(from: &reader)
        validUntil = try reader.text("valid_until")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.invalidate(self) }
}

extension ApplyContext {
    func invalidate(_ command: InvalidateCommand) throws(StoreError) -> Outcome {
        let key = command.key
        guard let link = try validity(of: key) else { return .notFound }
        try update(
            .links,
            [
                .text(key.sourceID), .text(key.targetID), .text(key.relation), .text(link.createdAt),
                .optional(link.validFrom), .text(command.validUntil), .optional(link.observedBy),
            ])
        try record(.invalidated, id: key.sourceID, other: key.targetID, detail: key.relation)
        return .invalidated(previous: link.validUntil)
    }
}
