/// A time as people, programs and other stores write it: the one reader for every surface and every file.
///
/// Ambiguous forms such as 01/02/2026 are refused. The reader consults neither the clock nor the machine's time zone; a
/// caller that knows the zone passes it in.
public struct WrittenTime: Hashable, Sendable {
    /// Maps a local wall-clock time, given as seconds since 1970 as if it were UTC, to its UTC offset in seconds.
    public typealias Zone = (_ wallSeconds: Int64) -> Int64

    /// What to write instead, for messages.
    public static let forms =
        "2026-12-21T15:59:42+01:00, 2026-12-21 15:59, 2026-12-21, Mon, 21 Dec 2026 15:59:42 +0100 or seconds since 1970"
    /// Longer than any form; a fraction may have any number of digits.
    public static let bytesMax = 128

    /// The instant that was named. A date without a time gives the first instant of that day.
    public let instant: Instant
    /// This equals `instant`, except that a date without a time gives the last instant of that day.
    public let end: Instant

    /// - Parameters:
    ///   - zone: for a time without an offset; Greenwich unless given.
    ///   - hasFormBlanks: a blank before the offset may have been a plus, as in a query that somebody typed.
    /// - Returns: nil for what is no time, or not one alone.
    public init?(_ text: String, zone: Zone = { _ in 0 }, hasFormBlanks: Bool = false) {
        guard text.utf8.count <= WrittenTime.bytesMax else { return nil }
        // Nearly all of them: what programs send.
        if let instant = Timestamp.instant(text) {
            (self.instant, end) = (instant, instant)
            return
        }
        var words = TimeWords(text, hasFormBlanks: hasFormBlanks)
        if let instant = words.secondsSince1970() {
            (self.instant, end) = (instant, instant)
            return
        }
        guard let parts = words.calendarTime() else { return nil }
        let midnight = Timestamp.daysSinceEpoch(year: parts.year, month: parts.month, day: parts.day) * 86_400
        func instant(_ wall: Int64, _ fraction: Int64 = 0) -> Instant {
            Instant(seconds: wall - (parts.offsetSeconds ?? zone(wall)), nanoseconds: fraction)
        }
        guard let clock = parts.clock else {
            self.instant = instant(midnight)
            end = instant(midnight + 86_400).previous
            return
        }
        self.instant = instant(midnight + clock.seconds, clock.nanoseconds)
        end = self.instant
    }

    /// The form in which it is stored and answered.
    public var text: String { Timestamp.text(instant) }
    public var endText: String { Timestamp.text(end) }
}

/// A date by the calendar, and what stood beside it.
struct CalendarTime {
    struct Clock {
        /// The seconds since midnight.
        var seconds: Int64
        var nanoseconds: Int64
    }
    var year: Int64
    var month: Int64
    var day: Int64
    var clock: Clock?
    /// East of Greenwich; nil: not said.
    var offsetSeconds: Int64?

    var isValid: Bool {
        (0...9_999).contains(year) && (1...12).contains(month) && day >= 1
            && day <= Timestamp.dayCount(year: year, month: month)
    }
}
