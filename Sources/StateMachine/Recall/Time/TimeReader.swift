// Finds the times that English prose mentions, and the days that they stand for.
//
// `WrittenTime` reads a field that holds one time and nothing else; this looks into sentences. It leaves out what may
// be something else (*May* alone, `1/2/2026`, `INC-2026-04`), because a time that is missed only loses a bonus.

struct TimeMention: Hashable {
    enum Kind: Hashable {
        /// It has a year.
        case absolute
        /// It counts from the day on which it was said.
        case relative
        /// *In May*: the days are those of the nearest May, but any other may be meant.
        case yearly
        /// *On Friday*: the days are those of the last one, but every Friday may be meant.
        case weekly
    }
    /// Since 1970.
    var days: ClosedRange<Int>
    var kind: Kind
    /// Its place among the tokens of the text.
    var tokens: Range<Int>
}

struct TimeReader {
    let tokens: [TimeToken]
    /// The day on which the text was said.
    let today: Int
    private let date: CalendarDate

    init(_ tokens: [TimeToken], today: Int) {
        self.tokens = tokens
        self.today = today
        date = CalendarDate(number: today)
    }

    /// From left to right; no two share a token.
    var mentions: [TimeMention] {
        var found: [TimeMention] = []
        var place = 0
        while place < tokens.count {
            let mention = mention(at: place)
            if let mention { found.append(mention) }
            place = mention?.tokens.upperBound ?? place + 1
        }
        return found
    }

    /// An empty token beyond both ends.
    subscript(place: Int) -> TimeToken { tokens.indices.contains(place) ? tokens[place] : TimeToken() }

    func mention(at place: Int) -> TimeMention? {
        // Few tokens can begin a time, and trying every form on the others was most of the cost of a long memory.
        let opener = self[place]
        guard opener.number != nil || Self.openers.contains(opener.word) else { return nil }
        // What is tied to the token before is part of a name or a number, but for *mid-May* and `8 May,2023`.
        if let tie = self[place].tie, tie != UInt8(ascii: ","), self[place - 1].word != "mid" { return nil }
        return numericDate(at: place) ?? daySpan(at: place) ?? namedDate(at: place) ?? partOfMonth(at: place)
            ?? monthOrSeason(at: place)
            ?? year(at: place) ?? nearDay(at: place) ?? ago(at: place) ?? stretch(at: place) ?? shifted(at: place)
    }

    /// Every word with which one of the forms below begins.
    private static let openers: Set<String> = {
        var words: Set<String> = ["today", "tonight", "yesterday", "tomorrow", "day", "on", "since"]
        words.formUnion(TimeToken.namesAndCounts)
        words.formUnion(TimeReader.weeksOfMonth.keys)
        words.formUnion(TimeReader.partsOfMonth.keys)
        words.formUnion(TimeReader.steps.keys)
        return words
    }()

    // MARK: by the calendar

    /// `2023-05-08`, `2023/5/8` and `2023-05`.
    private func numericDate(at place: Int) -> TimeMention? {
        let second = self[place + 1]
        let third = self[place + 2]
        guard let year = self[place].year, let tie = second.tie, "-/".utf8.contains(tie), second.digits <= 2,
            let month = second.number, (1...12).contains(month)
        else { return nil }
        guard third.tie == tie else {
            let days = CalendarDate(year: year, month: month).months()
            return second.digits == 2 ? TimeMention(days: days, kind: .absolute, tokens: place..<(place + 2)) : nil
        }
        let date = CalendarDate(year: year, month: month, day: third.number ?? 0)
        guard date.exists else { return nil }
        return TimeMention(days: date.number...date.number, kind: .absolute, tokens: place..<(place + 3))
    }

    /// *8 May 2023*, *the 8th of May*, *May 8, 2023*.
    func namedDate(at place: Int) -> TimeMention? {
        let isMonthFirst = self[place].number == nil
        let dayPlace = isMonthFirst ? place + 1 : place
        guard let day = self[dayPlace].number, self[dayPlace].digits <= 2 else { return nil }
        var end = dayPlace + 1
        let isOrdinal = self[end].tie == 0 && ["st", "nd", "rd", "th"].contains(self[end].word)
        if isOrdinal { end += 1 }
        if !isMonthFirst, self[end].word == "of" { end += 1 }
        let name = isMonthFirst ? self[place] : self[end]
        if !isMonthFirst { end += 1 }
        guard let month = name.month else { return nil }
        let year = self[end].year
        // *5 may fail*, *Jan 3 times*.
        let isDoubtful = name.isShortMonth || ["may", "march"].contains(name.word)
        let isLed = self[place - 1].word == "on" || (name.isCapital && !name.isShortMonth)
        guard year != nil || isOrdinal || isLed || !isDoubtful else { return nil }
        let date = CalendarDate(year: year ?? nearestYear(month: month), month: month, day: day)
        guard date.exists else { return nil }
        return TimeMention(
            days: date.number...date.number, kind: year == nil ? .yearly : .absolute,
            tokens: place..<(year == nil ? end : end + 1))
    }

    /// *The first week of May 2023*, *the end of June*, *mid-July*.
    private func partOfMonth(at place: Int) -> TimeMention? {
        let isWeek = [.week, .weekend].contains(self[place + 1].unit)
        guard let part = (isWeek ? Self.weeksOfMonth : Self.partsOfMonth)[self[place].word] else { return nil }
        var start = place + (isWeek ? 2 : 1)
        if ["of", "in"].contains(self[start].word) { start += 1 }
        guard self[start].month != nil, var mention = monthOrSeason(at: start, isLed: true) else { return nil }
        let first = mention.days.lowerBound - 1
        mention.days = ((first + part.lowerBound)...(first + part.upperBound)).clamped(to: mention.days)
        mention.tokens = place..<mention.tokens.upperBound
        return mention
    }

    private static let weeksOfMonth = ["first": 1...7, "second": 8...14, "third": 15...21, "last": 22...31]
    private static let partsOfMonth = [
        "early": 1...10, "beginning": 1...10, "start": 1...10, "mid": 10...20, "middle": 10...20, "late": 20...31,
        "end": 20...31,
    ]
    private static let leads: Set<String> = ["in", "during", "since", "until", "before", "after", "between"]

    /// *May 2023*, *the summer of 2022*, *in May*, *in May last year*.
    private func monthOrSeason(at place: Int, isLed: Bool = false) -> TimeMention? {
        let token = self[place]
        guard let month = token.month ?? token.season else { return nil }
        let length = token.month == nil ? 3 : 1
        let next = self[place + 1].word == "of" ? place + 2 : place + 1
        func mention(_ year: Int, _ kind: TimeMention.Kind, end: Int) -> TimeMention {
            TimeMention(days: CalendarDate(year: year, month: month).months(length), kind: kind, tokens: place..<end)
        }
        if let year = self[next].year { return mention(year, .absolute, end: next + 1) }
        if let step = Self.steps[self[next].word], self[next + 1].word == "year" {
            return mention(date.year + step, .relative, end: next + 2)
        }
        // *After the fall* is no season.
        let lead = self[place - 1].word == "the" && token.month == nil ? self[place - 2] : self[place - 1]
        let hasLead = token.month == nil ? ["in", "during"].contains(lead.word) : Self.leads.contains(lead.word)
        let endsSpan = token.month != nil && ["and", "to"].contains(lead.word) && self[place - 2].month != nil
        let beginsSpan = token.month != nil && isFromTo(at: place) && self[place + 2].month != nil
        guard isLed || hasLead || beginsSpan || endsSpan, token.month == nil || !token.isShortMonth else { return nil }
        return mention(nearestYear(month: month), .yearly, end: place + 1)
    }

    /// Whether the token stands between *from* and *to*.
    private func isFromTo(at place: Int) -> Bool {
        self[place - 1].word == "from" && ["to", "until"].contains(self[place + 1].word)
    }

    /// *In 2023*, and both ends of *from 2020 to 2022*.
    private func year(at place: Int) -> TimeMention? {
        guard let year = self[place].year, self[place + 1].tie == nil else { return nil }
        let lead = self[place - 1].word
        let beginsSpan = isFromTo(at: place) && self[place + 2].year != nil
        let followsSpanStart = self[place - 2].year != nil && ["between", "from"].contains(self[place - 3].word)
        let endsSpan = followsSpanStart && ["and", "to"].contains(lead)
        guard Self.leads.contains(lead) || beginsSpan || endsSpan else { return nil }
        let days = CalendarDate(year: year, month: 1).months(12)
        return TimeMention(days: days, kind: .absolute, tokens: place..<(place + 1))
    }

    /// People speak of the past more than of the future: a month is one of the next three, or else a past one.
    private func nearestYear(month: Int) -> Int {
        let ahead = CalendarDate.remainder(month - date.month, 12)
        let shift = ahead <= 3 ? ahead : ahead - 12
        return date.year + (date.month + shift - month) / 12
    }

    // MARK: from today

    private static let steps = ["last": -1, "previous": -1, "past": -1, "this": 0, "next": 1]

    /// *Yesterday*, *last night*, *on Friday*.
    private func nearDay(at place: Int) -> TimeMention? {
        func day(_ offset: Int, length: Int = 1, _ kind: TimeMention.Kind = .relative) -> TimeMention {
            TimeMention(days: (today + offset)...(today + offset), kind: kind, tokens: place..<(place + length))
        }
        switch (self[place].word, self[place + 1].word) {
        case ("today", _), ("tonight", _): return day(0)
        case ("yesterday", _): return day(-1)
        case ("tomorrow", _): return day(1)
        case ("last", "night"): return day(-1, length: 2)
        case ("this", "morning"), ("this", "afternoon"), ("this", "evening"): return day(0, length: 2)
        case ("day", "before") where self[place + 2].word == "yesterday": return day(-2, length: 3)
        case ("day", "after") where self[place + 2].word == "tomorrow": return day(2, length: 3)
        case ("on", _), ("since", _):
            guard let weekday = self[place + 1].weekday else { return nil }
            var mention = day(-CalendarDate.remainder(CalendarDate.weekday(of: today) - weekday, 7), .weekly)
            mention.tokens = (place + 1)..<(place + 2)
            return mention
        default: return nil
        }
    }

    /// *Three days ago*, *a couple of weeks ago*.
    private func ago(at place: Int) -> TimeMention? {
        let next = self[place + 1].word == "of" ? place + 2 : place + 1
        guard self[next + 1].word == "ago", let count = self[place].count, let unit = self[next].unit else {
            return nil
        }
        let days = days(of: unit, -count.upperBound).lowerBound...days(of: unit, -count.lowerBound).upperBound
        return TimeMention(days: days, kind: .relative, tokens: place..<(next + 2))
    }

    /// *The last ten days* and *the past week* reach until today.
    private func stretch(at place: Int) -> TimeMention? {
        guard ["last", "past"].contains(self[place].word) else { return nil }
        let count = self[place + 1].count
        var next = count == nil ? place + 1 : place + 2
        if count != nil, self[next].word == "of" { next += 1 }
        guard count != nil || self[place].word == "past" || self[place - 1].word == "the", self[next + 1].word != "of",
            let unit = self[next].unit, let length = [.day: 1, .week: 7, .month: 31, .year: 366][unit]
        else { return nil }
        let days = (today - length * (count?.upperBound ?? 1))...today
        return TimeMention(days: days, kind: .relative, tokens: place..<(next + 1))
    }

    /// *Last week*, *this summer*, *next Friday*. *The last week of the trip* is none of them.
    private func shifted(at place: Int) -> TimeMention? {
        let token = self[place + 1]
        guard let step = Self.steps[self[place].word], !token.followsStop, self[place + 2].word != "of" else {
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
            // *This may fail.*
            guard token.word != "may" || token.isCapital || step != 0, self[place + 2].year == nil else { return nil }
            let length = token.month == nil ? 3 : 1
            let all = (-2...2).map { CalendarDate(year: date.year + $0, month: month).months(length) }
            let chosen =
                step < 0 ? all.last { $0.upperBound < today } : step > 0 ? all.first { $0.lowerBound > today } : nil
            days = chosen ?? all.first { $0.contains(today) } ?? all[2]
        } else {
            return nil
        }
        return TimeMention(days: days, kind: .relative, tokens: place..<(place + 2))
    }

    /// The day, week, month or year that lies so many after the present one. Weeks begin on Monday.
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
