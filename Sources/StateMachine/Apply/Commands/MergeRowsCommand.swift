/// This command takes in the rows of a file beside what is here. Unlike `ImportCommand` it lets no text go that is not
/// in the archive afterwards, and never counts as taken in what nobody would find.
public struct MergeRowsCommand: CommandDefinition {
    static let number: UInt8 = 56
    static let featureLevel = FeatureLevel.changes

    public var rows: ImportCommand
    public var rule: ConflictRule
    public init(rows: ImportCommand, rule: ConflictRule) {
        self.rows = rows
        self.rule = rule
    }

    func write(to writer: inout ByteWriter) {
        writer.byte(rule.rawValue)
        rows.write(to: &writer)
    }
    init(from reader: inout ByteReader) throws(CodecError) {
        let raw = try reader.byte("conflict rule")
        guard let rule = ConflictRule(rawValue: raw) else { throw reader.failure("conflict rule: \(raw) is unknown") }
        self.rule = rule
        rows = try ImportCommand(from: &reader)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.mergeRows(self) }
}

extension ApplyContext {
    /// - Parameter rest: what else came with these rows.
    func mergeRows(_ command: MergeRowsCommand, rest: MovedRows? = nil) throws(StoreError) -> Outcome {
        var report = ImportReport()
        for imported in command.rows.memories where try admits(imported: imported.memory, &report) {
            try merge(attributed(imported.memory, at: command.rows.at), command.rule, at: command.rows.at, &report)
        }
        var (rows, rest) = (command.rows, rest)
        try confine(&rows, &rest, &report)
        if let rest {
            try take(rest, with: rows, &report)
        } else {
            try takeWhatHangsOn(rows, &report)
        }
        var result = report.counts
        result.links = report.links
        result.notes = report.notes.lines
        result.errors = report.errors.lines
        result.merged = report.mergedIDs
        return .merged(result)
    }

    private func merge(
        _ memory: Memory, _ rule: ConflictRule, at: String, _ report: inout ImportReport
    ) throws(StoreError) {
        var memory = memory
        memory.namespace = try spelled(memory.namespace)
        let namesake = try self.memory(alike: memory.namespace, memory.title)
        var found = namesake
        // The same memory may have got another title here since.
        if found == nil { found = try self.memory(id: memory.id) }
        guard let row = found else { return try add(memory, rule, at: at, &report) }
        let standing = row.memory
        if !standing.id.hasSameBytes(as: memory.id) { report.merged[Array(memory.id.utf8)] = standing.id }
        var merged = merge(StoreCommand(memory), into: standing)
        if namesake == nil { (merged.namespace, merged.title) = (memory.namespace, memory.title) }
        let isOver =
            standing.expiresAt.map { !Timestamp.isLater($0, than: at) } ?? false
        if isOver {
            // It waits to be collected, and has no end to pass on.
            merged.expiresAt = merged.tier == .long && memory.tier != .long ? nil : memory.expiresAt
        } else if merged.tier == .long, let own = standing.expiresAt, let other = memory.expiresAt {
            // A life that somebody set on a permanent memory.
            merged.expiresAt = Timestamp.latest(own, other)
        } else {
            // Being recalled may have made its life longer.
            merged.expiresAt = merged.expiresAt.map { Timestamp.latest($0, standing.expiresAt) }
        }
        if let end = merged.expiresAt, !Timestamp.isLater(end, than: at) {
            return report.skip(memory, "its life ended at \(end)")
        }
        if namesake == nil, admission.permit != nil {
            // A new title is the importer's text as well.
            merged.metadata = Authorship.metadata(of: merged, over: standing, by: caller)
        }
        var same = try sealed(merged, over: standing)
        same.updatedAt = standing.updatedAt
        same.version = standing.version
        if same.hasSameBytes(as: standing) {
            report.counts.unchanged += 1
            return
        }
        let isOlder = !isOver && Timestamp.isLater(standing.updatedAt, than: memory.updatedAt)
        if !isOver, rule == .skip || rule == .newer && isOlder {
            return report.skip(memory, "memory \(standing.id) is here\(isOlder ? " and newer" : "")")
        }
        if let objection = try objection(toImporting: merged, over: self.isOver(standing, at: at) ? nil : standing) {
            return report.refuse(memory, objection)
        }
        try keep(standing, reason: "replaced by an import", at: at)
        try write(merged, over: row)
        report.counts.replaced += 1
        report.notes.add("replaced \(ImportReport.name(standing)); what it said is in the archive under \(standing.id)")
    }

    private func add(
        _ memory: Memory, _ rule: ConflictRule, at: String, _ report: inout ImportReport
    ) throws(StoreError) {
        // What is here stays, also when that is nothing.
        if rule == .skip, try isBuried(memory.id) { return report.skip(memory, "it was deleted here") }
        if rule == .skip, try isArchived(memory.id) { return report.skip(memory, "it was archived here") }
        if let end = memory.expiresAt, !Timestamp.isLater(end, than: at) {
            if try !isArchived(memory.id) { try keep(memory, reason: "ttl_expired", at: at) }
            return report.skip(memory, "its life ended at \(end); it is in the archive")
        }
        if let objection = try objection(toImporting: memory, over: nil) { return report.refuse(memory, objection) }
        var fresh = memory
        fresh.version = index
        if isFederated, try [isBuried(fresh.id), isArchived(fresh.id)].contains(true) {
            // A peer may still have a later version than the imported one, or have archived it later.
            fresh.updatedAt = later(at, than: fresh.updatedAt)
        }
        try revive(fresh.id, evenIfNotDeleted: rule != .skip)
        try insert(fresh)
        try restoreLinks(of: fresh.id, at: at)
        report.counts.created += 1
    }

    /// In the archive, beside a memory that lives on.
    private func keep(_ memory: Memory, reason: String, at: String) throws(StoreError) {
        try keepInArchive(memory, reason: reason, at: at)
    }
}

extension StoreCommand {
    /// What stores a memory as it was elsewhere.
    init(_ memory: Memory) {
        self.init(
            id: memory.id, tier: memory.tier, namespace: memory.namespace, title: memory.title, content: memory.content,
            tags: memory.tags, priority: memory.priority, confidence: memory.confidence, source: memory.source,
            at: memory.updatedAt, expiresAt: memory.expiresAt, metadata: memory.metadata)
    }
}

/// What an import does with a memory that is here already and says something else. Raw values are part of the encoding.
public enum ConflictRule: UInt8, Sendable, CaseIterable {
    /// The one that was changed later stays.
    case newer = 0
    /// The row of the import stays.
    case replace = 1
    /// What is here stays.
    case skip = 2

    public init?(name: String) {
        guard let rule = Self.allCases.first(where: { $0.name == name }) else { return nil }
        self = rule
    }
    public var name: String { "\(self)" }
}

/// What became of the rows of an import.
public struct MergeReport: Hashable, Sendable {
    /// Memories that were not here.
    public var created = 0
    /// Memories that said something else; as they were, they are in the archive.
    public var replaced = 0
    public var unchanged = 0
    /// Memories of the import that are not here now; `notes` says why.
    public var skipped = 0
    /// Links that were not here.
    public var links = 0
    /// One line for each memory that was replaced or skipped.
    public var notes: [String] = []
    /// One line for each row that could not be taken in.
    public var errors: [String] = []
    /// Memories that live on under the id of one that was here.
    public var merged: [MergedID] = []
    public init() {}

    /// In the order of the encoding.
    static var counts: [WritableKeyPath<MergeReport, Int>] { [\.created, \.replaced, \.unchanged, \.skipped, \.links] }
}

/// What an import has come to so far.
struct ImportReport {
    /// Lines for people, of which there may be too many.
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
    /// Imported id to the id it lives on under.
    var merged: [[UInt8]: String] = [:]
    var notes = Lines()
    var errors = Lines()

    func surviving(_ id: String) -> String { merged[Array(id.utf8)] ?? id }

    var mergedIDs: [MergedID] {
        merged.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map {
            MergedID(id: String(decoding: $0.key, as: UTF8.self), into: $0.value)
        }
    }

    mutating func skip(_ memory: Memory, _ reason: String) {
        counts.skipped += 1
        notes.add("skipped \(ImportReport.name(memory)): \(reason)")
    }

    mutating func refuse(_ memory: Memory, _ objection: String) {
        counts.skipped += 1
        errors.add("\(memory.id): \(objection)")
    }

    private static let titleScalarsMax = 80

    static func name(_ memory: Memory) -> String {
        let title = memory.title.unicodeScalars
        let shown = String(String.UnicodeScalarView(title.prefix(titleScalarsMax)))
        return "'\(shown)\(title.count > titleScalarsMax ? "…" : "")' in \(memory.namespace) (\(memory.id))"
    }
}
