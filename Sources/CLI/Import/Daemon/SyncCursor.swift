/// The timestamp up to which one side's rows have been read.
///
/// The cursor is only an optimization, because a row can arrive with an old timestamp from a slow clock, an import or a
/// third store. Each pass therefore rereads the last few seconds, the cursor never moves into the future, and a
/// periodic full pass rereads everything. The cursor is not persisted; `SyncLedger` records which rows were exchanged.
struct SyncCursor: Sendable {
    private static let overlapNanoseconds: Int64 = 10 * 1_000_000_000
    /// The pause after a full pass is at least this multiple of its duration, which bounds the load from full passes.
    private static let fullPassPauseFactor = 20

    /// The minimum pause between two full passes.
    let fullPassInterval: Duration
    private var through: Int64?
    private var nextFullPassAt: ContinuousClock.Instant?

    init(fullPassInterval: Duration) { self.fullPassInterval = fullPassInterval }

    struct Pass: Sendable {
        fileprivate let isFull: Bool
        fileprivate let began: ContinuousClock.Instant
        fileprivate var newest: Int64?
        /// The time to read from, or nil to read everything.
        let since: String?

        mutating func observe(_ rows: [SyncRow]) {
            for time in rows.compactMap(\.changedAt) { newest = max(newest ?? time, time) }
        }
    }

    /// Starts a pass.
    /// - Parameter earliest: The earliest timestamp of rows known to have arrived late, or `max` if there are none.
    func begin(earliest: Int64 = .max) -> Pass {
        let began = ContinuousClock.now
        let isWhole = nextFullPassAt.map { began >= $0 } ?? true
        let from = isWhole ? nil : through.map { min($0, earliest) }
        return Pass(
            isFull: isWhole, began: began, newest: through,
            since: from.map { RowTime.text(nanoseconds: $0 - Self.overlapNanoseconds) })
    }

    mutating func end(_ pass: Pass) {
        if let newest = pass.newest { through = min(newest, RowTime.now()) }
        guard pass.isFull else { return }
        let end = ContinuousClock.now
        nextFullPassAt = end + max(fullPassInterval, (end - pass.began) * Self.fullPassPauseFactor)
    }
}
