/// Begins the change to another embedding model. The one before answers until `ModelStepCommand.finish`.
///
/// It replaces a change that is under way, and naming the current model calls that change off.
public struct UseModelCommand: CommandDefinition {
    static let number: UInt8 = 70
    static let featureLevel = FeatureLevel.models

    /// This is the tag of the model.
    public var model: String
    public init(model: String) { self.model = model }

    func write(to writer: inout ByteWriter) { writer.text(model) }
    init(from reader: inout ByteReader) throws(CodecError) { model = try reader.modelTag() }

    /// - Returns: a count of 1 while the change is under way, and of 0 if the cluster uses this model already.
    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        let isCurrent = context.models.current?.hasSameBytes(as: model) == true
        context.models.next = isCurrent ? nil : model
        try context.writeModelChoice()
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
