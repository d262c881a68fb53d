/// Stores one model's passage vectors for several records. The text of a version never changes, so vectors are ignored
/// only if their version is gone.
public struct SetRecordPassagesCommand: PassagesCommand {
    static let number: UInt8 = 115
    static let featureLevel = FeatureLevel.records

    /// The passage vectors of one record.
    public struct Item: PassagesItem {
        package var version: Int64
        var passages: PassageVectors

        /// - Parameter vectors: of equal length, one for each of `Passages.untitledTexts`.
        public init(version: Int64, vectors: [[Float]]) {
            self.version = version
            passages = PassageVectors(vectors)
        }

        package func write(to writer: inout ByteWriter) {
            writer.signed(version)
            passages.write(to: &writer)
        }

        package init(from reader: inout ByteReader) throws(CodecError) {
            version = try reader.signed("version")
            passages = try PassageVectors(from: &reader)
        }
    }

    public var model: String
    public var items: [Item]
    public init(model: String, items: [Item]) {
        self.model = model
        self.items = items
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.models.acceptsVectors(of: model) else { return .counted(0) }
        var count = 0
        for item in items where try context.has(.recordTexts, key: [.integer(item.version)]) {
            try context.setPassages(VectorRow.ofRecord(item.version), model: model, item.passages)
            count += 1
        }
        return .counted(count)
    }
}
