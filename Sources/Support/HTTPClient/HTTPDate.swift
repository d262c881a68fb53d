import Foundation

/// The date format of HTTP headers (RFC 9110 §5.6.7).
package enum HTTPDate {
    /// Parses a date such as `Sun, 06 Nov 1994 08:49:37 GMT` into Unix seconds.
    package static func seconds(_ date: String) -> Int? {
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        let words = date.split { $0 == " " || $0 == ":" }
        let numbers = words.compactMap { UInt16($0).map(Int32.init) }
        guard words.count == 8, numbers.count == 5, let month = months.firstIndex(of: String(words[2])) else {
            return nil
        }
        var parts = tm()
        parts.tm_mday = numbers[0]
        parts.tm_mon = Int32(month)
        parts.tm_year = numbers[1] - 1_900
        parts.tm_hour = numbers[2]
        parts.tm_min = numbers[3]
        parts.tm_sec = numbers[4]
        return timegm(&parts)
    }
}
