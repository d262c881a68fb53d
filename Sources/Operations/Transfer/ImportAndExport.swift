/// Taking all memories out, and taking rows in with their own ids and times.

public struct Export: Sendable {
    public var at: String
    public var count: Int
    public var memories: Rows<Memory>
    public var links: Rows<Link>
}

/// The rows of one import. Each is checked as it is added: one that does not pass is named, and holds up no other.
public struct ImportBatch: Sendable {
    public static let memoriesMax = 1_000
    public static let linksMax = 10_000

    /// A surface adds here what it could not even decode.
    public var errors: [String] = []
    fileprivate var rows = ImportCommand(at: "")
    private let allowsAnySource: Bool

    /// - Parameter allowsAnySource: a database of v0.6.3 has sources that its own API refuses.
    public init(allowsAnySource: Bool) { self.allowsAnySource = allowsAnySource }

    public mutating func add(_ memory: Memory) {
        if passes(memory.id, Validation.whole(memory, allowsAnySource: allowsAnySource)) {
            rows.memories.append(ImportedMemory(memory))
        }
    }

    public mutating func add(_ memory: Memory, archivedAt: String, reason: String) {
        guard
            passes(
                memory.id, Validation.whole(memory, allowsAnySource: allowsAnySource),
                Validation.timestamp(archivedAt, "archived_at"), Validation.archiveReason(reason))
        else { return }
        rows.archived.append(ImportedArchive(memory: memory, archivedAt: archivedAt, reason: reason))
    }

    /// Times that are no times and names that name nobody are left out, because the link is worth more than they are.
    public mutating func add(_ link: ImportedLink) {
        guard passes("link \(link.key.sourceID) -> \(link.key.targetID)", Validation.link(link.key)) else { return }
        func time(_ text: String?) -> String? { text.flatMap { Validation.timestamp($0, "") == nil ? $0 : nil } }
        rows.links.append(
            ImportedLink(
                key: link.key, createdAt: time(link.createdAt), validFrom: time(link.validFrom),
                validUntil: time(link.validUntil),
                observedBy: link.observedBy.flatMap { $0.utf8.count <= Validation.agentIDBytesMax ? $0 : nil }))
    }

    public mutating func add(_ alias: ImportedAlias) {
        if passes("alias of \(alias.entityID)", Validation.alias(alias)) { rows.aliases.append(alias) }
    }

    public mutating func add(_ standard: ImportedStandard) {
        let time = Validation.timestamp(standard.updatedAt, "updated_at")
        if passes("standard of \(standard.namespace)", Validation.standard(standard), time) {
            rows.standards.append(standard)
        }
    }

    private mutating func passes(_ name: String, _ problems: String?...) -> Bool {
        guard let problem = problems.compactMap({ $0 }).first else { return true }
        errors.append("\(name): \(problem)")
        return false
    }
}

public struct ImportResult: Sendable {
    /// As v0.6.3 counts: the memories that are here now as the import has them.
    public var imported: Int
    public var links: Int
    public var errors: [String]
    /// Rows of later batches have to name the memory that is left.
    public var merged: [MergedID]
    /// nil while a member runs a build that does not tell these apart.
    public var details: MergeReport?
}

extension MemoryOperations {
    /// All live memories and the links between them, of one state of the store and of any size.
    public func export(_ caller: Caller) async throws(OperationError) -> Stamped<Export> {
        try await pagedQuery("export", caller) { (reader, now) throws(StoreError) in
            let (selection, linkCursor) = (try reader.selectLive(now: now.text), StoreReader.liveLinks(now: now.text))
            let memories = try selection.cursor.next(reader, PageLimits.loadedBytesMax)
            let links = try linkCursor.next(reader, PageLimits.loadedBytesMax)
            var export = Export(
                at: now.text, count: selection.count, memories: .loaded(memories.rows), links: .loaded(links.rows))
            if memories.rest == nil, links.rest == nil { return export }
            guard let state = try reader.pin() else { return nil }
            export.memories = .pinned(PinnedRows(cursor: selection.cursor, state: state))
            export.links = .pinned(PinnedRows(cursor: linkCursor, state: state))
            return export
        }
    }

    /// Takes the batch in with one command.
    public func importRows(
        _ batch: ImportBatch, rule: ConflictRule, _ caller: Caller
    ) async throws(OperationError) -> Stamped<ImportResult> {
        let now = now()
        var rows = batch.rows
        rows.at = now.text
        // A node that has just joined does not know the level yet.
        if service.featureLevel() < FeatureLevel.changes { try await barrier(.linearizable, caller) }
        let keepsAll = service.featureLevel() >= FeatureLevel.changes
        let committed = try await submit(
            keepsAll ? .mergeRows(MergeRowsCommand(rows: rows, rule: rule)) : .importRows(rows), caller, at: now)
        switch committed.outcome {
        case .merged(let report):
            return committed.with(
                ImportResult(
                    imported: report.created + report.replaced + report.unchanged, links: report.links,
                    errors: batch.errors + report.errors, merged: report.merged, details: report))
        case .imported(let count, let links, let failed, let merged):
            return committed.with(
                ImportResult(imported: count, links: links, errors: batch.errors + failed, merged: merged))
        default: throw refusal(committed)
        }
    }
}
