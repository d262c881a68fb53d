import Glibc
import TextFormats

/// The times of rows, as v0.6.3 writes them: RFC 3339, compared as text there and as instants here.
///
/// Every digit of the fraction is kept, because two versions of a row may differ only there.
enum RowTime {
    /// - Returns: nanoseconds since 1970; nil for a text that is no such time, or far from all that clocks show.
    static func nanoseconds(_ text: String) -> Int64? {
        guard let nanoseconds = Timestamp.parse(text), nanoseconds >= 0, nanoseconds < .max else { return nil }
        return nanoseconds
    }

    /// Whole seconds, rounded down, in the form that v0.6.3 compares.
    static func text(nanoseconds: Int64) -> String {
        Timestamp.text(Instant(seconds: max(0, nanoseconds) / Timestamp.nanosecondsPerSecond))
    }

    static func now() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * Timestamp.nanosecondsPerSecond + Int64(time.tv_nsec)
    }
}
