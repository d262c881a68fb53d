/// A word or number of a text, as tokenized for finding time expressions.
struct TimeToken {
    enum Unit { case day, week, weekend, month, year }

    /// The lowercased word. It is empty for a number and for a word with non-ASCII letters.
    var word = ""
    /// The value of a number with at most four digits.
    var number: Int?
    var digits = 0
    var isCapital = false
    /// The single byte that joins this token to the previous one, as in `2023-05` or `v1.2`, or 0 if they are adjacent,
    /// as in `5th`. It is nil if whitespace or several bytes separate them.
    var joiner: UInt8?
    /// Whether a sentence or clause ends before this token.
    var followsStop = false
    /// The token's byte range in the text.
    var bytes = 0..<0

    static func all(in text: some Sequence<UInt8>) -> [TimeToken] {
        let bytes = Array(text)
        var tokens: [TimeToken] = []
        var start = 0
        var gapStart = 0
        while start < bytes.count {
            guard let isNumber = isDigit(bytes[start]) else {
                start += 1
                continue
            }
            let end = bytes[start...].firstIndex { isDigit($0) != isNumber } ?? bytes.count
            let run = bytes[start..<end]
            let gap = bytes[gapStart..<start]
            var token = TimeToken(bytes: start..<end)
            if isNumber {
                token.digits = run.count
                if run.count <= 4 { token.number = run.reduce(0) { 10 * $0 + Int($1 - 0x30) } }
            } else if run.allSatisfy({ $0 < 0x80 }) {
                token.word = String(decoding: run.map { $0 | 0x20 }, as: UTF8.self)
                token.isCapital = bytes[start] & 0x20 == 0
            }
            if !tokens.isEmpty, gap.count <= 1, gap.allSatisfy({ $0 > 0x20 }) { token.joiner = gap.first ?? 0 }
            token.followsStop = token.joiner == nil && gap.contains { ",.;:?!\n".utf8.contains($0) }
            tokens.append(token)
            start = end
            gapStart = end
        }
        return tokens
    }

    /// Returns true for a digit, false for a letter and nil for a separator. Non-ASCII bytes count as letters, so that
    /// *mañana* is one word.
    private static func isDigit(_ byte: UInt8) -> Bool? {
        if byte &- 0x30 < 10 { return true }
        return (byte | 0x20) &- 0x61 < 26 || byte >= 0x80 ? false : nil
    }

    /// Tokenizes the first `bytesMax` bytes of a text. Typographic quotes, dashes and spaces are treated as separators.
    static func all(in text: String, bytesMax: Int) -> [TimeToken] {
        var bytes = Array(text.utf8.prefix(bytesMax))
        for position in bytes.indices {
            let isMark = bytes[position...].starts(with: [0xE2, 0x80]) && position + 2 < bytes.count
            let length = isMark ? 3 : bytes[position...].starts(with: [0xC2, 0xA0]) ? 2 : 0
            for offset in 0..<length { bytes[position + offset] = 0x20 }
        }
        return all(in: bytes)
    }

    var year: Int? { number.flatMap { digits == 4 && (1900...2199).contains($0) ? $0 : nil } }
    /// The month that the word names or abbreviates, starting at 1.
    var month: Int? { Self.months[word] }
    var isShortMonth: Bool { word == "sept" || (word.utf8.count == 3 && word != "may") }
    /// The weekday that the word names, where 0 is Monday.
    var weekday: Int? { Self.weekdays[word] }
    /// The first month of the named season in the northern hemisphere. Winter is 0, meaning December of the previous
    /// year.
    var season: Int? { Self.seasons[word] }
    var unit: Unit? { Self.units[word] }
    /// The quantity that the token expresses. For example, *few* is 2 to 5.
    var count: ClosedRange<Int>? { number.map { $0...$0 } ?? Self.counts[word] }

    /// The words that have a `month`, a `season` or a `count`.
    static var namesAndCounts: [String] { Array(months.keys) + Array(seasons.keys) + Array(counts.keys) }

    private static let months: [String: Int] = {
        let names = "january february march april may june july august september october november december"
        var months = ["sept": 9]
        for (offset, name) in names.split(separator: " ").enumerated() {
            months[String(name)] = offset + 1
            months[String(name.prefix(3))] = offset + 1
        }
        return months
    }()
    private static let weekdays = [
        "monday": 0, "tuesday": 1, "tues": 1, "wednesday": 2, "thursday": 3, "thurs": 3, "friday": 4, "fri": 4,
        "saturday": 5, "sunday": 6,
    ]
    private static let seasons = ["winter": 0, "spring": 3, "summer": 6, "autumn": 9, "fall": 9]
    private static let units: [String: Unit] = [
        "day": .day, "days": .day, "week": .week, "weeks": .week, "weekend": .weekend, "weekends": .weekend,
        "month": .month, "months": .month, "year": .year, "years": .year,
    ]
    private static let counts: [String: ClosedRange<Int>] = {
        var counts = ["a": 1...1, "couple": 2...3, "few": 2...5, "several": 2...7]
        let names = "one two three four five six seven eight nine ten eleven twelve"
        for (offset, name) in names.split(separator: " ").enumerated() {
            counts[String(name)] = (offset + 1)...(offset + 1)
        }
        return counts
    }()
}
