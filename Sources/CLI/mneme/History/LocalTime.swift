import ArgumentParser
import Foundation
import TextFormats

/// Parses times on the command line, using the local time zone if no offset is given.
///
/// A node may be in another time zone, so it is always sent the resolved instant.
enum LocalTime {
    static let sinceHelp: ArgumentHelp =
        "Only memories created at or after this time or date (local time unless an offset is given)."
    static let untilHelp: ArgumentHelp = "Only memories created at or before this time, or by the end of this date."

    /// Parses an option's value. An empty value counts as absent, since it often comes from an unset shell variable.
    static func begin(_ text: String) throws -> String { try read(text)?.text ?? "" }
    /// Like `begin`, but also accepts a duration such as `2h`, which means that long ago.
    static func beginOrAgo(_ text: String) throws -> String {
        guard text.wholeMatch(of: #/\d+[smhd]/#) != nil else { return try begin(text) }
        return try begin(String(max(0, Int64(time(nil)) - TimeSpan.seconds(text))))
    }
    static func end(_ text: String) throws -> String { try read(text)?.endText ?? "" }

    private static func read(_ text: String) throws -> WrittenTime? {
        if text.allSatisfy(\.isWhitespace) { return nil }
        guard let time = WrittenTime(text, zone: offsetSeconds) else {
            throw ValidationError("write it as \(WrittenTime.forms)")
        }
        return time
    }

    /// Returns the UTC offset at a local time. `mktime` decides for times that a clock change makes ambiguous or skips.
    private static func offsetSeconds(wallSeconds: Int64) -> Int64 {
        var wall = time_t(wallSeconds)
        var parts = tm()
        gmtime_r(&wall, &parts)
        parts.tm_isdst = -1
        return wallSeconds - Int64(mktime(&parts))
    }
}
