import CMnemeHTTPDate

/// The date format of HTTP headers (RFC 9110 §5.6.7).
package enum HTTPDate {
    /// Parses a date such as `Sun, 06 Nov 1994 08:49:37 GMT` into Unix seconds.
    package static func seconds(_ date: String) -> Int? {
        var seconds = 0
        return mneme_http_date_parse(date, &seconds) ? seconds : nil
    }
}
