/// Parses the tokens of a date and time from left to right.
///
/// The parser never guesses which number is the month: either the year comes first, or the month is given by name.
struct TimestampScanner {
    private let bytes: [UInt8]
    private let spaceMayBePlus: Bool
    private var position = 0

    private var year: Int64?
    private var month: Int64?
    private var day: Int64?
    private var clock: CalendarTime.Clock?
    private var hasMeridiem = false
    private var offsetSeconds: Int64?
    /// Whether the offset came from a zone name, which a numeric offset may follow, as in `GMT+0100`.
    private var hasOffsetName = false

    private static let months = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
        "december",
    ]
    private static let days = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]

    init(_ text: String, spaceMayBePlus: Bool) {
        bytes = Array(text.utf8)
        self.spaceMayBePlus = spaceMayBePlus
        skipSeparators()
    }

    /// Parses a Unix time: ten digits are seconds and thirteen are milliseconds. That covers the years 2001 to 2286.
    mutating func secondsSince1970() -> Instant? {
        let start = position
        defer { position = start }
        _ = take("@")
        let count = digitsAhead
        guard count == 10 || count == 13, let number = number(count) else { return nil }
        var fraction: Int64 = 0
        if count == 10, take(".") {
            guard let digits = self.fraction() else { return nil }
            fraction = digits
        }
        skipSeparators()
        guard position == bytes.count else { return nil }
        return count == 10
            ? Instant(seconds: number, nanoseconds: fraction)
            : Instant(seconds: number / 1_000, nanoseconds: number % 1_000 * 1_000_000)
    }

    mutating func calendarTime() -> CalendarTime? {
        if digitsAhead >= 4, !takeNumberedDate() { return nil }
        skipSeparators()
        while position < bytes.count {
            // Ignore a bracketed zone name after the offset, as in `+0100 (CET)`.
            if offsetSeconds != nil, bytes[position] == UInt8(ascii: "(") || bytes[position] == UInt8(ascii: "[") {
                break
            }
            guard takeWord() else { return nil }
            skipSeparators()
        }
        guard let year, let month, let day else { return nil }
        let time = CalendarTime(year: year, month: month, day: day, clock: clock, offsetSeconds: offsetSeconds)
        return time.isValid ? time : nil
    }

    // MARK: Tokens

    /// Reads `2026-12-21`, `2026/12/21` or `20261221`, and an optional `T` with a time.
    private mutating func takeNumberedDate() -> Bool {
        if digitsAhead == 8 {
            year = number(4)
            month = number(2)
            day = number(2)
        } else {
            guard digitsAhead == 4 else { return false }
            year = number(4)
            guard let mark = "-/.".unicodeScalars.first(where: { take($0) }) else { return false }
            month = shortNumber()
            guard take(mark) else { return false }
            day = shortNumber()
        }
        guard month != nil, day != nil else { return false }
        guard take("T") || take("t") else { return true }
        return takeClock()
    }

    private mutating func takeWord() -> Bool {
        switch bytes[position] {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): takeNumber()
        // A separator, as in `21-Dec-2026`. After a complete date, a minus starts an offset.
        case UInt8(ascii: "-") where year == nil || month == nil || day == nil: take("-")
        case UInt8(ascii: "+"), UInt8(ascii: "-"): takeOffset()
        default: takeName()
        }
    }

    private mutating func takeNumber() -> Bool {
        let count = digitsAhead
        if clock != nil, offsetSeconds == nil, spaceMayBePlus, position > 0, bytes[position - 1] == 0x20, year != nil {
            return takeOffset()
        }
        if position + count < bytes.count, bytes[position + count] == UInt8(ascii: ":") { return takeClock() }
        if count == 4, year == nil {
            year = number(4)
            return true
        }
        guard count <= 2, day == nil else { return false }
        day = shortNumber()
        return true
    }

    private mutating func takeName() -> Bool {
        let letters = bytes[position...].prefix { ($0 | 0x20) >= UInt8(ascii: "a") && ($0 | 0x20) <= UInt8(ascii: "z") }
        guard !letters.isEmpty else { return false }
        position += letters.count
        let name = String(decoding: letters.map { $0 | 0x20 }, as: UTF8.self)
        switch name {
        case "am", "pm": return takeMeridiem(isAfternoon: name == "pm")
        case "z", "utc", "gmt":
            // In `+0000 UTC` the offset is already set.
            if offsetSeconds == nil {
                offsetSeconds = 0
                hasOffsetName = true
            }
            return true
        default: break
        }
        func isShort(for long: String) -> Bool { name.utf8.count >= 3 && long.hasPrefix(name) }
        if month == nil, let number = Self.months.firstIndex(where: isShort) {
            month = Int64(number + 1)
            return true
        }
        // Other zone names are ambiguous, so they are accepted only after a numeric offset, and then ignored.
        return Self.days.contains(where: isShort) || offsetSeconds != nil
    }

    private mutating func takeMeridiem(isAfternoon: Bool) -> Bool {
        guard let clock, !hasMeridiem, (1...12).contains(clock.seconds / 3_600) else { return false }
        hasMeridiem = true
        self.clock?.seconds = clock.seconds % 43_200 + (isAfternoon ? 43_200 : 0)
        return true
    }

    /// Reads `15:59`, `15:59:42` or `15:59:42.5`. After a `T` the colons are optional.
    private mutating func takeClock() -> Bool {
        guard clock == nil else { return false }
        let hasColons = digitsAhead <= 2
        guard let hour = hasColons ? shortNumber() : number(2), !hasColons || take(":"), let minute = number(2) else {
            return false
        }
        var second: Int64 = 0
        var nanoseconds: Int64 = 0
        if hasColons ? take(":") : digitsAhead > 0 {
            guard let number = number(2) else { return false }
            second = number
            if take(".") || take(",") {
                guard let digits = fraction() else { return false }
                nanoseconds = digits
            }
        }
        // Second 60 is allowed, because that is how a leap second is written.
        guard hour <= 23, minute <= 59, second <= 60, digitsAhead == 0 else { return false }
        clock = CalendarTime.Clock(seconds: hour * 3_600 + minute * 60 + second, nanoseconds: nanoseconds)
        return true
    }

    /// Reads an offset such as `+01:00`, `+0100` or `+01`.
    private mutating func takeOffset() -> Bool {
        guard offsetSeconds == nil || hasOffsetName else { return false }
        let sign: Int64 = take("-") ? -1 : 1
        if sign > 0 { _ = take("+") }
        guard let hours = number(2) else { return false }
        var minutes: Int64 = 0
        if take(":") || digitsAhead > 0 {
            guard let number = number(2) else { return false }
            minutes = number
        }
        guard hours <= 23, minutes <= 59, digitsAhead == 0 else { return false }
        offsetSeconds = sign * (hours * 3_600 + minutes * 60)
        hasOffsetName = false
        return true
    }

    // MARK: Characters

    private mutating func skipSeparators() {
        while position < bytes.count, [0x20, 0x09, 0x0A, 0x0D, UInt8(ascii: ",")].contains(bytes[position]) {
            position += 1
        }
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard position < bytes.count, bytes[position] == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private var digitsAhead: Int {
        bytes[position...].prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }.count
    }

    /// Reads exactly `count` digits, or returns nil if fewer are available.
    private mutating func number(_ count: Int) -> Int64? {
        guard digitsAhead >= count else { return nil }
        defer { position += count }
        return bytes[position..<(position + count)].reduce(0) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
    }

    private mutating func shortNumber() -> Int64? {
        let count = digitsAhead
        return (1...2).contains(count) ? number(count) : nil
    }

    /// Reads a fraction as nanoseconds, ignoring digits beyond the ninth.
    private mutating func fraction() -> Int64? {
        let count = digitsAhead
        guard count > 0, var nanoseconds = number(min(count, 9)) else { return nil }
        for _ in min(count, 9)..<9 { nanoseconds *= 10 }
        position += max(0, count - 9)
        return nanoseconds
    }
}
