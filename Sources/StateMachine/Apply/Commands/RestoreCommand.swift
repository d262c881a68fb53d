/// Restores one archived memory as a permanent memory.
public struct RestoreCommand: CommandDefinition {
    static let number: UInt8 = 26
    static let featureLevel = FeatureLevel.baseline

    public var id: String
    public var at: String
    public init(id: String, at: String) {
        self.id = id
        self.at = at
    }

    func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.text(at)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.restore(self) }
}

extension ApplyContext {
    /// Restores the memory to the long tier without an expiry. If it was a namespace's standard (its instructions and
    /// policy), it does not become that again.
    func restore(_ command: RestoreCommand) throws(StoreError) -> Outcome {
        guard var memory = try archivedRow(command.id)?.memory else { return .notFound }
        if try self.memory(id: memory.id) != nil { return .refused(.stillThere, detail: memory.id) }
        try freeTitle(memory.namespace, memory.title, at: command.at)
        if let owner = try self.memory(namespace: memory.namespace, title: memory.title)?.memory {
            return .titleTaken(title: memory.title, namespace: memory.namespace, ownerID: owner.id)
        }
        memory.tier = .long
        memory.expiresAt = nil
        memory.updatedAt = later(command.at, than: memory.updatedAt)
        memory.version = version
        try revive(memory.id)
        try insert(memory, as: .restored)
        try remove(.archive, key: [.text(memory.id)])
        try restoreLinks(of: memory.id, at: command.at)
        return .promoted(id: memory.id)
    }
}
