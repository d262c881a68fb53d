/// An in-memory table of the fields that recall filters on, for every row. Filters must be applied during the index
/// searches, and querying SQLite for each candidate would cost more than the search itself.
///
/// The directory packs these fields by row number, and links each row to its neighbours in the namespace. It is lossy
/// (times are truncated to seconds, and tags form a Bloom filter), so it may pass a row that SQL rejects; SQL or an
/// image checks every returned row. It must never reject a row that SQL would pass.
struct RowDirectory {
    struct Packed: RowValue {
        static let vacant = Packed()
        var isVacant: Bool { namespace == 0 }

        /// The namespace's number, or 0 if the row does not exist.
        var namespace: UInt32 = 0
        var tier: UInt8 = 0
        /// `scope` and, in the lowest bit, `isPlainNote`. Sharing a byte keeps a row within 64 bytes.
        fileprivate var scopeAndKind: UInt8 = 0
        /// The row's token count in the full-text index; 0 if it is unknown or does not fit in this field.
        fileprivate var words: UInt16 = 0
        var scoreBound = ScoreUpperBound()
        /// `created` and `expires` are `SortableTime` values. They are `unknown` if the text is not a timestamp or the
        /// row never expires.
        var created: UInt64 = RowDirectory.unknown
        var expires: UInt64 = RowDirectory.unknown
        /// A Bloom filter of the row's tags, with three bits per tag.
        var tagBits: UInt64 = 0
        var version: UInt64 = 0
        /// The adjacent rows of the same namespace in row order; 0 if there is none.
        var previous: Int64 = 0
        var next: Int64 = 0

        var scope: UInt8 { scopeAndKind >> 1 }
        /// Whether `ConversationTurns.isPlainNote` is known to hold for the content.
        var isPlainNote: Bool { scopeAndKind & 1 == 1 }

        /// The row's token count, or nil if it must be read from the full-text index.
        var length: Int? { words == 0 ? nil : Int(words) }
    }
    static let unknown = UInt64.max
    private var rows = RowChunks<Packed>()
    var namespaces = NamespaceTable()
    var count: Int { rows.count }
    /// The rows that `hideAll` has left, or nil if none is hidden.
    private(set) var shownRows: [Int64]?
    private var shownMarks = RowChunks<UInt32>()

    /// Returns a row's packed fields, or nil if the row does not exist.
    func packed(_ row: Int64) -> Packed? { rows[row].map { masked(row, $0) } }

    /// An upper bound on the row numbers in use.
    var rowLast: Int64 { rows.rowLast }

    /// Calls `body` for every row, in ascending order.
    func eachRow(_ body: (Int64, Packed) -> Void) { rows.each { body($0, masked($0, $1)) } }

    private func masked(_ row: Int64, _ packed: Packed) -> Packed {
        guard shownRows != nil, shownMarks[row] == nil else { return packed }
        var hidden = packed
        hidden.expires = 0
        return hidden
    }

    /// Calls `body` for every row of a namespace, from the last to the first.
    func eachRow(ofNamespace number: UInt32, _ body: (Int64, Packed) -> Void) {
        var row = namespaces[number].last
        while row != 0, let packed = packed(row) {
            body(row, packed)
            row = packed.previous
        }
    }

    // MARK: changes

    /// - Parameters:
    ///   - namespace: the number of the row's namespace, if the caller knows it.
    ///   - words: the row's token count, likewise.
    mutating func write(_ row: Int64, _ info: RowAttributes, namespace: UInt32? = nil, words: UInt32? = nil) {
        guard row >= 0 else { return }
        let old = packed(row)
        var packed = Packed()
        packed.namespace = namespace ?? namespaces.add(info.namespace)
        packed.tier = info.tier.rawValue
        packed.scopeAndKind = info.scope << 1 | (info.isPlainNote ? 1 : 0)
        packed.created = info.created ?? RowDirectory.unknown
        packed.expires = info.expires ?? RowDirectory.unknown
        packed.tagBits = info.tags.reduce(0) { $0 | RowDirectory.tagBits($1) }
        packed.version = info.version
        packed.scoreBound = info.scoreBound
        // Keep the token count. A change of the text is reported separately, through `measure`.
        packed.words = words.map { UInt16(exactly: $0) ?? 0 } ?? old?.words ?? 0
        if let old, old.namespace == packed.namespace {
            packed.previous = old.previous
            packed.next = old.next
            set(row, packed)
            return
        }
        if old != nil { unlink(row) }
        link(row, packed)
    }

    mutating func touch(_ row: Int64, _ columns: TouchedColumns, confidence: Double) {
        guard var packed = packed(row) else { return }
        packed.scoreBound = ScoreUpperBound(
            priority: columns.priority, accessCount: columns.accessCount, confidence: confidence,
            updated: Timestamp.instant(columns.updatedAt))
        packed.tier = columns.tier.rawValue
        packed.expires = columns.expiresAt.flatMap(SortableTime.pack) ?? RowDirectory.unknown
        packed.version = columns.version
        set(row, packed)
    }

    mutating func record(_ access: CountedAccess, of row: Int64) {
        change(row) {
            $0.scoreBound.setWeights(
                priority: access.priority, accessCount: access.count, confidence: access.confidence)
        }
    }

    /// Records a row's token count.
    /// - Parameter words: 0 if the count is unknown.
    mutating func measure(_ row: Int64, words: Int) { change(row) { $0.words = UInt16(exactly: words) ?? 0 } }

    /// Makes the filters of queries reject all other rows. Use it only on the copy of the directory that one query holds.
    mutating func hideAll(but shown: [Int64]) {
        shownRows = shown
        shownMarks = RowChunks()
        for row in shown { shownMarks.set(row, 1) }
    }

    mutating func remove(_ row: Int64) {
        guard packed(row) != nil else { return }
        unlink(row)
        set(row, Packed())
    }

    static func tagBits(_ tag: String) -> UInt64 {
        // FNV-1a gives the same bits on every node and in every process, although nothing relies on that.
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        for byte in ComposedText.of(tag).utf8 { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
        // Mix the hash, because the last bytes barely affect FNV's high bits and tags often differ only at the end.
        hash = (hash ^ (hash >> 32)) &* 0x9e37_79b9_7f4a_7c15
        var bits: UInt64 = 0
        for shift: UInt64 in [46, 52, 58] { bits |= 1 << ((hash >> shift) & 63) }
        return bits
    }

    private mutating func set(_ row: Int64, _ packed: Packed) { rows.set(row, packed) }

    // MARK: neighbours

    /// Inserts a row into its namespace's linked list. The search starts at the end, because rows arrive in ascending
    /// order unless they have changed namespace.
    private mutating func link(_ row: Int64, _ unlinked: Packed) {
        var packed = unlinked
        var after: Int64 = 0
        var entry = namespaces[packed.namespace]
        var before = entry.last
        var steps = 0
        while before > row, steps < RowDirectory.linkStepsMax, let other = self.packed(before) {
            after = before
            before = other.previous
            steps += 1
        }
        packed.previous = before
        packed.next = after
        set(row, packed)
        if before != 0 { change(before) { $0.next = row } }
        if after != 0 { change(after) { $0.previous = row } }
        entry.rows += 1
        if after == 0 { entry.last = row }
        namespaces[packed.namespace] = entry
    }

    /// Limits the search for a moved row's position. The row is inserted where the search stops, which is acceptable
    /// because neighbours are only a ranking hint.
    private static let linkStepsMax = 1_000

    private mutating func unlink(_ row: Int64) {
        guard let packed = packed(row) else { return }
        if packed.previous != 0 { change(packed.previous) { $0.next = packed.next } }
        if packed.next != 0 { change(packed.next) { $0.previous = packed.previous } }
        namespaces[packed.namespace].rows -= 1
        if namespaces[packed.namespace].last == row { namespaces[packed.namespace].last = packed.previous }
        if namespaces[packed.namespace].rows == 0 { namespaces.remove(packed.namespace) }
    }

    private mutating func change(_ row: Int64, _ body: (inout Packed) -> Void) {
        guard var packed = packed(row) else { return }
        body(&packed)
        set(row, packed)
    }
}
