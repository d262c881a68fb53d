/// Formats and parses RFC 3339 timestamps in the exact form of ai-memory v0.6.3: `+00:00`, and 0, 3, 6 or 9 fractional
/// digits.
///
/// Dates use the proleptic Gregorian calendar; `WrittenTime` parses other formats. The state machine depends on this
/// code, so it must not read a clock or locale, and its parsing must never change, or replicas would diverge.
public enum Timestamp {
    public static let nanosecondsPerSecond: Int64 = 1_000_000_000
    private static let textBytesMax = 35

    /// Formats a time with the offset `+00:00` and the fewest of 0, 3, 6 or 9 fractional digits that are exact.
    /// - Parameter nanoseconds: The time since 1970-01-01T00:00:00Z.
    public static func text(nanoseconds: Int64) -> String {
        let (seconds, fraction) = floorDivided(nanoseconds, by: nanosecondsPerSecond)
        return text(Instant(seconds: seconds, nanoseconds: fraction))
    }

    /// Formats an instant in the stored form, whose bytewise order is chronological.
    public static func text(_ instant: Instant) -> String {
        let fraction = instant.nanoseconds
        let (days, secondOfDay) = floorDivided(instant.seconds, by: 86_400)
        let date = civil(daysSinceEpoch: days)
        return String(unsafeUninitializedCapacity: textBytesMax) { buffer in
            var printer = Printer(buffer)
            printer.digits(date.year, count: 4)
            printer.digits(date.month, count: 2, after: "-")
            printer.digits(date.day, count: 2, after: "-")
            printer.digits(secondOfDay / 3_600, count: 2, after: "T")
            printer.digits(secondOfDay / 60 % 60, count: 2, after: ":")
            printer.digits(secondOfDay % 60, count: 2, after: ":")
            if fraction % 1_000 != 0 {
                printer.digits(fraction, count: 9, after: ".")
            } else if fraction % 1_000_000 != 0 {
                printer.digits(fraction / 1_000, count: 6, after: ".")
            } else if fraction != 0 {
                printer.digits(fraction / 1_000_000, count: 3, after: ".")
            }
            printer.digits(0, count: 2, after: "+")
            printer.digits(0, count: 2, after: ":")
            return printer.position
        }
    }

    /// Parses a full date, then `T`, `t` or a space, `HH:MM:SS[.digits]`, and `Z`, `z` or `±HH:MM`. A leap second
    /// (`:60`) counts as the first second of the next minute. Digits beyond the ninth are ignored.
    /// - Returns: Nanoseconds since 1970, clamped to the range of `Int64` for valid dates outside 1677…2262. Nil if the
    ///   text is not RFC 3339.
    public static func parse(_ text: String) -> Int64? {
        guard let instant = instant(text) else { return nil }
        let (scaled, overflow) = instant.seconds.multipliedReportingOverflow(by: nanosecondsPerSecond)
        if overflow { return instant.seconds < 0 ? .min : .max }
        let (sum, carried) = scaled.addingReportingOverflow(instant.nanoseconds)
        return carried ? .max : sum
    }

    /// Converts a timestamp to the stored form. Returns nil if the text is not RFC 3339.
    public static func normalized(_ text: String) -> String? { instant(text).map { self.text($0) } }

    /// Parses the same syntax as `parse`, without clamping to the range of `Int64` nanoseconds.
    public static func instant(_ text: String) -> Instant? {
        var text = text
        return text.withUTF8 { instant(bytes: UnsafeRawBufferPointer($0)) }
    }

    /// Like `instant(_:)`, for UTF-8.
    public static func instant(bytes: UnsafeRawBufferPointer) -> Instant? {
        var scanner = Scanner(bytes)
        guard let year = scanner.digits(4), scanner.take("-"), let month = scanner.digits(2), scanner.take("-"),
            let day = scanner.digits(2), scanner.takeSeparator(), let hour = scanner.digits(2), scanner.take(":"),
            let minute = scanner.digits(2), scanner.take(":"), let second = scanner.digits(2)
        else { return nil }
        guard (1...12).contains(month), day >= 1, day <= dayCount(year: year, month: month), hour <= 23, minute <= 59,
            second <= 60
        else { return nil }
        var fraction: Int64 = 0
        if scanner.take(".") {
            guard let digits = scanner.fraction() else { return nil }
            fraction = digits
        }
        guard let offset = scanner.offsetSeconds(), scanner.isAtEnd else { return nil }
        let days = daysSinceEpoch(year: year, month: month, day: day)
        let seconds = days * 86_400 + hour * 3_600 + minute * 60 + second - offset
        return Instant(seconds: seconds, nanoseconds: fraction)
    }

    /// Returns the Julian day number, which is used to compute ages. Returns nil if the text is not RFC 3339.
    public static func julianDay(_ text: String) -> Double? {
        guard let nanoseconds = parse(text) else { return nil }
        return 2_440_587.5 + Double(nanoseconds) / (86_400 * Double(nanosecondsPerSecond))
    }

    /// Returns `nanoseconds + seconds`, saturating at the limits of `Int64`.
    public static func adding(seconds: Int64, to nanoseconds: Int64) -> Int64 {
        let (scaled, overflow) = seconds.multipliedReportingOverflow(by: nanosecondsPerSecond)
        if overflow { return seconds < 0 ? .min : .max }
        let (sum, carried) = nanoseconds.addingReportingOverflow(scaled)
        return carried ? (seconds < 0 ? .min : .max) : sum
    }

    // MARK: Calendar

    /// Converts a calendar date to days since 1970. See H. Hinnant, "chrono-Compatible Low-Level Date Algorithms".
    public static func daysSinceEpoch(year: Int64, month: Int64, day: Int64) -> Int64 {
        let shifted = month <= 2 ? year - 1 : year
        let era = floorDivided(shifted, by: 400).quotient
        let yearOfEra = shifted - era * 400
        let monthFromMarch = (month + 9) % 12
        let dayOfYear = (153 * monthFromMarch + 2) / 5 + day - 1
        let dayOfEra = yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
        return era * 146_097 + dayOfEra - 719_468
    }

    static func civil(daysSinceEpoch: Int64) -> (year: Int64, month: Int64, day: Int64) {
        let shifted = daysSinceEpoch + 719_468
        let (era, dayOfEra) = floorDivided(shifted, by: 146_097)
        let leapCorrected = dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096
        let yearOfEra = leapCorrected / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        let day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        let month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        let year = yearOfEra + era * 400 + (month <= 2 ? 1 : 0)
        return (year, month, day)
    }

    static func dayCount(year: Int64, month: Int64) -> Int64 {
        switch month {
        case 2: (year % 4 == 0 && year % 100 != 0) || year % 400 == 0 ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    private static func floorDivided(_ value: Int64, by divisor: Int64) -> (quotient: Int64, remainder: Int64) {
        let (quotient, remainder) = value.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? (quotient - 1, remainder + divisor) : (quotient, remainder)
    }
}

/// A point in time in the years 0 to 9999, the range that RFC 3339 can express.
public struct Instant: Hashable, Comparable, Sendable {
    /// The seconds since 1970-01-01T00:00:00Z.
    public private(set) var seconds: Int64
    /// The fraction of the second, from 0 to 999,999,999.
    public private(set) var nanoseconds: Int64

    private static let first = Timestamp.daysSinceEpoch(year: 0, month: 1, day: 1) * 86_400
    private static let last = Timestamp.daysSinceEpoch(year: 10_000, month: 1, day: 1) * 86_400 - 1

    /// Creates an instant, clamped to the supported range. A zone offset can push a time outside the first or last
    /// year.
    public init(seconds: Int64, nanoseconds: Int64 = 0) {
        self.seconds = min(max(seconds, Instant.first), Instant.last)
        self.nanoseconds = seconds < Instant.first ? 0 : seconds > Instant.last ? 999_999_999 : nanoseconds
    }

    public static func < (left: Instant, right: Instant) -> Bool {
        (left.seconds, left.nanoseconds) < (right.seconds, right.nanoseconds)
    }

    /// The instant one nanosecond earlier.
    public var previous: Instant {
        nanoseconds > 0
            ? Instant(seconds: seconds, nanoseconds: nanoseconds - 1)
            : Instant(seconds: seconds - 1, nanoseconds: Timestamp.nanosecondsPerSecond - 1)
    }
}

private struct Printer {
    private let bytes: UnsafeMutableBufferPointer<UInt8>
    private(set) var position = 0
    init(_ bytes: UnsafeMutableBufferPointer<UInt8>) { self.bytes = bytes }

    mutating func digits(_ value: Int64, count: Int, after separator: Unicode.Scalar? = nil) {
        if let separator {
            bytes[position] = UInt8(ascii: separator)
            position += 1
        }
        var rest = value
        for offset in (0..<count).reversed() {
            bytes[position + offset] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        position += count
    }
}

private struct Scanner {
    let bytes: UnsafeRawBufferPointer
    var position = 0
    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    var isAtEnd: Bool { position == bytes.count }

    private static func value(_ byte: UInt8) -> Int64? {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9") ? Int64(byte - UInt8(ascii: "0")) : nil
    }

    mutating func digits(_ count: Int) -> Int64? {
        guard bytes.count - position >= count else { return nil }
        var result: Int64 = 0
        for _ in 0..<count {
            guard let digit = Scanner.value(bytes[position]) else { return nil }
            result = result * 10 + digit
            position += 1
        }
        return result
    }

    mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard position < bytes.count, bytes[position] == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    mutating func takeSeparator() -> Bool { take("T") || take("t") || take(" ") }

    /// Reads a fraction of at least one digit and returns it in nanoseconds.
    mutating func fraction() -> Int64? {
        var nanoseconds: Int64 = 0
        var count = 0
        while position < bytes.count, let digit = Scanner.value(bytes[position]) {
            if count < 9 { nanoseconds = nanoseconds * 10 + digit }
            count += 1
            position += 1
        }
        guard count > 0 else { return nil }
        for _ in min(count, 9)..<9 { nanoseconds *= 10 }
        return nanoseconds
    }

    mutating func offsetSeconds() -> Int64? {
        if take("Z") || take("z") { return 0 }
        let sign: Int64
        if take("+") { sign = 1 } else if take("-") { sign = -1 } else { return nil }
        guard let hours = digits(2), take(":"), let minutes = digits(2), hours <= 23, minutes <= 59 else { return nil }
        return sign * (hours * 3_600 + minutes * 60)
    }
}

extension Timestamp {
    /// Compares two timestamps chronologically, or bytewise if either does not parse.
    public static func isLater(_ text: String, than other: String) -> Bool {
        guard let instant = parse(text), let otherInstant = parse(other) else {
            return other.utf8.lexicographicallyPrecedes(text.utf8)
        }
        return instant > otherInstant
    }

    /// Returns `nanoseconds - other`, saturating, because very early and very late dates parse to the limits of
    /// `Int64`.
    public static func difference(_ nanoseconds: Int64, _ other: Int64) -> Int64 {
        let (difference, overflow) = nanoseconds.subtractingReportingOverflow(other)
        return overflow ? (other < 0 ? .max : .min) : difference
    }

    /// Returns the later of two timestamps, or `text` if `other` is nil.
    public static func latest(_ text: String, _ other: String?) -> String {
        guard let other else { return text }
        return isLater(other, than: text) ? other : text
    }
}
