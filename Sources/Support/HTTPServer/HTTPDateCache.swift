import CMnemeHTTPDate
import Glibc

/// Caches the `Date` header (RFC 9110, section 5.6.7), and reformats it once a second.
struct HTTPDateCache {
    private static let dateBytesMax = 64

    private var second = Int.min
    private var cached = ""

    /// Returns the complete header line, including CRLF.
    mutating func line(at now: Int = time(nil)) -> String {
        guard second != now else { return cached }
        let date = String(unsafeUninitializedCapacity: Self.dateBytesMax) { buffer in
            buffer.withMemoryRebound(to: CChar.self) { mneme_http_date_format(now, $0.baseAddress, $0.count) }
        }
        second = now
        cached = "Date: \(date)\r\n"
        return cached
    }
}
