/// A step that nodes propose automatically to carry out a change of the embedding model.
///
/// Each step names its model, so a late step from a previous leader is harmless after a different model was chosen.
public enum ModelStepCommand: CommandDefinition {
    static let number: UInt8 = 71
    static let featureLevel = FeatureLevel.embeddingModels
    /// The maximum number of model tags in each list that a node reports.
    public static let tagsMax = 32
    /// The maximum number of rows in one `drop`.
    public static let rowsMax = 512
    /// The maximum number of nodes whose reports are stored. Node ids are never reused, so the lowest id is evicted
    /// first.
    static let nodesMax = 256

    /// A node reports which models it has.
    case report(node: UInt64, ModelState.Node)
    /// The next model becomes the current one.
    case finish(model: String)
    /// Removes a model's vectors from these rows, unless it is the current or next model.
    case drop(model: String, rows: [Int64])

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .report(let node, let models):
            writer.byte(1)
            writer.varint(node)
            writer.texts(models.files)
            writer.texts(models.loaded)
        case .finish(let model):
            writer.byte(2)
            writer.text(model)
        case .drop(let model, let rows):
            writer.byte(3)
            writer.text(model)
            writer.varint(UInt64(rows.count))
            for row in rows { writer.signed(row) }
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("model step") {
        case 1:
            let node = try reader.varint("node")
            let files = try reader.texts("files", countMax: Self.tagsMax, bytesMax: CommandLimits.modelBytesMax)
            let loaded = try reader.texts("loaded", countMax: Self.tagsMax, bytesMax: CommandLimits.modelBytesMax)
            self = .report(node: node, ModelState.Node(files: files, loaded: loaded))
        case 2: self = .finish(model: try reader.modelTag())
        case 3:
            let model = try reader.modelTag()
            var rows: [Int64] = []
            for _ in 0..<(try reader.length("rows", max: Self.rowsMax)) { rows.append(try reader.signed("row")) }
            self = .drop(model: model, rows: rows)
        case let unknown: throw reader.failure("model step: \(unknown) is unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        switch self {
        case .report(let node, let models):
            try context.recordModels(models, of: node)
            return .counted(1)
        case .finish(let model):
            guard context.models.next?.hasSameBytes(as: model) == true else { return .counted(0) }
            context.models.current = model
            context.models.next = nil
            try context.writeModelChoice()
            return .counted(1)
        case .drop(let model, let rows):
            guard !context.models.isChosen(model) else { return .counted(0) }
            var count = 0
            for row in rows where try context.removeVectors(row, of: model) { count += 1 }
            context.models.droppedIndex = context.index
            try context.writeModelChoice()
            return .counted(count)
        }
    }
}

extension ApplyContext {
    fileprivate func recordModels(_ report: ModelState.Node, of node: UInt64) throws(StoreError) {
        if models.nodes[node] == nil, models.nodes.count >= ModelStepCommand.nodesMax,
            let lowest = models.nodes.keys.min()
        {
            try remove(.nodeModels, key: [.integer(Int64(bitPattern: lowest))])
            models.nodes[lowest] = nil
        }
        let lists = [report.files, report.loaded].map { Value.text(TagsText.encode($0)) }
        try put(.nodeModels, [.integer(Int64(bitPattern: node))] + lists)
        models.nodes[node] = report
    }
}
