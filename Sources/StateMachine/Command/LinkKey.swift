/// The primary key of a link: its source, target and relation.
public struct LinkKey: CommandBody {
    public var sourceID: String
    public var targetID: String
    public var relation: String
    public init(sourceID: String, targetID: String, relation: String) {
        self.sourceID = sourceID
        self.targetID = targetID
        self.relation = relation
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(sourceID)
        writer.text(targetID)
        writer.text(relation)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        sourceID = try reader.text("source_id")
        targetID = try reader.text("target_id")
        relation = try reader.text("relation")
    }
}
