/// Stores vectors for memories that lack an up-to-date vector of this model.
public struct SetVectorsCommand: CommandDefinition {
    static let number: UInt8 = 35
    static let featureLevel = FeatureLevel.baseline

    /// The vector of one memory.
    public struct Item: Hashable, Sendable {
        /// The memory's id.
        public var id: String
        public var entry: TextVectors.Entry
        public init(id: String, entry: TextVectors.Entry) {
            self.id = id
            self.entry = entry
        }
    }
    public var model: String
    public var items: [Item]
    public init(model: String, items: [Item]) {
        self.model = model
        self.items = items
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(model)
        writer.varint(UInt64(items.count))
        for item in items {
            writer.text(item.id)
            item.entry.write(to: &writer)
        }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        model = try reader.text("model", max: CommandLimits.modelBytesMax)
        let count = try reader.length("items", max: CommandLimits.vectorsMax)
        items = []
        for _ in 0..<count {
            let id = try reader.text("id")
            items.append(Item(id: id, entry: try TextVectors.Entry(from: &reader)))
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.setVectors(self) }
}

extension ApplyContext {
    func setVectors(_ command: SetVectorsCommand) throws(StoreError) -> Outcome {
        guard models.acceptsVectors(of: command.model) else { return .counted(0) }
        var count = 0
        for item in command.items {
            guard let row = try row(id: item.id, holding: item.entry.text) else { continue }
            try setVector(row, StoredVectors(model: command.model, bytes: item.entry.vector))
            count += 1
        }
        return .counted(count)
    }
}
