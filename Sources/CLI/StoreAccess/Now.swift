import Foundation
import TextFormats

/// The wall-clock time.
package enum Now {
    package static var seconds: Int64 { Int64(Date().timeIntervalSince1970) }
    package static var text: String { Timestamp.text(nanoseconds: Int64(Date().timeIntervalSince1970 * 1e6) * 1_000) }
    /// The time in the format used in file names: `2026-03-09T101500Z`.
    package static var stamp: String { text.prefix(19).filter { $0 != ":" } + "Z" }
}
