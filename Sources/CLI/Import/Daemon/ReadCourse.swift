/// How far the rows of one side were read, by the times they bear.
///
/// Time stamps only save work, because a row can arrive with an old one: from a slow clock, an import or a third store.
/// Each pass therefore rereads the newest seconds and distrusts future times, and now and then everything is reread.
/// This position is not saved; the ledger records what was exchanged.
struct ReadCourse: Sendable {
    private static let overlapNanoseconds: Int64 = 10 * 1_000_000_000
    /// Reading everything takes at most one part in so many of the time.
    private static let wholeShare = 20

    /// Everything is read again no sooner than this.
    let wholePause: Duration
    private var through: Int64?
    private var wholeAt: ContinuousClock.Instant?

    init(wholePause: Duration) { self.wholePause = wholePause }

    struct Reading: Sendable {
        fileprivate let isWhole: Bool
        fileprivate let began: ContinuousClock.Instant
        fileprivate var newest: Int64?
        /// The time to read from, or nil to read everything.
        let since: String?

        mutating func saw(_ rows: [SharedRow]) {
            for time in rows.compactMap(\.changedAt) { newest = max(newest ?? time, time) }
        }
    }

    /// - Parameter earliest: the earliest time stamp of rows known to have arrived late, or `max` if there are none.
    func begin(earliest: Int64 = .max) -> Reading {
        let began = ContinuousClock.now
        let isWhole = wholeAt.map { began >= $0 } ?? true
        let from = isWhole ? nil : through.map { min($0, earliest) }
        return Reading(
            isWhole: isWhole, began: began, newest: through,
            since: from.map { RowTime.text(nanoseconds: $0 - Self.overlapNanoseconds) })
    }

    mutating func end(_ reading: Reading) {
        if let newest = reading.newest { through = min(newest, RowTime.now()) }
        guard reading.isWhole else { return }
        let end = ContinuousClock.now
        wholeAt = end + max(wholePause, (end - reading.began) * Self.wholeShare)
    }
}
