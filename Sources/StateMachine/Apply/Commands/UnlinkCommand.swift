/// Removes all links from one memory to another, or only the link with the relation in `CommandOptions.relation`.
public struct UnlinkCommand: CommandDefinition {
    static let number: UInt8 = 19
    static let featureLevel = FeatureLevel.baseline

    public var sourceID: String
    public var targetID: String
    public init(sourceID: String, targetID: String) {
        self.sourceID = sourceID
        self.targetID = targetID
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(sourceID)
        writer.text(targetID)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        sourceID = try reader.text("source_id")
        targetID = try reader.text("target_id")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.unlink(self) }
}

extension ApplyContext {
    func unlink(_ command: UnlinkCommand) throws(StoreError) -> Outcome {
        let relations = try rows(
            "SELECT relation FROM links WHERE source_id = ?1 AND target_id = ?2 ORDER BY relation",
            [.text(command.sourceID), .text(command.targetID)]
        ) { $0.text(0) }.filter { entry.options.relation?.hasSameBytes(as: $0) ?? true }
        for relation in relations {
            _ = try unlink(LinkKey(sourceID: command.sourceID, targetID: command.targetID, relation: relation))
        }
        return .counted(relations.count)
    }
}
