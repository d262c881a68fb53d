// The rows that import and push commands carry. Their encodings have been written to logs and must never change.

/// A memory from an import or a push.
public struct ImportedMemory: CommandBody {
    /// The memory. Its `version` is ignored, because the log index determines the version.
    public var memory: Memory
    public init(_ memory: Memory) { self.memory = memory }

    package func write(to writer: inout ByteWriter) { OutcomeCodec.write(memory, to: &writer) }
    package init(from reader: inout ByteReader) throws(CodecError) {
        memory = try OutcomeCodec.readMemory(from: &reader)
    }
}

/// A link from an import, with its validity interval.
public struct ImportedLink: CommandBody {
    public var key: LinkKey
    /// If nil, the command's time is used. The JSON export of ai-memory v0.6.3 omits this field.
    public var createdAt: String?
    public var validFrom: String?
    public var validUntil: String?
    public var observedBy: String?
    public init(
        key: LinkKey, createdAt: String? = nil, validFrom: String? = nil, validUntil: String? = nil,
        observedBy: String? = nil
    ) {
        self.key = key
        self.createdAt = createdAt
        self.validFrom = validFrom
        self.validUntil = validUntil
        self.observedBy = observedBy
    }

    package func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.optionalText(createdAt)
        writer.optionalText(validFrom)
        writer.optionalText(validUntil)
        writer.optionalText(observedBy)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        key = try LinkKey(from: &reader)
        createdAt = try reader.optionalText("created_at")
        validFrom = try reader.optionalText("valid_from")
        validUntil = try reader.optionalText("valid_until")
        observedBy = try reader.optionalText("observed_by")
    }
}

/// An alias of an entity, from an import or a push.
public struct ImportedAlias: CommandBody {
    public var entityID: String
    public var alias: String
    public var createdAt: String
    public init(entityID: String, alias: String, createdAt: String) {
        self.entityID = entityID
        self.alias = alias
        self.createdAt = createdAt
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(entityID)
        writer.text(alias)
        writer.text(createdAt)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        entityID = try reader.text("entity_id")
        alias = try reader.text("alias")
        createdAt = try reader.text("created_at")
    }
}

/// An archived memory from an import.
public struct ImportedArchive: CommandBody {
    public var memory: Memory
    public var archivedAt: String
    public var reason: String
    public init(memory: Memory, archivedAt: String, reason: String) {
        self.memory = memory
        self.archivedAt = archivedAt
        self.reason = reason
    }

    package func write(to writer: inout ByteWriter) {
        OutcomeCodec.write(memory, to: &writer)
        writer.text(archivedAt)
        writer.text(reason)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        memory = try OutcomeCodec.readMemory(from: &reader)
        archivedAt = try reader.text("archived_at")
        reason = try reader.text("archive_reason")
    }
}

/// The binding of a namespace to its standard, the memory that holds its instructions and policy.
public struct ImportedStandard: CommandBody {
    public var namespace: String
    public var memoryID: String
    public var parent: String?
    public var updatedAt: String
    public init(namespace: String, memoryID: String, parent: String?, updatedAt: String) {
        self.namespace = namespace
        self.memoryID = memoryID
        self.parent = parent
        self.updatedAt = updatedAt
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(namespace)
        writer.text(memoryID)
        writer.optionalText(parent)
        writer.text(updatedAt)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        namespace = try reader.text("namespace")
        memoryID = try reader.text("standard_id")
        parent = try reader.optionalText("parent_namespace")
        updatedAt = try reader.text("updated_at")
    }
}
