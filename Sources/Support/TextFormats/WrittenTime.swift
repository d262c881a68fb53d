/// A time parsed from one of the common formats that people, programs and other stores use. Every interface and file
/// reader parses times with it.
///
/// Ambiguous formats such as 01/02/2026 are rejected. The parser reads neither the clock nor the machine's time zone; a
/// caller that knows the zone passes it in.
public struct WrittenTime: Hashable, Sendable {
    /// Maps a local wall-clock time, given as seconds since 1970 as if it were UTC, to its UTC offset in seconds.
    public typealias Zone = (_ wallSeconds: Int64) -> Int64

    /// Examples of the accepted formats, for error messages.
    public static let forms =
        "2026-12-21T15:59:42+01:00, 2026-12-21 15:59, 2026-12-21, Mon, 21 Dec 2026 15:59:42 +0100 or seconds since 1970"
    /// The input size limit. It is generous, because a fraction of a second may have any number of digits.
    public static let bytesMax = 128

    /// The parsed instant. A date without a time gives the first instant of that day.
    public let instant: Instant
    /// This equals `instant`, except that a date without a time gives the last instant of that day.
    public let end: Instant

    /// Parses a time.
    /// - Parameters:
    ///   - zone: The zone for a time without an offset. The default is UTC.
    ///   - spaceMayBePlus: Whether a space before the offset may stand for a plus, as in an unescaped URL query.
    /// - Returns: Nil if the text is not a time, or is ambiguous.
    public init?(_ text: String, zone: Zone = { _ in 0 }, spaceMayBePlus: Bool = false) {
        guard text.utf8.count <= WrittenTime.bytesMax else { return nil }
        // Fast path: programs nearly always send RFC 3339.
        if let instant = Timestamp.instant(text) {
            self.instant = instant
            end = instant
            return
        }
        var words = TimestampScanner(text, spaceMayBePlus: spaceMayBePlus)
        if let instant = words.secondsSince1970() {
            self.instant = instant
            end = instant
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

    /// The instant in the form used for storage and responses.
    public var text: String { Timestamp.text(instant) }
    public var endText: String { Timestamp.text(end) }
}

/// A calendar date with an optional time of day and UTC offset.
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
    /// The offset east of UTC, or nil if the text gave none.
    var offsetSeconds: Int64?

    var isValid: Bool {
        (0...9_999).contains(year) && (1...12).contains(month) && day >= 1
            && day <= Timestamp.dayCount(year: year, month: month)
    }
}
