import Glibc

/// Caches the `Date` header (RFC 9110, section 5.6.7), and reformats it once a second.
struct HTTPDateCache {
    private var second = Int.min
    private var cached = ""

    /// Returns the complete header line, including CRLF.
    mutating func line() -> String {
        let now = time(nil)
        if second != now {
            second = now
            cached = "Date: \(Self.text(secondsSinceEpoch: now))\r\n"
        }
        return cached
    }

    static func text(secondsSinceEpoch seconds: Int) -> String {
        var instant: time_t = seconds
        var parts = tm()
        gmtime_r(&instant, &parts)
        let days = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let clock = [parts.tm_hour, parts.tm_min, parts.tm_sec].map(twoDigits).joined(separator: ":")
        let day = "\(days[Int(parts.tm_wday)]), \(twoDigits(parts.tm_mday)) \(months[Int(parts.tm_mon)])"
        return "\(day) \(Int(parts.tm_year) + 1900) \(clock) GMT"
    }

    private static func twoDigits(_ value: Int32) -> String { value < 10 ? "0\(value)" : "\(value)" }
}
