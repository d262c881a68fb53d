/// Removes a bounded number of the rows of records that are already absent: those that a large deletion left behind,
/// and those that have expired. The outcome counts the rows and the finished sweeps.
public struct CollectRecordsCommand: CommandDefinition {
    static let number: UInt8 = 112
    static let featureLevel = FeatureLevel.records

    /// Whether the time of the entry is trusted to remove expired records.
    public var includesExpired: Bool
    public init(includesExpired: Bool) { self.includesExpired = includesExpired }

    package func write(to writer: inout ByteWriter) { writer.byte(includesExpired ? 1 : 0) }
    package init(from reader: inout ByteReader) throws(CodecError) {
        includesExpired = try reader.bool("includes expired")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        func remaining() throws(StoreError) -> Int64 {
            try context.database.integer("SELECT records + (SELECT count(*) FROM record_sweeps) FROM record_totals")
        }
        let due = context.entry.time
        // The entry's time may be far behind, and the changes must be dated when they happen.
        if context.meta.has(.removalsUseOwnTime) { context.entry.time = max(due, context.logTime) }
        let before = try remaining()
        var writer = try RecordWriter(context)
        try writer.continueSweep()
        // Expired records are absent already, so their removal can wait for the end of a move.
        if includesExpired, context.fleet?.isMoving != true,
            context.isPlausible(cutoff: Timestamp.text(nanoseconds: due))
        {
            try writer.removeExpired(dueBy: due)
        }
        try writer.finish()
        return .counted(Int(try before - remaining()))
    }
}

extension RecordWriter {
    /// Does one step of the oldest sweep that meets an SQL condition.
    /// - Returns: false if there is none.
    @discardableResult
    mutating func continueSweep(where condition: String = "1", _ values: [Value] = []) throws(StoreError) -> Bool {
        let sql = "SELECT * FROM record_sweeps WHERE \(condition) ORDER BY number LIMIT 1"
        let oldest = try context.row(sql, values) { row in
            let range = RecordRange(
                lower: row.blob(2), upper: row.blob(3), keyFrom: row.blob(4), keyBefore: row.blob(5))
            return (number: row.int64(0), version: row.int64(1), range: range)
        }
        guard var sweep = oldest else { return false }
        guard let next = try removeAll(in: sweep.range, through: sweep.version, costMax: Self.stepCostMax) else {
            try context.remove(.recordSweeps, key: [.integer(sweep.number)])
            return true
        }
        sweep.range.lower = next.space.path
        try context.update(.recordSweeps, [.integer(sweep.number), .integer(sweep.version)] + sweep.range.values)
        return true
    }

    fileprivate mutating func removeExpired(dueBy due: Int64) throws(StoreError) {
        let versions = try context.rows(
            "SELECT version FROM records WHERE expires_at <= ?1 ORDER BY expires_at, version LIMIT ?2",
            [.integer(due), .count(CommandLimits.collectMax)]
        ) { $0.int64(0) }
        for version in versions where removalCost < Self.stepCostMax {
            if let row = try context.database.recordRow(version: version, at: context.entry.time) {
                try remove(row.record)
            }
        }
    }
}
