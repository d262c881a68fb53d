import JSON

/// Completes the `CaptureLedger` from history. A captured part lacks a current entry if release 0.2.0 stored it, or if
/// the capture failed after storing it.
extension StoreReader {
    /// Returns the entries that are missing or outdated for the removed memories of a namespace, by memory id.
    public func removedCaptures(in namespace: String, at now: Int64) throws(StoreError) -> JSONObject {
        var entries = JSONObject()
        let ids = try database.rows(
            """
            SELECT DISTINCT id FROM changes WHERE namespace = ?1
            AND kind IN (\(ChangeKind.deleted.rawValue), \(ChangeKind.archived.rawValue))
            """, [.text(namespace)]
        ) { $0.text(0) }
        for id in ids {
            guard let removal = try database.lastWrite(of: id).flatMap(redacted), removal.namespace == namespace,
                removal.kind == .deleted || removal.kind == .archived
            else { continue }
            entries[id] = try captureEntry(of: id, in: namespace, removedAt: removal.atNanoseconds, at: now)
        }
        return entries
    }

    private func ledgerEntry(
        _ id: String, in namespace: String, at now: Int64
    ) throws(StoreError) -> (value: JSONObject, savedAt: Int64)? {
        let space = RecordSpace(namespace.split(separator: "/").map(String.init))
        guard let (record, isLive) = try database.recordRow(space, "captured/" + id, at: now), isLive else {
            return nil
        }
        let value = String(decoding: try database.recordValue(record.version), as: UTF8.self)
        return (MetadataFields.object(value) ?? JSONObject(), record.updatedNanoseconds)
    }

    /// Returns the entry that a memory needs, or nil if it has a current one or is known not to be captured.
    public func captureEntry(
        of id: String, in namespace: String, removedAt: Int64, at now: Int64
    ) throws(StoreError) -> JSONValue? {
        guard namespace.hasSuffix("/conversations") else { return nil }
        let part = try history(of: id, before: nil, limit: 1)?.versions.first?.memory
        if let part, !part.isFromSession { return nil }
        let lastStore = try database.row(
            "SELECT at FROM changes WHERE id = ?1 AND kind = \(ChangeKind.stored.rawValue) ORDER BY number DESC LIMIT 1",
            [.text(id)]
        ) { Timestamp.text(nanoseconds: $0.int64(0)) }
        let written = part?.updatedAt ?? lastStore
        var entry = JSONObject()
        if let saved = try ledgerEntry(id, in: namespace, at: now) {
            guard let written, written > Timestamp.text(nanoseconds: saved.savedAt) else { return nil }
            entry = saved.value
        }
        entry["until"] = .string(written ?? Timestamp.text(nanoseconds: removedAt))
        if let part {
            entry["conversation"] = part.metadataObject[MetadataKey.minedID]
            entry["since"] = .string(part.createdAt)
        }
        return .object(entry)
    }
}

extension Memory {
    fileprivate var isFromSession: Bool { ["mine-claude-code", "mine-codex"].contains(source) }

    /// Whether the `CaptureLedger` covers this memory.
    public var isCaptured: Bool { isFromSession && namespace.hasSuffix("/conversations") }
}
