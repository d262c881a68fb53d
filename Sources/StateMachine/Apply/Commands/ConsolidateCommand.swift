import JSON

/// Replaces several memories with one summary.
public struct ConsolidateCommand: CommandDefinition {
    static let number: UInt8 = 30
    static let featureLevel = FeatureLevel.baseline

    /// The exact ids of the source memories, without duplicates.
    public var ids: [String]
    /// The new memory gets this id.
    public var id: String
    public var title: String
    public var summary: String
    public var namespace: String
    public var tier: Tier
    public var source: String
    /// The agent that requested the consolidation.
    public var agentID: String
    public var at: String
    public init(
        ids: [String], id: String, title: String, summary: String, namespace: String, tier: Tier, source: String,
        agentID: String, at: String
    ) {
        self.ids = ids
        self.id = id
        self.title = title
        self.summary = summary
        self.namespace = namespace
        self.tier = tier
        self.source = source
        self.agentID = agentID
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.texts(ids)
        writer.text(id)
        writer.text(title)
        writer.text(summary)
        writer.text(namespace)
        writer.byte(tier.rawValue)
        writer.text(source)
        writer.text(agentID)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        ids = try reader.ids("ids")
        id = try reader.text("id")
        title = try reader.text("title")
        summary = try reader.text("summary")
        namespace = try reader.text("namespace")
        tier = try reader.tier("tier")
        source = try reader.text("source")
        agentID = try reader.text("agent_id")
        at = try reader.text("at")
    }

    mutating func normalizeNamespaces(in context: ApplyContext) throws(StoreError) {
        namespace = try context.storedSpelling(namespace)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.consolidate(self) }
}

extension ApplyContext {
    func consolidate(_ command: ConsolidateCommand) throws(StoreError) -> Outcome {
        if let refusal = try refusal(ofUnsignedIn: command.namespace) { return refusal }
        var sources: [MemoryRow] = []
        for id in command.ids {
            guard let row = try memory(id: id) else { return .refused(.memoryMissing, detail: id) }
            sources.append(row)
        }
        try freeTitle(command.namespace, command.title, at: command.at, sparing: command.ids)
        if let owner = try memory(equivalentTo: command.namespace, command.title)?.memory {
            return .titleTaken(title: command.title, namespace: command.namespace, ownerID: owner.id)
        }
        guard try memory(id: command.id) == nil else { return .idTaken(id: command.id) }
        var memory = Consolidation.memory(command, of: sources.map(\.memory), version: version)
        if meta.has(.policyEnforcement) {
            memory.metadata = Authorship.metadata(ofSummary: memory, of: sources.map(\.memory))
        }
        guard memory.metadata.utf8.count <= ApplyLimits.metadataBytesMax else {
            return .refused(.metadataTooLarge, detail: "\(memory.metadata.utf8.count)")
        }
        let tagsMax = meta.has(.policyEnforcement) ? ApplyLimits.memoryTagsMax : ApplyLimits.tagsMax
        guard memory.tags.count <= tagsMax else { return .refused(.tooManyTags, detail: "\(tagsMax)") }
        let inherited = try inheritedLinks(of: sources.map(\.memory), by: command)
        // A summary in another namespace cannot keep a text outdated.
        for source in sources where !source.memory.namespace.hasSameBytes(as: command.namespace) {
            for text in try replacedTexts(of: source.memory) where !command.ids.contains(text.memory.id) {
                try archive(text, reason: "forget", at: command.at, as: .archived)
            }
        }
        for source in sources {
            // Federation peers receive a deletion, as they do from ai-memory v0.6.3. The local archive keeps the source
            // recoverable.
            if meta.has(.policyEnforcement) {
                try saveToArchive(source.memory, reason: ArchiveInfo.consolidatedReason, at: command.at)
            }
            try archiveLinks(of: source.memory.id)
            try remove(source)
        }
        try insert(memory)
        for link in inherited { try put(.archivedLinks, link.values) }
        if !inherited.isEmpty { try restoreLinks(of: memory.id, at: command.at) }
        return .stored(id: memory.id, version: version, created: true)
    }

    /// Returns links from the summary to the live or archived memories that its sources supersede, which would otherwise
    /// become current again. A source that another memory supersedes passes nothing on.
    private func inheritedLinks(
        of sources: [Memory], by command: ConsolidateCommand
    ) throws(StoreError) -> [ImportedLink] {
        guard meta.has(.historyFixes) else { return [] }
        let ids = Set(command.ids.map { Array($0.utf8) })
        var chains = try SuccessorChains(database, visibility: VisibilityScope(), now: command.at)
        var inherited: [ImportedLink] = []
        for source in sources {
            guard try ids.contains(Array((chains.chain(after: source).last?.id ?? source.id).utf8)) else { continue }
            for link in try links(of: source.id, in: .links) + links(of: source.id, in: .archivedLinks) {
                let target = link.key.targetID
                guard link.key.relation == SuccessorChains.relation, !ids.contains(Array(target.utf8)),
                    link.validUntil.map({ Timestamp.isLater($0, than: command.at) }) ?? true
                else { continue }
                let live = try memory(id: target)?.memory
                guard let old = live == nil ? try archivedRow(target)?.memory : live,
                    old.namespace.hasSameBytes(as: source.namespace)
                else { continue }
                let key = LinkKey(sourceID: command.id, targetID: old.id, relation: link.key.relation)
                inherited.append(
                    ImportedLink(key: key, createdAt: command.at, validFrom: command.at, validUntil: link.validUntil))
            }
        }
        return inherited
    }
}

/// Builds the consolidated memory from its sources, without database access.
enum Consolidation {
    static func memory(_ command: ConsolidateCommand, of sources: [Memory], version: UInt64) -> Memory {
        let tags = sources.flatMap(\.tags).map { Array($0.utf8) }.sorted { $0.lexicographicallyPrecedes($1) }
        var union: [[UInt8]] = []
        for tag in tags where union.last != tag { union.append(tag) }
        // Each access count is capped, so the sum cannot overflow.
        let accesses = sources.reduce(0) { $0 + $1.accessCount }
        return Memory(
            id: command.id, tier: command.tier, namespace: command.namespace, title: command.title,
            content: command.summary, tags: union.map { String(decoding: $0, as: UTF8.self) },
            priority: sources.reduce(5) { max($0, $1.priority) }, confidence: 1, source: command.source,
            accessCount: min(accesses, Int(TouchRule.accessCountMax)), createdAt: command.at, updatedAt: command.at,
            lastAccessedAt: nil, expiresAt: nil, metadata: metadata(command, of: sources), version: version)
    }

    /// Merges the sources' metadata in the order of the ids; later keys win. The sources' authors move to
    /// `consolidated_from_agents`.
    private static func metadata(_ command: ConsolidateCommand, of sources: [Memory]) -> String {
        var merged = JSONObject()
        var authors: [String] = []
        for source in sources {
            for member in source.metadataObject.members where member.key != MetadataKey.author {
                merged[member.key] = member.value
            }
            if let author = MetadataFields(metadata: source.metadata).agentID,
                !authors.contains(where: { $0.hasSameBytes(as: author) })
            {
                authors.append(author)
            }
        }
        merged[MetadataKey.derivedFrom] = .array(command.ids.map { .string($0) })
        merged[MetadataKey.author] = .string(command.agentID)
        if !authors.isEmpty { merged[MetadataKey.sourceAuthors] = .array(authors.map { .string($0) }) }
        return merged.text
    }
}
