// Formats and parses RFC 3339 timestamps as v0.6.3 does.
//
// Do not use this to compare the timestamps of rows, because v0.6.3 compares them as text.

#if canImport(Glibc)
import Glibc
#elseif canImport(Darwin)
import Darwin
#endif

enum TimeText {
    private static let secondsPerDay: Int64 = 86_400

    /// The machine's wall clock, in nanoseconds since 1970.
    static func machineNanoseconds() -> Int64 {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }

    /// Formats a time as RFC 3339 with `+00:00` and the shortest exact fraction of 0, 3, 6 or 9 digits.
    static func text(nanoseconds: Int64) -> String {
        let (seconds, fraction) = floored(nanoseconds, by: 1_000_000_000)
        let (days, secondOfDay) = floored(seconds, by: secondsPerDay)
        let (year, month, day) = date(days: days)
        var text = "\(padded(year, 4))-\(padded(month, 2))-\(padded(day, 2))T"
        text += "\(padded(secondOfDay / 3600, 2)):\(padded(secondOfDay / 60 % 60, 2)):\(padded(secondOfDay % 60, 2))"
        if fraction % 1_000_000 == 0 {
            if fraction > 0 { text += ".\(padded(fraction / 1_000_000, 3))" }
        } else if fraction % 1000 == 0 {
            text += ".\(padded(fraction / 1000, 6))"
        } else {
            text += ".\(padded(fraction, 9))"
        }
        return text + "+00:00"
    }

    /// - Returns: seconds since 1970, or nil if the text is not an RFC 3339 timestamp.
    static func seconds(_ text: String) -> Int64? {
        let bytes = Array(text.utf8)
        guard bytes.count >= 20, bytes[4] == UInt8(ascii: "-"), bytes[7] == UInt8(ascii: "-"),
            [UInt8(ascii: "T"), UInt8(ascii: "t"), UInt8(ascii: " ")].contains(bytes[10]),
            bytes[13] == UInt8(ascii: ":"), bytes[16] == UInt8(ascii: ":"),
            let year = number(bytes[0..<4]), let month = number(bytes[5..<7]), let day = number(bytes[8..<10]),
            let hour = number(bytes[11..<13]), let minute = number(bytes[14..<16]), let second = number(bytes[17..<19]),
            (1...12).contains(month), (1...daysOf(month: month, year: year)).contains(day), hour < 24, minute < 60,
            second <= 60
        else { return nil }
        var rest = bytes[19...]
        if rest.first == UInt8(ascii: ".") {
            rest = rest.dropFirst()
            let digits = rest.prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            guard !digits.isEmpty else { return nil }
            rest = rest.dropFirst(digits.count)
        }
        guard let offset = offsetSeconds(Array(rest)) else { return nil }
        return days(year: year, month: month, day: day) * secondsPerDay + hour * 3600 + minute * 60 + second - offset
    }

    /// Parses a UTC offset: `Z`, or signed hours and minutes.
    private static func offsetSeconds(_ bytes: [UInt8]) -> Int64? {
        if bytes == [UInt8(ascii: "Z")] || bytes == [UInt8(ascii: "z")] { return 0 }
        guard bytes.count == 6, bytes[3] == UInt8(ascii: ":"), let hours = number(bytes[1..<3]),
            let minutes = number(bytes[4..<6]), hours < 24, minutes < 60
        else { return nil }
        switch bytes[0] {
        case UInt8(ascii: "+"): return hours * 3600 + minutes * 60
        case UInt8(ascii: "-"): return -(hours * 3600 + minutes * 60)
        default: return nil
        }
    }

    private static func number(_ digits: ArraySlice<UInt8>) -> Int64? {
        var value: Int64 = 0
        for digit in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            value = value * 10 + Int64(digit - UInt8(ascii: "0"))
        }
        return value
    }

    private static func padded(_ number: Int64, _ width: Int) -> String {
        let digits = String(number)
        return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }

    private static func floored(_ value: Int64, by divisor: Int64) -> (quotient: Int64, remainder: Int64) {
        let remainder = value % divisor
        return remainder < 0 ? (value / divisor - 1, remainder + divisor) : (value / divisor, remainder)
    }

    private static func isLeap(_ year: Int64) -> Bool { year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) }

    private static func daysOf(month: Int64, year: Int64) -> Int64 {
        switch month {
        case 2: isLeap(year) ? 29 : 28
        case 4, 6, 9, 11: 30
        default: 31
        }
    }

    /// Days from 1970-01-01 to a date: whole years with their leap days, then months.
    private static func days(year: Int64, month: Int64, day: Int64) -> Int64 {
        let before = year - 1
        var days = before * 365 + floored(before, by: 4).quotient - floored(before, by: 100).quotient
        days += floored(before, by: 400).quotient
        for earlier in 1..<month { days += daysOf(month: earlier, year: year) }
        // There are 719,162 days from the first day of year 1 to 1970-01-01.
        return days + day - 1 - 719_162
    }

    private static func date(days target: Int64) -> (year: Int64, month: Int64, day: Int64) {
        // Dividing by the mean year length gives the correct year or an adjacent one.
        var year = 1970 + floored(target * 400, by: 146_097).quotient
        while days(year: year, month: 1, day: 1) > target { year -= 1 }
        while days(year: year + 1, month: 1, day: 1) <= target { year += 1 }
        var rest = target - days(year: year, month: 1, day: 1)
        var month: Int64 = 1
        while rest >= daysOf(month: month, year: year) {
            rest -= daysOf(month: month, year: year)
            month += 1
        }
        return (year, month, rest + 1)
    }
}
