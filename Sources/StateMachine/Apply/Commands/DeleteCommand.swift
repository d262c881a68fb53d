/// Permanently deletes one memory and its links. A namespace that used it as its standard (its instructions and policy)
/// no longer has one.
public struct DeleteCommand: CommandDefinition {
    static let number: UInt8 = 4
    static let featureLevel = FeatureLevel.initial

    public var id: String
    public var expectedVersion: UInt64?
    public init(id: String, expectedVersion: UInt64? = nil) {
        self.id = id
        self.expectedVersion = expectedVersion
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.optional(expectedVersion) { $0.varint($1) }
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        expectedVersion = try reader.expectedVersion()
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.delete(self) }
}

extension ApplyContext {
    func delete(_ command: DeleteCommand) throws(StoreError) -> Outcome {
        guard let existing = try memory(id: command.id) else { return .notFound }
        if let expected = command.expectedVersion, expected != existing.memory.version {
            return .versionConflict(current: existing.memory)
        }
        try remove(existing)
        return .deleted(id: existing.memory.id)
    }
}
