/// What a touch reads of a memory's row.
struct TouchTarget {
    var row: Int64
    var columns: TouchedColumns
    var confidence: Double
    var namespace: String
}

extension TouchTarget {
    init(row: Int64, _ memory: Memory) {
        let columns = TouchedColumns(
            tier: memory.tier, priority: Int64(memory.priority), accessCount: Int64(memory.accessCount),
            version: memory.version, updatedAt: memory.updatedAt, lastAccessedAt: "", expiresAt: memory.expiresAt)
        self.init(row: row, columns: columns, confidence: memory.confidence, namespace: memory.namespace)
    }
}

/// The writer's copy of the `TouchTarget` of recently written or touched memories. Without it, every node would search
/// two B-trees for each hit of a recall.
///
/// Invariant: an entry equals what the writer's connection would read. Every write of a row sets or removes its entry,
/// a writer does not outlive a rollback, and no savepoint encloses a write of a memory.
struct TouchTargets {
    /// With this many entries, the dictionary takes 22 MB.
    private static let countMax = 190_000
    /// Each entry may have its own copy of a long namespace.
    private static let namespaceBytesMax = 8 << 20

    /// 128 bits of the process's secret hash, so that no two ids have the same key.
    private struct Key: Hashable {
        let first: Int
        let second: Int

        init(_ id: String) {
            var hasher = Hasher()
            id.withRawBytes { hasher.combine(bytes: $0) }
            first = hasher.finalize()
            hasher.combine(UInt8.max)
            second = hasher.finalize()
        }

        // swift-format-ignore: NoLeadingUnderscores
        /// The dictionary would otherwise hash the hash again.
        func _rawHashValue(seed: Int) -> Int { first ^ seed }
    }

    /// Times are in nanoseconds, because each text would need an allocation.
    private struct Entry {
        let namespace: String
        let row: Int64
        let version: UInt64
        let confidence: Double
        let updatedAt: Int64
        let expiresAt: Int64?
        let tier: Tier
        let priority: Int8
        var accessCount: Int32

        /// Returns nil if a value would not come back exactly.
        init?(_ target: TouchTarget) {
            let columns = target.columns
            expiresAt = columns.expiresAt.flatMap(Self.exactTime)
            guard let updatedAt = Self.exactTime(columns.updatedAt), expiresAt != nil || columns.expiresAt == nil,
                let priority = Int8(exactly: columns.priority), let accessCount = Int32(exactly: columns.accessCount)
            else { return nil }
            namespace = target.namespace
            row = target.row
            version = columns.version
            confidence = target.confidence
            tier = columns.tier
            self.updatedAt = updatedAt
            self.priority = priority
            self.accessCount = accessCount
        }

        private static func exactTime(_ text: String) -> Int64? {
            Timestamp.parse(text).flatMap { Timestamp.text(nanoseconds: $0).hasSameBytes(as: text) ? $0 : nil }
        }

        var target: TouchTarget {
            let columns = TouchedColumns(
                tier: tier, priority: Int64(priority), accessCount: Int64(accessCount), version: version,
                updatedAt: Timestamp.text(nanoseconds: updatedAt), lastAccessedAt: "",
                expiresAt: expiresAt.map { Timestamp.text(nanoseconds: $0) })
            return TouchTarget(row: row, columns: columns, confidence: confidence, namespace: namespace)
        }
    }

    private var entries: [Key: Entry] = [:]
    private var namespaceBytes = 0

    subscript(id: String) -> TouchTarget? {
        get { entries[Key(id)]?.target }
        set {
            let key = Key(id)
            namespaceBytes -= entries.removeValue(forKey: key)?.namespace.utf8.count ?? 0
            guard let entry = newValue.flatMap(Entry.init) else { return }
            if entries.count >= Self.countMax || namespaceBytes >= Self.namespaceBytesMax {
                entries.removeAll(keepingCapacity: true)
                namespaceBytes = 0
            }
            entries[key] = entry
            namespaceBytes += entry.namespace.utf8.count
        }
    }

    mutating func setAccessCount(_ count: Int64, of id: String) {
        entries[Key(id)]?.accessCount = Int32(clamping: count)
    }
}
