/// Moves memories to the archive, by exact id.
public struct ArchiveCommand: CommandDefinition {
    static let number: UInt8 = 25
    static let featureLevel = FeatureLevel.baseline

    public var ids: [String]
    public var reason: String
    public var at: String
    public init(ids: [String], reason: String, at: String) {
        self.ids = ids
        self.reason = reason
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.texts(ids)
        writer.text(reason)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        ids = try reader.ids("ids")
        reason = try reader.text("reason")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.archive(self) }
}

extension ApplyContext {
    func archive(_ command: ArchiveCommand) throws(StoreError) -> Outcome {
        var archived: [String] = []
        var missing: [String] = []
        var replaced = Set<String>()
        // Stop at the size limit (`RemovalStep`). The proposer sends the ids that the outcome omits in another command.
        for id in command.ids where !isStepFull {
            guard let existing = try visibleMemory(id: id) else {
                if replaced.contains(id) { archived.append(id) } else { missing.append(id) }
                continue
            }
            if !entry.options.isDryRun {
                try replaced.formUnion(forget(existing, reason: command.reason, at: command.at))
            }
            countRemoval(of: existing.memory)
            archived.append(id)
        }
        return .archived(ids: archived, missing: missing)
    }
}
