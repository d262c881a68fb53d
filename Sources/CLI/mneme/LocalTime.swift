import ArgumentParser
import Foundation
import TextFormats

/// Times on the command line: without an offset they are those of the user's clock.
///
/// `WrittenTime` parses them, and this code supplies the local time zone. A node may be in another zone, so it is
/// always sent the resolved instant.
enum LocalTime {
    static let sinceHelp: ArgumentHelp =
        "Created at or after this time or day; without an offset, by this machine's clock."
    static let untilHelp: ArgumentHelp = "Created at or before this time, or by the end of this day."

    /// Reads an option's value. A blank counts as absent, since it often comes from an unset shell variable.
    static func begin(_ text: String) throws -> String { try read(text)?.text ?? "" }
    static func end(_ text: String) throws -> String { try read(text)?.endText ?? "" }

    private static func read(_ text: String) throws -> WrittenTime? {
        if text.allSatisfy(\.isWhitespace) { return nil }
        guard let time = WrittenTime(text, zone: offsetSeconds) else {
            throw ValidationError("write it as \(WrittenTime.forms)")
        }
        return time
    }

    /// Where a clock is turned, a wall time that occurs twice or never is what the system takes it for.
    private static func offsetSeconds(wallSeconds: Int64) -> Int64 {
        var wall = time_t(wallSeconds)
        var parts = tm()
        gmtime_r(&wall, &parts)
        parts.tm_isdst = -1
        return wallSeconds - Int64(mktime(&parts))
    }
}
