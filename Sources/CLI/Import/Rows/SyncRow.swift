import JSON

/// A memory that is being synced between the cluster and a v0.6.3 store, in a format that both accept.
///
/// This type defines when two rows are the same memory and the same version. Validation is left to the receiver.
struct SyncRow: Sendable {
    private static let keys = [
        "id", "tier", "namespace", "title", "content", "tags", "priority", "confidence", "source", "access_count",
        "created_at", "updated_at", "last_accessed_at", "expires_at", "metadata",
    ]
    /// The values of `source` that v0.6.3 accepts in a push. It silently skips rows with any other value, even one that
    /// its own tools write.
    private static let sources: Set<String> = [
        "user", "claude", "hook", "api", "cli", "import", "consolidation", "system", "chaos", "notify",
    ]

    let id: String
    let title: String
    let namespace: String
    /// The row's `updated_at` in nanoseconds, or nil if it cannot be parsed.
    let changedAt: Int64?
    /// A hash of namespace and title, which identifies the memory in both stores. The id cannot do that, because a
    /// memory that was created in both stores has two ids.
    let key: Int64
    /// A hash that identifies this version. It excludes counters, priority and expiry, because each store changes those
    /// without changing `updated_at`, and rows would be exchanged forever.
    let version: Int64
    private(set) var fields: JSONObject

    /// Returns nil if the value lacks `id`, `title`, `namespace` or `updated_at`.
    init?(_ value: JSONValue) {
        guard let object = value.objectValue, let id = object["id"]?.stringValue,
            let title = object["title"]?.stringValue, let namespace = object["namespace"]?.stringValue,
            let updatedAt = object["updated_at"]?.stringValue
        else { return nil }
        self.id = id
        self.title = title
        self.namespace = namespace
        changedAt = RowTime.nanoseconds(updatedAt)
        var name = Fingerprint()
        name.add(namespace)
        name.add(title)
        key = name.value
        name.add(changedAt.map { String($0) } ?? updatedAt)
        name.add(object["content"]?.stringValue ?? "")
        name.add(object["tags"]?.text ?? "")
        version = name.value
        fields = JSONObject(Self.keys.compactMap { key in object[key].map { (key, $0) } })
        fields["last_accessed_at"] = fields["last_accessed_at"].flatMap { $0.isNull ? nil : $0 }
        fields["expires_at"] = fields["expires_at"].flatMap { $0.isNull ? nil : $0 }
        replaceUnsupportedSource()
    }

    private mutating func replaceUnsupportedSource() {
        guard let source = fields["source"]?.stringValue, !Self.sources.contains(source) else { return }
        var metadata = fields["metadata"]?.objectValue ?? JSONObject()
        metadata["original_source"] = .string(source)
        fields["metadata"] = .object(metadata)
        fields["source"] = "import"
    }

    func isExpired(at now: Int64) -> Bool {
        guard let end = fields["expires_at"]?.stringValue.flatMap(RowTime.nanoseconds) else { return false }
        return end <= now
    }

    /// Attributes the row to `agentID`, and keeps the original author in `imported_from_agent_id`.
    func restamped(by agentID: String) -> SyncRow {
        var metadata = fields["metadata"]?.objectValue ?? JSONObject()
        let author = metadata["agent_id"]
        guard author?.stringValue != agentID else { return self }
        if let author, !author.isNull { metadata["imported_from_agent_id"] = author }
        metadata["agent_id"] = .string(agentID)
        var row = self
        row.fields["metadata"] = .object(metadata)
        return row
    }
}

/// A 64-bit hash of strings that is stable across processes: FNV-1a, with a final mixing step to spread the bits.
struct Fingerprint {
    private var state: UInt64 = 0xCBF2_9CE4_8422_2325

    mutating func add(_ text: String) {
        for byte in text.utf8 { add(byte) }
        // 0xFF never occurs in UTF-8, so ("a", "bc") and ("ab", "c") hash differently.
        add(0xFF)
    }

    private mutating func add(_ byte: UInt8) { state = (state ^ UInt64(byte)) &* 0x100_0000_01B3 }

    var value: Int64 {
        var mixed = state ^ (state >> 33)
        mixed = mixed &* 0xFF51_AFD7_ED55_8CCD
        return Int64(bitPattern: mixed ^ (mixed >> 33))
    }
}
