/// Merges the rows of an import file into the store. Unlike `ImportCommand`, it archives any text that it replaces, and
/// does not count an expired memory as imported.
public struct MergeRowsCommand: CommandDefinition {
    static let number: UInt8 = 56
    static let featureLevel = FeatureLevel.changeStream

    public var rows: ImportCommand
    public var rule: ConflictRule
    public init(rows: ImportCommand, rule: ConflictRule) {
        self.rows = rows
        self.rule = rule
    }

    package func write(to writer: inout ByteWriter) {
        writer.byte(rule.rawValue)
        rows.write(to: &writer)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        let raw = try reader.byte("conflict rule")
        guard let rule = ConflictRule(rawValue: raw) else { throw reader.failure("conflict rule: \(raw) is unknown") }
        self.rule = rule
        rows = try ImportCommand(from: &reader)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.mergeRows(self) }
}

extension ApplyContext {
    /// - Parameter extras: the additional rows of a full import.
    func mergeRows(_ command: MergeRowsCommand, extras: ExportExtras? = nil) throws(StoreError) -> Outcome {
        var report = ImportReport()
        var rows = command.rows
        try removeErasedRows(&rows, &report)
        let arriving = Set(rows.memories.map(\.memory.id))
        for imported in rows.memories where try allows(imported: imported.memory, &report) {
            if try bringsBackCorrectedText(imported.memory, arriving: arriving) {
                report.skip(imported.memory, "it was corrected here, and then forgotten")
                continue
            }
            try merge(attributed(imported.memory, at: rows.at), command.rule, at: rows.at, &report)
        }
        var extras = extras
        try removeForbiddenRows(&rows, &extras, &report)
        if let extras {
            try importExtras(extras, with: rows, &report)
        } else {
            try importDependentRows(rows, &report)
        }
        var result = report.counts
        result.links = report.links
        result.notes = report.notes.lines
        result.errors = report.errors.lines
        result.merged = report.mergedIDs
        return .merged(result)
    }

    private func bringsBackCorrectedText(_ row: Memory, arriving: Set<String>) throws(StoreError) -> Bool {
        guard meta.has(.importKeepsCorrections), try [isArchived(row.id), hasTombstone(row.id)].contains(true),
            try memory(id: row.id) == nil
        else { return false }
        var stored = row
        stored.namespace = try storedSpelling(row.namespace)
        return try wouldLackCorrection(stored, arriving: arriving)
    }

    /// Merges a row into the memory with its title, or else with its id, which may have been renamed since the export.
    private func merge(
        _ memory: Memory, _ rule: ConflictRule, at: String, _ report: inout ImportReport
    ) throws(StoreError) {
        let given = memory
        var memory = given.withRank(orThatOf: nil)
        memory.namespace = try storedSpelling(memory.namespace)
        var sameTitle = try self.memory(equivalentTo: memory.namespace, memory.title)
        if meta.has(.importKeepsTitlesApart), let other = sameTitle?.memory, !other.id.hasSameBytes(as: memory.id),
            !other.title.hasSameBytes(as: memory.title)
        {
            sameTitle = nil
        }
        let found: MemoryRow? = if let sameTitle { sameTitle } else { try self.memory(id: memory.id) }
        guard let row = found else { return try add(memory, rule, at: at, &report) }
        let existing = row.memory
        if !existing.id.hasSameBytes(as: memory.id) { report.merged[Array(memory.id.utf8)] = existing.id }
        var merged = merge(StoreCommand(memory), into: existing)
        if meta.has(.importSetsRank), entry.options.replacesRank {
            let mayLower = existing.id.hasSameBytes(as: memory.id) || !meta.has(.importLowersOwnRank)
            merged.setRank(of: given, over: existing, mayLower ? rule : .skip)
        }
        if sameTitle == nil {
            merged.namespace = memory.namespace
            merged.title = memory.title
        }
        let hasExpired = existing.expiresAt.map { !Timestamp.isLater($0, than: at) } ?? false
        if hasExpired {
            // The existing row has expired and awaits collection, so its expiry is not carried over.
            merged.expiresAt = merged.tier == .long && memory.tier != .long ? nil : memory.expiresAt
        } else if merged.tier == .long, let own = existing.expiresAt, let other = memory.expiresAt {
            // A long-tier memory has an expiry only if one was set explicitly. Keep the later one.
            merged.expiresAt = Timestamp.latest(own, other)
        } else {
            // Recalls may have extended the existing expiry.
            merged.expiresAt = merged.expiresAt.map { Timestamp.latest($0, existing.expiresAt) }
        }
        if let end = merged.expiresAt, !Timestamp.isLater(end, than: at) {
            return report.skip(memory, "its life ended at \(end)")
        }
        if sameTitle == nil, entry.auth.permit != nil {
            // A title change is attributed to the importer, like a content change.
            merged.metadata = Authorship.metadata(of: merged, over: existing, by: entry.caller)
        }
        var same = try sealed(merged, over: existing)
        same.updatedAt = existing.updatedAt
        same.version = existing.version
        if same.hasSameBytes(as: existing) {
            report.counts.unchanged += 1
            return
        }
        let isOlder = !hasExpired && Timestamp.isLater(existing.updatedAt, than: memory.updatedAt)
        if !hasExpired, rule == .skip || rule == .newer && isOlder {
            return report.skip(memory, "memory \(existing.id) is here\(isOlder ? " and newer" : "")")
        }
        if let reason = try denialReason(forImporting: merged, over: self.isExpired(existing, at: at) ? nil : existing)
        {
            return report.refuse(memory, reason)
        }
        try archiveCopy(existing, reason: "replaced by an import", at: at)
        try write(merged, over: row)
        report.counts.replaced += 1
        let copyID = try detachArchivedText(from: merged) ?? existing.id
        report.notes.add("replaced \(ImportReport.name(existing)); what it said is in the archive under \(copyID)")
    }

    private func add(
        _ memory: Memory, _ rule: ConflictRule, at: String, _ report: inout ImportReport
    ) throws(StoreError) {
        // The skip rule preserves the local state, including a local deletion or archiving.
        if rule == .skip, try hasTombstone(memory.id), try database.heldRemoval(of: memory.id) ?? .erased == .erased {
            return report.skip(memory, "it was deleted here")
        }
        if rule == .skip, try isArchived(memory.id) { return report.skip(memory, "it was archived here") }
        if let end = memory.expiresAt, !Timestamp.isLater(end, than: at) {
            if try !isArchived(memory.id) {
                if let reason = try denialReason(forImportingInto: memory.namespace) {
                    return report.refuse(memory, reason)
                }
                try archiveCopy(memory, reason: "ttl_expired", at: at)
            }
            return report.skip(memory, "its life ended at \(end); it is in the archive")
        }
        if let reason = try denialReason(forImporting: memory, over: nil) { return report.refuse(memory, reason) }
        var fresh = memory
        fresh.version = version
        if isFederated, try [hasTombstone(fresh.id), isArchived(fresh.id)].contains(true) {
            // Use a newer timestamp, because a peer may have a later version of the memory or may have archived it
            // later.
            fresh.updatedAt = later(at, than: fresh.updatedAt)
        }
        var corrections: [LinkKey] = []
        if meta.has(.importKeepsCorrections), try hasTombstone(fresh.id) {
            corrections = try self.corrections(deletedWith: fresh)
        }
        try revive(fresh.id, evenIfNotDeleted: rule != .skip)
        try insert(fresh)
        for key in corrections where try self.memory(id: key.sourceID) != nil {
            _ = try linkIfAbsent(ImportedLink(key: key, createdAt: at, validFrom: at), at: at)
        }
        try detachArchivedText(from: fresh)
        try restoreLinks(of: fresh.id, at: at)
        report.counts.created += 1
    }

    /// Saves a copy in the archive without removing any live memory.
    private func archiveCopy(_ memory: Memory, reason: String, at: String) throws(StoreError) {
        try saveToArchive(memory, reason: reason, at: at)
    }
}

extension Memory {
    /// In an import with `replacesRank`, the priority or confidence of a row that has none.
    public static let missingRank = -1

    fileprivate func withRank(orThatOf existing: Memory?) -> Memory {
        var memory = self
        if priority == Self.missingRank { memory.priority = existing?.priority ?? 5 }
        if confidence == Double(Self.missingRank) { memory.confidence = existing?.confidence ?? 1 }
        return memory
    }
}

extension StoreCommand {
    /// Creates a store command with the fields of an imported memory.
    init(_ memory: Memory) {
        self.init(
            id: memory.id, tier: memory.tier, namespace: memory.namespace, title: memory.title, content: memory.content,
            tags: memory.tags, priority: memory.priority, confidence: memory.confidence, source: memory.source,
            at: memory.updatedAt, expiresAt: memory.expiresAt, metadata: memory.metadata)
    }
}

/// How an import resolves a conflict with an existing memory that differs. Raw values are part of the encoding.
public enum ConflictRule: UInt8, Sendable, CaseIterable {
    /// The more recently updated memory wins.
    case newer = 0
    /// The imported memory wins.
    case replace = 1
    /// The existing memory wins.
    case skip = 2

    public init?(name: String) {
        guard let rule = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = rule
    }
    public var name: String { "\(self)" }
}

/// The result of an import.
public struct MergeReport: Hashable, Sendable {
    /// Memories that did not exist before.
    public var created = 0
    /// Existing memories that were overwritten. Their previous versions are in the archive.
    public var replaced = 0
    public var unchanged = 0
    /// Memories that were not imported. `notes` or `errors` gives the reason.
    public var skipped = 0
    /// Links that did not exist before.
    public var links = 0
    /// One line for each memory that was replaced or skipped.
    public var notes: [String] = []
    /// One line for each row that could not be imported.
    public var errors: [String] = []
    /// Imported memories that were merged into an existing memory with a different id.
    public var merged: [MergedID] = []
    public init() {}

    /// It has no title, because the title was erased too.
    public static func noteOnErased(_ id: String) -> String { "skipped (\(id)): it was erased here" }

    /// The counters, in encoding order.
    static var counts: [WritableKeyPath<MergeReport, Int>] { [\.created, \.replaced, \.unchanged, \.skipped, \.links] }
}

/// Accumulates the result of an import while it runs.
struct ImportReport {
    /// A bounded list of human-readable messages. Messages beyond the limit are only counted.
    struct Lines {
        private var kept: [String] = []
        private var leftOut = 0

        mutating func add(_ line: String) {
            if kept.count < ApplyLimits.importErrorsMax { kept.append(line) } else { leftOut += 1 }
        }
        var lines: [String] { leftOut == 0 ? kept : kept + ["and \(leftOut) more like these"] }
    }

    var counts = MergeReport()
    var links = 0
    /// Maps an imported id to the id of the memory that it was merged into.
    var merged: [[UInt8]: String] = [:]
    var notes = Lines()
    var errors = Lines()

    func resolvedID(_ id: String) -> String { merged[Array(id.utf8)] ?? id }

    var mergedIDs: [MergedID] {
        merged.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
            MergedID(id: String(decoding: $0.key, as: UTF8.self), into: $0.value)
        }
    }

    mutating func skip(_ memory: Memory, _ reason: String) {
        counts.skipped += 1
        notes.add("skipped \(ImportReport.name(memory)): \(reason)")
    }

    mutating func refuse(_ memory: Memory, _ reason: String) {
        counts.skipped += 1
        errors.add("\(memory.id): \(reason)")
    }

    private static let titleScalarsMax = 80

    static func name(_ memory: Memory) -> String {
        let title = memory.title.unicodeScalars
        let shown = String(String.UnicodeScalarView(title.prefix(titleScalarsMax)))
        return "'\(shown)\(title.count > titleScalarsMax ? "…" : "")' in \(memory.namespace) (\(memory.id))"
    }
}

extension Memory {
    /// Takes the priority and the confidence of an imported row if it wins, and otherwise the higher ones.
    fileprivate mutating func setRank(of given: Memory, over existing: Memory, _ rule: ConflictRule) {
        // Rows with the same time differ only by what recalls have added.
        let wins =
            rule != .skip && Timestamp.isLater(given.updatedAt, than: existing.updatedAt)
            || rule == .replace && Timestamp.isLater(existing.updatedAt, than: given.updatedAt)
        let ranked = given.withRank(orThatOf: existing)
        priority = wins ? ranked.priority : max(ranked.priority, existing.priority)
        confidence = wins ? ranked.confidence : max(ranked.confidence, existing.confidence)
    }
}
