/// Packs timestamps into integers that sort in the same order as their text.
///
/// Only the first 19 characters, `YYYY-MM-DDTHH:MM:SS`, are packed, so different timestamps can have the same number. A
/// filter must pass equal numbers and compare the full text later.
enum SortableTime {
    /// - Returns: nil if the text does not start with a timestamp.
    static func pack(_ text: String) -> UInt64? { text.withRawBytes(pack(bytes:)) }

    static func pack(bytes: UnsafeRawBufferPointer) -> UInt64? {
        guard bytes.count >= 19, bytes[4] == UInt8(ascii: "-"), bytes[7] == UInt8(ascii: "-"),
            bytes[10] == UInt8(ascii: "T"), bytes[13] == UInt8(ascii: ":"), bytes[16] == UInt8(ascii: ":")
        else { return nil }
        var packed: UInt64 = 0
        for position in [0, 2, 5, 8, 11, 14, 17] {
            let tens = bytes[position] &- UInt8(ascii: "0")
            let ones = bytes[position + 1] &- UInt8(ascii: "0")
            guard tens < 10, ones < 10 else { return nil }
            packed = packed * 100 + UInt64(tens * 10 + ones)
        }
        return packed
    }

    private static let earliest = Array("0000-00-00T00:00:00".utf8)

    /// Packs a filter bound that may be truncated, such as a bare date, by padding it with zeros. Any timestamp that
    /// sorts at or after the text packs to at least the result, and any that sorts at or before it packs to at most the
    /// result.
    static func packBound(_ text: String) -> UInt64? {
        let given = Array(text.utf8.prefix(earliest.count))
        return pack(String(decoding: given + earliest.dropFirst(given.count), as: UTF8.self))
    }

    private static let minutesPerDay = 1_440

    /// Returns the local day of a packed time, in days since 1970.
    static func day(of packed: UInt64, utcOffsetMinutes: Int) -> Int {
        let minute = Int(packed / 10_000 % 100 * 60 + packed / 100 % 100) + utcOffsetMinutes
        let days = (minute - CalendarDate.remainder(minute, minutesPerDay)) / minutesPerDay
        return CalendarDate(packed: packed).number + days
    }

    /// Returns the packed time at which a local day begins.
    static func start(ofDay day: Int, utcOffsetMinutes: Int) -> UInt64 {
        let minute = CalendarDate.remainder(-utcOffsetMinutes, minutesPerDay)
        let date = CalendarDate(number: day - (utcOffsetMinutes + minute) / minutesPerDay)
        return date.packed + UInt64(minute / 60 * 10_000 + minute % 60 * 100)
    }
}
