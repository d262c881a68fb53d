/// Registers an entity, or adds aliases to an existing one.
public struct EntityCommand: CommandDefinition {
    static let number: UInt8 = 21
    static let featureLevel = FeatureLevel.baseline

    /// A generated id, used only if the entity is new.
    public var id: String
    public var name: String
    public var namespace: String
    public var aliases: [String]
    /// Canonical JSON text of an object; used only when the entity is new.
    public var metadata: String
    public var at: String
    public init(
        id: String, name: String, namespace: String, aliases: [String], metadata: String, at: String
    ) {
        self.id = id
        self.name = name
        self.namespace = namespace
        self.aliases = aliases
        self.metadata = metadata
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.text(name)
        writer.text(namespace)
        writer.texts(aliases)
        writer.text(metadata)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        name = try reader.text("canonical_name")
        namespace = try reader.text("namespace")
        aliases = try reader.texts(
            "aliases", countMax: CommandLimits.aliasesMax, bytesMax: CommandLimits.textBytesMax)
        metadata = try reader.text("metadata")
        at = try reader.text("at")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        namespace = try context.storedSpelling(namespace)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.registerEntity(self) }
}

extension ApplyContext {
    /// Creates the entity's memory if necessary and adds its aliases, atomically.
    func registerEntity(_ command: EntityCommand) throws(StoreError) -> Outcome {
        try freeTitle(command.namespace, command.name, at: command.at)
        let existing = try memory(equivalentTo: command.namespace, command.name)?.memory
        if let existing, existing.metadataObject[MetadataKey.kind]?.stringValue != EntityRow.kind {
            // A memory with aliases is still an entity, even if its metadata was overwritten.
            guard meta.has(.policyEnforcement), try !aliases(of: existing.id).isEmpty else {
                return .refused(.notAnEntity, detail: existing.id)
            }
        }
        if existing == nil, try memory(id: command.id) != nil { return .idTaken(id: command.id) }
        if existing == nil, let refusal = try refusal(ofUnsignedIn: command.namespace) { return refusal }
        let id = existing?.id ?? command.id
        // Below feature level 9, aliases outlive their entity's memory.
        var known = Set(try aliases(of: id).map { Array($0.utf8) })
        let all = known.union(command.aliases.map { Array($0.utf8) })
        guard all.count <= max(known.count, ApplyLimits.aliasesMax) else {
            return .refused(.tooManyAliases, detail: "\(ApplyLimits.aliasesMax)")
        }
        if existing == nil {
            try insert(
                Memory(
                    id: id, tier: .long, namespace: command.namespace, title: command.name,
                    content: command.name, tags: [EntityRow.tag], priority: EntityRow.priority, confidence: 1,
                    source: "api", accessCount: 0, createdAt: command.at, updatedAt: command.at, lastAccessedAt: nil,
                    expiresAt: nil, metadata: command.metadata, version: version))
        }
        for alias in command.aliases where known.insert(Array(alias.utf8)).inserted {
            try insert(.aliases, [.text(id), .text(alias), .text(command.at)])
            try record(.aliased, id: id, other: alias)
        }
        return .entity(id: id, created: existing == nil, aliases: try aliases(of: id))
    }

    private func aliases(of id: String) throws(StoreError) -> [String] {
        try rows("SELECT alias FROM aliases WHERE entity_id = ?1 ORDER BY created_at, alias", [.text(id)]) {
            $0.text(0)
        }
    }
}

enum EntityRow {
    static let kind = "entity"
    static let tag = "entity"
    static let priority = 7
}
