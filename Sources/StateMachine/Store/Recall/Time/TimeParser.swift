// Finds time expressions in English prose and resolves them to ranges of days.
//
// Unlike `WrittenTime`, which parses a field that contains only a time, this searches whole sentences. It skips
// ambiguous forms (*May* alone, `1/2/2026`, `INC-2026-04`), because a missed time only loses a ranking bonus.

/// A time expression found in a text.
struct TimeMention: Hashable {
    enum Kind: Hashable {
        /// It includes a year.
        case absolute
        /// It is relative to the day on which the text was written.
        case relative
        /// *In May*: `days` is the nearest May, but any year's May could be meant.
        case yearly
        /// *On Friday*: `days` is the most recent Friday, but any Friday could be meant.
        case weekly
    }
    /// The days that it refers to, counted from 1970.
    var days: ClosedRange<Int>
    var kind: Kind
    /// Its range in the text's tokens.
    var tokens: Range<Int>
}

struct TimeParser {
    let tokens: [TimeToken]
    /// The day on which the text was written, which relative expressions are resolved against.
    let today: Int
    private let date: CalendarDate

    init(_ tokens: [TimeToken], today: Int) {
        self.tokens = tokens
        self.today = today
        date = CalendarDate(number: today)
    }

    /// All time expressions, from left to right and without overlaps.
    var mentions: [TimeMention] {
        var found: [TimeMention] = []
        var position = 0
        while position < tokens.count {
            let mention = mention(at: position)
            if let mention { found.append(mention) }
            position = mention?.tokens.upperBound ?? position + 1
        }
        return found
    }

    /// Returns the token at `position`, or an empty token if it is out of bounds.
    subscript(position: Int) -> TimeToken { tokens.indices.contains(position) ? tokens[position] : TimeToken() }

    func mention(at position: Int) -> TimeMention? {
        // Reject most tokens early. Trying every pattern on every token would dominate the cost for a long memory.
        let opener = self[position]
        guard opener.number != nil || Self.openers.contains(opener.word) else { return nil }
        // A token joined to the previous one is part of a name or number, except in *mid-May* and `8 May,2023`.
        if let tie = self[position].joiner, tie != UInt8(ascii: ","), self[position - 1].word != "mid" { return nil }
        // Swift 6.2 cannot type-check these alternatives as one expression.
        let date = dottedDate(at: position) ?? numericDate(at: position) ?? daySpan(at: position)
        let named = date ?? namedDate(at: position) ?? partOfMonth(at: position) ?? monthOrSeason(at: position)
        if let absolute = named ?? year(at: position) { return absolute }
        return nearDay(at: position) ?? ago(at: position) ?? trailingPeriod(at: position) ?? shifted(at: position)
    }

    /// All words that can start one of the patterns below.
    private static let openers: Set<String> = {
        var words: Set<String> = ["today", "tonight", "yesterday", "tomorrow", "day", "on", "since"]
        words.formUnion(TimeToken.namesAndCounts)
        words.formUnion(TimeParser.weeksOfMonth.keys)
        words.formUnion(TimeParser.partsOfMonth.keys)
        words.formUnion(TimeParser.steps.keys)
        return words
    }()

    // MARK: calendar dates

    /// `2023-05-08`, `2023/5/8` and `2023-05`.
    private func numericDate(at position: Int) -> TimeMention? {
        let second = self[position + 1]
        let third = self[position + 2]
        guard let year = self[position].year, let tie = second.joiner, "-/".utf8.contains(tie), second.digits <= 2,
            let month = second.number, (1...12).contains(month)
        else { return nil }
        guard third.joiner == tie else {
            let days = CalendarDate(year: year, month: month).months()
            return second.digits == 2
                ? TimeMention(days: days, kind: .absolute, tokens: position..<(position + 2)) : nil
        }
        let date = CalendarDate(year: year, month: month, day: third.number ?? 0)
        guard date.exists else { return nil }
        return TimeMention(days: date.number...date.number, kind: .absolute, tokens: position..<(position + 3))
    }

    /// `29.12.2023`, `8.5.2023` and `2023.12.29`. The month is first only where it must be, as in `12.29.2023`.
    ///
    /// `29.12.23` looks like a version number, so it needs *on* before it or a time of day after it.
    private func dottedDate(at position: Int) -> TimeMention? {
        let dot = UInt8(ascii: ".")
        guard self[position + 1].joiner == dot, self[position + 2].joiner == dot else { return nil }
        let start = self[position]
        let middle = self[position + 1]
        let end = self[position + 2]
        let next = self[position + 3]
        guard let first = start.number, let second = middle.number, let third = end.number, middle.digits <= 2,
            next.joiner != dot || next.digits == 0, self[position - 1].word != "version"
        else { return nil }
        let isPadded = middle.digits == 2 && end.digits == 2
        let hasTime = next.number != nil && self[position + 4].joiner == UInt8(ascii: ":")
        let date: CalendarDate
        if let year = end.year, start.digits <= 2 {
            let (day, month) = second > 12 ? (second, first) : (first, second)
            date = CalendarDate(year: year, month: month, day: day)
        } else if let year = start.year, isPadded {
            date = CalendarDate(year: year, month: second, day: third)
        } else if start.digits == 2, isPadded, hasTime || self[position - 1].word == "on" {
            date = CalendarDate(year: 2000 + third, month: second, day: first)
        } else {
            return nil
        }
        guard (1...12).contains(date.month), date.exists else { return nil }
        return TimeMention(days: date.number...date.number, kind: .absolute, tokens: position..<(position + 3))
    }

    /// *8 May 2023*, *the 8th of May*, *May 8, 2023*.
    func namedDate(at position: Int) -> TimeMention? {
        let isMonthFirst = self[position].number == nil
        let dayPosition = isMonthFirst ? position + 1 : position
        guard let day = self[dayPosition].number, self[dayPosition].digits <= 2 else { return nil }
        var end = dayPosition + 1
        let isOrdinal = self[end].joiner == 0 && ["st", "nd", "rd", "th"].contains(self[end].word)
        if isOrdinal { end += 1 }
        if !isMonthFirst, self[end].word == "of" { end += 1 }
        let name = isMonthFirst ? self[position] : self[end]
        if !isMonthFirst { end += 1 }
        guard let month = name.month else { return nil }
        let year = self[end].year
        // Avoid false positives such as *5 may fail* and *Jan 3 times*.
        let isDoubtful = name.isShortMonth || ["may", "march"].contains(name.word)
        let isLed = self[position - 1].word == "on" || (name.isCapital && !name.isShortMonth)
        guard year != nil || isOrdinal || isLed || !isDoubtful else { return nil }
        let date = CalendarDate(year: year ?? nearestYear(month: month), month: month, day: day)
        guard date.exists else { return nil }
        return TimeMention(
            days: date.number...date.number, kind: year == nil ? .yearly : .absolute,
            tokens: position..<(year == nil ? end : end + 1))
    }

    /// *The first week of May 2023*, *the end of June*, *mid-July*.
    private func partOfMonth(at position: Int) -> TimeMention? {
        let isWeek = [.week, .weekend].contains(self[position + 1].unit)
        guard let part = (isWeek ? Self.weeksOfMonth : Self.partsOfMonth)[self[position].word] else { return nil }
        var start = position + (isWeek ? 2 : 1)
        if ["of", "in"].contains(self[start].word) { start += 1 }
        guard self[start].month != nil, var mention = monthOrSeason(at: start, isLed: true) else { return nil }
        let first = mention.days.lowerBound - 1
        mention.days = ((first + part.lowerBound)...(first + part.upperBound)).clamped(to: mention.days)
        mention.tokens = position..<mention.tokens.upperBound
        return mention
    }

    private static let weeksOfMonth = ["first": 1...7, "second": 8...14, "third": 15...21, "last": 22...31]
    private static let partsOfMonth = [
        "early": 1...10, "beginning": 1...10, "start": 1...10, "mid": 10...20, "middle": 10...20, "late": 20...31,
        "end": 20...31,
    ]
    private static let leads: Set<String> = ["in", "during", "since", "until", "before", "after", "between"]

    /// *May 2023*, *the summer of 2022*, *in May*, *in May last year*.
    private func monthOrSeason(at position: Int, isLed: Bool = false) -> TimeMention? {
        let token = self[position]
        guard let month = token.month ?? token.season else { return nil }
        let length = token.month == nil ? 3 : 1
        let next = self[position + 1].word == "of" ? position + 2 : position + 1
        func mention(_ year: Int, _ kind: TimeMention.Kind, end: Int) -> TimeMention {
            TimeMention(days: CalendarDate(year: year, month: month).months(length), kind: kind, tokens: position..<end)
        }
        if let year = self[next].year { return mention(year, .absolute, end: next + 1) }
        if let step = Self.steps[self[next].word], self[next + 1].word == "year" {
            return mention(date.year + step, .relative, end: next + 2)
        }
        // *After the fall* does not refer to a season.
        let lead = self[position - 1].word == "the" && token.month == nil ? self[position - 2] : self[position - 1]
        let hasLead = token.month == nil ? ["in", "during"].contains(lead.word) : Self.leads.contains(lead.word)
        let endsSpan = token.month != nil && ["and", "to"].contains(lead.word) && self[position - 2].month != nil
        let beginsSpan = token.month != nil && isFromTo(at: position) && self[position + 2].month != nil
        guard isLed || hasLead || beginsSpan || endsSpan, token.month == nil || !token.isShortMonth else { return nil }
        return mention(nearestYear(month: month), .yearly, end: position + 1)
    }

    /// Whether the token is between *from* and *to* or *until*.
    private func isFromTo(at position: Int) -> Bool {
        self[position - 1].word == "from" && ["to", "until"].contains(self[position + 1].word)
    }

    /// *In 2023*, and both ends of *from 2020 to 2022*.
    private func year(at position: Int) -> TimeMention? {
        guard let year = self[position].year, self[position + 1].joiner == nil else { return nil }
        let lead = self[position - 1].word
        let beginsSpan = isFromTo(at: position) && self[position + 2].year != nil
        let followsSpanStart = self[position - 2].year != nil && ["between", "from"].contains(self[position - 3].word)
        let endsSpan = followsSpanStart && ["and", "to"].contains(lead)
        guard Self.leads.contains(lead) || beginsSpan || endsSpan else { return nil }
        let days = CalendarDate(year: year, month: 1).months(12)
        return TimeMention(days: days, kind: .absolute, tokens: position..<(position + 1))
    }

    /// Chooses the year for a month given without one. People refer to the past more than the future, so the month is
    /// taken as upcoming only if it is one of the next three.
    private func nearestYear(month: Int) -> Int {
        let ahead = CalendarDate.remainder(month - date.month, 12)
        let shift = ahead <= 3 ? ahead : ahead - 12
        return date.year + (date.month + shift - month) / 12
    }

    // MARK: relative dates

    private static let steps = ["last": -1, "previous": -1, "past": -1, "this": 0, "next": 1]

    /// *Yesterday*, *last night*, *on Friday*.
    private func nearDay(at position: Int) -> TimeMention? {
        func day(_ offset: Int, length: Int = 1, _ kind: TimeMention.Kind = .relative) -> TimeMention {
            TimeMention(days: (today + offset)...(today + offset), kind: kind, tokens: position..<(position + length))
        }
        switch (self[position].word, self[position + 1].word) {
        case ("today", _), ("tonight", _): return day(0)
        case ("yesterday", _): return day(-1)
        case ("tomorrow", _): return day(1)
        case ("last", "night"): return day(-1, length: 2)
        case ("this", "morning"), ("this", "afternoon"), ("this", "evening"): return day(0, length: 2)
        case ("day", "before") where self[position + 2].word == "yesterday": return day(-2, length: 3)
        case ("day", "after") where self[position + 2].word == "tomorrow": return day(2, length: 3)
        case ("on", _), ("since", _):
            guard let weekday = self[position + 1].weekday else { return nil }
            var mention = day(-CalendarDate.remainder(CalendarDate.weekday(of: today) - weekday, 7), .weekly)
            mention.tokens = (position + 1)..<(position + 2)
            return mention
        default: return nil
        }
    }

    /// *Three days ago*, *a couple of weeks ago*.
    private func ago(at position: Int) -> TimeMention? {
        let next = self[position + 1].word == "of" ? position + 2 : position + 1
        guard self[next + 1].word == "ago", let count = self[position].count, let unit = self[next].unit else {
            return nil
        }
        let days = days(of: unit, -count.upperBound).lowerBound...days(of: unit, -count.lowerBound).upperBound
        return TimeMention(days: days, kind: .relative, tokens: position..<(next + 2))
    }

    /// Parses periods that end today, such as *the last ten days* and *the past week*.
    private func trailingPeriod(at position: Int) -> TimeMention? {
        guard ["last", "past"].contains(self[position].word) else { return nil }
        let count = self[position + 1].count
        var next = count == nil ? position + 1 : position + 2
        if count != nil, self[next].word == "of" { next += 1 }
        guard count != nil || self[position].word == "past" || self[position - 1].word == "the",
            self[next + 1].word != "of",
            let unit = self[next].unit, let length = [.day: 1, .week: 7, .month: 31, .year: 366][unit]
        else { return nil }
        let days = (today - length * (count?.upperBound ?? 1))...today
        return TimeMention(days: days, kind: .relative, tokens: position..<(next + 1))
    }

    /// Parses *last week*, *this summer* and *next Friday*, but not *the last week of the trip*.
    private func shifted(at position: Int) -> TimeMention? {
        let token = self[position + 1]
        guard let step = Self.steps[self[position].word], !token.followsStop, self[position + 2].word != "of" else {
            return nil
        }
        let days: ClosedRange<Int>
        if let unit = token.unit, unit != .day {
            days = self.days(of: unit, step)
        } else if let weekday = token.weekday {
            let offset = weekday - CalendarDate.weekday(of: today)
            let day = today + offset + (step != 0 && offset * step <= 0 ? 7 * step : 0)
            days = day...day
        } else if let month = token.month ?? token.season, token.month == nil || !token.isShortMonth {
            // *This may fail* does not refer to the month.
            guard token.word != "may" || token.isCapital || step != 0, self[position + 2].year == nil else {
                return nil
            }
            let length = token.month == nil ? 3 : 1
            let all = (-2...2).map { CalendarDate(year: date.year + $0, month: month).months(length) }
            let chosen =
                step < 0 ? all.last { $0.upperBound < today } : step > 0 ? all.first { $0.lowerBound > today } : nil
            days = chosen ?? all.first { $0.contains(today) } ?? all[2]
        } else {
            return nil
        }
        return TimeMention(days: days, kind: .relative, tokens: position..<(position + 2))
    }

    /// Returns the day, week, month or year that is `count` units after the current one. Weeks begin on Monday.
    private func days(of unit: TimeToken.Unit, _ count: Int) -> ClosedRange<Int> {
        let monday = today - CalendarDate.weekday(of: today) + 7 * count
        return switch unit {
        case .day: (today + count)...(today + count)
        case .week: monday...(monday + 6)
        case .weekend: (monday + 5)...(monday + 6)
        case .month: CalendarDate(year: date.year, month: date.month + count).months()
        case .year: CalendarDate(year: date.year + count, month: 1).months(12)
        }
    }
}
