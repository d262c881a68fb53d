// The records of an export. They are in the order of their versions, which an import then preserves.

extension StoredRecord: SizedRow {
    public var estimatedBytes: Int { 300 + nameBytes + contentBytes + (vectors?.byteCount ?? 0) }
}

extension StoreReader {
    /// Returns a cursor over the live records that this reader may see, or nil if there are none.
    public func exportedRecords(at now: Int64) throws(StoreError) -> RowCursor<StoredRecord>? {
        let ranges = RecordSelection(RecordSpace([]), isPrefix: true).ranges(within: namespaces)
        return try Self.cursor(over: ranges, after: 0, at: now).next(self, 0).rest
    }

    private static func cursor(
        over ranges: [RecordRange], after version: Int64, at now: Int64
    ) -> RowCursor<StoredRecord> {
        RowCursor { (reader, bytesMax) throws(StoreError) in
            var rows = [StoredRecord]()
            var bytes = 0
            var rest = RowCursor<StoredRecord>?.none
            _ = try reader.database.scan(
                """
                SELECT \(StoredRecord.columnsSQL) FROM records r CROSS JOIN record_spaces s ON s.id = r.space
                WHERE \(StoredRecord.isLiveSQL) AND r.version > ?2 ORDER BY r.version
                """, [.integer(now), .integer(version)]
            ) { statement throws(StoreError) in
                var record = StoredRecord(statement)
                guard ranges.contains(where: { $0.contains(record) }), !reader.hides(record) else { return true }
                guard bytes < bytesMax else {
                    rest = cursor(over: ranges, after: record.version - 1, at: now)
                    return false
                }
                try reader.database.loadContent(of: &record)
                record.vectors = try reader.database.ownVectors(record.version)
                rows.append(record)
                bytes += record.estimatedBytes
                return true
            }
            return (rows, rest)
        }
    }
}
