/// Starts a change to another embedding model. The previous model stays in use until `ModelStepCommand.finish`.
///
/// It supersedes a change that is in progress. Naming the current model cancels that change.
public struct UseModelCommand: CommandDefinition {
    static let number: UInt8 = 70
    static let featureLevel = FeatureLevel.embeddingModels

    /// The model's tag.
    public var model: String
    public init(model: String) { self.model = model }

    package func write(to writer: inout ByteWriter) { writer.text(model) }
    package init(from reader: inout ByteReader) throws(CodecError) { model = try reader.modelTag() }

    /// - Returns: a count of 1 if a change is now in progress, or 0 if the cluster already uses this model.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let isCurrent = context.models.current?.hasSameBytes(as: model) == true
        context.models.next = isCurrent ? nil : model
        try context.writeModelChoice()
        try context.noteSetting(.model)
        return .counted(isCurrent ? 0 : 1)
    }
}

extension ByteReader {
    mutating func modelTag() throws(CodecError) -> String {
        let tag = try text("model", max: CommandLimits.modelBytesMax)
        guard !tag.isEmpty else { throw failure("model: empty") }
        return tag
    }
}
