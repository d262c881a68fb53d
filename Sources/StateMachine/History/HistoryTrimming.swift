// Applies the `Retention`: removes old changes, and drops the earlier texts that changes hold.
//
// A dropped text leaves an empty `before`, whereas a change that never had one leaves it null. Undo needs the
// difference, because only the second means that the change created the memory.

/// The changes and texts of one namespace. It is derived from the table, so it can be forgotten at any time.
struct NamespaceUsage {
    /// The cache of all namespaces is emptied when it has this many entries.
    static let cachedMax = 50_000

    var changes: Int64
    var textBytes: Int64
    /// No change of the namespace up to this number has a text. It only shortens the search.
    var searchStart: Int64 = 0
}

extension ApplyContext {
    /// Counts a new change, and enforces the limits that it may have exceeded.
    func trim(after change: Change, textBytes: Int) throws(StoreError) {
        if change.kind.isOfRecord { return try trimRecordChanges() }
        let key = Self.usageKey(change.namespace)
        namespaceUsage[key]?.changes += 1
        if textBytes > 0 {
            countText(bytes: Int64(textBytes), in: key)
            try dropExcessTexts(in: change.namespace)
            try enforceHistoryLimit()
        }
        if changeCounters?.count ?? 0 > streamChangesMax { try shortenStream() }
    }

    /// Removes a bounded number of the changes, texts and decided requests that exceed their retention.
    /// - Parameter limit: The latest time by which anything counts as due.
    /// - Returns: how many there were.
    func trimExpiredHistory(dueBy limit: Int64 = .max) throws(StoreError) -> Int {
        let expired = try ExpiredHistory(database, retention, now: logTime, textsNow: textExpiryTime, dueBy: limit)
        if let last = expired.changes.last {
            try removeFromStream(through: last)
            for number in expired.changes { try removeChange(number) }
        }
        for number in expired.texts { try dropText(ofChange: number) }
        for number in expired.requests { try remove(.pending, key: [.integer(number)]) }
        retention.textsRemovedThrough = expired.texts.last ?? retention.textsRemovedThrough
        if retention.sinceNanoseconds == 0 { retention.sinceNanoseconds = logTime }
        try put(.retention, retention.values)
        let countMax = Retention.trimmedRowsMax - expired.texts.count
        return try expired.count + shrinkHistory(toBytes: retention.limits.textBytes, countMax: countMax)
    }

    /// The time by which texts expire. The agreed time alone can be minutes old, and would spare the newest texts.
    private var textExpiryTime: Int64 {
        guard meta.has(.historyFixes) else { return logTime }
        if retention.limits.historySeconds == 0 { return .max }
        return isPlausible(cutoff: Timestamp.text(nanoseconds: entry.time)) ? max(logTime, entry.time) : logTime
    }

    /// Drops the earlier memory that a change holds. The change itself stays, for the audit log and the stream.
    /// - Parameter keepsTitle: whether watchers that have not read the change yet still get its title.
    func dropText(ofChange number: Int64, keepsTitle: Bool = false) throws(StoreError) {
        let columns = database.changeColumns(before: "length(before)")
        let found = try row("SELECT \(columns) FROM changes WHERE number = ?1", [.integer(number)]) { statement in
            (0..<Int32(Table.placedChanges.columns.count)).map(statement.value)
        }
        guard var values = found else { return }
        let other = 6
        let detail = 7
        let before = 8
        let title = 9
        let namespace = 10
        if values[detail] == .text(Change.renamed) { try removeRequestTexts(precedingRename: number) }
        var bytes: Int64 = 0
        if case .integer(let length) = values[before] {
            bytes = length
            values[before] = .blob([])
        }
        let unchanged = values
        if !keepsTitle { values[title] = .null }
        if !keepsTitle, values[2] == .integer(Int64(ChangeKind.aliased.rawValue)) { values[other] = .null }
        guard bytes > 0 || values != unchanged else { return }
        try update(.placedChanges, values)
        let key = if case .text(let name) = values[namespace] { Self.usageKey(name) } else { Self.usageKey(nil) }
        countText(bytes: -bytes, in: key)
    }

    func countText(bytes: Int64, in key: [UInt8]) {
        namespaceUsage[key]?.textBytes += bytes
        historySize?.add(bytes, to: key)
    }

    private func dropExcessTexts(in namespace: String?) throws(StoreError) {
        // The limit may have been lowered, so the work for one change is bounded.
        for _ in 0..<ChangeLimits.removalBatchSize {
            guard try usage(of: namespace).textBytes > retention.limits.textBytesPerNamespace,
                try dropOldestText(in: namespace)
            else { return }
        }
    }

    /// - Returns: false if the namespace has no text.
    func dropOldestText(in namespace: String?) throws(StoreError) -> Bool {
        let oldest = try row(
            """
            SELECT number FROM changes WHERE namespace IS ?1 AND number > ?2 AND length(before) > 0
            ORDER BY number LIMIT 1
            """, [.optional(namespace), .integer(try usage(of: namespace).searchStart)]
        ) { $0.int64(0) }
        guard let oldest else { return false }
        try dropText(ofChange: oldest, keepsTitle: true)
        namespaceUsage[Self.usageKey(namespace)]?.searchStart = oldest
        return true
    }

    /// Takes the oldest changes out of the stream. Each of their namespaces then loses its own oldest changes, if it
    /// has more than its limit.
    private func shortenStream() throws(StoreError) {
        let oldest = try rows(
            """
            SELECT number, namespace FROM changes WHERE number > \(Table.streamStartSQL) AND NOT \(Change.isOfRecordSQL)
            ORDER BY number LIMIT ?1
            """, [.count(ChangeLimits.removalBatchSize)]
        ) { (number: $0.int64(0), namespace: $0.optionalText(1)) }
        guard let last = oldest.last?.number else { return }
        evictions.changes += Int64(oldest.count)
        try removeFromStream(through: last)
        var seen = Set<[UInt8]>()
        for change in oldest where seen.insert(Self.usageKey(change.namespace)).inserted {
            let excess = try usage(of: change.namespace).changes - retention.limits.changesPerNamespace
            guard excess > 0 else { continue }
            let numbers = try rows(
                """
                SELECT number FROM changes WHERE namespace IS ?1 AND number <= ?2 AND NOT \(Change.isOfRecordSQL)
                ORDER BY number LIMIT ?3
                """, [.optional(change.namespace), .integer(last), .integer(min(excess, Int64(2 * oldest.count)))]
            ) { $0.int64(0) }
            for number in numbers { try removeChange(number) }
        }
    }

    /// Removes the oldest changes of records. They have a limit of their own, so that they displace neither the history
    /// of memories nor what a federation peer or a webhook has yet to get.
    private func trimRecordChanges() throws(StoreError) {
        guard changeCounters?.records ?? 0 > streamChangesMax else { return }
        let oldest = try rows(
            "SELECT number FROM changes WHERE id = '' AND \(Change.isOfRecordSQL) ORDER BY number LIMIT ?1",
            [.count(ChangeLimits.removalBatchSize)]
        ) { $0.int64(0) }
        for number in oldest { try removeChange(number) }
    }

    /// Moves the start of the stream, so that a consumer which has not read up to `last` detects a gap.
    private func removeFromStream(through last: Int64) throws(StoreError) {
        let count = try row(
            """
            SELECT count(*) FROM changes WHERE number > \(Table.streamStartSQL) AND number <= ?1
            AND NOT \(Change.isOfRecordSQL)
            """, [.integer(last)]
        ) { $0.int64(0) }
        guard let count, count > 0 else { return }
        changeCounters?.count -= count
        try recordTrimmed(through: last)
    }

    /// Removes a change that is no longer in the stream, and its entry's credential if no other change needs it.
    func removeChange(_ number: Int64) throws(StoreError) {
        let found = try row(
            "SELECT namespace, length(before), detail, \(Change.isOfRecordSQL) FROM changes WHERE number = ?1",
            [.integer(number)]
        ) {
            (Self.usageKey($0.optionalText(0)), $0.int64(1), $0.optionalText(2), $0.int64(3) != 0)
        }
        guard let (key, bytes, detail, isOfRecord) = found else { return }
        if detail == Change.renamed { try removeRequestTexts(precedingRename: number) }
        try noteTrimming(ofChange: number)
        try remove(.changes, key: [.integer(number)])
        if isOfRecord {
            changeCounters?.records -= 1
            try update(.recordChangesRemoved, [.integer(1), .integer(number)])
        } else {
            namespaceUsage[key]?.changes -= 1
            countText(bytes: -bytes, in: key)
        }
        let index = Change.index(ofNumber: number)
        let sibling = try row(
            "SELECT 1 FROM changes WHERE number >= ?1 AND number < ?2 LIMIT 1",
            [.integer(Change.number(index: index)), .integer(Change.number(index: index + 1))]
        ) { _ in true }
        if sibling == nil { try removeIfPresent(.entryCredentials, key: [.integer(Int64(bitPattern: index))]) }
    }

    private func usage(of namespace: String?) throws(StoreError) -> NamespaceUsage {
        let key = Self.usageKey(namespace)
        if let cached = namespaceUsage[key] { return cached }
        let usage =
            try row(
                "SELECT count(*), sum(length(before)) FROM changes WHERE namespace IS ?1 AND NOT \(Change.isOfRecordSQL)",
                [.optional(namespace)]
            ) {
                NamespaceUsage(changes: $0.int64(0), textBytes: $0.int64(1))
            } ?? NamespaceUsage(changes: 0, textBytes: 0)
        if namespaceUsage.count >= NamespaceUsage.cachedMax { namespaceUsage = [:] }
        namespaceUsage[key] = usage
        return usage
    }

    /// Namespaces are compared by bytes, as SQLite does. Changes without one share a key that is not valid UTF-8.
    static func usageKey(_ namespace: String?) -> [UInt8] { namespace.map { Array($0.utf8) } ?? [0xFF] }
}
