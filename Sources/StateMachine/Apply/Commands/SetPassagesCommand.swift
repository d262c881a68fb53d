/// Stores one model's passage vectors for several memories. Vectors of other models are kept.
public struct SetPassagesCommand: PassagesCommand {
    static let number: UInt8 = 69
    static let featureLevel = FeatureLevel.embeddingModels

    /// The passage vectors of one memory.
    public struct Item: PassagesItem {
        /// The memory's id.
        package var id: String
        /// The digest of the whole text that the vectors were computed from.
        package var text: TextDigest
        var passages: PassageVectors

        /// - Parameter vectors: of equal length, one for each of `Passages.embeddedTexts`.
        public init(id: String, text: TextDigest, vectors: [[Float]]) {
            self.id = id
            self.text = text
            passages = PassageVectors(vectors)
        }

        package func write(to writer: inout ByteWriter) {
            writer.text(id)
            writer.blob(text.bytes)
            passages.write(to: &writer)
        }

        package init(from reader: inout ByteReader) throws(CodecError) {
            id = try reader.text("id")
            text = try TextDigest(from: &reader)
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
        for item in items {
            guard let row = try context.row(id: item.id, holding: item.text) else { continue }
            try context.setPassages(row, model: model, item.passages)
            count += 1
        }
        return .counted(count)
    }
}
