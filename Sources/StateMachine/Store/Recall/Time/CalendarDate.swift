/// A calendar date in UTC, convertible to and from days since 1970-01-01.
struct CalendarDate: Hashable {
    var year: Int
    /// The month, starting at 1. Values outside 1 to 12 roll over into the next or previous year.
    var month: Int
    var day = 1

    /// Days since 1970.
    var number: Int {
        let years = (month - 1 - Self.remainder(month - 1, 12)) / 12
        return Int(
            Timestamp.daysSinceEpoch(year: Int64(year + years), month: Int64(month - 12 * years), day: Int64(day)))
    }

    /// Returns the range of days in `count` months, starting with this date's month.
    func months(_ count: Int = 1) -> ClosedRange<Int> {
        CalendarDate(year: year, month: month).number...(CalendarDate(year: year, month: month + count).number - 1)
    }

    var exists: Bool { (1...12).contains(month) && day >= 1 && months().contains(number) }

    /// Returns the day of the week, where 0 is Monday. 1970-01-01 was a Thursday.
    static func weekday(of number: Int) -> Int { remainder(number + 3, 7) }

    /// Returns the non-negative remainder, unlike `%`.
    static func remainder(_ value: Int, _ divisor: Int) -> Int { (value % divisor + divisor) % divisor }
}

extension CalendarDate {
    /// - Parameter number: days since 1970.
    init(number: Int) {
        // 400 years have 146,097 days, so this estimate is off by at most one year.
        var year = 1970 + number * 400 / 146_097 + 1
        while CalendarDate(year: year, month: 1).number > number { year -= 1 }
        let month = (1...12).last { CalendarDate(year: year, month: $0).number <= number } ?? 1
        self.init(year: year, month: month, day: number - CalendarDate(year: year, month: month).number + 1)
    }

    /// - Parameter packed: a `SortableTime`.
    init(packed: UInt64) {
        let date = Int(packed / 1_000_000)
        self.init(year: date / 10_000, month: date / 100 % 100, day: date % 100)
    }

    /// The start of this day as a `SortableTime`.
    var packed: UInt64 { UInt64(max(0, year * 10_000 + month * 100 + day)) * 1_000_000 }
}
