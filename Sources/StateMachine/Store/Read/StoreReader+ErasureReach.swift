import JSON

/// What an erasure leaves, although its caller may have meant it too.
extension StoreReader {
    private static let similarSpacesMax = 10

    /// Finds the corrections, promoted copies and summaries that were made from some memories, directly or through
    /// others. Those memories may be erased already.
    /// - Returns: The given and the found ids, each with whether it still has a text which this reader may see.
    public func derivedIDs(from ids: [String]) throws(StoreError) -> [String: Bool] {
        var children = try derivations()
        var waiting = ids
        var seen = Set(ids)
        while let parent = waiting.popLast() {
            var found = try (children.removeValue(forKey: parent) ?? []) + summaries(replacing: parent)
            // An earlier text is archived under the id with a suffix, and may have been restored under it.
            if parent.utf8.count == 36 { found += try knownIDs(withPrefix: parent + "-") }
            waiting += found.filter { seen.insert($0).inserted }
        }
        var kept: [String: Bool] = [:]
        for other in seen {
            let sql = "SELECT \(ArchivedMemory.columns) FROM archive WHERE id = ?1"
            let isArchived = try database.row(sql, [.text(other)]) { canSee(ArchivedMemory($0).memory) } ?? false
            kept[other] = try history(of: other, before: nil, limit: 1) != nil || isArchived
        }
        for id in try idsWithTextInOutcomes() where kept[id] != nil { kept[id] = true }
        return kept
    }

    /// The stored outcome of a write can have a memory for longer than its history does.
    private func idsWithTextInOutcomes() throws(StoreError) -> [String] {
        let sql = "SELECT outcome FROM sessions WHERE instr(?1, substr(outcome, 2, 1))"
        return try database.rows(sql, [.blob(OutcomeCodec.kindsWithText)]) { row throws(StoreError) -> String? in
            let outcome: Outcome
            do throws(CodecError) { outcome = try OutcomeCodec.decode(row.blob(0)) } catch {
                throw StoreError(doing: "read a stored outcome", message: "\(error)")
            }
            switch outcome {
            case .updated(let memory), .versionConflict(let memory):
                return memory.content != PendingRow.removedText && canSee(memory) ? memory.id : nil
            default: return nil
            }
        }.compactMap(\.self)
    }

    /// Returns the later parts of a mined conversation whose titles repeat that of its first part.
    public func partIDs(titledAfter first: Memory) throws(StoreError) -> [String] {
        let ids = try database.rows(
            "SELECT id FROM memories WHERE namespace = ?1 AND instr(title, ?2) = 1 ORDER BY id",
            [.text(first.namespace), .text(first.title + " (part ")]
        ) { $0.text(0) }
        var visible: [String] = []
        for id in ids where try history(of: id, before: nil, limit: 1) != nil { visible.append(id) }
        return visible
    }

    /// A purged summary names nothing, but its entry in the audit log stores one memory and deletes the sources.
    private func summaries(replacing id: String) throws(StoreError) -> [String] {
        let entry = "(source.number >> \(Change.sequenceBits))"
        return try database.rows(
            """
            SELECT max(iif(other.kind = ?1, other.id, NULL)) FROM changes source CROSS JOIN changes other
            WHERE source.id = ?4 AND source.kind = ?2 AND coalesce(other.origin, ?3) = ?3
            AND other.number >= \(entry) << \(Change.sequenceBits)
            AND other.number < (\(entry) + 1) << \(Change.sequenceBits)
            GROUP BY source.number HAVING sum(other.kind = ?1) = 1 AND sum(other.kind = ?2) > 0
            """,
            [
                .count(Int(ChangeKind.stored.rawValue)), .count(Int(ChangeKind.deleted.rawValue)),
                .text(Change.leftBehind), .text(id),
            ]
        ) { $0.text(0) }
    }

    /// Maps each id to those derived from it. A summary names its sources only in its metadata, so this scans the tables.
    private func derivations() throws(StoreError) -> [String: [String]] {
        var children: [String: [String]] = [:]
        func add(_ id: String, metadata: String) {
            let sources = MetadataFields.object(metadata)?[MetadataKey.derivedFrom]?.arrayValue ?? []
            for source in sources.compactMap(\.stringValue) { children[source, default: []].append(id) }
        }
        let relations = "('\(SuccessorChains.relation)', 'derived_from')"
        _ = try database.rows(
            """
            SELECT source_id, target_id FROM links WHERE relation IN \(relations)
            UNION ALL SELECT source_id, target_id FROM archived_links WHERE relation IN \(relations)
            UNION ALL SELECT id, other FROM changes WHERE kind = \(ChangeKind.unlinked.rawValue) AND detail IN \(relations)
            """, []
        ) { children[$0.text(1), default: []].append($0.text(0)) }
        for table in ["memories", "archive"] {
            _ = try database.rows("SELECT id, metadata FROM \(table) WHERE instr(metadata, 'derived_from')", []) {
                add($0.text(0), metadata: $0.text(1))
            }
        }
        _ = try database.rows(
            "SELECT \(database.changeColumns) FROM changes WHERE instr(before, CAST('derived_from' AS BLOB))", []
        ) { row throws(StoreError) in
            if let before = try Change(row).before { add(before.id, metadata: before.metadata) }
        }
        return children
    }

    /// Counts the live records of a selection.
    /// - Returns: also some spaces that would be selected but for ASCII case and slashes within labels. With a count of
    ///   0, they include the spaces below the selected one.
    public func matches(
        of selection: RecordSelection, at now: Int64
    ) throws(StoreError) -> (count: Int, similar: [RecordSpace]) {
        func folded(_ path: [UInt8]) -> [UInt8] { path.map { $0 == UInt8(ascii: "/") ? 0 : ASCIIFold.lowercased($0) } }
        let range = selection.range
        let wanted = folded(selection.space.path)
        let count = try database.countRecords(in: range, at: now).live
        let includesLowerSpaces = selection.isPrefix || count == 0
        var similar: [RecordSpace] = []
        try database.scan(
            "SELECT path FROM record_spaces WHERE NOT (path >= ?1 AND path < ?2) ORDER BY path",
            [.blob(range.lower), .blob(range.upper)]
        ) { row in
            let space = RecordSpace(path: row.blob(0))
            let path = folded(space.path)
            let isSimilar = includesLowerSpaces ? path.starts(with: wanted) : path == wanted
            if isSimilar, canRead(space.namespace) { similar.append(space) }
            return similar.count < Self.similarSpacesMax
        }
        return (count, similar)
    }
}
