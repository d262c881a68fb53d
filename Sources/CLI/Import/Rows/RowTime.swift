import Glibc
import TextFormats

/// Converts the RFC 3339 timestamps of rows. v0.6.3 compares them as text, and this code compares them as instants.
///
/// Every digit of the fraction is kept, because two versions of a row may differ only there.
enum RowTime {
    /// Returns the nanoseconds since 1970, or nil if the text is invalid or the time is out of range.
    static func nanoseconds(_ text: String) -> Int64? {
        guard let nanoseconds = Timestamp.parse(text), nanoseconds >= 0, nanoseconds < .max else { return nil }
        return nanoseconds
    }

    /// Formats a time, rounded down to whole seconds, in the format that v0.6.3 compares.
    static func text(nanoseconds: Int64) -> String {
        Timestamp.text(Instant(seconds: max(0, nanoseconds) / Timestamp.nanosecondsPerSecond))
    }

    static func now() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * Timestamp.nanosecondsPerSecond + Int64(time.tv_nsec)
    }
}
