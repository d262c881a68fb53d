/// Spans of days that name their month once: *between 3 and 9 May*, *from May 3rd to 9th, 2023*, *3–9 May*.
extension TimeReader {
    /// The words that stand between the two ends of a span.
    static let spanWords: Set<String> = ["and", "to", "until", "till", "through"]

    func daySpan(at place: Int) -> TimeMention? {
        let isMonthFirst = self[place].number == nil
        guard !isMonthFirst || self[place].month != nil, let first = day(at: isMonthFirst ? place + 1 : place),
            let lastPlace = secondDay(behind: first.end, ofSpanAt: place), let last = day(at: lastPlace),
            first.number < last.number
        else { return nil }
        // In *May 3 to 9 June* the second day has a month of its own.
        if isMonthFirst, self[last.end].month != nil || self[last.end].word == "of" { return nil }
        // Without the first day and what ties it to the last, it is one date.
        let lead = tokens[max(0, place - 1)..<(isMonthFirst ? place + 1 : place)]
        var rest = Array(tokens[lastPlace...].prefix(5))
        rest[0].tie = nil
        let start = place > 0 ? 1 : 0
        guard var mention = TimeReader(lead + rest, today: today).namedDate(at: start) else { return nil }
        mention.days = (mention.days.lowerBound - (last.number - first.number))...mention.days.upperBound
        mention.tokens = place..<(lastPlace + mention.tokens.upperBound - lead.count)
        return mention
    }

    /// - Returns: also the place behind it, and behind its *th*.
    private func day(at place: Int) -> (number: Int, end: Int)? {
        guard let number = self[place].number, self[place].digits <= 2, (1...31).contains(number) else { return nil }
        let isOrdinal = self[place + 1].tie == 0 && ["st", "nd", "rd", "th"].contains(self[place + 1].word)
        return (number, place + (isOrdinal ? 2 : 1))
    }

    private func secondDay(behind end: Int, ofSpanAt start: Int) -> Int? {
        let next = self[end]
        // A long dash, like a hyphen between blanks, leaves three bytes between the tokens.
        let isWideGap = next.bytes.lowerBound - self[end - 1].bytes.upperBound == 3 && !next.followsStop
        if next.number != nil { return next.tie == UInt8(ascii: "-") || isWideGap ? end : nil }
        let lead = self[self[start - 1].word == "the" ? start - 2 : start - 1].word
        // *On 3 and 9 May* are two days.
        guard Self.spanWords.contains(next.word), next.word != "and" || lead == "between" else { return nil }
        return self[end + 1].word == "the" ? end + 2 : end + 1
    }
}
