/// Unbinds a namespace from its standard, the memory that holds its instructions and policy. That memory is not
/// deleted.
public struct ClearStandardCommand: CommandDefinition {
    static let number: UInt8 = 23
    static let featureLevel = FeatureLevel.baseline

    public var namespace: String
    public init(namespace: String) { self.namespace = namespace }

    package func write(to writer: inout ByteWriter) { writer.text(namespace) }
    package init(from reader: inout ByteReader) throws(CodecError) { namespace = try reader.text("namespace") }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        namespace = try context.storedSpelling(namespace)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.clearStandard(self) }
}

extension ApplyContext {
    func clearStandard(_ command: ClearStandardCommand) throws(StoreError) -> Outcome {
        guard try standard(of: command.namespace) != nil else { return .counted(0) }
        try advanceStandardTime(of: command.namespace)
        try removeStandard(command.namespace)
        try record(.standardCleared, id: command.namespace)
        return .counted(1)
    }
}
