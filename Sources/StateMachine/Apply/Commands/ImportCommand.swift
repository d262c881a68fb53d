/// Imports rows from another store. Memories are upserted as by a store command, but new ones keep their timestamps and
/// access counts. Existing archive rows, aliases and standards (the bindings of namespaces to their policy memories)
/// are never overwritten.
public struct ImportCommand: CommandDefinition {
    static let number: UInt8 = 31
    static let featureLevel = FeatureLevel.baseline

    public var memories: [ImportedMemory]
    public var links: [ImportedLink]
    public var aliases: [ImportedAlias]
    public var archived: [ImportedArchive]
    public var standards: [ImportedStandard]
    public var at: String
    public init(
        memories: [ImportedMemory] = [], links: [ImportedLink] = [], aliases: [ImportedAlias] = [],
        archived: [ImportedArchive] = [], standards: [ImportedStandard] = [], at: String
    ) {
        self.memories = memories
        self.links = links
        self.aliases = aliases
        self.archived = archived
        self.standards = standards
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(memories)
        writer.bodies(links)
        writer.bodies(aliases)
        writer.bodies(archived)
        writer.bodies(standards)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        memories = try reader.bodies("memories", countMax: CommandLimits.batchMax, as: ImportedMemory.self)
        links = try reader.bodies("links", countMax: CommandLimits.idsMax, as: ImportedLink.self)
        aliases = try reader.bodies("aliases", countMax: CommandLimits.idsMax, as: ImportedAlias.self)
        archived = try reader.bodies("archived", countMax: CommandLimits.batchMax, as: ImportedArchive.self)
        standards = try reader.bodies("standards", countMax: CommandLimits.batchMax, as: ImportedStandard.self)
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.importRows(self) }
}

extension ApplyContext {
    /// Imports each memory independently: a failure is reported and the import continues. From feature level 3 on,
    /// `mergeRows` is used instead.
    func importRows(_ command: ImportCommand) throws(StoreError) -> Outcome {
        var report = ImportReport()
        for imported in command.memories { try importMemory(imported.memory, &report) }
        try importDependentRows(command, &report)
        return .imported(
            count: report.counts.created, links: report.links, errors: report.errors.lines, merged: report.mergedIDs)
    }

    /// Imports links, aliases, archive rows and standards. Call it after importing the memories that they refer to.
    func importDependentRows(_ command: ImportCommand, _ report: inout ImportReport) throws(StoreError) {
        for link in command.links { try importLink(link, at: command.at, &report) }
        try importAuxiliaryRows(command, &report)
    }

    private func importLink(_ link: ImportedLink, at: String, _ report: inout ImportReport) throws(StoreError) {
        guard try allows(imported: link.key, into: .links, &report) else { return }
        var link = link
        link.key.sourceID = report.resolvedID(link.key.sourceID)
        link.key.targetID = report.resolvedID(link.key.targetID)
        for id in [link.key.sourceID, link.key.targetID] where try visibleMemory(id: id) == nil {
            report.errors.add("link \(link.key.sourceID) -> \(link.key.targetID): there is no memory \(id)")
            return
        }
        // A self-link can only result from two memories that were merged into one, so drop it.
        guard !link.key.sourceID.hasSameBytes(as: link.key.targetID) else { return }
        if try linkIfAbsent(link, at: at) { report.links += 1 } else { try importEnd(of: link, &report) }
    }

    /// Ends a link that has no end here, unless it began after the imported end.
    private func importEnd(of link: ImportedLink, _ report: inout ImportReport) throws(StoreError) {
        guard meta.has(.importEndsLink), let end = link.validUntil, let own = try validity(of: link.key),
            own.validUntil == nil, Timestamp.isLater(end, than: own.validFrom ?? own.createdAt)
        else { return }
        let invalidation = InvalidateCommand(key: link.key, validUntil: end)
        let name = "link \(link.key.sourceID) -> \(link.key.targetID)"
        guard try authorize(.invalidate(invalidation)) == nil else {
            return report.errors.add("\(name): it stays valid, because a policy does not allow you to end it")
        }
        _ = try invalidate(invalidation)
        report.notes.add("ended \(name) at \(end)")
    }

    /// Imports aliases, archive rows and standards. Existing rows stay unchanged, so that the import is idempotent.
    private func importAuxiliaryRows(_ command: ImportCommand, _ report: inout ImportReport) throws(StoreError) {
        for alias in command.aliases {
            var alias = alias
            alias.entityID = report.resolvedID(alias.entityID)
            if meta.has(.historyFixes), hasPolicies, try !hasAlias(alias),
                let entity = try liveOrArchived(alias.entityID),
                let reason = try denialReason(forImportingInto: entity.namespace)
            {
                report.errors.add("alias of \(alias.entityID): \(reason)")
            } else if try !add(alias), try !hasAlias(alias) {
                report.errors.add("alias \(alias.alias) of \(alias.entityID): it has \(ApplyLimits.aliasesMax) already")
            }
        }
        for var row in command.archived where try !isArchived(row.memory.id) {
            // As in `detachArchivedText`, but with a fixed suffix, so that a repeated import finds the row.
            if meta.has(.historyFixes), let live = try memory(id: row.memory.id)?.memory,
                !live.namespace.hasSameBytes(as: row.memory.namespace)
            {
                row.memory.id += "-0"
                if try isArchived(row.memory.id) { continue }
            }
            if let reason = try denialReason(forImportingInto: row.memory.namespace) {
                report.errors.add("archived memory \(row.memory.id): \(reason)")
                continue
            }
            try insert(.archive, ArchivedMemory.values(row.memory, at: row.archivedAt, reason: row.reason))
        }
        // All standards are checked first, so that a policy in this import does not refuse those below it.
        var allowed = [ImportedStandard]()
        for row in command.standards where try standard(of: row.namespace) == nil {
            if let reason = try evaluate(replacingStandardOf: row.namespace).denialReason {
                report.errors.add("standard of \(row.namespace): \(reason)")
            } else {
                allowed.append(row)
            }
        }
        for row in allowed where try standard(of: row.namespace) == nil {
            let standard = report.resolvedID(row.memoryID)
            guard try visibleMemory(id: standard) != nil else {
                report.errors.add("standard of \(row.namespace): there is no memory \(standard)")
                continue
            }
            try bindStandard(row.namespace, to: standard, parent: row.parent, at: row.updatedAt)
        }
    }

    private func hasAlias(_ alias: ImportedAlias) throws(StoreError) -> Bool {
        try row(
            "SELECT 1 FROM aliases WHERE entity_id = ?1 AND alias = ?2", [.text(alias.entityID), .text(alias.alias)]
        ) { _ in true } ?? false
    }

    /// - Returns: false if the alias already exists or the entity has reached its alias limit.
    func add(_ alias: ImportedAlias) throws(StoreError) -> Bool {
        guard try !hasAlias(alias) else { return false }
        let count = try row("SELECT count(*) FROM aliases WHERE entity_id = ?1", [.text(alias.entityID)]) {
            $0.int64(0)
        }
        guard count ?? 0 < Int64(ApplyLimits.aliasesMax) else { return false }
        try insert(.aliases, [.text(alias.entityID), .text(alias.alias), .text(alias.createdAt)])
        try record(.aliased, id: alias.entityID, other: alias.alias)
        return true
    }

    private func importMemory(_ memory: Memory, _ report: inout ImportReport) throws(StoreError) {
        if let existing = try self.memory(namespace: memory.namespace, title: memory.title)?.memory {
            _ = try store(StoreCommand(memory), isCopy: true)
            report.counts.created += 1
            if !existing.id.hasSameBytes(as: memory.id) { report.merged[Array(memory.id.utf8)] = existing.id }
            return
        }
        guard try self.memory(id: memory.id) == nil else {
            return report.errors.add("\(memory.id): id already belongs to another memory")
        }
        var fresh = memory
        fresh.version = version
        try removeTombstone(fresh.id)
        try insert(fresh)
        report.counts.created += 1
    }
}
