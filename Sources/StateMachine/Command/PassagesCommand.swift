/// The encoding of the commands that store one model's passage vectors for several texts.
protocol PassagesCommand: CommandDefinition {
    associatedtype Item: PassagesItem
    var model: String { get }
    var items: [Item] { get }
    init(model: String, items: [Item])
}

protocol PassagesItem: CommandBody {
    var passages: PassageVectors { get }
}

extension PassagesCommand {
    var requiredLevel: UInt16 {
        items.contains { $0.passages.count > Passages.earlierVectorsMax } ? FeatureLevel.trustedTime : Self.featureLevel
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(model)
        writer.bodies(items)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        let model = try reader.modelTag()
        self.init(model: model, items: try reader.bodies("items", countMax: CommandLimits.vectorsMax, as: Item.self))
    }
}

/// One model's vectors for the passages of one text.
struct PassageVectors: Hashable {
    var count: Int
    /// `count` vectors of 16-bit floats, one after the other.
    var vectors: [UInt8]
}

extension PassageVectors {
    init(_ vectors: [[Float]]) { self.init(count: vectors.count, vectors: vectors.flatMap(VectorBytes.halfBytes)) }

    func write(to writer: inout ByteWriter) {
        writer.varint(UInt64(count))
        writer.blob(vectors)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        count = try reader.length("passages", max: Passages.vectorsMax)
        vectors = try reader.blob("vectors", max: count * CommandLimits.vectorBytesMax / 2)
        guard !vectors.isEmpty, vectors.count.isMultiple(of: 2 * count) else {
            throw reader.failure("vectors: \(vectors.count) bytes are not \(count) vectors of 16-bit floats")
        }
    }
}
