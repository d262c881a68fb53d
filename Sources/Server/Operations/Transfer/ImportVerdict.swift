/// What the store's removals say about one id of an import. Its notes, errors and filters all follow from this.
enum ImportVerdict: Hashable, Sendable {
    /// The store has the memory, or has no reason to think that it was removed.
    case accepted
    /// It was forgotten or archived here.
    case archived
    /// It was erased here, so no import stores it.
    case erased
    /// It was deleted or purged here. The archive may have a text under its id nonetheless.
    case deleted(isInArchive: Bool)
    /// Its id is generated, and memories were erased in its namespace. Nothing tells whether it is one of those.
    case possiblyErased
    /// The store lacks it, and the audit log may no longer show its removal.
    case unverifiable

    var isRemoved: Bool { self == .archived || isDeleted }
    var isInArchive: Bool { self == .archived || self == .deleted(isInArchive: true) }
    var isDeleted: Bool { if case .deleted = self { true } else { false } }
    /// Whether `skip_removed` also leaves out its archived texts and links, its aliases and its approval requests.
    var excludesHistory: Bool { isDeleted || self == .erased || self == .unverifiable }
}

/// Decides the verdicts of one import, within one read.
struct ImportJudge {
    private let batch: ImportBatch
    private let rule: ConflictRule
    private let reader: StoreReader
    private let now: String
    /// Unlike an id, a title can be guessed, so it is compared only for the rows that the caller could store.
    private let writable: [String: [Memory]]
    private let removals: Removals
    private var coverage: AuditCoverage

    init(
        _ batch: ImportBatch, rule: ConflictRule, permit: Permit?, _ reader: StoreReader, now: String
    ) throws(StoreError) {
        self.batch = batch
        self.rule = rule
        self.reader = reader
        self.now = now
        let rows = (batch.rows.memories.map(\.memory) + batch.rows.archived.map(\.memory)).filter {
            permit?.denialReason(for: .write, in: $0.namespace) == nil
        }
        writable = Dictionary(grouping: rows, by: \.id)
        removals = try reader.removals(in: Set(rows.filter { batch.generatedIDs.contains($0.id) }.map(\.namespace)))
        coverage = try AuditCoverage(reader)
    }

    /// - Parameter requestNamespace: The namespace of an approval request that names the id. Such a request can quote
    ///   its memory, which an earlier batch may have left out.
    mutating func verdict(on id: String, requestNamespace: String?) throws(StoreError) -> ImportVerdict {
        if try reader.memory(id: id) != nil { return .accepted }
        if try reader.isErased(id) { return .erased }
        if batch.erasedOnShards.contains(id), try !reader.isArchived(id) { return .erased }
        let isInArchive = try reader.isArchivedOnRequest(id)
        if try reader.isDeletedOrErased(id) { return .deleted(isInArchive: isInArchive) }
        if isInArchive { return .archived }
        if try reader.isPurged(id) { return .deleted(isInArchive: false) }
        // It has expired.
        if try reader.isArchived(id) { return .accepted }
        guard let rows = writable[id] else {
            guard let requestNamespace else { return .accepted }
            return try coverage.mayLackRemoval(ofMemoryIn: requestNamespace, createdAt: nil) ? .unverifiable : .accepted
        }
        for row in rows {
            if case let verdict = try verdict(onUnknown: row), verdict != .accepted { return verdict }
        }
        return .accepted
    }

    /// Judges a row whose id the store does not know. With a generated id, it is the memory that had its title.
    private mutating func verdict(onUnknown row: Memory) throws(StoreError) -> ImportVerdict {
        let name = Removals.Name(namespace: row.namespace, title: row.title)
        let isUnnamed = batch.generatedIDs.contains(row.id)
        // A row without a date may have any age.
        let createdAt = batch.undatedIDs.contains(row.id) ? nil : Timestamp.parse(row.createdAt)
        let hasRemovedTitle = isUnnamed && (removals.archived.contains(name) || removals.deleted.contains(name))
        let mayBeErased = isUnnamed && !hasRemovedTitle && removals.erasedNamespaces.contains(row.namespace)
        let isTooOld = try coverage.mayLackRemoval(ofMemoryIn: row.namespace, createdAt: createdAt)
        guard hasRemovedTitle || mayBeErased || isTooOld else { return .accepted }
        // A title may have been used again since its memory was removed.
        let holder = try reader.memory(overwrittenBy: row.title, in: row.namespace, now: now)
        if hasRemovedTitle, holder == nil {
            return removals.archived.contains(name) ? .archived : .deleted(isInArchive: false)
        }
        if let holder, !replacesText(of: holder, with: row) { return .accepted }
        return mayBeErased ? .possiblyErased : isTooOld ? .unverifiable : .accepted
    }

    private func replacesText(of holder: Memory, with row: Memory) -> Bool {
        let isOlder = Timestamp.parse(row.updatedAt) ?? .max < Timestamp.parse(holder.updatedAt) ?? .min
        return holder.content != row.content && (rule == .replace || (rule == .newer && !isOlder))
    }
}
