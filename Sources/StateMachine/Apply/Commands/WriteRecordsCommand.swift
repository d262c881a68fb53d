/// Runs steps on records, all or none. Each step sees the earlier ones.
///
/// Records expire by the time of the entry. A refused write rolls back to a savepoint, because checking first would
/// need a second implementation of all steps.
public struct WriteRecordsCommand: CommandDefinition {
    static let number: UInt8 = 110
    static let featureLevel = FeatureLevel.records

    public var steps: [RecordStep]
    public init(_ steps: [RecordStep]) { self.steps = steps }

    /// Whether a step takes the record with the least key.
    public var popsOldest: Bool { steps.contains { if case .pop(_, true) = $0.action { true } else { false } } }

    var requiredLevel: UInt16 {
        if popsOldest { return FeatureLevel.historyFixes }
        return steps.contains(where: \.hasVectors) ? FeatureLevel.externalVectors : Self.featureLevel
    }

    package func write(to writer: inout ByteWriter) { writer.bodies(steps) }
    package init(from reader: inout ByteReader) throws(CodecError) {
        steps = try reader.bodies("steps", countMax: RecordLimits.countMax, as: RecordStep.self)
    }

    /// Returns the reason why a key may not run one of the steps, or nil if it may run all.
    public func denialReason(of permit: Permit) -> String? {
        steps.lazy.map(\.access).compactMap { permit.denialReason(for: $0.role, in: $0.selection) }.first
    }

    /// Whether a step can touch more records than it names.
    package var hasRanges: Bool { steps.contains { if case .deleteAll = $0.action { true } else { false } } }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        // A savepoint makes FTS5 flush its pending terms, so it is opened only if a refusal can follow a change.
        let needsSavepoint = hasRanges || steps.dropFirst().contains(where: \.canRefuse)
        if needsSavepoint { try context.database.beginSavepoint() }
        var run = StepRunner(writer: try RecordWriter(context))
        var refusal: Outcome?
        for step in steps where refusal == nil { refusal = try run.run(step) }
        if needsSavepoint { try context.database.endSavepoint(rollsBack: refusal != nil) }
        if let refusal { return refusal }
        try run.writer.finish()
        return .recordsWritten(run.results)
    }
}

extension RecordStep {
    fileprivate var canRefuse: Bool {
        if case .pop = action { true } else { condition?.skips == false || hasVectors }
    }
}

/// The progress of one write. Each function returns the outcome that refuses the write, or nil to continue.
private struct StepRunner {
    /// The removal cost after which a write leaves the rows of further ranges to sweeps.
    private static let removalCostMax = 32 * RecordWriter.stepCostMax

    var writer: RecordWriter
    var results: [RecordResult] = []
    var examinedRows = 0
    var poppedBytes = 0
    var addedSweeps = 0

    private var context: ApplyContext { writer.context }
    private var tooLarge: Outcome { .refused(.writeTooLarge, detail: String(results.count)) }

    mutating func run(_ step: RecordStep) throws(StoreError) -> Outcome? {
        let row: (record: StoredRecord, isLive: Bool)?
        switch step.action {
        case .put(let space, let key, _), .delete(let space, let key), .check(let space, let key):
            row = try writer.row(space, key)
        case .pop(let space, let oldest): row = try firstRecord(in: space, descending: !oldest).map { ($0, true) }
        case .append, .deleteAll: row = nil
        }
        guard examinedRows <= RecordLimits.examinedMax else { return tooLarge }
        let current = row.flatMap { $0.isLive ? $0.record : nil }
        if let condition = step.condition, condition.version != current?.version {
            guard condition.skips else { return .recordConflict(step: results.count, version: current?.version) }
            results.append(.skipped)
            return nil
        }
        switch step.action {
        case .put(let space, let key, let content):
            if let refusal = try context.dimensionRefusal(
                of: content, in: space, over: current, position: results.count)
            {
                return refusal
            }
            results.append(.put(version: try writer.put(space, key, content, over: row)))
        case .append(let space, let content):
            if let refusal = try context.dimensionRefusal(of: content, in: space, over: nil, position: results.count) {
                return refusal
            }
            let key = try writer.nextAppendedKey(in: space)
            results.append(.appended(key: key, version: try writer.put(space, key, content, over: nil)))
        case .delete:
            if let row { try writer.remove(row.record) }
            results.append(.deleted(count: current == nil ? 0 : 1))
        case .deleteAll(let selection): return try deleteAll(selection)
        case .pop: return try pop(current)
        case .check: results.append(.checked)
        }
        return nil
    }

    private mutating func firstRecord(in space: RecordSpace, descending: Bool) throws(StoreError) -> StoredRecord? {
        var found = StoredRecord?.none
        var examined = examinedRows
        let range = RecordRange(space, isPrefix: false)
        try context.database.scanRecords(in: range, at: context.entry.time, descending: descending) { record, isLive in
            if isLive { found = record } else { examined += 1 }
            return !isLive && examined <= RecordLimits.examinedMax
        }
        examinedRows = examined
        return found
    }

    private mutating func pop(_ record: StoredRecord?) throws(StoreError) -> Outcome? {
        guard let record else {
            results.append(.popped(nil))
            return nil
        }
        poppedBytes += record.contentBytes + record.nameBytes
        guard poppedBytes <= RecordLimits.writeBytesMax else { return tooLarge }
        results.append(.popped(try writer.withContent(record)))
        try writer.remove(record)
        return nil
    }

    /// Removes the first rows of each range, and leaves the others to a sweep, which hides them at once. Deleting in
    /// several entries would not be atomic, and deleting in one would block apply and need unbounded disk space.
    private mutating func deleteAll(_ selection: RecordSelection) throws(StoreError) -> Outcome? {
        var deleted = 0
        for range in selection.ranges(within: context.entry.auth.permit?.namespaces(for: .write)) {
            let count = try context.database.countRecords(
                in: range, at: context.entry.time, limit: RecordLimits.examinedMax - examinedRows + 1)
            examinedRows += count.rows
            guard examinedRows <= RecordLimits.examinedMax else { return tooLarge }
            deleted += count.live
            let costMax = min(RecordWriter.stepCostMax, Self.removalCostMax - writer.removalCost)
            guard count.live > 0, try writer.removeAll(in: range, costMax: costMax) != nil else { continue }
            addedSweeps += 1
            guard addedSweeps <= RecordLimits.sweepsMax else { return tooLarge }
            let number = try context.database.integer("SELECT coalesce(max(number), 0) + 1 FROM record_sweeps")
            try context.insert(.recordSweeps, [.integer(number), .integer(writer.lastVersion)] + range.values)
            if try context.database.integer("SELECT count(*) FROM record_sweeps") > RecordLimits.sweepsMax {
                return .refused(.tooManySweeps, detail: String(RecordLimits.sweepsMax))
            }
        }
        results.append(.deleted(count: deleted))
        return nil
    }
}
