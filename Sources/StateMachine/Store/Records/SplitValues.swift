// Finds the parts into which the Python adapters split a large value. `mnemedb/_large.py` describes their keys.

import JSON

/// The names of the records that may hold the split values of one key.
public struct SplitValues: Sendable {
    fileprivate static let reserved = String(repeating: "\u{10FFFF}", count: 4)
    /// The head of an appended value has no outline, so it is smaller than this.
    fileprivate static let appendedHeadBytesMax = 512

    fileprivate let spaces: RecordSelection
    fileprivate let key: String
    fileprivate let hash: String
    /// The key of the marker, with which those of the parts begin.
    fileprivate var marker: String { Self.reserved + "part/" + hash }

    /// - Parameter digest: The SHA-256 of the key, in hexadecimal.
    public init(of key: String, digest: String, in spaces: RecordSelection) {
        self.spaces = spaces
        self.key = key
        hash = String(digest.prefix(32))
    }

    fileprivate func keys(_ prefix: String) -> RecordSelection {
        RecordSelection(spaces.space, isPrefix: spaces.isPrefix, keyPrefix: prefix)
    }
}

extension StoreReader {
    /// Returns one write for each unfinished upload to the key, which aborts it unless it has ended meanwhile.
    public func aborts(of split: SplitValues, at now: Int64) throws(StoreError) -> [[RecordStep]] {
        var writes: [[RecordStep]] = []
        for upload in try uploads(of: split, at: now) {
            var steps = [RecordStep(.delete(upload.space, key: upload.key), if: .init(version: upload.version))]
            for prefix in try reservedKeys("prefixes", of: upload) {
                steps.append(RecordStep(.deleteAll(RecordSelection(upload.space, keyPrefix: prefix))))
            }
            for key in try reservedKeys("markers", of: upload) {
                guard let marker = try database.recordRow(upload.space, key, at: now)?.record,
                    try document(of: marker) == JSONValue.null
                else { continue }
                steps.append(
                    RecordStep(.delete(marker.space, key: key), if: .init(version: marker.version, skips: true)))
            }
            writes.append(steps)
        }
        return writes
    }

    /// Returns the commands that erase the parts of a key that was just erased. They spare later writes of it.
    public func erasures(of split: SplitValues, at now: Int64) throws(StoreError) -> [EraseRecordsCommand] {
        let parts = split.keys(split.marker)
        var spaces = Set(try recordRows(in: parts, at: now, onlyLive: false).map(\.space))
        // The changes of parts that are gone still have the hash of the key.
        let root = parts.space.namespace
        let changed = try database.rows(
            """
            SELECT \(database.changeColumns) FROM changes WHERE namespace >= ?1 AND namespace < ?2
            AND \(Change.isOfRecordSQL) AND instr(other, ?3)
            """, [.text(root), root.isEmpty ? .blob([]) : .text(root + "0"), .text(split.hash)]
        ) { row throws(StoreError) in try Change(row).record }
        for case let part? in changed where parts.contains(part.space, part.key ?? "") { spaces.insert(part.space) }

        var commands = try unusedAppendedParts(of: split, at: now).map { EraseRecordsCommand($0) }
        let unfinished = spaces.isEmpty ? [] : try uploads(of: split, at: now)
        for space in spaces where fleet?.owns(space.namespace) ?? true {
            var later = unfinished.filter { $0.space == space }
            // A head is written before its marker, so a newer record under the key is not the head of these parts.
            if let head = try database.recordRow(space, split.key, at: now), head.isLive,
                let marker = try database.recordRow(space, split.marker, at: now)?.record,
                head.record.version < marker.version,
                let prefix = try document(of: marker)?["prefix"]?.stringValue
            {
                later.append(marker)
                later += try recordRows(in: RecordSelection(space, keyPrefix: prefix), at: now)
            }
            var command = EraseRecordsCommand(RecordSelection(space, keyPrefix: split.marker))
            command.cursor = RemovalCursor(firstIndex: appliedIndex)
            let last = try recordTotals().version
            command.cursor?.row = later.map { $0.version - 1 }.min() ?? last
            commands.append(command)
        }
        return commands
    }

    /// The parts of an appended value are written before it has a key, so this returns all that nothing refers to.
    private func unusedAppendedParts(of split: SplitValues, at now: Int64) throws(StoreError) -> [RecordSelection] {
        guard RecordWriter.appendedNumber(split.key) != nil else { return [] }
        let reserved = "!" + SplitValues.reserved
        let rows = try recordRows(in: split.keys(reserved + "part/appended/"), at: now, onlyLive: false)
        var unused: [RecordSelection] = []
        for (space, parts) in Dictionary(grouping: rows, by: \.space) {
            var prefixes = Set(parts.map { $0.key.split(separator: "/").dropLast().joined(separator: "/") + "/" })
            for record in try recordRows(in: RecordSelection(space), at: now) {
                if record.key.hasPrefix(reserved + "upload/") {
                    prefixes.subtract(try reservedKeys("prefixes", of: record))
                } else if record.valueBytes < SplitValues.appendedHeadBytesMax, let used = try partPrefix(of: record) {
                    prefixes.remove(used)
                }
            }
            unused += prefixes.map { RecordSelection(space, keyPrefix: $0) }
        }
        return unused
    }

    private func uploads(of split: SplitValues, at now: Int64) throws(StoreError) -> [StoredRecord] {
        var found: [StoredRecord] = []
        for upload in try recordRows(in: split.keys(SplitValues.reserved + "upload/"), at: now) {
            let prefixes = try reservedKeys("prefixes", of: upload)
            if prefixes.contains(where: { $0.hasPrefix(split.marker) }) { found.append(upload) }
        }
        return found
    }

    private func recordRows(
        in selection: RecordSelection, at now: Int64, onlyLive: Bool = true
    ) throws(StoreError) -> [StoredRecord] {
        var found: [StoredRecord] = []
        try database.scanRecords(in: selection.range, at: now, onlyLive: onlyLive) { record, _ in
            if fleet?.owns(record.space.namespace) ?? true { found.append(record) }
            return true
        }
        return found
    }

    private func partPrefix(of head: StoredRecord) throws(StoreError) -> String? {
        try document(of: head)?["mnemedb:parts"]?["prefix"]?.stringValue
    }

    /// Any writer can store an upload, so the keys of ordinary records in it are ignored.
    private func reservedKeys(_ member: String, of upload: StoredRecord) throws(StoreError) -> [String] {
        let keys = try document(of: upload)?[member]?.arrayValue?.compactMap(\.stringValue) ?? []
        return keys.filter { $0.hasPrefix(SplitValues.reserved) || $0.hasPrefix("!" + SplitValues.reserved) }
    }

    private func document(of record: StoredRecord) throws(StoreError) -> JSONValue? {
        guard record.isJSON else { return .none }
        var record = record
        try database.loadContent(of: &record)
        guard case .success(let value)? = record.value?.withUnsafeBufferPointer({ JSONValue.parse(buffer: $0) }) else {
            return .none
        }
        return value
    }
}
