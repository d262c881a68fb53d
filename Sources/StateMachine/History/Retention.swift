// How long the store keeps its history, from feature level 9 on.
//
// The newest `Capacity.streamChanges` changes are kept without a gap, for the consumers of the stream. Older changes,
// and all earlier texts, count against limits of their own namespace, so that no writer can displace the history of
// another namespace. `HistorySize.swift` adds a limit on all texts together.

/// The replicated limits on history and on the audit log.
public struct Retention: Hashable, Sendable {
    /// How long a text is kept after it was replaced or deleted.
    public var historySeconds: Int64 = 7 * 86_400
    /// How long changes and decided approval requests are kept. A change that still has a text is kept longer.
    public var auditSeconds: Int64 = 30 * 86_400
    /// The total size of the earlier texts of one namespace.
    public var textBytesPerNamespace: Int64 = 64 << 20
    /// How many changes of a namespace stay in the audit log after newer ones have displaced them from the stream.
    public var changesPerNamespace: Int64 = 10_000
    /// The value of `textBytes`, or nil for its default.
    package var chosenTextBytes: Int64?

    /// The total size of all earlier texts. The default leaves room for a raised limit per namespace.
    public var textBytes: Int64 {
        chosenTextBytes ?? min(max(1 << 30, 16 * textBytesPerNamespace), Self.unlimitedBytes)
    }

    /// The highest value of a size limit.
    public static let unlimitedBytes: Int64 = 1 << 50
    /// A command that trims fewer rows than this has left none.
    public static let trimmedRowsMax = 1_000
}

/// The row of `retention`.
package struct RetentionState {
    package var limits = Retention()
    /// No change up to this number has a text any more.
    var textsRemovedThrough: Int64 = 0
    /// The time at which history was first trimmed, or 0. Earlier builds kept decided approval requests forever, so
    /// their age counts from this time at the earliest.
    package var sinceNanoseconds: Int64 = 0

    init() {}

    package init(_ database: Database) throws(StoreError) {
        guard database.has(.history) else { return }
        if database.has(.historyFixes) {
            limits.chosenTextBytes = try database.row("SELECT text_bytes FROM history_limit", []) { $0.int64(0) }
        }
        let stored = try database.row("SELECT * FROM retention", []) { statement in (1...6).map(statement.int64) }
        guard let stored else { return }
        limits.historySeconds = stored[0]
        limits.auditSeconds = stored[1]
        limits.textBytesPerNamespace = stored[2]
        limits.changesPerNamespace = stored[3]
        textsRemovedThrough = stored[4]
        sinceNanoseconds = stored[5]
    }

    var values: [Value] {
        [
            1, limits.historySeconds, limits.auditSeconds, limits.textBytesPerNamespace, limits.changesPerNamespace,
            textsRemovedThrough, sinceNanoseconds,
        ].map { .integer($0) }
    }
}

/// The next rows that have outlived their retention, each list oldest first.
package struct ExpiredHistory {
    static let rowsMax = Retention.trimmedRowsMax

    var changes: [Int64]
    var texts: [Int64]
    var requests: [Int64]

    package var count: Int { changes.count + texts.count + requests.count }

    /// - Parameter limit: The latest time by which anything is due. Only `now` and `textsNow` tell which dates are wrong.
    package init(
        _ database: Database, _ state: RetentionState, now: Int64, textsNow: Int64, dueBy limit: Int64
    ) throws(StoreError) {
        func oldChanges(after number: Int64, seconds: Int64, now: Int64) throws(StoreError) -> [Int64] {
            let cutoff = Timestamp.adding(seconds: -seconds, to: seconds == 0 ? now : min(now, limit))
            let page = try database.rows(
                "SELECT number, at FROM changes WHERE number > ?1 ORDER BY number LIMIT ?2",
                [.integer(number), .count(Self.rowsMax)]
            ) { (number: $0.int64(0), at: $0.int64(1)) }
            // A change that a wrong clock dated in the future expires together with the next one.
            let leading = page.prefix {
                $0.at <= cutoff || Timestamp.difference($0.at, now) > AgreedTime.aheadNanosecondsMax
            }
            return leading.prefix(leading.lastIndex { $0.at <= cutoff }.map { $0 + 1 } ?? 0).map(\.number)
        }
        let limits = state.limits
        changes = try oldChanges(after: 0, seconds: max(limits.auditSeconds, limits.historySeconds), now: now)
        texts = try oldChanges(after: state.textsRemovedThrough, seconds: limits.historySeconds, now: textsNow)
        let cutoff = Timestamp.adding(seconds: -limits.auditSeconds, to: min(now, limit))
        requests = try database.rows(
            "SELECT number FROM pending WHERE status <> 'pending' AND decided_at < ?1 ORDER BY decided_at, number LIMIT ?2",
            [
                .text(Timestamp.text(nanoseconds: cutoff)),
                .count(state.sinceNanoseconds != 0 && state.sinceNanoseconds < cutoff ? Self.rowsMax : 0),
            ]
        ) { $0.int64(0) }
    }
}
